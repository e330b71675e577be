"""Counts the values in binary Protobuf before parsing, which can turn two bytes into a message. Pure."""

from typing import Any

from messaging.languages.interface import WireError, check_payload_limits
from messaging.languages.protobuf import values
from messaging.languages.protobuf.scalars import (
    FIXED_32,
    FIXED_64,
    GROUP_END,
    GROUP_START,
    SIZED,
    VARINT,
    wire_type_of,
)

_WIDTHS = {FIXED_64: 8, FIXED_32: 4}
_CONTINUED = bytes(range(0x80, 0x100))
"""The bytes of a varint that are not its last."""


class UnknownFieldSurvey:
    """The unknown fields of a message."""

    def __init__(self, descriptor: Any, data: bytes) -> None:
        """Raises a WireError if the data is broken or past a limit, or if a field has another type."""
        self.unknown = 0
        self.first_unknown = ""
        self._data = data
        self._at = 0
        self._values = 0
        self._messages = 0
        try:
            self._message(descriptor, len(data), 0)
        except IndexError:
            raise WireError(f"it is not a valid {descriptor.full_name} in binary Protobuf") from None

    def _message(self, descriptor: Any, end: int, depth: int) -> None:
        """Scans a message or a group. An unknown group has no descriptor."""
        if depth > 2 * values.MAX_DEPTH:
            raise WireError("the message is nested too deeply")
        self._messages += 1
        while self._at < end:
            number, wire_type = divmod(self._varint(), 8)
            if wire_type == GROUP_END:
                return
            field = self._field(descriptor, number) if descriptor else None
            self._value(field, wire_type, end, depth)
            self._values += 1
            check_payload_limits(self._values, self._messages)

    def _field(self, descriptor: Any, number: int) -> Any:
        if not 0 < number < 2**29:
            raise IndexError
        if field := descriptor.fields_by_number.get(number):
            return field
        try:
            return descriptor.file.pool.FindExtensionByNumber(descriptor, number)
        except KeyError:
            self.unknown += 1
            self.first_unknown = self.first_unknown or f"{descriptor.name} has no field number {number}"
            return None

    def _value(self, field: Any, wire_type: int, end: int, depth: int) -> None:
        expected = wire_type_of(field) if field else wire_type
        if wire_type != expected and not (wire_type == SIZED and values.holds_many(field)):
            raise WireError(f"its field number {field.number} has another type than {field.full_name}")
        if wire_type == VARINT:
            self._varint()
        elif wire_type in _WIDTHS:
            self._at += _WIDTHS[wire_type]
        elif wire_type == GROUP_START:
            self._message(field and field.message_type, end, depth + 1)
        elif wire_type == SIZED:
            size = self._varint()
            after = self._at + size
            if after > end:
                raise IndexError
            if field and field.message_type:
                self._message(field.message_type, after, depth + 1)
            elif expected in _WIDTHS:
                self._values += size // _WIDTHS[expected]
            elif expected == VARINT:
                self._values += len(self._data[self._at : after].translate(None, _CONTINUED))
            self._at = after
        else:
            raise IndexError

    def _varint(self) -> int:
        number = 0
        for shift in range(0, 70, 7):
            byte = self._data[self._at]
            self._at += 1
            number |= (byte & 0x7F) << shift
            if not byte & 0x80:
                return number
        raise IndexError
