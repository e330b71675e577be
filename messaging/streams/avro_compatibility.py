"""Whether schemas can read each other's data, and the compatibility levels built on that. Pure.

The rules are those of Avro's own checker, ``avro.compatibility``, and two more for what readers would
misread: the scale of a decimal and the unit of a time.
"""

import sys
import warnings
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Any

from messaging.streams.avro import (
    INSIDE,
    MAX_DEPTH,
    NAMED,
    PRIMITIVES,
    AvroSchema,
    SchemaError,
    describe,
    placed,
)
from messaging.streams.avro_logical import logical_type

LEVELS = (
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
    "NONE",
)
"""Compatibility levels. Without TRANSITIVE, only the newest version counts."""
_FRAMES = 1000 + 8 * MAX_DEPTH
"""The library takes several calls for each level of a schema."""
_NO_SPACE = "_no_namespace_."
"""Inside a namespace, the library cannot find types that have none."""


class Rule(Enum):
    """Rules of compatibility, named as in Avro's checker, with their messages; the last two are our own."""

    NAME_MISMATCH = "was {writer} and is {reader}. Keep the name, or add the old one to its aliases"
    TYPE_MISMATCH = "was written as {writer} and would be read as {reader}"
    FIXED_SIZE_MISMATCH = "had another size. A fixed type keeps its size"
    MISSING_ENUM_SYMBOLS = "has no {lost}. Keep the symbols, or give the enum a default for unknown ones"
    MISSING_UNION_BRANCH = "was {writer}, which is none of {reader}. Keep a type that reads it"
    READER_FIELD_MISSING_DEFAULT_VALUE = (
        "is not in the writer's {record} and has no default. Give it one, or if it was renamed, name the old "
        "field in its aliases"
    )
    DECIMAL_MISMATCH = "was {writer} and is {reader}. A decimal keeps its precision and scale"
    TIME_UNIT_MISMATCH = "was {writer} and is {reader}. A time keeps its unit"


@dataclass(frozen=True, slots=True)
class Version:
    """A registered version of a subject."""

    number: int
    schema: AvroSchema
    """With all types that it references."""


def breaches(level: str, new: AvroSchema, versions: Sequence[Version]) -> list[str]:
    """Why a schema is incompatible with earlier versions; empty if it is compatible.

    The versions come oldest first; all schemas include the types that they reference.
    """
    direction, _, transitive = level.partition("_")
    faults: list[str] = []
    for version in versions if transitive else versions[-1:]:
        old, name = version.schema, f"version {version.number}"
        if direction in {"BACKWARD", "FULL"}:
            faults += [f"the new schema cannot read what {name} wrote: {why}" for why in unreadable(new, old)]
        if direction in {"FORWARD", "FULL"}:
            faults += [f"{name} cannot read what the new schema wrote: {why}" for why in unreadable(old, new)]
    return faults


def unreadable(reader: AvroSchema, writer: AvroSchema) -> list[str]:
    """Why the reader's schema cannot read data of the writer's; empty if it can.

    The outermost reasons come first; each record is reported once.
    """
    import avro.schema  # takes a tenth of a second, only for changed schemas
    from avro.compatibility import ReaderWriterCompatibilityChecker, lookup_writer_field, schema_name_equals
    from avro.errors import AvroException, AvroWarning

    warnings.simplefilter("ignore", AvroWarning)
    sys.setrecursionlimit(max(sys.getrecursionlimit(), _FRAMES))
    try:
        types: list[Any] = [
            avro.schema.make_avsc_object(_essence(placed(schema.type, schema.types)))
            for schema in (reader, writer)
        ]
    except AvroException as error:
        raise SchemaError([(1, str(error))]) from None
    checker = ReaderWriterCompatibilityChecker()  # type: ignore[no-untyped-call]

    def judge(reader: Any, writer: Any) -> Rule | None:
        """The first incompatibility that Avro's checker finds."""
        kinds = checker.get_compatibility(reader, writer).incompatibilities
        return Rule[kinds[0].name.upper()] if kinds else None

    reasons: list[str] = []
    seen: set[tuple[int, int]] = set()
    waiting = [(types[0], types[1], "the schema")]
    for read, written, place in waiting:
        rule = None
        if written.type == "union":
            waiting += [(read, branch, place) for branch in written.schemas]
        elif read.type == "union":
            same = [
                schema
                for schema in read.schemas
                if schema.type == written.type and _name(schema) == _name(written)
            ]
            # the first branch that can read it, otherwise the one with the same name
            if fitting := [branch for branch in (*same, *read.schemas) if not judge(branch, written)] or same:
                waiting.append((fitting[0], written, place))
            else:
                rule = Rule.MISSING_UNION_BRANCH
        elif read.type == written.type and (inner := INSIDE.get(read.type)):
            mark = "[]" if inner == "items" else "{}"
            waiting.append((getattr(read, inner), getattr(written, inner), place + mark))
        elif read.type == written.type == "record" and schema_name_equals(read, written):
            fields = [] if (id(read), id(written)) in seen else read.fields
            seen.add((id(read), id(written)))
            for field in fields:
                inside = f"field {field.name}" if place == "the schema" else f"{place}.{field.name}"
                if origin := lookup_writer_field(written, field):
                    waiting.append((field.type, origin.type, inside))
                elif not field.has_default:
                    reasons.append(_reason(Rule.READER_FIELD_MISSING_DEFAULT_VALUE, read, written, inside))
        else:
            rule = judge(read, written) or _miscounted(read, written)
        if rule:
            reasons.append(_reason(rule, read, written, place))
    whole = None if reasons else judge(types[0], types[1])
    return list(dict.fromkeys(reasons)) if not whole else [_reason(whole, types[0], types[1], "the schema")]


def _essence(node: Any) -> Any:
    """A type with only what counts for compatibility; the library refuses more than Avro does."""
    if isinstance(node, list):
        return [_essence(branch) for branch in node]
    if isinstance(node, str):
        return node if node in PRIMITIVES or "." in node else _NO_SPACE + node
    kept = (
        "type",
        "symbols",
        "size",
        "default",
        *(("logicalType", "precision", "scale") if logical_type(node) else ()),
    )
    essence = {key: node[key] for key in kept if key in node}
    if inner := INSIDE.get(node["type"]):
        essence[inner] = _essence(node[inner])
    if node["type"] in NAMED:
        essence |= {"name": _essence(node["name"]), "aliases": _essence(node.get("aliases", []))}
    if node["type"] == "record":
        essence["fields"] = [
            {key: field[key] for key in ("name", "aliases", "default") if key in field}
            | {"type": _essence(field["type"])}
            for field in node["fields"]
        ]
    return essence


def _reason(rule: Rule, reader: Any, writer: Any, place: str) -> str:
    lost = rule is Rule.MISSING_ENUM_SYMBOLS and [
        symbol for symbol in writer.symbols if symbol not in reader.symbols
    ]
    names = [
        schema.fullname if schema.type in NAMED else describe(schema.to_json()) for schema in (reader, writer)
    ]
    problem = rule.value.format(
        reader=names[0], writer=names[1], record=_name(writer), lost=", ".join(lost or ())
    )
    return f"{place} {problem} ({rule.name})".replace(_NO_SPACE, "")


def _name(schema: Any) -> str:
    return str(schema.name) if schema.type in NAMED else ""


def _miscounted(reader: Any, writer: Any) -> Rule | None:
    """The rule that two logical types break if their numbers have different units or scales."""
    read_count, written_count = (_counts(schema) for schema in (reader, writer))
    if read_count == written_count or not read_count or not written_count:
        return None
    return Rule.DECIMAL_MISMATCH if "decimal" in reader.props["logicalType"] else Rule.TIME_UNIT_MISMATCH


def _counts(schema: Any) -> str:
    """The unit or scale of a logical type's numbers; empty if it has none."""
    logical = str(schema.props.get("logicalType", ""))
    if logical == "decimal":
        return f"{schema.props.get('precision')}, {schema.props.get('scale') or 0}"
    return logical.rpartition("-")[2] if "time" in logical or logical == "date" else ""
