"""Avro as a language of streams.

In JSON, unions are plain values, dates and times are Avro's numbers, decimals are strings such as "12.34",
and bytes are strings with one character for each byte.
"""

import json
import struct
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from typing import Any, Self

from messaging.errors import ResolutionError, SchemaError
from messaging.languages import time_limit
from messaging.languages.avro import compatibility
from messaging.languages.avro import schema as avro
from messaging.languages.avro.copying import Copier, is_same_copy
from messaging.languages.avro.decoder import Decoder
from messaging.languages.avro.encoder import Encoder
from messaging.languages.avro.from_json import AvroJsonEncoder, JsonEncoder, SavedEncoder
from messaging.languages.avro.objects import AvroObjects
from messaging.languages.avro.scalars import Encode, MisfitError
from messaging.languages.avro.schema import AvroSchema
from messaging.languages.avro.shape import shape_of
from messaging.languages.interface import (
    AVRO,
    HEADER,
    Coder,
    CompileError,
    Language,
    OutdatedError,
    WireError,
    id_of,
)
from messaging.languages.objects import Record
from messaging.languages.shape import Shape
from messaging.texts.mismatches import Mismatch

_SMALL_BYTES = 10_000


class Avro(Language[AvroSchema]):
    """Schemas refer to each other by the names of their types, so the names of files do not matter."""

    kind = AVRO

    def read(self, text: str, known: Mapping[str, AvroSchema] | None = None, file: str = "") -> AvroSchema:
        return avro.read(text, known)

    def parse(self, text: str, known: Mapping[str, AvroSchema], file: str = "") -> AvroSchema:
        return avro.parse(text, known)

    def read_registered(self, text: str, types: Mapping[str, AvroSchema], file: str) -> AvroSchema:
        return avro.read_among(text, lambda name: any(name in shared.types for shared in types.values()))

    def outline(
        self, text: str, file: str, is_shared: Callable[[str], bool] | None = None
    ) -> tuple[str, tuple[str, ...]]:
        schema = avro.read_among(text, is_shared) if is_shared else avro.read(text)
        if schema.name not in schema.types:
            raise SchemaError([(1, "cannot be shared: it must be a record, an enum or a fixed")])
        return schema.name, schema.references

    def file_of(self, name: str) -> str:
        return f"{name}.avsc"

    def resolve_references(
        self, schema: AvroSchema, known: Mapping[str, AvroSchema], message: str = ""
    ) -> AvroSchema:
        return avro.resolve_references(schema, known)

    def same(self, text: str, other: str) -> bool:
        return avro.same(text, other)

    def marked(self, text: str, salt: str = "") -> str:
        return avro.marked(text, salt)

    def reworded(self, text: str) -> str:
        return avro.with_doc(text)

    def standalone(self, whole: AvroSchema) -> str:
        return whole.text

    def mismatches(self, reader: AvroSchema, writer: AvroSchema) -> list[Mismatch]:
        return compatibility.mismatches(reader, writer)

    def remarks(self, schema: AvroSchema) -> list[str]:
        return avro.ignored(schema)

    def saved(self, text: str, schema: AvroSchema, whole: AvroSchema) -> str:
        return (
            json.dumps(json.loads(whole.text), indent=2, ensure_ascii=False) + "\n"
            if schema.references
            else text
        )

    def restored(self, text: str) -> AvroSchema:
        return avro.read(text, {})

    def fields(self, whole: AvroSchema) -> Iterator[tuple[str, str, str]]:
        for name, type_ in whole.types.items():
            short = name.rpartition(".")[2]
            for field in type_.get("fields", ()):
                path = field["name"] if name == whole.name else f"{short}.{field['name']}"
                yield path, avro.describe(field["type"]), field.get("doc", "")
            if "symbols" in type_:
                yield short, ", ".join(type_["symbols"]), type_.get("doc", "")

    def asyncapi(self, whole: AvroSchema, file: str) -> tuple[str, dict[str, Any]]:
        form = "application/vnd.apache.avro+json;version=1.11.0"
        return whole.name, {"payload": {"schemaFormat": form, "schema": json.loads(whole.text)}}

    def coder(self, number: int, whole: AvroSchema) -> "AvroCoder":
        return AvroCoder(number, whole.text)


class AvroCoder(Coder):
    """A schema, ready to read and write data."""

    kind = AVRO
    is_canonical = True

    def __init__(self, number: int, text: str) -> None:
        """Takes a schema with all its types; raises a WireError if it is unusable."""
        super().__init__(number)
        try:
            self._schema = avro.read(text, {})
            self.named = self._schema.types
            """The named types that it uses, by full name."""
            self._encode = Encoder(self.named).of(self._schema.type)
            self._decoders: dict[tuple[AvroCoder | None, bool, bool], Decoder] = {}
            self._has_empty_lists = self._decoder(None, logical=True, is_whole=False).has_empty_lists
        except (SchemaError, LookupError, TypeError, RecursionError) as error:  # a registry may hold anything
            raise CompileError(self.kind, number, error) from None
        self._mismatches: dict[AvroCoder, list[Mismatch]] = {}
        self._json_encoders: dict[type[Encoder], Encode] = {}
        self._objects = AvroObjects(self.named)
        self._copiers: dict[AvroCoder, Copier] = {}
        self._parts: dict[tuple[str, ...], AvroCoder] = {}
        type_ = self.named.get(self._schema.name, {})
        self.fields = [field["name"] for field in type_["fields"]] if type_.get("type") == "record" else None

    @cached_property
    def parsed(self) -> Any:
        """The schema as JSON, with full names."""
        return avro.expand(self._schema.type, self.named)

    @cached_property
    def shape(self) -> Shape:
        """A field is required unless it has a default."""
        return shape_of(self._schema.type, self.named, {})

    def misfit(self, name: str, value: Any) -> str:
        """Encodes the field alone."""
        type_ = next(
            field["type"] for field in self.named[self._schema.name]["fields"] if field["name"] == name
        )
        try:
            JsonEncoder(self.named).of(type_)(bytearray(), value)
        except MisfitError as error:
            return str(MisfitError(*error.at(name)))
        return ""

    def read(
        self, data: bytes, reader: Self | None = None, *, logical: bool = True, is_whole: bool = False
    ) -> Any:
        """Decodes bytes in the wire format; with a `reader`, the value is converted to its schema.

        Raises a WireError if the data does not match this schema, a ResolutionError if the reader cannot
        read it.
        """
        try:
            decoder = self._decoders.get((reader, logical, is_whole)) or self._decoder(
                reader, logical=logical, is_whole=is_whole
            )
            value, end = decoder.read(data, HEADER)
        except ResolutionError:
            raise
        except (EOFError, IndexError, struct.error):
            value = None
            end = len(data) + 1
        except Exception as error:  # noqa: BLE001 - corrupt schemas and data may raise anything
            reason = str(error) or type(error).__name__
            raise WireError(f"the data is not valid for schema {self.id}: {reason}") from None
        if end > len(data):
            raise WireError(f"the data is not valid for schema {self.id}: it ends too early")
        if left := len(data) - end:
            raise WireError(f"{left} bytes follow the data of schema {self.id}")
        return value

    def read_saved(self, data: bytes) -> tuple[Any, bool]:
        """It is sure of what Avro's libraries usually write, unless a union or a number leaves a doubt."""
        if decoder := self._usual_decoder:
            try:
                value, end = decoder.read(data, HEADER)
                if end == len(data):
                    return value, True
            except Exception:  # noqa: BLE001, S110 - if the data is corrupt, `read` says so
                pass
        return super().read_saved(data)

    @cached_property
    def _usual_decoder(self) -> Decoder | None:
        from messaging.languages.avro import usual  # loaded late: applications do not need it

        return usual.UsualDecoder(self._schema) if usual.is_shallow(self.shape) else None

    def read_whole(self, data: bytes, reader: Self) -> Any:
        """A field that an alias has renamed has both names."""
        return self.read(data, reader, is_whole=True)

    def refuse_unreadable(self, data: bytes, newest: Self) -> None:
        """If the schemas are incompatible, the data decides. A device's large message is not decoded."""
        if newest not in self._mismatches:
            self._mismatches[newest] = compatibility.mismatches(newest._schema, self._schema)
        if time_limit.is_set() and len(data) > _SMALL_BYTES:
            if self._mismatches[newest]:
                raise OutdatedError(self._mismatches[newest][0])
            return
        try:
            self.read(data, newest)
        except (ResolutionError, WireError) as error:
            raise OutdatedError(error) from None

    def read_fields(self, data: bytes, value: Any, names: tuple[str, ...]) -> Any:
        """A large message is encoded again with only these fields."""
        if self.fields is None or len(data) <= _SMALL_BYTES:
            return self.read(data)
        if names not in self._parts:
            name = f"{self._schema.name}__part"
            fields = [field for field in self.named[self._schema.name]["fields"] if field["name"] in names]
            named = {**self.named, name: {"type": "record", "name": name, "fields": fields}}
            self._parts[names] = AvroCoder(self.id, json.dumps(avro.expand(name, named)))
        part = self._parts[names]
        return part.read(part.write_json({name: value[name] for name in names if name in value}))

    def _decoder(self, reader: Self | None, *, logical: bool, is_whole: bool) -> Decoder:
        target = (reader or self)._schema  # noqa: SLF001 - of the same class
        decoder = Decoder(self._schema, target, logical=logical, is_whole=is_whole)
        return self._decoders.setdefault((reader, logical, is_whole), decoder)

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

    @cached_property
    def ignores_classes(self) -> bool:
        """Not if a union has a record, an array or a map beside another type."""
        return not self._objects.has_choice(self._schema.type)

    def plain(self, value: Any) -> Any:
        """In a union, the name of an object's class chooses the record."""
        return self._objects.plain(self._schema.type, value)

    def write_copy(self, data: bytes, source: Self) -> bytes:
        """Encodes a valid message of another schema by its field names. Unions keep their branches."""
        return self._encode_message(self._read_copy(data, source))

    def reads_alike(self, data: bytes, source: Self) -> bool:
        """Whether data that is valid for both schemas has the same branches and times in both."""
        return is_same_copy(self._read_copy(data, source), self._read_copy(data, self))

    def _read_copy(self, data: bytes, source: Self) -> Any:
        if source not in self._copiers:
            self._copiers[source] = Copier(source._schema, self._schema)
        try:
            return self._copiers[source].read(data, HEADER)
        except MisfitError as error:
            raise WireError(str(error)) from None
        except RecursionError:
            raise WireError("the message is nested too deeply") from None

    def write_json(self, value: Any, encoder: type[Encoder] = JsonEncoder) -> bytes:
        """Encodes JSON in the wire format; `encoder` determines the kind of JSON.

        The WireError names each field that does not fit, and what it accepts.
        """
        if encoder not in self._json_encoders:
            self._json_encoders[encoder] = encoder(self.named).of(self._schema.type)
        return self._encode_message(value, self._json_encoders[encoder])

    def write_saved(self, value: Any) -> bytes:
        """Also accepts decimals as bytes, as an earlier release saved them."""
        return self.write_json(value, SavedEncoder)

    def write_standard(self, value: Any) -> bytes:
        """Encodes Avro's standard JSON, in which unions name their branch."""
        return self.write_json(value, AvroJsonEncoder)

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
