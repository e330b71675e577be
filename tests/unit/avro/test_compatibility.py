"""Avro's rules of schema resolution, and how the compatibility levels apply them."""

import json
import re
from typing import TYPE_CHECKING, Any

import pytest

from messaging.languages.avro import compatibility, schema
from messaging.languages.avro.compatibility import CompatibilityRule
from messaging.languages.compatibility import LEVELS, Version, violations
from tests.support.evolution import DECIMAL_ROW, ID, INNER, NO_DEFAULT, ROWS, Row, field, of, record

if TYPE_CHECKING:
    from messaging.languages.avro.schema import AvroSchema


def parsed(document: object) -> AvroSchema:
    return schema.parse(json.dumps(document))


def rules(reader: AvroSchema, writer: AvroSchema) -> set[CompatibilityRule]:
    return {
        CompatibilityRule[problem.rpartition("(")[2].rstrip(")")]
        for problem in compatibility.incompatibilities(reader, writer)
    }


@pytest.mark.parametrize("row", [*ROWS, DECIMAL_ROW], ids=lambda row: row.name)
def test_each_change_breaks_the_expected_rule_in_each_direction(row: Row) -> None:
    old = parsed(row.old)
    new = parsed(row.new)

    assert rules(new, old) == ({row.backward} if row.backward else set())
    assert rules(old, new) == ({row.forward} if row.forward else set())


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("row", [*ROWS, DECIMAL_ROW], ids=lambda row: row.name)
def test_each_level_refuses_only_changes_that_break_its_directions(row: Row, level: str) -> None:
    reasons = violations(level, parsed(row.new), [Version(1, parsed(row.old))])

    assert (not reasons) == row.compatible(level)


V1 = record(ID, field("unit", "string"))
V2 = record(ID)
V3 = record(ID, field("unit", "int", default=0))
"""Each can read the one before; the third cannot read the first."""


@pytest.mark.parametrize(
    ("level", "against"), [("BACKWARD", []), ("BACKWARD_TRANSITIVE", ["1"]), ("NONE", [])]
)
def test_only_a_transitive_level_looks_at_all_versions(level: str, against: list[str]) -> None:
    versions = [Version(1, parsed(V1)), Version(2, parsed(V2))]

    reasons = violations(level, parsed(V3), versions)

    assert [number for problem in reasons for number in re.findall(r"version (\d)", problem)] == against


def test_a_violation_names_field_rule_and_version() -> None:
    (violation,) = violations(
        "BACKWARD", parsed(record(ID, field("unit", "string"))), [Version(4, parsed(record(ID)))]
    )

    assert violation.startswith("the new schema cannot read what version 4 wrote: field unit ")
    assert NO_DEFAULT.name in violation


def test_all_violations_of_a_change_are_reported() -> None:
    old = record(ID, field("a", "long"), field("b", ["null", "string"], default=None))
    new = record(field("id", "int"), field("a", "int"), field("b", "int"), field("c", "int"))

    reasons = compatibility.incompatibilities(parsed(new), parsed(old))

    assert {problem.split()[1] for problem in reasons} == {"id", "a", "b", "c"}


def test_a_violation_inside_arrays_maps_and_records_is_reported_with_its_path() -> None:
    def nested(kind: str) -> dict[str, object]:
        inner = {"type": "record", "name": "Inner", "fields": [field("x", kind)]}
        return of({"type": "array", "items": {"type": "map", "values": inner}})

    (reason,) = compatibility.incompatibilities(parsed(nested("int")), parsed(nested("string")))

    assert reason.startswith("field value[]{}.x ")


def test_a_change_inside_a_referenced_type_is_found() -> None:
    def referring_to(symbol: str) -> AvroSchema:
        unit = parsed({"type": "enum", "name": "com.example.Unit", "symbols": [symbol]})
        return schema.resolve_references(schema.read(json.dumps(of("com.example.Unit"))), {unit.name: unit})

    old = referring_to("K")
    new = referring_to("C")

    assert rules(new, old) == {CompatibilityRule.MISSING_ENUM_SYMBOLS}


def expression(operators: int, value: str) -> dict[str, object]:
    """A schema of operator records that all contain each other, so it has a huge number of paths."""
    names = [f"Operator{number}" for number in range(operators)]
    defined: set[str] = set()

    def operand() -> list[object]:
        return ["null", value, *map(operator, names)]

    def operator(name: str) -> object:
        if name in defined:
            return name
        defined.add(name)
        fields = [field("left", operand()), field("right", operand())]
        return {"type": "record", "name": name, "fields": fields}

    return record(field("expression", operand()))


def test_comparing_many_mutually_recursive_records_finishes_with_the_right_verdict() -> None:
    old, same, narrower = (parsed(expression(12, value)) for value in ("long", "long", "int"))

    assert compatibility.incompatibilities(same, old) == []
    assert compatibility.incompatibilities(old, narrower) == []
    assert rules(narrower, old) == {CompatibilityRule.MISSING_UNION_BRANCH}


def test_a_violation_in_a_recursive_record_is_reported_once_at_its_shortest_path() -> None:
    reasons = compatibility.incompatibilities(parsed(expression(3, "int")), parsed(expression(3, "long")))

    assert [problem.partition(" was")[0] for problem in reasons] == [
        "field expression",
        *(f"field expression.{side}" for side in ("left", "right")),
    ]


def test_a_record_of_a_union_is_judged_by_the_branch_that_readers_take() -> None:
    """Readers take the record of the same name, even if another one with that alias could read the data."""

    def document(changed: str, *others: dict[str, Any]) -> dict[str, Any]:
        around = {"type": "record", "name": "Around", "fields": [field("inner", "Inner")]}
        inner = {**INNER, "fields": [field("around", around), field("changed", changed)]}
        return record(field("first", [inner, *others]), field("second", "Around"))

    other = {"type": "record", "name": "Other", "aliases": ["com.example.Inner"], "fields": []}

    reasons = compatibility.incompatibilities(parsed(document("int", other)), parsed(document("string")))

    (problem,) = reasons
    assert problem.startswith("field first.changed was written as string")


def test_changing_the_unit_of_a_timestamp_is_incompatible() -> None:
    def time(logical: str) -> AvroSchema:
        return parsed(of({"type": "long", "logicalType": logical}))

    assert rules(time("timestamp-micros"), time("timestamp-millis")) == {CompatibilityRule.TIME_UNIT_MISMATCH}
    assert not rules(time("timestamp-millis"), time("local-timestamp-millis"))
    assert not rules(time("timestamp-millis"), parsed(of("long")))


def test_changing_a_date_to_a_timestamp_is_incompatible() -> None:
    old, new = (
        parsed(record(field("at", {"type": kind, "logicalType": logical})))
        for kind, logical in (("int", "date"), ("long", "timestamp-millis"))
    )

    (reason,) = compatibility.incompatibilities(new, old)
    assert "TIME_UNIT_MISMATCH" in reason


def test_a_transitive_level_leaves_out_only_the_versions_before_an_accepted_break() -> None:
    versions = [Version(number, parsed(text)) for number, text in enumerate((record(), V1, V2), 1)]

    assert violations("BACKWARD_TRANSITIVE", parsed(record(ID, field("n", "int", default=0))), versions) == []
    (violation,) = violations("BACKWARD_TRANSITIVE", parsed(V3), versions)
    assert "version 2" in violation


def test_a_fault_against_several_versions_is_named_once() -> None:
    versions = [Version(1, parsed(V1)), Version(2, parsed(V2))]

    assert len(violations("BACKWARD_TRANSITIVE", parsed(record(ID, field("n", "int"))), versions)) == 1
