"""Converts keys and values between the Schema Registry's wire format and readable JSON.

The wire format is a zero byte, the schema's id in four bytes, and the Avro data. In JSON, unions are plain
values, dates and times are Avro's numbers, decimals are strings such as "12.34", and bytes are strings with
one character for each byte.
"""

import struct
from functools import cached_property
from typing import Any, Self

from messaging.avro import schema as avro
from messaging.avro.decoder import Decoder, ResolutionError
from messaging.avro.encoder import Encoder, Record
from messaging.avro.from_json import JsonEncoder
from messaging.avro.scalars import Encode, MisfitError
from messaging.avro.schema import SchemaError
from messaging.errors import MessagingError
from messaging.registry.check import registered
from messaging.registry.client import RegisteredSchema, RegistryClient

HEADER = 5
"""Bytes before the data."""


class WireError(MessagingError):
    """Bytes do not match their schema, or a value does not fit it."""


class Schema:
    """A schema, ready to read and write data."""

    def __init__(self, number: int, text: str) -> None:
        """Takes a schema with all its types; raises a WireError if it is unusable."""
        self.id = number
        self._header = b"\0" + number.to_bytes(4, "big")
        try:
            self._schema = avro.read(text, {})
            self.named = self._schema.types
            """The named types that it uses, by full name."""
            self._encode = Encoder(self.named).of(self._schema.type)
            self._decoders: dict[tuple[Schema | None, bool], Decoder] = {}
            self._has_empty_lists = self._decoder(None, logical=True).has_empty_lists
        except (SchemaError, LookupError, TypeError, RecursionError) as error:  # a registry may hold anything
            raise WireError(f"schema {number} cannot be used: {error}") from None
        self._json_encoders: dict[type[Encoder], Encode] = {}

    @cached_property
    def parsed(self) -> Any:
        """The schema as JSON, with full names."""
        return avro.expand(self._schema.type, self.named)

    @cached_property
    def fields(self) -> list[str] | None:
        """The names of a record's fields; None for other types."""
        type_ = self.named.get(self._schema.name, {})
        return [field["name"] for field in type_["fields"]] if type_.get("type") == "record" else None

    def read(self, data: bytes, reader: Self | None = None, *, logical: bool = True) -> Any:
        """Decodes bytes in the wire format; with a `reader`, the value is converted to its schema.

        Raises a WireError if the data does not match this schema, a ResolutionError if the reader cannot
        read it.
        """
        try:
            decoder = self._decoders.get((reader, logical)) or self._decoder(reader, logical=logical)
            value, end = decoder.read(data, HEADER)
        except ResolutionError:
            raise
        except (EOFError, IndexError, struct.error):
            value, end = None, len(data) + 1
        except Exception as error:  # noqa: BLE001 - corrupt schemas and data may raise anything
            raise WireError(f"no data of schema {self.id}: {str(error) or type(error).__name__}") from None
        if end > len(data):
            raise WireError(f"no data of schema {self.id}: it ends too early")
        if left := len(data) - end:
            raise WireError(f"{left} bytes follow the data of schema {self.id}")
        return value

    def _decoder(self, reader: Self | None, *, logical: bool) -> Decoder:
        target = (reader or self)._schema  # noqa: SLF001 - of the same class
        self._decoders[reader, logical] = Decoder(self._schema, target, logical=logical)
        return self._decoders[reader, logical]

    def write(self, value: Any) -> bytes:
        """Encodes a value in the wire format. An unchanged value that was read gets its original bytes.

        The WireError names each field that does not fit, and what it accepts.
        """
        if not isinstance(value, Record) or id_of(value.data) != self.id:
            return self._encode_message(value)
        try:
            data = self._encode_message(value)
        except WireError:  # such as a decimal with more digits than its precision
            if repr(self.read(value.data)) != repr(value):
                raise
            return value.data
        try:
            is_unchanged = data == value.data or self._encode_message(self.read(value.data)) == data
        except WireError:
            return data
        return value.data if is_unchanged else data

    def write_json(self, value: Any, encoder: type[Encoder] = JsonEncoder) -> bytes:
        """Encodes JSON in the wire format; `encoder` determines the kind of JSON.

        The WireError names each field that does not fit, and what it accepts.
        """
        if encoder not in self._json_encoders:
            self._json_encoders[encoder] = encoder(self.named).of(self._schema.type)
        return self._encode_message(value, self._json_encoders[encoder])

    def _encode_message(self, value: Any, encode: Encode | None = None) -> bytes:
        data = bytearray(self._header)
        try:
            (encode or self._encode)(data, value)
        except MisfitError as error:
            raise WireError(str(error)) from None
        except RecursionError:
            raise WireError("the message is nested too deeply") from None
        if self._has_empty_lists:  # readers limit their length
            self.read(bytes(data))
        return bytes(data)


class Codec:
    """Encodes and decodes messages by the schemas of a registry, which are cached by id."""

    def __init__(self, registry: RegistryClient) -> None:
        self._registry = registry
        self._by_id: dict[int, Schema | str] = {}

    def newest(self, subject: str) -> Schema | None:
        """The schema for new messages; None if there is no such subject."""
        latest = self._registry.latest(subject)
        return None if latest is None else self._parse(latest)

    def schema(self, number: int) -> Schema:
        """The schema with an id; a WireError if there is none, or it is not Avro."""
        if number not in self._by_id:
            entry = self._registry.by_id(number)
            try:
                self._by_id[number] = self._parse(entry) if entry else f"no schema has the id {number}"
            except WireError as error:
                self._by_id[number] = str(error)
        schema = self._by_id[number]
        if isinstance(schema, str):
            raise WireError(schema)
        return schema

    def decode(self, data: bytes) -> tuple[Any, int]:
        """Decodes bytes in the wire format for JSON; returns the value and the schema's id."""
        schema = self.schema(id_of(data) or 0)
        return schema.read(data, logical=False), schema.id

    def _parse(self, version: RegisteredSchema) -> Schema:
        if version.kind != "AVRO":
            raise WireError(f"schema {version.id} is {version.kind}: only Avro is read and written here")
        try:
            return Schema(version.id, registered(self._registry, version).text)
        except SchemaError as error:
            raise WireError(f"schema {version.id} cannot be used: {error}") from None


def id_of(data: bytes | None) -> int | None:
    """The schema id in a message; None for bytes in another format."""
    if not data or len(data) < HEADER or data[0] != 0:
        return None
    # Ids start at 1; a small 64-bit number, a common key, starts with zeros.
    return int.from_bytes(data[1:HEADER], "big") or None
