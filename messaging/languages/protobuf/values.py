"""What the encoder and the decoder know about Protobuf's fields and well-known types. Pure."""

from collections.abc import Iterator
from typing import Any

from google.protobuf.descriptor import FieldDescriptor as Field
from google.protobuf.message import Message

MAX_DEPTH = 49
"""How deeply messages may be nested. Parsers stop at 100 levels, and a map takes two."""
TIMESTAMP = "google.protobuf.Timestamp"
WITH_NOTATION = frozenset(
    f"google.protobuf.{name}"
    for name in ("Duration", "FieldMask", "ListValue", "Struct", "Timestamp", "Value")
)
"""The well-known types that have a notation of their own in JSON."""
WRAPPERS = "google/protobuf/wrappers.proto"
STRUCTS = "google/protobuf/struct.proto"


def with_notation(message: Any) -> Iterator[Any]:
    """Yields the well-known types that may parse and still be invalid, such as a time past the year 9999."""
    if message.DESCRIPTOR.full_name in WITH_NOTATION:
        yield message
        return
    for _, part in _messages_in(message):
        yield from with_notation(part)


def missing_fields(message: Any, prefix: str = "") -> Iterator[str]:
    """Yields the paths of the required fields that a message lacks.

    In a message with a map, the library's own list can have wrong paths, or crash the process.
    """
    for field in message.DESCRIPTOR.fields:
        if is_required(field) and not message.HasField(field.name):
            yield prefix + field.name
    for path, part in _messages_in(message):
        yield from missing_fields(part, f"{prefix}{path}.")


def _messages_in(message: Any) -> Iterator[tuple[str, Any]]:
    """Yields the messages directly inside a message, with their paths."""
    for field, value in message.ListFields():
        if not field.message_type:
            continue
        name = f"({field.full_name})" if field.is_extension else field.name
        if not holds_many(field):
            yield name, value
            continue
        for place, part in value.items() if holds_map(field) else enumerate(value):
            if isinstance(part, Message):
                yield f"{name}[{place!r}]", part


def message_types(descriptor: Any) -> list[Any]:
    """A message type, and all that it may hold at any depth."""
    types = [descriptor]
    seen = {descriptor, None}
    for holder in types:
        types += (new := {field.message_type for field in holder.fields} - seen)
        seen |= new
    return types


def holds_map(field: Any) -> bool:
    """Whether a field is a map."""
    return bool(field.message_type and field.message_type.GetOptions().map_entry)


def holds_many(field: Any) -> bool:
    """Whether a field is repeated. Protobuf 7 has no `label`, and Protobuf 5 no `is_repeated`."""
    return bool(field.is_repeated if hasattr(field, "is_repeated") else field.label == Field.LABEL_REPEATED)


def is_required(field: Any) -> bool:
    """Protobuf 7 has no `label`, and Protobuf 5 no `is_required`."""
    return bool(field.is_required if hasattr(field, "is_required") else field.label == Field.LABEL_REQUIRED)
