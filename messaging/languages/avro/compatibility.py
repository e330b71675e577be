"""Whether schemas can read each other's data. Pure.

The rules are those of Avro's own checker, and two more for what readers would misread: the scale of a
decimal and the unit of a time. The checker of Avro's Python library takes many seconds for a large schema.
"""

from enum import Enum
from typing import Any

from messaging.errors import SchemaError
from messaging.languages.avro import matching, rules
from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.matching import Type
from messaging.languages.avro.scalars import INSIDE, NAMED, definition
from messaging.languages.avro.schema import AvroSchema, describe
from messaging.texts.mismatches import BACKWARD_ONLY, NEWEST_ONLY, Fix, Mismatch, Rule, wording

_KEEP_TYPE = "Keep its type; another type needs a new field with a default"


class CompatibilityRule(Enum):
    """Rules of compatibility, named as in Avro's checker, with their messages; the last two are our own."""

    NAME_MISMATCH = Rule(
        wording(
            "was {old} and is {new}", "Keep the name", Fix("Add the old one to its aliases", BACKWARD_ONLY)
        )
    )
    TYPE_MISMATCH = Rule(wording("was written as {writer} and would be read as {reader}", _KEEP_TYPE))
    FIXED_SIZE_MISMATCH = Rule(wording("had another size", "Keep the size of a fixed type"))
    MISSING_ENUM_SYMBOLS = Rule(
        wording("has no {lost}", "Keep the symbols", "Give the enum a default for unknown ones"),
        wording(
            "has the new {lost}, and the old enum has no default",
            "Leave out the new symbols",
            Fix("First record and deploy a version that only gives the enum a default", NEWEST_ONLY),
        ),
    )
    MISSING_UNION_BRANCH = Rule(
        wording(
            "was {writer}, which is none of {reader}",
            _KEEP_TYPE,
            Fix("Add {writer} to the union", BACKWARD_ONLY),
        ),
        wording("may now be {writer}, which is none of {reader}", _KEEP_TYPE),
    )
    READER_FIELD_MISSING_DEFAULT_VALUE = Rule(
        wording(
            "is not in the writer's {record} and has no default",
            "Give it one",
            Fix("If it was renamed, name the old field in its aliases", BACKWARD_ONLY),
        ),
        wording(
            "is gone from {record}, and had no default",
            "Keep it",
            Fix("First record and deploy a version that only gives it a default", NEWEST_ONLY),
        ),
    )
    DECIMAL_MISMATCH = Rule(wording("was {old} and is {new}", "Keep the precision and scale of a decimal"))
    TIME_UNIT_MISMATCH = Rule(wording("was {old} and is {new}", "Keep the unit of a time"))


def incompatibilities(reader: AvroSchema, writer: AvroSchema) -> list[str]:
    """Why the reader's schema, as the newer one, cannot read data of the writer's; empty if it can."""
    return [str(mismatch) for mismatch in mismatches(reader, writer)]


def mismatches(reader: AvroSchema, writer: AvroSchema) -> list[Mismatch]:
    """The rules that the reader's schema breaks for data of the writer's.

    The outermost come first; each record is reported once.
    """
    for type_ in (*reader.types.values(), *writer.types.values()):
        for problem in rules.definition_problems(type_):  # a registry may hold anything
            raise SchemaError([(1, f"not Avro: a type {problem}")])
    reasons: list[Mismatch] = []
    seen: set[tuple[str, str]] = set()
    waiting: list[tuple[Any, Any, str]] = [(reader.type, writer.type, "the schema")]
    for read_type, written_type, path in waiting:
        read = definition(read_type, reader.types)
        written = definition(written_type, writer.types)
        if isinstance(read, list):
            union = matching.Union(read, reader.types)
            branches = written if isinstance(written, list) else [written]
            for branch in branches:
                if fitting := union.branch(type_ := definition(branch, writer.types)):
                    waiting.append((fitting, type_, path))
                else:
                    reasons.append(_reason(CompatibilityRule.MISSING_UNION_BRANCH, read, type_, path))
        elif isinstance(written, list):
            waiting += [(read, branch, path) for branch in written]
        elif rule := _broken_rule(read, written):
            reasons.append(_reason(rule, read, written, path))
        elif inner := INSIDE.get(read["type"]):
            waiting.append((read[inner], written[inner], path + ("[]" if inner == "items" else "{}")))
        elif read["type"] == "record" and (read["name"], written["name"]) not in seen:
            seen.add((read["name"], written["name"]))
            targets = matching.targets(written, read)
            origins = {
                targets[f["name"]]["name"]: f["type"] for f in written["fields"] if f["name"] in targets
            }
            for field in read["fields"]:
                inside = f"field {field['name']}" if path == "the schema" else f"{path}.{field['name']}"
                if field["name"] in origins:
                    waiting.append((field["type"], origins[field["name"]], inside))
                elif "default" not in field:
                    reasons.append(
                        _reason(CompatibilityRule.READER_FIELD_MISSING_DEFAULT_VALUE, read, written, inside)
                    )
    return list(dict.fromkeys(reasons))


def _broken_rule(read: Type, written: Type) -> CompatibilityRule | None:
    """The rule that two types break, without the types inside them."""
    kind = read["type"]
    if kind != written["type"] and not matching.is_promoted(written, read):
        return CompatibilityRule.TYPE_MISMATCH
    if kind in NAMED and not matching.has_name(written, read):
        return CompatibilityRule.NAME_MISMATCH
    if kind == "fixed" and read["size"] != written["size"]:
        return CompatibilityRule.FIXED_SIZE_MISMATCH
    if kind == "enum" and read.get("default") is None and _missing_symbols(read, written):
        return CompatibilityRule.MISSING_ENUM_SYMBOLS
    if _unit(read) and _unit(written) and _unit(read) != _unit(written):
        return (
            CompatibilityRule.DECIMAL_MISMATCH
            if logical_type(read) == "decimal"
            else CompatibilityRule.TIME_UNIT_MISMATCH
        )
    return None


def _missing_symbols(read: Type, written: Type) -> list[str]:
    kept = set(read["symbols"])
    return [symbol for symbol in written["symbols"] if symbol not in kept]


def _unit(type_: Type) -> str:
    """The unit or scale of a logical type's numbers; empty if it has none."""
    logical = logical_type(type_)
    if logical == "decimal":
        return describe(type_)
    if logical == "uuid":
        return ""
    return logical.rpartition("-")[2]


def _reason(rule: CompatibilityRule, read: Any, written: Type, path: str) -> Mismatch:
    reader, writer = (
        type_["name"]
        if isinstance(type_, dict)
        and type_["type"] in NAMED
        and rule is not CompatibilityRule.DECIMAL_MISMATCH
        else describe(type_)
        for type_ in (read, written)
    )
    lost = _missing_symbols(read, written) if rule is CompatibilityRule.MISSING_ENUM_SYMBOLS else ()
    record = str(writer).rpartition(".")[2]
    values = {"reader": reader, "writer": writer, "record": record, "lost": ", ".join(lost)}
    return Mismatch(rule.value, path, (*values.items(),), rule.name)
