"""The types of messages, in the same terms for all schema languages and programming languages. Pure."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from enum import Enum, auto


class Scalar(Enum):
    """A type without parts. Two are separate if any client gives or takes different values for them."""

    NULL = auto()
    BOOLEAN = auto()
    INT = auto()
    """A whole number that a double holds exactly."""
    LONG = auto()
    FLOAT = auto()
    TEXT = auto()
    BYTES = auto()
    DECIMAL = auto()
    UUID = auto()
    DATE = auto()
    TIME = auto()
    TIMESTAMP = auto()
    TIMESTAMP_NANOS = auto()
    PROTOBUF_TIMESTAMP = auto()
    ANY = auto()
    NEVER = auto()


@dataclass(frozen=True, slots=True)
class Constant:
    """One value, as JSON text: Python would take 1 and true for equal."""

    json: str


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list."""

    item: "Type"


@dataclass(frozen=True, slots=True)
class MapOf:
    """A map. Only Protobuf has keys that are not text."""

    item: "Type"
    key: Scalar = Scalar.TEXT


@dataclass(frozen=True, slots=True)
class Union:
    """One of several types."""

    branches: tuple["Type", ...]
    labels: tuple[tuple[str, str], ...] = ()
    """In Avro: the name of each branch, and its kind, such as `record` or `long`."""


@dataclass(frozen=True, slots=True)
class Reference:
    """Stands for a declaration, so that types can be recursive and still be compared."""

    subject: str
    key: str


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a record."""

    name: str
    type: "Type"
    doc: str = ""
    may_be_omitted: bool = False
    """Whether a writer may leave it out."""
    may_be_absent: bool = False
    """Whether a reader may get a value without it."""


@dataclass(frozen=True, slots=True)
class Record:
    """The body of a declaration that has fields."""

    fields: tuple[Field, ...]


type Type = Scalar | Constant | ListOf | MapOf | Union | Reference


@dataclass(frozen=True, slots=True)
class Declaration:
    """A type with a name."""

    name: str
    """As the schema has it, without its namespace. It may be any text."""
    namespace: str
    doc: str
    body: Record | Type
    has_input: bool = False
    """Whether writers get a type of their own for it."""


@dataclass(frozen=True, slots=True)
class SchemaTypes:
    """The type of a schema's messages, and the declarations that it needs."""

    root: Type
    declarations: dict[Reference, Declaration]


def union(branches: Iterable[Type]) -> Type:
    """The simplest type that has the values of all branches."""
    flat = (
        part for branch in branches for part in (branch.branches if isinstance(branch, Union) else [branch])
    )
    distinct = tuple(branch for branch in dict.fromkeys(flat) if branch is not Scalar.NEVER)
    if Scalar.ANY in distinct:
        return Scalar.ANY
    if len(distinct) > 1:
        return Union(distinct)
    return distinct[0] if distinct else Scalar.NEVER


def relinked(type_: Type, target: Callable[[Reference], Reference]) -> Type:
    """A type with each reference replaced."""
    match type_:
        case Reference():
            return target(type_)
        case ListOf() | MapOf():
            return replace(type_, item=relinked(type_.item, target))
        case Union():
            return replace(type_, branches=tuple(relinked(branch, target) for branch in type_.branches))
        case _:
            return type_


def relinked_declaration(declaration: Declaration, target: Callable[[Reference], Reference]) -> Declaration:
    """A declaration with each reference replaced."""
    body = declaration.body
    if not isinstance(body, Record):
        return replace(declaration, body=relinked(body, target))
    fields = tuple(replace(field, type=relinked(field.type, target)) for field in body.fields)
    return replace(declaration, body=Record(fields))


def references(type_: Record | Type) -> list[Reference]:
    """The references in a type, without following them."""
    match type_:
        case Reference():
            return [type_]
        case ListOf() | MapOf():
            return references(type_.item)
        case Union():
            return [reference for branch in type_.branches for reference in references(branch)]
        case Record():
            return [reference for field in type_.fields for reference in references(field.type)]
        case _:
            return []
