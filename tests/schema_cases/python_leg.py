"""What the catalogue and the Python client must do with the generated cases."""

import json
import operator
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from types import SimpleNamespace
from uuid import UUID

import pytest

from messaging.client.codec import Codec
from messaging.languages.avro import schema
from messaging.languages.avro.compatibility import incompatibilities
from messaging.registry.client import RegisteredSchema
from tests.schema_cases import binary

OWN_RULES = ("DECIMAL_MISMATCH", "TIME_UNIT_MISMATCH")
"""Changes that Java's checker allows, though its readers then get other amounts and times."""


def check_catalogue(change):
    """Asserts that the catalogue accepts what Java accepts, also as files that reference each other."""
    verdict = change.verdict
    if verdict.is_compatible is None:
        with pytest.raises(schema.SchemaError):
            schema.parse(change.writer), schema.parse(change.reader)
        return
    writer = schema.parse(change.writer)
    known = {}
    for text in change.shared[:-1]:
        shared = schema.parse(text, known)
        known[shared.name] = shared
    assert schema.resolve_references(schema.parse(change.shared[-1], known), known) == writer, change.name
    reasons = [why for why in incompatibilities(schema.parse(change.reader), writer) if not _is_own(why)]
    assert (not reasons) == verdict.is_compatible, (change.name, reasons)


def check_client(case):
    """Asserts that the client reads and writes values and keys as Java does, before and after the change."""
    before = _codec(case, newest=1)
    after = _codec(case, newest=2)
    for value in case.values:
        message = b"\0\0\0\0\1" + value.data
        read = before.value("s", message)
        assert _text(read) == _text(binary.plain(case.writer, value.data, _python)), case.name
        assert _text(before.key(message, "s")) == _text(read), case.name
        if read is not None:  # None is a tombstone
            assert before.write("s", read, read)[0] == message or not isinstance(read, dict), case.name
            original = binary.plain(case.writer, value.data, _Leaf)
            for written in before.write("s", _as_typed(read), read):
                assert binary.plain(case.writer, written[5:], _Leaf) == original, case.name
        wanted = binary.plain(case.reader, value.resolved, _python)
        exact = after.read(message, after.newest("s-value"), is_exact=True)
        assert _text(exact) == _text(wanted), case.name
        assert _text(_only(after.value("s", message), exact)) == _text(wanted), case.name


def _only(whole, exact):
    """A value that was read by name, without the fields that only its writer has."""
    if isinstance(exact, dict):
        return {name: _only(whole[name], part) for name, part in exact.items()}
    return [_only(*pair) for pair in zip(whole, exact, strict=True)] if isinstance(exact, list) else whole


def _is_own(reason):
    return any(rule in reason for rule in OWN_RULES)


class _Leaf:
    """Equal to the same value in another branch of a union, in Avro or in Python."""

    __hash__ = None

    def __init__(self, type_, value):
        is_special = isinstance(value, bool) or repr(value) in {"nan", "-0.0"}
        self._forms = [(repr(value),)] * 2 if is_special else [value, _python(type_, value)]

    def __eq__(self, other):
        return isinstance(other, _Leaf) and any(map(operator.eq, self._forms, other._forms, strict=False))


def _codec(case, newest):
    """A codec whose registry has the writer's schema with its references, and the reader's."""
    types = {schema.read(text).name: text for text in case.shared[:-1]}

    def version(number, text):
        names = schema.read_among(text, types.__contains__).references
        used = [SimpleNamespace(name=name, subject=name, version=1) for name in names]
        return RegisteredSchema(id=number, version=1, text=text, references=used)

    schemas = {1: version(1, case.shared[-1]), 2: version(2, case.reader)}
    return Codec(
        SimpleNamespace(
            latest=lambda _: schemas[newest],
            by_id=schemas.get,
            version=lambda name, *_, **__: version(0, types[name]),
        )
    )


def _as_typed(value):
    """The value as a program would build it: records remember neither their branch nor their bytes."""
    if isinstance(value, dict):
        return {name: _as_typed(inner) for name, inner in value.items()}
    return [_as_typed(item) for item in value] if isinstance(value, list) else value


def _text(value):
    """Equal for values of the same types, in any order of keys."""
    return json.dumps(value, sort_keys=True, default=repr)


def _python(type_, value):
    """The value that the manual promises: Python's own type where that can hold it."""
    logical = (type_["type"], type_.get("logicalType"))
    if binary.is_decimal(type_):
        return Decimal(binary.decimal_text(type_, value))
    with suppress(ValueError, OverflowError):
        match logical:
            case ("string", "uuid"):
                return UUID(value)
            case ("int", "date"):
                return date(1970, 1, 1) + timedelta(days=value)
            case ("int", "time-millis") | ("long", "time-micros"):
                seconds, micros = divmod(value * (1000 if logical[0] == "int" else 1), 10**6)
                return time(seconds // 3600, seconds // 60 % 60, seconds % 60, micros)
            case ("long", str(name)) if "timestamp-m" in name:
                epoch = datetime(1970, 1, 1, tzinfo=None if "local" in name else UTC)
                return epoch + timedelta(microseconds=value * (1000 if "millis" in name else 1))
    return value
