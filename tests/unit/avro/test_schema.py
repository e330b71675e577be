"""Parsing Avro schemas: valid ones pass unchanged, invalid ones are refused with the fault's location."""

import json
import math

import fastavro
import pytest
from avro.schema import parse as parse_as_others_do

from messaging.languages.avro import schema as avro
from messaging.languages.avro.compatibility import incompatibilities
from messaging.registry.wire import Schema


def record(**changes: object) -> str:
    fields = [{"name": "id", "type": "string", "doc": "who"}]
    return json.dumps(
        {"type": "record", "name": "Event", "namespace": "com.example", "fields": fields} | changes
    )


def field(kind: object, **more: object) -> str:
    """The record with one field of a type."""
    return record(fields=[{"name": "a", "type": kind, **more}])


ENUM = {"type": "enum", "name": "E", "symbols": ["A", "B"]}


def test_a_record_keeps_its_documentation_and_order() -> None:
    schema = avro.parse(json.dumps(json.loads(record()), indent=4))

    assert schema.name == "com.example.Event"
    assert json.loads(schema.text) == json.loads(record())
    assert "\n" not in schema.text


def test_parsing_a_parsed_schemas_text_gives_an_equal_schema() -> None:
    once = avro.parse(record())

    assert avro.parse(once.text) == once


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('{\n "type": "record",\n oops }', ("line 3", "column 2", "JSON")),
        ("", ("JSON",)),
        ('{"type": "record", "name": "Event"}', ("Event", "no list of fields")),
        (field("nonsense"), ("field a", "com.example.nonsense")),
        (field("int", default="x"), ("field a", "'x'")),
        (field("int", default=2**31), ("field a", "default")),
        (field({"type": "map", "values": "string"}, default={"a": 1}), ("field a", "default")),
        (field(["null", "string"], default=1), ("field a", "default")),
        (field("double", default=math.nan), ("not usable",)),
        (field("double", default=10**310), ("field a",)),
        (field({"type": "fixed", "name": "F", "size": -1}), ("field a", "size")),
        (record(doc="half \ud83d"), ("not usable",)),
        (field("int", order=[]), ("field a", "order")),
        (record(fields=[{"name": "a"}]), ("field a", "type")),
        (record(fields=[{"name": "9a", "type": "int"}]), ("9a",)),
        (record(fields=[{"name": "a", "type": "int"}] * 2), ("already",)),
        (field(["null", "null"]), ("field a", "null")),
        (field(["null", ["int"]]), ("field a", "nion")),
        (record(fields=["a"]), ("Avro",)),
        (record(name="not a name"), ("not a name",)),
        (record(namespace="plant-a.stock"), ("plant-a.stock",)),
        (field({"type": "record", "name": "B"}), ("field a", "B")),
        (field({"type": "array"}), ("field a", "type")),
        (field({"type": "enum", "name": "E"}), ("field a", "symbols")),
        (field({**ENUM, "default": "C"}), ("field a", "'C'")),
        (field({**ENUM, "symbols": ["A", "A"]}), ("field a", "twice")),
        (field({**ENUM, "symbols": ["A-1"]}), ("field a", "A-1")),
        (field("int", aliases="b"), ("field a", "aliases")),
        (field("string", default=None), ("field a", "default null", "union")),
        (field("int", default=True), ("field a", "default")),
        (field("Event", default={}), ("field a", "default")),
        (field([{"type": "int", "logicalType": "date"}, "int"]), ("field a", "int twice")),
        ("/* no end " + record(), ("line 1", "JSON")),
        ("// one\n/* two\n */ {oops}", ("line 3", "column 6")),
    ],
)
def test_an_invalid_schema_is_refused_with_one_fault_and_its_location(
    text: str, words: tuple[str, ...]
) -> None:
    with pytest.raises(avro.SchemaError) as refused:
        avro.parse(text)

    assert len(refused.value.faults) == 1
    for word in words:
        assert word in str(refused.value)


@pytest.mark.parametrize(
    "text",
    [
        '"string"',
        '{"type": "long"}',
        json.dumps(["null", {"type": "record", "name": "Opened", "fields": []}]),
        field(["float", "null"], default=None),
        field("double", default=3),
        field("double", default=10**308),
        field("bytes", default="\u00ff"),
        field(ENUM, default="B"),
        field({"type": "array", "items": ["null", "Event"]}, default=[]),
        field({"type": "long", "logicalType": "timestamp-nanos"}),
        field({"type": "long", "logicalType": "local-timestamp-micros"}),
        field({"type": "fixed", "name": "F", "size": 16, "logicalType": "uuid"}),
        field({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, default="\u0001"),
    ],
)
def test_a_schema_that_avro_allows_is_accepted(text: str) -> None:
    schema = avro.parse(text)

    assert avro.same(schema.text, avro.resolve_references(schema, {}).text)
    fastavro.parse_schema(json.loads(schema.text))


def test_parsing_reports_every_invalid_field_but_not_the_fields_that_contain_it() -> None:
    inner = {"type": "record", "name": "In", "fields": [{"name": "b", "type": "int", "default": "x"}]}
    fields = [{"name": name, "type": inner if name == "a" else "In"} for name in "ac"]

    with pytest.raises(avro.SchemaError) as refused:
        avro.parse(json.dumps(json.loads(record(fields=fields)), indent=1))
    assert [line for line, _ in refused.value.faults] == [13]

    with pytest.raises(avro.SchemaError) as refused:
        avro.parse(record(fields=[{"name": name, "type": "int", "default": ""} for name in "abc"]))
    assert len(refused.value.faults) == 3


def test_comparing_schemas_ignores_layout_but_not_documentation() -> None:
    assert avro.same(record(), json.dumps(json.loads(record()), indent=2))
    assert not avro.same(record(), record(doc="another word"))
    assert not avro.same("not json", record())


@pytest.mark.parametrize(
    "change", [{"doc": "another word"}, {"aliases": ["Old"]}, {"namespace": "com.other"}, {"mine": 1}]
)
def test_marking_keeps_a_schema_equal_and_gives_different_texts_different_marks(
    change: dict[str, object],
) -> None:
    original = record()
    changed = record(**change)

    assert avro.same(original, avro.marked(original))
    assert json.loads(avro.marked(original))[avro.MARK] != json.loads(avro.marked(changed))[avro.MARK]
    assert avro.marked(avro.marked(original)) == avro.marked(original)
    avro.parse(avro.marked(original))


UNIT = avro.parse('{"type": "enum", "name": "com.example.Unit", "symbols": ["K"]}')
RANGE = avro.parse(
    json.dumps(
        {
            "type": "record",
            "name": "com.example.Range",
            "fields": [{"name": "least", "type": {"type": "fixed", "name": "Least", "size": 8}}],
        }
    )
)
KNOWN = {schema.name: schema for schema in (UNIT, RANGE)}


def test_resolving_references_inlines_each_type_once_under_its_full_name() -> None:
    fields = [
        {"name": "ranges", "type": {"type": "array", "items": ["null", "Range"]}},
        {"name": "other", "type": "com.example.Range"},
        {"name": "unit", "type": {"type": "map", "values": "Unit"}},
    ]

    resolved = avro.resolve_references(avro.parse(record(fields=fields), KNOWN), KNOWN)

    assert resolved.references == ()
    assert avro.parse(resolved.text) == resolved
    assert set(resolved.types) == {
        "com.example.Event",
        "com.example.Range",
        "com.example.Least",
        "com.example.Unit",
    }
    assert resolved.text.count('"size":8') == 1


def test_resolving_references_keeps_the_schemas_own_definition_of_a_type() -> None:
    own = {"type": "record", "name": "com.example.Range", "fields": []}

    resolved = avro.resolve_references(avro.read(record(fields=[{"name": "range", "type": own}])), KNOWN)

    assert "least" not in resolved.text


def with_types(*types: object) -> str:
    """The record with a field for each type."""
    return record(fields=[{"name": f"f{number}", "type": type_} for number, type_ in enumerate(types)])


WITHOUT_NAMESPACE = ENUM | {"namespace": ""}


@pytest.mark.parametrize(
    ("types", "meant"),
    [
        ((WITHOUT_NAMESPACE, "E"), "E"),
        ((WITHOUT_NAMESPACE, ENUM, "E"), "com.example.E"),
        ((WITHOUT_NAMESPACE, "E", ENUM), "E"),
        (("E", ENUM), "com.example.E"),
    ],
)
def test_a_short_name_means_a_type_without_a_namespace_unless_its_own_namespace_has_one(types, meant):
    schema = avro.read(with_types(*types), {})

    assert schema.types[schema.name]["fields"][types.index("E")]["type"] == meant
    assert avro.read(avro.resolve_references(schema, {}).text) == schema


def with_early_default(type_: object, default: object) -> str:
    """The record with a field that has a default, followed by the definition of `E`."""
    return record(fields=[{"name": "f0", "type": type_, "default": default}, {"name": "e", "type": ENUM}])


INNER = {"type": "record", "name": "lab.Inner", "fields": [{"name": "f0", "type": ["null", "Event"]}]}
HOLDER = {"type": "record", "name": "Holder", "fields": [{"name": "e", "type": "E"}]}


@pytest.mark.parametrize(
    "text",
    [
        with_types("E", WITHOUT_NAMESPACE),
        record(namespace="", fields=[{"name": "inner", "type": INNER}]),
        with_early_default("E", "A"),
        with_early_default({"type": "array", "items": "E"}, ["A"]),
        with_early_default(HOLDER, {"e": "A"}),
    ],
)
def test_parsing_names_the_field_that_uses_a_type_too_early_for_java(text):
    with pytest.raises(avro.SchemaError, match="field f0"):
        avro.parse(text)


@pytest.mark.parametrize(
    "text", [with_early_default(["null", "E"], None), with_early_default({"type": "array", "items": "E"}, [])]
)
def test_a_default_is_accepted_if_it_does_not_need_the_type_that_is_defined_later(text):
    assert "com.example.E" in avro.parse(text).types


def test_a_new_schema_is_refused_if_a_short_name_could_mean_two_types() -> None:
    with pytest.raises(avro.SchemaError, match=r"field f1 .*com\.example\.E"):
        avro.parse(with_types(WITHOUT_NAMESPACE, "E", ENUM))


def test_a_schema_is_refused_if_its_own_type_would_replace_one_inside_a_shared_type() -> None:
    known = {"E": avro.parse(json.dumps(ENUM))}
    known["com.example.Shared"] = avro.parse(
        record(name="Shared", fields=[{"name": "e", "type": "E"}]), known
    )

    with pytest.raises(avro.SchemaError, match=r"com\.example\.E"):
        avro.parse(with_types("E", ENUM | {"symbols": ["OTHER"]}, "Shared"), known)


def test_an_undefined_type_is_reported_with_its_line() -> None:
    text = json.dumps(json.loads(field("Gone")), indent=1)

    with pytest.raises(avro.SchemaError) as refused:
        avro.read(text, KNOWN)

    ((line, problem),) = refused.value.faults
    assert line == 7
    assert "com.example.Gone" in problem


@pytest.mark.parametrize(
    "type_",
    [
        {"type": "string", "logicalType": "varchar", "maxLength": 20},
        {"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": 127},
        {"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": -2},
        {"type": "bytes", "logicalType": "decimal"},
        {"type": "bytes", "logicalType": ["own"]},
        {"type": "int", "logicalType": "timestamp-millis"},
        {"type": "error", "name": "Problem", "fields": [{"name": "text", "type": "string"}]},
        {"type": "fixed", "name": "F", "namespace": None, "size": 0},
        {"type": "array", "items": "null"},
    ],
    ids=str,
)
def test_an_unusual_type_that_java_accepts_is_kept_and_compatible_with_itself(type_) -> None:
    schema = avro.parse(field(type_))

    assert json.loads(schema.text)["fields"][0]["type"] == type_
    assert not incompatibilities(schema, schema)


def test_parsing_removes_comments_but_keeps_slashes_inside_strings() -> None:
    plain = record(doc='see "https://example.com/*" */ \\')

    registered = avro.parse(f'// it\'s "one\n{plain[:-1]} /* two\n " */ }} // three').text

    assert parse_as_others_do(registered) == parse_as_others_do(plain)
    assert registered == avro.parse(plain).text


def nested(depth, leaf="int"):
    head = "".join(f'{{"type":"record","name":"R{n}","fields":[{{"name":"a","type":' for n in range(depth))
    return f'{head}"{leaf}"{"}]}" * depth}'


def test_the_deepest_schema_can_be_changed_written_and_read() -> None:
    old, new = (nested(avro.MAX_DEPTH, leaf) for leaf in ("int", "long"))
    data = b"\0\0\0\0\1\2"

    assert not incompatibilities(avro.parse(new), avro.parse(old))
    assert Schema(1, new).write(Schema(1, old).read(data, Schema(2, new))) == data


@pytest.mark.parametrize(
    ("text", "limit"),
    [
        (nested(avro.MAX_DEPTH + 1), "150"),
        ("[" * 200_000, "deep"),
        (record(doc="x" * avro.MAX_SIZE), "8,388,608"),
    ],
    ids=["records", "brackets", "size"],
)
def test_a_schema_past_a_limit_is_refused_and_the_limit_is_named(text, limit) -> None:
    with pytest.raises(avro.SchemaError, match=limit):
        avro.parse(text)


def test_reused_types_are_not_expanded_and_exponentially_large_defaults_are_refused() -> None:
    """Written out, this schema has 2^60 fields, and its defaults as many bytes."""

    def doubling(**default):
        type_ = {"type": "record", "name": "R0", "fields": [{"name": "a", "type": "int", "default": 0}]}
        for n in range(1, 61):
            fields = [{"name": "a", "type": type_, **default}, {"name": "b", "type": f"R{n - 1}", **default}]
            type_ = {"type": "record", "name": f"R{n}", "fields": fields}
        return json.dumps(type_)

    assert not incompatibilities(avro.parse(doubling()), avro.parse(doubling()))
    assert Schema(1, doubling()).fields == ["a", "b"]
    with pytest.raises(avro.SchemaError, match="default"):
        avro.parse(doubling(default={}))


def test_a_logical_type_that_is_ignored_gets_a_remark() -> None:
    typo, right = ({"type": "long", "logicalType": name} for name in ("timestamp-milis", "timestamp-millis"))

    (remark,) = avro.ignored(avro.parse(field({"type": "array", "items": ["null", typo]})))
    assert "field a" in remark
    assert "timestamp-milis" in remark
    assert not avro.ignored(avro.parse(field(right)))
