"""The shape of a Protobuf message in JSON. Pure."""

from dataclasses import replace
from typing import Any

from google.protobuf.descriptor import FieldDescriptor as Field

from messaging.languages.protobuf import values
from messaging.languages.shape import Kind, Shape

_WELL_KNOWN = {
    "google.protobuf.Timestamp": {Kind.NOTATION},
    "google.protobuf.Duration": {Kind.NOTATION},
    "google.protobuf.FieldMask": {Kind.NOTATION},
    "google.protobuf.ListValue": {Kind.LIST},
    "google.protobuf.Struct": {Kind.OBJECT},
    "google.protobuf.Value": set(Kind),
}
_KINDS = {
    Field.TYPE_BOOL: {Kind.BOOLEAN},
    Field.TYPE_STRING: {Kind.TEXT},
    Field.TYPE_BYTES: {Kind.NOTATION},
    Field.TYPE_ENUM: {Kind.NOTATION, Kind.NUMBER},
}
_HOLD_A_TIME = (Field.CPPTYPE_INT64, Field.CPPTYPE_UINT64, Field.CPPTYPE_DOUBLE)


def shape_of(descriptor: Any, messages: dict[str, Shape]) -> Shape:
    """Returns the shape of a message. `messages` collects all shapes, by their full names."""
    name = descriptor.full_name
    if name in _WELL_KNOWN:
        return Shape(_WELL_KNOWN[name], is_time_text=name == "google.protobuf.Timestamp")
    if descriptor.file.name == values.WRAPPERS:
        wrapped = _of_field(descriptor.fields[0], messages)
        return replace(wrapped, kinds=wrapped.kinds | {Kind.NULL})
    if name not in messages:
        required = [field.name for field in descriptor.fields if values.is_required(field)]
        exclusive = [[field.name for field in oneof.fields] for oneof in descriptor.oneofs]
        messages[name] = Shape({Kind.OBJECT}, required=required, exclusive=exclusive, is_closed=True)
        for field in descriptor.fields:
            shape = _of_field(field, messages)
            messages[name].fields |= {field.json_name: shape, field.name: shape}
    return messages[name]


def _of_field(field: Any, messages: dict[str, Shape]) -> Shape:
    if values.holds_map(field):
        return Shape({Kind.OBJECT}, others=_of_field(field.message_type.fields_by_name["value"], messages))
    if field.message_type:
        shape = shape_of(field.message_type, messages)
    else:
        kinds = _KINDS.get(field.type, {Kind.NUMBER}) | ({Kind.NULL} if field.has_presence else set())
        shape = Shape(kinds, ticks_per_ms=int(field.cpp_type in _HOLD_A_TIME))
    return Shape({Kind.LIST}, items=shape) if values.holds_many(field) else shape
