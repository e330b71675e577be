"""Converts property values between Pulumi's protocol and plain Python.

Engines send secrets and references as plain values to providers that do not support them, like these. Only a
provider's own configuration has marked secrets.
"""

from typing import Any

from google.protobuf.struct_pb2 import Struct
from google.protobuf.struct_pb2 import Value as WireValue

_SIGNATURE = "4dabf18193072939515e22adb298388d"
_SECRET = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - a marker, no password
UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
"""Stands for a value that is known only after a resource was created."""
_UNKNOWNS = {
    "1c4a061d-8072-4f0a-a4cb-0ff528b18fe7",  # a boolean
    "3eeb2bf0-c639-47a8-9e75-3b44932eb421",  # a number
    "6a19a0b0-7e62-4c92-b797-7f8e31da9cc2",  # an array
    "dd056dcd-154b-4c76-9bd3-c8f88648b5ff",  # an object
}
Values = dict[str, Any]
"""Properties by name: None, bool, int, float, str, lists and dicts of these."""


def from_struct(struct: Struct) -> Values:
    """The values of a message, without nulls and internal values, whose names begin with two underscores."""
    known = {name: _from_wire(value) for name, value in struct.fields.items() if not name.startswith("__")}
    return {name: value for name, value in known.items() if value is not None}


def to_struct(values: Values) -> Struct:
    """Values as a message."""
    struct = Struct()
    struct.update(values)
    return struct


def _from_wire(value: WireValue) -> Any:
    match value.WhichOneof("kind"):
        case "string_value":
            return UNKNOWN if value.string_value in _UNKNOWNS else value.string_value
        case "number_value":
            number = value.number_value
            return int(number) if number.is_integer() else number
        case "bool_value":
            return value.bool_value
        case "list_value":
            return [_from_wire(item) for item in value.list_value.values]
        case "struct_value":
            members = from_struct(value.struct_value)
            return members["value"] if members.get(_SIGNATURE) == _SECRET else members
    return None
