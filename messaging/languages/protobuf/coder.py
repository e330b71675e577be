"""Protobuf on the wire: after the schema's id come the message's indexes in its file, then its data."""

from collections.abc import Mapping
from copy import copy
from functools import cached_property
from typing import Any, Self

from google.protobuf import descriptor_pool, json_format, message_factory
from google.protobuf.message import DecodeError, EncodeError, Message

from messaging.errors import ResolutionError
from messaging.languages.interface import HEADER, PROTOBUF, Coder, CompileError, OutdatedError, WireError
from messaging.languages.protobuf import objects, rules, values
from messaging.languages.protobuf.decoder import Decoder
from messaging.languages.protobuf.descriptors import all_messages
from messaging.languages.protobuf.encoder import TOO_DEEP, Encoder
from messaging.languages.protobuf.files import ProtoFile, with_built_in
from messaging.languages.protobuf.shape import shape_of
from messaging.languages.protobuf.survey import UnknownFieldSurvey
from messaging.languages.shape import Shape, declares_more
from messaging.languages.varints import varint


class ProtobufCoder(Coder):
    """Encodes one message type of a file, and decodes all of them."""

    kind = PROTOBUF
    takes_binary = True

    def __init__(self, number: int, schema: ProtoFile) -> None:
        """Takes a whole schema; raises a WireError if it is unusable."""
        super().__init__(number)
        self._schema = schema
        self._fuller: dict[ProtobufCoder, ProtobufCoder | None] = {}
        """For each reader: this schema's coder of the reader's message, if it has fields that those lack."""
        self._misreadings: dict[ProtobufCoder, list[str]] = {}
        self._pool = descriptor_pool.DescriptorPool()
        self._indexes = {name: indexes for name, indexes, _ in all_messages(schema.descriptor)}
        self._names = {indexes: name for name, indexes in self._indexes.items()}
        self._classes: dict[str, Any] = {}
        self._siblings: dict[str, Self] = {}
        """The coders of this schema's messages, by their names."""
        self._decoders = Decoder(is_json=True), Decoder(is_json=False)
        self._python_encoder = Encoder(is_json=False)
        self._json_encoder = Encoder(is_json=True)
        try:
            for file in with_built_in(file.descriptor for file in (*schema.types.values(), schema)):
                self._pool.AddSerializedFile(file.SerializeToString())
            self._choose(schema.message)
        except (TypeError, KeyError, RecursionError) as error:  # a registry may hold anything
            raise CompileError(self.kind, number, error) from None

    def _choose(self, name: str) -> None:
        vars(self).pop("shape", None)  # a copied coder has cached another message's shape
        indexes = self._indexes[name]
        self._name = name
        self._class = self._class_of(name)
        self._prefix = self._header + (b"\0" if indexes == (0,) else _zigzags(len(indexes), *indexes))
        self._descriptor = self._class.DESCRIPTOR
        self._read_json, self._read = (decoder.of(self._descriptor) for decoder in self._decoders)
        types = values.message_types(self._descriptor)
        self._may_lack_fields = any(
            each.extension_ranges or any(map(values.is_required, each.fields)) for each in types
        )
        self._has_structs = any(each.file.name == values.STRUCTS for each in types)
        self.fields = [field.name for field in self._descriptor.fields]
        self._by_json_name: dict[str, str] = {
            field.json_name: field.name for field in self._descriptor.fields
        }

    @property
    def descriptor(self) -> Any:
        """The descriptor of the message that it writes."""
        return self._descriptor

    def field_of(self, member: str) -> str:
        """JSON may spell a field in camel case, too."""
        return self._by_json_name.get(member, member)

    def _class_of(self, name: str) -> Any:
        if name not in self._classes:
            self._classes[name] = message_factory.GetMessageClass(self._pool.FindMessageTypeByName(name))
        return self._classes[name]

    def _find(self, data: bytes) -> tuple[str, int]:
        """The name of the message in the bytes, and where its data begins."""
        if data.startswith(self._prefix):
            return self._name, len(self._prefix)
        try:
            count, at = _zigzag(data, HEADER)
            indexes = []
            for _ in range(count):
                index, at = _zigzag(data, at)
                indexes.append(index)
            return self._names[tuple(indexes) or (0,)], at
        except LookupError:
            raise self._invalid("it names a message type that the schema lacks") from None

    def read(self, data: bytes, reader: Self | None = None, *, logical: bool = True) -> Any:
        """Fields are found by their numbers, so the reader's schema decodes the bytes itself."""
        target = reader or self
        if target._name == self._name and data.startswith(self._prefix):  # noqa: SLF001 - of the same class
            at = len(self._prefix)
        else:
            name, at = self._find(data)
            target = reader or self.for_message(name)
            if name != target._name:  # noqa: SLF001 - as above
                self.read(data)
                raise ResolutionError(f"it is the message {name}")
        try:
            message = target._class.FromString(data[at:])  # noqa: SLF001 - as above
            if target._may_lack_fields:  # noqa: SLF001 - as above
                self._refuse_incomplete(message)
            return (target._read if logical else target._read_json)(message)  # noqa: SLF001 - as above
        except (json_format.Error, DecodeError, TypeError, ValueError, OverflowError) as error:
            raise self._invalid(error) from None

    def read_whole(self, data: bytes, reader: Self) -> Any:
        """A field that only this schema has gets this schema's default if it is not set."""
        value = self.read(data, reader)
        if reader not in self._fuller:
            writer = self.for_message(reader._name)
            self._fuller[reader] = writer if declares_more(writer.shape, reader.shape) else None
        if fuller := self._fuller[reader]:
            _add_missing(value, fuller.read(data))
        return value

    def refuse_unreadable(self, data: bytes, newest: Self) -> None:
        """The schemas decide: bytes do not show that a number has come to mean another field."""
        del data
        if self._name != newest._name:
            raise OutdatedError(f"it is the message {self._name}")
        if newest not in self._misreadings:
            self._misreadings[newest] = sorted(rules.undeliverable(newest._schema, self._schema))
        if self._misreadings[newest]:
            raise OutdatedError(self._misreadings[newest][0])

    def read_as(self, data: bytes, generated: Any) -> Any:
        """Refuses the class of another message."""
        name, at = self._find(data)
        if getattr(getattr(generated, "DESCRIPTOR", None), "full_name", None) != name:
            raise TypeError(f"the message is a {name}: give its generated class, not {generated!r}")
        message = self._parsed(generated, data[at:])
        self._refuse_incomplete(message)
        return message

    def _parsed(self, generated: Any, data: bytes) -> Any:
        try:
            return generated.FromString(data)
        except DecodeError as error:
            raise self._invalid(error) from None

    def _refuse_incomplete(self, message: Message) -> None:
        if not message.IsInitialized():
            raise self._invalid(f"it lacks {', '.join(values.missing_fields(message))}")

    def _invalid(self, reason: object) -> WireError:
        return WireError(f"the data is not valid for schema {self.id}: {reason}")

    def write(self, value: Any) -> bytes:
        """Takes a mapping, or an instance of a generated class."""
        if type(value) is dict or not isinstance(value, Message):
            return self._write(value, self._python_encoder)
        if value.DESCRIPTOR.full_name != self._name:
            raise WireError(
                f"the message is a {value.DESCRIPTOR.full_name}, and the stream takes {self._name}"
            )
        data = self._serialized(value)
        known = self._parsed(self._class, data)
        if self._may_lack_fields:
            self._refuse_incomplete(known)
        size = known.ByteSize()
        known.DiscardUnknownFields()
        if known.ByteSize() != size:
            raise WireError(
                f"the message has fields that schema {self.id} lacks, or that have other types there"
            )
        return self._prefix + data

    def plain(self, value: Any) -> Any:
        """In an enum field, a member's name goes before its number."""
        return objects.plain(self._python_encoder, self._descriptor, value)

    def write_json(self, value: Any) -> bytes:
        """Takes Protobuf's JSON mapping, with either spelling of names."""
        return self._write(value, self._json_encoder)

    def known_binary(self, data: bytes, *, may_drop: bool) -> tuple[bytes, int]:
        """Unknown fields are not kept: a later version may give their numbers another type."""
        survey = UnknownFieldSurvey(self._descriptor, data)
        try:
            message = self._class.FromString(data)
        except DecodeError:
            raise WireError(f"it is not a valid {self._name} in binary Protobuf") from None
        size = len(message.SerializePartialToString())
        message.DiscardUnknownFields()
        known = message.SerializePartialToString()
        unknown = survey.unknown or int(len(known) != size)
        if unknown and not may_drop:
            cause = survey.first_unknown or "it has a number that its enum lacks"
            raise WireError(f"{cause}: add it to the schema, or set mqtt.unknownFields: ignore")
        return known, unknown

    def write_binary(self, data: bytes, defaults: Mapping[str, Any], fields: Mapping[str, Any]) -> bytes:
        """A default does not replace another member of its `oneof`."""
        message = self._class.FromString(data)
        given = {field.containing_oneof or field for field, _ in message.ListFields()}
        lacking = {
            declared.name
            for declared in message.DESCRIPTOR.fields
            if (declared.containing_oneof or declared) not in given
        }
        added = {name: value for name, value in defaults.items() if name in lacking}
        more = bytearray()
        if faults := self._json_encoder.write(self._descriptor, {**added, **fields}, more):
            raise WireError("; ".join(faults))
        for name in fields:  # a zero takes no bytes, and so would not replace the device's value
            message.ClearField(self.field_of(name))
        message.MergeFromString(bytes(more))
        try:
            for part in values.with_notation(message):
                json_format.MessageToDict(part)
        except (json_format.Error, TypeError, ValueError, OverflowError) as error:
            raise WireError(f"consumers could not read it: {error}") from None
        return self._prefix + self._serialized(message)

    def read_fields(self, data: bytes, value: Any, names: tuple[str, ...]) -> Any:
        """Clears all other fields before it converts the message."""
        del value
        message = self._class.FromString(data[len(self._prefix) :])
        for field, _ in message.ListFields():
            if field.name not in names and not field.is_extension:
                message.ClearField(field.name)
        return self._read(message)

    @cached_property
    def shape(self) -> Shape:
        """The message's shape, with each field under its own name and its JSON name."""
        return shape_of(self._descriptor, {})

    def misfit(self, name: str, value: Any) -> str:
        """Encodes a message with only this field."""
        return "; ".join(self._json_encoder.write(self._descriptor, {name: value}, bytearray()))

    def _write(self, value: Any, encoder: Encoder) -> bytes:
        out = bytearray(self._prefix)
        if faults := encoder.write(self._descriptor, value, out):
            raise WireError("; ".join(faults))
        data = bytes(out)
        if self._has_structs or self._may_lack_fields:
            try:
                message = self._class.FromString(data[len(self._prefix) :])
            except DecodeError:  # parsers limit the depth, and each level of a Struct takes three
                raise WireError(TOO_DEEP) from None
            self._serialized(message)  # names the required fields that it lacks
        return data

    def _serialized(self, message: Message) -> bytes:
        if self._may_lack_fields and not message.IsInitialized():
            missing = ",".join(values.missing_fields(message))
            raise WireError(f"Message {self._name} is missing required fields: {missing}")
        try:
            return message.SerializePartialToString(deterministic=True)
        except EncodeError as error:
            raise WireError(str(error)) from None

    def members(self, value: Any) -> Any:
        """Converts an instance of a generated class."""
        return self.read(self.write(value)) if isinstance(value, Message) else value

    def message_in(self, data: bytes) -> str:
        """Empty for the file's first message."""
        name, _ = self._find(data)
        return "" if self._indexes[name] == (0,) else name

    def for_message(self, name: str) -> Self:
        """The coder for the message with this full name."""
        if name not in self._indexes:
            return super().for_message(name)
        if name not in self._siblings:
            other = copy(self)
            other._choose(name)  # noqa: SLF001 - of the same class
            self._siblings[name] = other
        return self._siblings[name]


def _add_missing(value: Any, fuller: Any) -> None:
    """Adds the fields that only another reading of the same message has, at any depth."""
    if isinstance(value, dict) and isinstance(fuller, dict):
        for name, member in fuller.items():
            if value.setdefault(name, member) is not member:
                _add_missing(value[name], member)
    elif isinstance(value, list) and isinstance(fuller, list):
        for item, fuller_item in zip(value, fuller, strict=False):
            _add_missing(item, fuller_item)


def _zigzags(*numbers: int) -> bytes:
    return b"".join(varint(number << 1) for number in numbers)


def _zigzag(data: bytes, at: int) -> tuple[int, int]:
    """Decodes a non-negative zigzag varint; returns it and the position after it. Raises an IndexError."""
    number = 0
    for length in range(1, 6):
        byte = data[at + length - 1]
        number |= (byte & 0x7F) << 7 * (length - 1)
        if not byte & 0x80 and not number & 1:
            return number >> 1, at + length
    raise IndexError
