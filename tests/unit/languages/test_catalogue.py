"""Streams in Protobuf and JSON Schema, as people write them into a catalogue or a program."""

import json
import socket

import pytest
import yaml

from messaging.components.dynamic.catalogue import UNJUDGED, schema_refusals
from messaging.registry.check import subject_to_inputs
from messaging.report.changes import differences
from messaging.streams import schema_history
from messaging.streams.arguments import read_stream
from messaging.streams.catalogue import loading
from tests.schema_cases.languages import DRAFT
from tests.support.closed_port import CLOSED_URL
from tests.unit.streams.catalogues import ENTRY, refusal

HEAD = 'syntax = "proto3";\npackage lab;\n'
METER = HEAD + "message Meter {\n  string id = 1;\n  int64 count = 2;\n}\n"
GEO = HEAD + "message Geo { double lat = 1; }\n"
WITH_GEO = HEAD + 'import "common/geo.proto";\nmessage Meter { Geo geo = 1; }\n'


def visit(**keywords):
    return json.dumps(
        {"$schema": DRAFT, "type": "object", "properties": {"id": {"type": "string"}}} | keywords, indent=1
    )


@pytest.fixture
def write(tmp_path):
    """Writes a catalogue whose stream has the first file; the others are shared."""

    def write(files, **entry):
        value, *shared = files
        types = {name: {"owner": "lab", "compatibility": "NONE"} for name in shared}
        document = {"streams": {"s": ENTRY | {"value": value} | entry}, "types": types}
        for name, text in (files | {"streams.yaml": yaml.safe_dump(document)}).items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_bytes(text if isinstance(text, bytes) else text.encode())
        return tmp_path

    return write


def record(folder):
    for subject in loading.load(folder).subjects:
        recorded = schema_history.versions(folder, subject.name)
        if not schema_history.is_recorded(subject, recorded):
            schema_history.record(folder, subject, len(recorded) + 1)


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"m.proto": METER.replace("int64", "int65")}, ["m.proto:5:", "int65"]),
        ({"m.proto": WITH_GEO}, ["m.proto:3:", "common/geo.proto", "`types`"]),
        ({"m.proto": METER + 'import "../outside.proto";'}, ["../outside.proto"]),
        ({"m.proto": METER + "message Alarm {}"}, ["message is missing", "Meter, Alarm"]),
        ({"m.proto": HEAD}, ["no message"]),
        ({"m.proto": 'edition = "2023"; message M {}'}, ["proto3"]),
        ({"m.proto": HEAD + "message M {" * 5000}, ["nested"]),
        ({"m.proto": METER + "//" + "x" * 2**19}, ["524,288"]),
        (
            {"v.json": visit(**{"$schema": "https://json-schema.org/draft/2020-12/schema"})},
            ["v.json:2:", DRAFT],
        ),
        ({"v.json": visit(type="thing")}, ["#/type", "thing"]),
        ({"v.json": visit(items={"$ref": "geo.json"})}, ["geo.json", "`types`"]),
        ({"v.json": visit(items={"$ref": "../geo.json"})}, ["../geo.json", "folder"]),
        ({"v.json": visit(items={"$ref": "#/definitions/none"})}, ["#/definitions/none"]),
        ({"v.json": visit(allOf=[{"$ref": "#"}])}, ["back to itself"]),
        ({"v.json": visit(items={"pattern": "(?i)a"})}, ["JavaScript"]),
        ({"v.json": visit(items={"pattern": "("})}, ["pattern"]),
        ({"v.json": visit(items={"type": "string", "nullable": True})}, ["nullable"]),
        ({"v.json": '{"items":' * 200 + "{}" + "}" * 200}, ["nested"]),
        ({"v.json": '{"type": "record", "name": "R", "fields": []}'}, [".avsc"]),
    ],
)
def test_loading_an_invalid_schema_names_the_fault_and_its_location(write, files, expected):
    message = refusal(write(files))

    assert [text for text in expected if text not in message] == [], message


def test_a_ref_never_reaches_the_network(write):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"http://127.0.0.1:{server.getsockname()[1]}/"
        assert address in refusal(write({"v.json": visit(items={"$ref": f"{address}geo.json"})}))
        loading.load(
            write({"v.json": visit(**{"$id": address}, items={"$ref": "geo.json"}), "geo.json": visit()})
        )

        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_a_protobuf_schema_for_keys_is_refused(write):
    assert ".avsc" in refusal(write({"m.proto": METER}, key="m.proto"))


@pytest.mark.parametrize(
    "saved", [METER.replace("\n", "\r\n"), METER.encode("utf-16"), METER.encode("utf-8-sig")]
)
def test_line_endings_and_encoding_of_a_file_do_not_change_the_resource_inputs(write, saved):
    plain = subject_to_inputs(loading.load(write({"m.proto": METER})).subjects[0])

    assert subject_to_inputs(loading.load(write({"m.proto": saved})).subjects[0]) == plain


@pytest.mark.parametrize(
    ("old", "new", "entry", "expected"),
    [
        (
            {"m.proto": METER},
            {"m.proto": METER.replace("int64 count = 2;", "")},
            {},
            'reserved 2; reserved "count";',
        ),
        (
            {"m.proto": METER},
            {"m.proto": METER.replace("}", "bool ok = 3; }")},
            {"compatibility": "FULL"},
            "BACKWARD_TRANSITIVE",
        ),
        ({"m.proto": METER}, {"m.proto": METER + "message Alarm {}"}, {"message": "Alarm"}, "was lab.Meter"),
        ({"m.proto": METER}, {"v.json": visit()}, {"compatibility": "NONE"}, "cannot become JSON Schema"),
        (
            {"m.proto": WITH_GEO, "common/geo.proto": GEO},
            {"m.proto": WITH_GEO, "common/geo.proto": GEO.replace("double", "string")},
            {},
            "lab.Geo.lat",
        ),
        (
            {"v.json": visit()},
            {"v.json": visit(properties={"id": {"type": "string"}, "room": {"type": "string"}})},
            {},
            '"additionalProperties": false',
        ),
        (
            {"v.json": visit(anyOf=[{"$ref": "geo.json"}]), "geo.json": visit()},
            {"v.json": visit(anyOf=[{"$ref": "geo.json"}]), "geo.json": visit(required=["id"])},
            {},
            "requires id",
        ),
        (
            {"v.json": visit(anyOf=[{"$ref": "geo.json"}]), "geo.json": visit()},
            {"v.json": visit(anyOf=[{"$ref": "geo.json"}]), "geo.json": visit(format="point")},
            {},
            "geo.json",
        ),
    ],
)
def test_a_breaking_change_is_refused_without_a_registry(write, old, new, entry, expected):
    record(write(old))

    assert expected in refusal(write(new, **entry))


def test_changing_only_comments_and_layout_records_no_new_version(write):
    record(write({"m.proto": WITH_GEO, "common/geo.proto": GEO}))
    folder = write({"m.proto": f"// Meters.\n{WITH_GEO}", "common/geo.proto": GEO.replace(" {", "\n{")})

    record(folder)

    assert sorted(file.name for file in folder.glob("history/*/*")) == ["1.proto", "1.proto"]


def test_a_change_that_only_a_registry_can_judge_is_refused_while_it_is_unreachable(write):
    def inputs(folder):
        record(folder)
        (subject,) = loading.load(folder).subjects
        unjudged = {subject.name: [*subject.unjudged]} if subject.unjudged else {}
        return {
            "registryUrl": CLOSED_URL,
            "subjects": {subject.name: subject_to_inputs(subject)},
            UNJUDGED: unjudged,
        }

    deployed = inputs(write({"v.json": visit(properties={"id": {"format": "uuid"}})}))
    assert schema_refusals({}, deployed) == []
    folder = write({"v.json": visit(properties={"id": {"format": "uri"}})})
    changed = inputs(folder)

    (reason,) = schema_refusals(deployed, changed)

    assert "format" in reason
    assert schema_refusals(changed, inputs(folder)) == [], "once it is deployed, it stops no run"


def test_a_stream_in_a_program_accepts_schemas_as_text_or_paths(tmp_path):
    (tmp_path / "visit.json").write_text(visit())
    (tmp_path / "avro.json").write_text('{"type": "record", "name": "R", "fields": []}')

    def read(**arguments):
        return read_stream("s", {"owner": "lab", "purpose": "Tests."} | arguments)

    for value, kind in (
        (METER, "PROTOBUF"),
        (visit(), "JSON"),
        (tmp_path / "visit.json", "JSON"),
        (tmp_path / "avro.json", "AVRO"),
    ):
        declared, faults = read(value=value)
        assert (declared.subjects[0].schema.kind, faults) == (kind, [])
    several = WITH_GEO + "message Alarm {}"
    declared, faults = read(
        value=several, message="Alarm", types=[{"schema": GEO, "name": "common/geo.proto"}]
    )
    assert ([subject.name for subject in declared.registered], faults) == (
        ["common/geo.proto", "s-lab.Alarm", "s-value"],
        [],
    )
    assert "`name`" in read(value=WITH_GEO, types=[GEO])[1][0]


def test_a_report_shows_the_lines_that_change():
    changed = METER.replace("}", "  bool ok = 3;\n}")

    assert list(differences({"schema": METER}, {"schema": changed})) == [("schema:6", None, "bool ok = 3;")]
