"""What `produce` writes into topics with key schemas, other schema languages and other subject names."""

import json
import struct
from types import SimpleNamespace

import pytest

from messaging.admin import messages as pages
from messaging.admin.codec import TopicCodec
from messaging.admin.search import Texts
from messaging.admin.timed_reads import Deadline
from messaging.cli import output
from messaging.cli.message_printer import MessagePrinter
from messaging.errors import MessagingError
from messaging.messages.produce.records import Outgoing
from tests.fakes.kafka_reader import FakeKafka
from tests.unit.admin.known import Registry, consumed

ORDER = {"type": "record", "name": "shop.Order", "fields": [{"name": "total", "type": "int"}]}
CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "id", "type": "int"}]}
PROTO = 'syntax = "proto3"; message Order { int32 id = 1; }'


@pytest.fixture
def registry():
    return Registry()


def copied(registry, document, **options):
    message = Outgoing("t", TopicCodec(registry), **options).saved(json.dumps(document))
    return message["key"], message["value"]


def on_page(registry, value=b"v", key=None, texts=None):
    kafka = FakeKafka()
    kafka.add_record("t", value, key=key)
    shown = pages.read(kafka, registry, "t", pages.Query(texts=texts), Deadline())["messages"]
    return SimpleNamespace(**shown[0]) if shown else None


@pytest.mark.parametrize("number", [7, 2**24, 2**24 + 0x020202, 20_000_000, 1_760_000_000_000])
def test_a_key_without_a_schema_is_bytes_whatever_it_begins_with(registry, number):
    fields = [{"name": name, "type": "int"} for name in "abc"]
    value = registry.add("t-value", {"type": "record", "name": "R", "fields": fields}) + b"\0\0\0"
    key = struct.pack(">q", number)  # from 2^24 on, it begins like a message with the schema 1

    document = consumed(registry, value, key)
    shown = on_page(registry, value, key).key

    assert [name for name in document if name.startswith("key")] == ["keyBase64"]
    assert copied(registry, document) == (key, value)
    assert (shown.format, shown.text, shown.schema_id, shown.note) == ("hex", key.hex(" "), None, None)
    assert on_page(registry, value, key, Texts(key='"a"')) is None


@pytest.mark.parametrize("topic", ["t", "t.dlq", "t.dlq.poison"])
def test_a_key_is_decoded_if_its_stream_has_a_key_schema(registry, topic):
    key = registry.add("t-key", CUSTOMER) + b"\x0a"

    assert consumed(registry, key=key, topic=topic)["key"] == {"id": 5}
    assert on_page(registry, key=key).key.preview == "5"


def test_a_key_in_a_copy_of_a_stream_is_decoded_if_it_fits(registry):
    key = registry.add("other-key", CUSTOMER) + b"\x0a"
    value = registry.add("other-value", ORDER) + b"\x02"

    assert consumed(registry, value, key)["key"] == {"id": 5}
    assert on_page(registry, value, key).key.preview == "5"
    for document in (consumed(registry, value, key + b"\0\0"), consumed(registry, b"plain", key)):
        assert [name for name in document if name.startswith("key")] == ["keyBase64"]


def test_a_windowed_key_is_bytes_with_a_reason_and_is_copied(registry):
    key = registry.add("t-key", CUSTOMER) + b"\x0a" + struct.pack(">q", 1_760_000_000_000)
    document = consumed(registry, key=key)

    assert "8 bytes" in document["keyProblem"]
    assert copied(registry, document) == (key, b"v")


@pytest.mark.parametrize(("schema", "kind"), [(CUSTOMER, "AVRO"), ('"string"', "AVRO"), (PROTO, "PROTOBUF")])
@pytest.mark.parametrize("raw", [False, True])
def test_message_without_a_key_is_refused_if_the_topic_has_a_key_schema(registry, schema, kind, raw):
    registry.add("t-value", ORDER)
    registry.add("t-key", schema, kind)
    outgoing = Outgoing("t", TopicCodec(registry), raw=raw)

    with pytest.raises(MessagingError, match="key"):
        outgoing.typed('{"total": 1}')
    with pytest.raises(MessagingError, match="key"):
        outgoing.saved('{"key": null, "valueBase64": "AAAAAAEC"}')


def test_a_record_without_a_key_gets_the_given_one(registry):
    header = registry.add("t-key", CUSTOMER)

    assert copied(registry, {"value": "v"}, key="5") == (header + b"\x0a", b"v")


def test_a_key_schema_that_takes_null_needs_no_key(registry):
    header = registry.add("t-key", ["null", "string"])

    assert Outgoing("t", TopicCodec(registry)).typed("v")["key"] == header + b"\0"
    assert copied(registry, {"value": "v"}) == (None, b"v")


@pytest.mark.parametrize("text", ['{"id": 1}', '{"id":9007199254740993}', "[1]", '"text"', "7", "null"])
def test_a_message_in_json_schema_is_shown_as_json_and_copied(registry, text):
    value = registry.add("t-value", {}, "JSON") + text.encode()
    key = registry.add("t-key", {}, "JSON") + text.encode()

    document = consumed(registry, value, key)
    shown = on_page(registry, value, key).value

    assert (document["key"], document["value"]) == (json.loads(text), json.loads(text))
    assert (shown.format, json.loads(shown.text), shown.schema_id) == ("json", json.loads(text), 1)
    assert copied(registry, document) == (key, value)


def test_value_is_validated_against_its_json_schema_before_it_is_written(registry):
    header = registry.add("t-value", {"properties": {"id": {"type": "integer"}}}, "JSON")
    document = consumed(registry, header + b'{"id":1}')

    with pytest.raises(MessagingError, match="valueBase64"):
        copied(registry, document | {"value": {"id": 2}})
    with pytest.raises(MessagingError, match="integer"):
        copied(registry, {"value": {"id": "x"}, "valueSchema": 1})
    with pytest.raises(MessagingError, match="integer"):
        Outgoing("t", TopicCodec(registry)).typed('{"id": "x"}')
    assert Outgoing("t", TopicCodec(registry)).typed('{"id": 2}')["value"] == header + b'{"id":2}'


def test_a_message_in_protobuf_is_copied_and_its_key_can_be_deleted(registry):
    value = registry.add("t-value", PROTO, "PROTOBUF") + b"\0\x08\x01"

    assert copied(registry, consumed(registry, value, b"k")) == (b"k", value)
    assert Outgoing("t", TopicCodec(registry), key="k").typed(None) == {"key": b"k", "value": None}


def test_a_copy_of_a_plain_record_among_avro_messages_is_only_written_raw(registry):
    registry.add("t-value", ORDER)
    copy = {"offset": 4, "value": {"total": 1}}

    with pytest.raises(MessagingError, match="--raw"):
        copied(registry, copy)
    assert copied(registry, copy, raw=True) == (None, b'{"total":1}')


def test_line_is_refused_if_its_first_separator_is_inside_json():
    outgoing = Outgoing("t", None, separator=":")

    with pytest.raises(MessagingError, match="separator"):
        outgoing.typed('{"id": "a"}')
    assert outgoing.typed('k:{"id": "a"}')["key"] == b"k"


def holding(*values):
    kafka = FakeKafka()
    kafka.add_topic("t")
    for value in values:
        kafka.add_record("t", value)
    return kafka


@pytest.mark.parametrize(("subject", "count"), [("t-shop.Order", 0), ("t-shop.Order", 1), ("shop.Order", 1)])
def test_a_topic_with_subjects_by_record_name_takes_no_plain_json(registry, subject, count):
    value = registry.add(subject, ORDER) + b"\x02"
    kafka = holding(*[value] * count)

    with pytest.raises(MessagingError, match="--subject"):
        Outgoing("t", TopicCodec(registry)).refuse_plain_among_encoded(kafka)

    Outgoing("t", TopicCodec(registry), raw=True).refuse_plain_among_encoded(kafka)
    named = Outgoing("t", TopicCodec(registry), subject=subject)
    named.refuse_plain_among_encoded(kafka)
    assert named.typed('{"total": 1}')["value"] == value


def test_plain_text_gets_a_warning_where_the_topic_may_be_avro(registry, caplog):
    value = registry.add("shop.Order", ORDER) + b"\x02"

    Outgoing("t", None).refuse_plain_among_encoded(holding(value))
    Outgoing("t", TopicCodec(registry)).refuse_plain_among_encoded(holding(value, b"{}"))

    assert len(caplog.records) == 2


def test_subjects_of_other_topics_do_not_stop_plain_text(registry, caplog):
    for subject in ("t-eu-value", "t-eu-shop.Order", "t-archive", "shop.Order"):
        registry.add(subject, ORDER)

    Outgoing("t", TopicCodec(registry)).refuse_plain_among_encoded(holding(b"{}", struct.pack(">q", 2**40)))

    assert not caplog.records


def test_consume_says_once_why_values_are_base64(registry, capsys, monkeypatch):
    value = registry.add("t-value", PROTO, "PROTOBUF") + b"\0\x08"
    values = (value, value, b"\0\0\0\0\x09x", b"\xff", b"text")
    monkeypatch.setattr(output.options, "output", output.Form.TABLE)

    MessagePrinter(TopicCodec(registry)).print(consumed(registry, data) for data in values)

    reasons = capsys.readouterr().err.splitlines()
    assert len(reasons) == 3
    assert "schema 1" in reasons[0]
    assert "id 9" in reasons[1]


@pytest.mark.parametrize(
    "text", ["[" * 501 + "]" * 501, "[" * 100_000, "1e-99999999999999999999", "9" * 5000]
)
def test_json_past_a_limit_is_refused(registry, text):
    with pytest.raises(MessagingError):
        Outgoing("t", TopicCodec(registry)).saved(f'{{"value": {text}}}')


@pytest.mark.parametrize("depth", [498, 499, 500, 501, 5000])
def test_json_of_any_depth_is_copied(registry, depth):
    text = b"[" * depth + b"]" * depth
    for value in (text, registry.add("other-value", {}, "JSON") + text):
        assert copied(registry, consumed(registry, value)) == (None, value)
