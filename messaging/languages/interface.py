"""What the platform needs of a schema language. Most callers need not know which one a schema has."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar, Protocol, Self

from messaging.errors import MessagingError, SchemaError
from messaging.languages.shape import Shape
from messaging.languages.tree import Tree
from messaging.texts.mismatches import Mismatch

AVRO, JSON, PROTOBUF = "AVRO", "JSON", "PROTOBUF"
"""The languages, as registries call them."""
HEADER = 5
"""Bytes before a message's data: a zero, and the schema's id."""
MAX_SIZE = 2**19
"""Maximum characters of a Protobuf or JSON schema. A registry stores each in one Kafka message."""
MOST_VALUES = 200_000
"""Maximum number of values and names in a device's payload. Once parsed, each takes many times its bytes."""
MOST_COLLECTIONS = 40_000
"""Maximum number of objects and arrays in a device's payload."""


class WireError(MessagingError):
    """Bytes do not match their schema, or a value does not fit it."""


class ContentError(WireError):
    """A message can be decoded, but breaks a rule of its schema."""


class OutdatedError(WireError):
    """A value fits an earlier version, whose message consumers of the newest would reject or misread."""

    def __init__(self, reason: object) -> None:
        super().__init__(f"consumers of the newest version could not read it: {reason}")


class TooLargeError(WireError):
    """A device's payload would take too much memory or time, or its records too many bytes."""


class MissingLibraryError(WireError):
    """A package that a language needs is not installed."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(message)
        self.kind = kind


class CompileError(WireError):
    """A registered schema cannot be compiled, whatever its messages hold."""

    def __init__(self, kind: str, number: int, reason: object) -> None:
        super().__init__(f"schema {number} cannot be used: {reason}")
        self.kind = kind


class UnknownImportError(SchemaError):
    """A schema imports files that are no shared types. `paths` has the path of each fault."""

    def __init__(self, lines: Mapping[str, int]) -> None:
        problem = "which is not a shared type. Add its path from the schemas' folder to `types`"
        super().__init__([(line, f"imports {path}, {problem}") for path, line in lines.items()])
        self.paths = list(lines)


class Schema(Protocol):
    """A parsed schema. Two are equal if they differ at most in layout."""

    kind: ClassVar[str]

    @property
    def text(self) -> str:
        """The text that is registered."""

    @property
    def source(self) -> str:
        """The text that people read, and that Pulumi's state holds."""

    @property
    def name(self) -> str:
        """The name by which other schemas refer to it."""

    @property
    def doc(self) -> str:
        """Its description."""

    @property
    def references(self) -> tuple[str, ...]:
        """The names of the schemas that it refers to."""

    @property
    def types(self) -> Collection[str]:
        """The names of its types. Once references are resolved, these include the referenced schemas."""


class Coder(ABC):
    """Reads and writes the messages of one schema in the registry's wire format."""

    kind: ClassVar[str]
    is_canonical: ClassVar[bool] = False
    """Whether equal values always get the same bytes."""
    takes_binary: ClassVar[bool] = False
    """Whether devices may send messages in the language's own encoding."""
    fields: list[str] | None
    """The names of a message's fields; None if it has none."""

    def __init__(self, number: int) -> None:
        self.id = number
        self._header = b"\0" + number.to_bytes(4, "big")

    def compiled(self) -> Self:
        """Compiles now what the first message would need; raises a CompileError."""
        return self

    @abstractmethod
    def read(self, data: bytes, reader: Self | None = None, *, logical: bool = True) -> Any:
        """Decodes a message to Python values, or to JSON values if `logical` is False.

        With a `reader`, the value is converted to the reader's schema. Raises a WireError if the data does
        not match this schema, a ResolutionError if the reader cannot read it.
        """

    def read_saved(self, data: bytes) -> tuple[Any, bool]:
        """Decodes a message to JSON values; True if these are shallow, and sure to give the same bytes."""
        return self.read(data, logical=False), False

    def read_whole(self, data: bytes, reader: Self) -> Any:
        """Like `read`, but the value also keeps each field of this schema that the reader lacks."""
        return self.read(data, reader)

    def read_exactly(self, data: bytes, reader: Self) -> Any:
        """Like `read`, but the value has no field that the reader would refuse to write."""
        return self.read(data, reader)

    @abstractmethod
    def refuse_unreadable(self, data: bytes, newest: Self) -> None:
        """Raises a WireError unless a message that was just encoded is fit for the newest version's stream.

        Consumers of that version must read it rightly, and it must have no field that no version declares.
        """

    @abstractmethod
    def write(self, value: Any) -> bytes:
        """Encodes a program's value. The WireError names each field that does not fit."""

    @cached_property
    def ignores_classes(self) -> bool:
        """Whether an object is written like the dict of its fields, if the schema takes that."""
        return True

    @abstractmethod
    def plain(self, value: Any) -> Any:
        """Converts the result of `objects.unpacked` for `write`, each object by the schema of its field."""

    def write_json(self, value: Any) -> bytes:
        """Encodes JSON that a person or a device has written."""
        return self.write(value)

    def write_saved(self, value: Any) -> bytes:
        """Encodes what `read` has returned as JSON."""
        return self.write_json(value)

    def write_standard(self, value: Any) -> bytes:
        """Encodes JSON by the language's specification, as other tools print it."""
        return self.write_json(value)

    def read_fields(self, data: bytes, value: Any, names: tuple[str, ...]) -> Any:
        """Decodes at least the fields `names` from `data`, which was just encoded from the JSON `value`.

        Decoding all fields, with their defaults, may take a thousand times the memory of the JSON.
        """
        return value

    def known_binary(self, data: bytes, *, may_drop: bool) -> tuple[bytes, int]:
        """Checks a message that has no header; returns it without unknown fields, and the count of these."""
        raise WireError(f"schema {self.id} is {self.kind}, and takes no binary Protobuf")

    def write_binary(self, data: bytes, defaults: Mapping[str, Any], fields: Mapping[str, Any]) -> bytes:
        """Encodes the result of `known_binary`. Sets all `fields`, and `defaults` where it has no value."""
        raise NotImplementedError

    @cached_property
    @abstractmethod
    def shape(self) -> Shape:
        """The shape of the JSON that `write_json` accepts."""

    @abstractmethod
    def misfit(self, name: str, value: Any) -> str:
        """Why the field `name` does not accept this JSON value; empty if it does."""

    def members(self, value: Any) -> Any:
        """Returns the fields of a value for `write` as a mapping; a value without fields stays as it is."""
        return value

    def field_of(self, member: str) -> str:
        """The field that a member of JSON sets."""
        return member

    def message_in(self, data: bytes) -> str:
        """The name of the message in these bytes, if the schema has several; otherwise empty."""
        return ""

    def for_message(self, name: str) -> Self:
        """The coder that writes another message of the same schema."""
        raise WireError(f"schema {self.id} has no message {name}")

    def read_as(self, data: bytes, generated: Any) -> Any:
        """Decodes a message as an instance of a generated class."""
        raise TypeError(f"only Protobuf has generated classes, and schema {self.id} is {self.kind}")


class Language[S: Schema](ABC):
    """Parses, compares and describes schemas. A "whole" schema is one whose references are resolved.

    Methods that take a text raise a SchemaError. `known` are the schemas that it may refer to, by name.
    """

    kind: ClassVar[str]
    has_forms: ClassVar[bool] = False
    """Whether a registry may hold a schema in another form than `Schema.text`."""
    recommended_levels: tuple[str, ...] = ()
    """The levels that a refusal names first, if the change passes there."""
    proves_compatibility: ClassVar[bool] = False
    """Whether a change is safe, whatever a registry says, if `incompatibilities` and `unjudged` are empty."""

    @abstractmethod
    def read(self, text: str, known: Mapping[str, S] | None = None, file: str = "") -> S:
        """Parses a file's or a registry's text. Without `known`, its references are not checked."""

    @abstractmethod
    def parse(self, text: str, known: Mapping[str, S], file: str = "") -> S:
        """Parses a new schema, and checks that registries and clients can use it."""

    def read_registered(self, text: str, types: Mapping[str, S], file: str) -> S:
        """Parses a registry's text, which may use what is defined inside the `types` that it references."""
        return self.read(text, types if self.has_forms else None, file)

    def outline(
        self, text: str, file: str, is_shared: Callable[[str], bool] | None = None
    ) -> tuple[str, tuple[str, ...]]:
        """The name and the references of a schema that is to be shared.

        `is_shared` says which names are shared types. It decides where a reference can mean several.
        """
        schema = self.read(text, None, file)
        return schema.name, schema.references

    def address(self, text: str) -> str:
        """The address that a file gives itself, and by which others may refer to it; empty if it has none."""
        return ""

    def used_files(self, text: str, file: str, tree: Tree) -> list[str]:
        """The files that a file refers to by relative paths or addresses, as paths from the tree's root."""
        return []

    def linked(self, text: str, file: str, tree: Tree, *, is_shared: bool) -> str:
        """A file's text for `read` and `parse`: with the tree's names for relative paths and addresses."""
        return text

    def file_of(self, name: str) -> str:
        """The file for a shared schema with a name."""
        return name

    @abstractmethod
    def resolve_references(self, schema: S, known: Mapping[str, S], message: str = "") -> S:
        """The schema with all that it refers to. `message` is one of `messages`; by default the first."""

    def messages(self, schema: S) -> Sequence[str]:
        """The full names of the messages among which a stream chooses."""
        return ()

    @abstractmethod
    def same(self, text: str, other: str) -> bool:
        """Whether two registered texts differ at most in layout."""

    def marked(self, text: str, salt: str = "") -> str:
        """The text with a mark that makes it a new version; unchanged if the language has none."""
        return text

    def earlier_text(self, schema: S) -> str:
        """The text that earlier releases have registered for a schema."""
        return schema.text

    def reworded(self, text: str) -> str:
        """The text with changed documentation; unchanged if no registry ignores this language's docs."""
        return text

    def standalone(self, whole: S) -> str:
        """A text that a registry can check before it has the referenced types; empty if there is none."""
        return ""

    def unportable(self, schema: S, earlier: S | None = None) -> list[str]:
        """The parts that a registry would refuse or damage, with advice. Omits those that `earlier` has."""
        return []

    def undeliverable(self, reader: S, writer: S) -> list[str]:
        """Why consumers with one whole schema could reject messages of another.

        `incompatibilities` may be stricter.
        """
        return self.incompatibilities(reader, writer)

    @abstractmethod
    def mismatches(self, reader: S, writer: S) -> list[Mismatch]:
        """The rules that the reader's whole schema breaks for the writer's; empty if it is compatible."""

    def incompatibilities(self, reader: S, writer: S) -> list[str]:
        """The mismatches in words, for a reader that is the new schema."""
        return [str(mismatch) for mismatch in self.mismatches(reader, writer)]

    def unjudged(self, reader: S, writer: S) -> list[str]:
        """The differences about which `incompatibilities` cannot decide."""
        return []

    def overlooked_types(self, reader: S, writer: S) -> list[str]:
        """The changed shared types that a registry leaves out when it compares two schemas."""
        return []

    def level_remark(self, direction: str) -> str:
        """What BACKWARD, FORWARD or FULL means in this language, beyond the usual order of upgrades."""
        return ""

    def remarks(self, schema: S) -> list[str]:
        """What is ignored in a schema, and may be a typo."""
        return []

    def growth_advice(self, whole: S, users: Sequence[S], levels: Collection[str]) -> list[str]:
        """What keeps a schema from getting new fields at the levels at which its file is checked.

        The `users` are the whole schemas that refer to it.
        """
        return []

    @abstractmethod
    def saved(self, text: str, schema: S, whole: S) -> str:
        """The text to save as a version in git: the schema's file, and all that it refers to."""

    @abstractmethod
    def restored(self, text: str) -> S:
        """The whole schema from what `saved` has returned."""

    def shown(self, text: str) -> str:
        """Formats a registered text for display."""
        try:
            return json.dumps(json.loads(text), indent=2, ensure_ascii=False)
        except (ValueError, RecursionError):
            return text

    @abstractmethod
    def fields(self, whole: S) -> Iterable[tuple[str, str, str]]:
        """Name, type and description of each field."""

    @abstractmethod
    def asyncapi(self, whole: S, file: str) -> tuple[str, dict[str, Any]]:
        """The name of its message, if any, and members of AsyncAPI's message. `file` is the schema's URL."""

    @abstractmethod
    def coder(self, number: int, whole: S) -> Coder:
        """The coder of a schema with its id; raises a WireError if the schema is unusable."""


def id_of(data: bytes | None) -> int | None:
    """The schema id in a message; None for bytes in another format."""
    if not data or len(data) < HEADER or data[0] != 0:
        return None
    # Ids start at 1; a small 64-bit number, a common key, starts with zeros.
    return int.from_bytes(data[1:HEADER], "big") or None


def check_payload_limits(values: int, collections: int) -> None:
    """Raises a TooLargeError for a payload past the limits."""
    if values > MOST_VALUES:
        raise TooLargeError(f"it has more than {MOST_VALUES:,} values and names")
    if collections > MOST_COLLECTIONS:
        raise TooLargeError(f"it has more than {MOST_COLLECTIONS:,} objects and arrays")


def refuse_large(text: str) -> None:
    """Raises a SchemaError for a text past the limit."""
    if len(text) > MAX_SIZE:
        raise SchemaError([(1, f"not usable: it has {len(text):,} characters, and may have {MAX_SIZE:,}")])
