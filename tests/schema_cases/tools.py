"""Checks what `topic consume`, `topic produce` and the web page do with a generated case.

Their own code runs here in one process, on a log and a registry in memory. Each value is the key, too.
"""

import html
import json
import re
from decimal import Decimal
from functools import cache

from messaging.admin import record
from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import json_line
from messaging.admin.model import Record
from messaging.errors import CommandError
from messaging.messages.produce.records import Outgoing
from messaging.registry.wire import HEADER, Schema, id_of
from messaging.streams.devices import times
from messaging.texts.text import visible_in_json
from tests.fakes.kafka_reader import FakeKafka
from tests.schema_cases.binary import is_decimal, plain, record_names, shown
from tests.unit.admin.known import Registry

PAGE = "/clusters/c/topics/t/messages?mode=earliest"


def same_json(first, second):
    """Equality that tells true from 1, 1.0 from 1, and -0.0 from 0.0."""
    return json.dumps(first, sort_keys=True) == json.dumps(second, sort_keys=True)


def _stages(case, registry):
    """Before and after the change: the newest schema, and all messages so far with their schemas."""
    messages = []
    for is_changed in (False, True):
        schema, written = data_of(case, is_changed=is_changed)
        of_key, of_value = (registry.add(f"t-{name}", schema) for name in ("key", "value"))
        for data in written:
            message = Record(topic="t", partition=0, offset=0, key=of_key + data, value=of_value + data)
            messages.append((schema, message))
        yield schema, messages


def consume_shows_and_produce_copies(case):
    registry = Registry()
    for _, messages in _stages(case, registry):
        newest_key = registry.latest("t-key").id
        codec = TopicCodec(registry)
        for schema, message in messages:
            text = json_line(record.document(message, codec))
            expected = shown(schema, message.value[HEADER:])
            where = (case.name, schema, text)
            printed = json.loads(text)
            assert all(part in printed and same_json(printed[part], expected) for part in ("key", "value")), (
                where
            )

            # also after a tool such as jq has rounded the numbers
            rounded = json.loads(text, parse_int=lambda digits: int(float(digits)))
            for line in (text, json.dumps(rounded)):
                copy = Outgoing("without-subjects", codec).saved(line)
                assert (copy["key"], copy["value"]) == (message.key, message.value), where
                if printed["keySchema"] == newest_key:
                    assert Outgoing("t", codec).saved(line) == copy, where


def produce_converts_old_keys_as_java_resolves_them_or_refuses(case):
    registry = Registry()
    *_, (_, messages) = _stages(case, registry)
    codec = TopicCodec(registry)
    for value, (_, message) in zip(case.values, messages, strict=False):
        line = json_line(record.document(message, codec))
        try:
            copy = Outgoing("t", codec).saved(line)
        except CommandError:  # such as for a removed field
            continue
        where = (case.name, case.reader, line)
        assert copy["value"] == message.value, where
        assert id_of(copy["key"]) == registry.latest("t-key").id, where
        expected = _unrounded(shown(case.reader, value.resolved), shown(case.writer, value.data))
        assert is_same_value(expected, shown(case.reader, copy["key"][HEADER:])), where
        assert record_names(case.reader, copy["key"][HEADER:]) == record_names(case.reader, value.resolved), (
            where
        )


def _unrounded(resolved, written):
    """Java's value with the written integers: Java rounds one to a union's float, and a copy must not."""
    if isinstance(resolved, dict) and isinstance(written, dict):
        return {name: _unrounded(part, written.get(name)) for name, part in resolved.items()}
    if isinstance(resolved, list) and isinstance(written, list):
        return [*map(_unrounded, resolved, written, strict=False)]
    return written if (type(written), type(resolved)) == (int, float) else resolved


def produce_writes_what_consume_shows(case):
    registry = Registry()
    for newest, messages in _stages(case, registry):
        codec = TopicCodec(registry)
        for _, message in (pair for pair in messages if pair[0] == newest):
            if not can_be_typed(newest, message.value[HEADER:]):
                continue
            text = json_line(record.document(message, codec)["value"])
            written = Outgoing("t", codec, key=text).typed(text)
            for part in ("key", "value"):
                data = getattr(message, part)
                again = written[part]
                where = (case.name, newest, part, text, again)
                assert again[:HEADER] == data[:HEADER], where
                assert is_same_value(shown(newest, data[HEADER:]), shown(newest, again[HEADER:])), where


def can_be_typed(schema, data):
    """Whether a new message may have this value.

    Text that is no UUID, a decimal with more digits than its precision, and a time that seems to have another
    unit are only read and copied.
    """
    try:
        times.checked(shown(schema, data), Schema(1, schema).shape)
    except times.TimeError:
        return False
    fits = []

    def check(type_, value):
        if type_.get("logicalType") == "uuid" and type_["type"] == "string":
            fits.append(re.fullmatch(r"[0-9A-Fa-f-]{32,36}", value))
        elif isinstance(value, bytes) and is_decimal(type_):
            fits.append(abs(int.from_bytes(value, "big", signed=True)) < 10 ** type_["precision"])

    plain(schema, data, check)
    return all(fits)


def is_same_value(first, second):
    """Whether `second` is the JSON value `first`, allowing for another union branch, which JSON hides.

    1 equals 1.0, and "0.1" equals "0.10". The records of a union begin with a field `x`; in `second`, such a
    record may have more fields, with defaults.
    """
    if isinstance(first, dict) and isinstance(second, dict):
        has_fields = first.keys() <= second.keys() if "x" in first else first.keys() == second.keys()
        return has_fields and all(is_same_value(first[name], second[name]) for name in first)
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(is_same_value, first, second, strict=True))
    if all(isinstance(text, str) and re.fullmatch(r"-?\d+(\.\d+)?", text) for text in (first, second)):
        return Decimal(first) == Decimal(second)
    return same_json(first, second) or ({type(first), type(second)} == {int, float} and first == second)


def data_of(case, *, is_changed):
    """The schema before or after the change, and what Java wrote with it."""
    if not is_changed:
        return case.writer, [value.data for value in case.values]
    # When Java promotes bytes to a string, it writes them again even if they are no UTF-8.
    resolved = [value.resolved for value in case.values]
    return case.reader, [data for data in resolved if "\ufffd" not in repr(shown(case.reader, data))]


def browser_of(kafka, registry):
    """A client of the web page for a cluster named `c`."""
    # Imported after FakeKafka, whose module silences a warning of the Kafka library.
    from messaging.console.app import create_app
    from messaging.console.views import ConsoleCluster

    return create_app((ConsoleCluster(name="c", kafka=kafka, registry=registry),)).test_client()


@cache
def _page():
    """One page for all cases, as its templates take long to compile."""
    kafka = FakeKafka()
    registry = Registry()
    return kafka, registry, browser_of(kafka, registry)


def the_page_shows(case):
    kafka, registry, browser = _page()
    kafka.log.clear()
    *_, (_, messages) = _stages(case, registry)
    for _, message in messages:
        kafka.add_record("t", message.value, key=message.key)

    listed = browser.get(f"/api{PAGE}").json["messages"]["messages"]
    on_page = [
        html.unescape(text) for text in re.findall(r"(?s)<pre[^>]*>(.*?)</pre>", browser.get(PAGE).text)
    ]

    for (schema, message), row in zip(messages, listed, strict=True):
        for part in (row["key"], row["value"]):
            where = (case.name, schema, part)
            assert part["format"] == "avro", where
            assert part["truncated"] or same_json(
                json.loads(part["text"]), shown(schema, message.value[HEADER:])
            ), where
            text = visible_in_json(part["text"])
            assert text in on_page, where
            assert part["truncated"] or json.loads(text) == json.loads(part["text"]), where


CHECKS = (
    consume_shows_and_produce_copies,
    produce_converts_old_keys_as_java_resolves_them_or_refuses,
    produce_writes_what_consume_shows,
    the_page_shows,
)
