"""Converts the messages that Protobuf's library has parsed to dictionaries, exactly.

Protobuf's own JSON module turns 64-bit numbers and bytes into text, and fails on an Any of an unknown type.
It is used only for the well-known types that have a JSON notation of their own.
"""

import base64
from collections.abc import Callable
from ctypes import c_float
from typing import Any

from google.protobuf import json_format, message_factory
from google.protobuf.descriptor import FieldDescriptor as Field

from messaging.languages.protobuf import well_known
from messaging.languages.protobuf.values import TIMESTAMP, WITH_NOTATION, WRAPPERS, holds_many, holds_map
from messaging.languages.source import Lines, Source, Unrolling, function

type Convert = Callable[[Any], Any]

_MOST_ASKED = 48
"""A message with more fields tends to leave most of them out, so it is asked which ones it has."""
_MESSAGE = "def convert(message):\n    $values\n    return $result"
_WITHOUT_NULLS = Source("{name: value for name, value in values.items() if value is not None}")
_LISTED_FIELDS = """\
values = $defaults.copy()
for name, make in $collections:
    values[name] = make()
for field, value in $list_fields(message):
    if field in $converters:  # otherwise it is an extension
        name, convert = $converters[field]
        values[name] = convert(value) if convert else value"""
_ONE_OF = """\
if name := $which(message, $oneof):
    value = getattr(message, name)
    convert = $converters[name]
    values[name] = convert(value) if convert else value"""


class Decoder:
    """Converts messages to Python values. With `is_json`, these follow Protobuf's JSON mapping."""

    def __init__(self, *, is_json: bool) -> None:
        self._is_json = is_json
        self._known: dict[str, Convert] = {}
        self._unrolling = Unrolling()

    def of(self, descriptor: Any) -> Convert:
        """Returns the function that converts messages of this type."""
        name = descriptor.full_name
        if name == TIMESTAMP and not self._is_json:
            return well_known.time_of
        if name in WITH_NOTATION:
            return json_format.MessageToDict
        if descriptor.file.name == WRAPPERS:
            convert = self._of_value(descriptor.fields[0])
            return lambda message: convert(message.value) if convert else message.value
        return self._known.get(name) or self._known.setdefault(
            name, function(lambda: self._source(descriptor))
        )

    def _source(self, descriptor: Any) -> Source:
        generated = message_factory.GetMessageClass(descriptor)
        converters = {field: self._of_field(field) for field in descriptor.fields}
        is_asked = len(converters) <= _MOST_ASKED and self._unrolling.take(len(converters))
        values = (_each_field if is_asked else _listed_fields)(generated, converters)
        result = _WITHOUT_NULLS if self._is_json else Source("values")
        return Source(_MESSAGE, values=values, result=result)

    def _of_field(self, field: Any) -> Convert | None:
        if holds_map(field):
            of_value = self._of_value(field.message_type.fields_by_name["value"])
            if of_value:
                return lambda items: {key: of_value(items[key]) for key in items}
            return lambda items: {key: items[key] for key in items}  # twice as fast as `dict`
        convert = self._of_value(field)
        if not holds_many(field):
            return convert
        # A slice is a list, and faster than the library's iterator.
        return (lambda items: [convert(item) for item in items[:]]) if convert else lambda items: items[:]

    def _of_value(self, field: Any) -> Convert | None:
        """Converts the value of a singular field, or one item of a repeated field."""
        if field.message_type:
            return self.of(field.message_type)
        if field.enum_type:
            names = {value.number: value.name for value in reversed(field.enum_type.values)}
            return lambda number: names.get(number, number)
        return _TO_JSON.get(field.cpp_type) if self._is_json and field.type != Field.TYPE_STRING else None


def _may_be_none(field: Any) -> bool:
    """Whether a field that is not set is None, and not its default."""
    return bool(field.has_presence and (field.containing_oneof or not field.has_default_value))


def _listed_fields(generated: Any, converters: dict[Any, Convert | None]) -> Source:
    defaults = dict.fromkeys(field.name for field in converters)
    for field, convert in converters.items():
        if not (holds_many(field) or _may_be_none(field)):
            defaults[field.name] = convert(field.default_value) if convert else field.default_value
    return Source(
        _LISTED_FIELDS,
        defaults=defaults,
        collections=[
            (field.name, dict if holds_map(field) else list) for field in converters if holds_many(field)
        ],
        list_fields=generated.ListFields,
        converters={field: (field.name, convert) for field, convert in converters.items()},
    )


def _each_field(generated: Any, converters: dict[Any, Convert | None]) -> Source:
    choices = [oneof for oneof in generated.DESCRIPTOR.oneofs if len(oneof.fields) > 1]
    members = [
        Source(
            "$name: $value,",
            name=field.name,
            value=Source("None") if field.containing_oneof in choices else _value(generated, field, convert),
        )
        for field, convert in converters.items()
    ]
    lines = [Source("values = {\n    $members\n}", members=Lines(members))]
    for oneof in choices:
        by_name = {field.name: converters[field] for field in oneof.fields}
        lines.append(Source(_ONE_OF, which=generated.WhichOneof, oneof=oneof.name, converters=by_name))
    return Lines(lines)


def _value(generated: Any, field: Any, convert: Convert | None) -> Source:
    def converted(value: Source) -> Source:
        return Source("$convert($value)", convert=convert, value=value) if convert else value

    value = Source("getattr(message, $name)", name=field.name)
    if not _may_be_none(field):
        return converted(value)
    is_set = Source("$has_field(message, $name)", has_field=generated.HasField, name=field.name)
    if not field.message_type and not field.default_value:  # only a zero leaves a doubt
        is_set = Source("(value := $value) or $is_set", value=value, is_set=is_set)
        value = Source("value")
    return Source("$value if $is_set else None", value=converted(value), is_set=is_set)


def _shortest(number: float) -> float:
    """The number with the fewest digits that is the same in 32 bits."""
    shorter = (float(f"{number:.{digits}g}") for digits in range(6, 10))
    return next((candidate for candidate in shorter if c_float(candidate).value == number), number)


_TO_JSON: dict[int, Convert] = {
    Field.CPPTYPE_INT64: str,
    Field.CPPTYPE_UINT64: str,
    Field.CPPTYPE_FLOAT: _shortest,
    Field.CPPTYPE_STRING: lambda data: base64.b64encode(data).decode(),
}
