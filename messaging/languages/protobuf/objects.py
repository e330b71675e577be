"""Gives each unpacked object the form that its Protobuf field takes. Pure."""

from collections.abc import Mapping
from typing import Any

from messaging.languages.objects import SCALARS, Choice, fields_of, without_schema
from messaging.languages.protobuf.encoder import Encoder
from messaging.languages.protobuf.values import STRUCTS, holds_many, holds_map


def plain(encoder: Encoder, descriptor: Any, value: Any) -> Any:
    """A message without objects, except for the members in enum fields: the encoder takes those."""
    value = fields_of(value)
    if not isinstance(value, Mapping) or descriptor.file.name == STRUCTS:
        return without_schema(value)
    fields = {name: field for field in descriptor.fields for name in (field.json_name, field.name)}
    members = {without_schema(name): member for name, member in value.items()}
    return {
        name: _of_field(encoder, fields[name], member) if name in fields else without_schema(member)
        for name, member in members.items()
    }


def _of_field(encoder: Encoder, field: Any, value: Any) -> Any:
    if type(value) in SCALARS:
        return value
    if not holds_many(field):
        return _single(encoder, field, value)
    value = fields_of(value.forms[0] if isinstance(value, Choice) else value)
    if holds_map(field) and isinstance(value, Mapping):
        keys, values = field.message_type.fields
        return {_single(encoder, keys, key): _single(encoder, values, item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_single(encoder, field, item) for item in value]
    return without_schema(value)


def _single(encoder: Encoder, field: Any, value: Any) -> Any:
    """Converts the value of a singular field, or one item of a repeated field."""
    if not isinstance(value, Choice):
        return plain(encoder, field.message_type, value) if field.message_type else without_schema(value)
    if field.enum_type and value.member is not None:
        return value.member

    def fits(form: Any) -> bool:
        members = {field.name: [form] if holds_many(field) else form}
        return not encoder.write(field.containing_type, members, bytearray())

    return value.first(fits, lambda form: _single(encoder, field, form))
