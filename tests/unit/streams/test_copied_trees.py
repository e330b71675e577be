"""What `schema record` says about a team's tree of schemas leads to one that works."""

import json
import logging

import pytest
import yaml

from messaging.operations.schema_files import SchemaFiles
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import changed, refusal

TEXT = {"type": "string"}
CLOSED = {"additionalProperties": False}
ENVELOPE = {"type": "object", "properties": {"id": TEXT}, "required": ["id"]}
DOOR = {"type": "object", "allOf": [{"$ref": "envelope.json"}], "properties": {"state": TEXT}}


@pytest.fixture
def declare(tmp_path):
    """Writes files and a catalogue: the first is the stream's value, and the others are shared."""

    def write(files, shared=None):
        folder = tmp_path / "schemas"
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        value, *others = files
        shared = others if shared is None else shared
        types = {name: {"owner": "lab", "compatibility": "NONE"} for name in shared}
        streams = {"doors": changed("value", value=value)}
        (folder / loading.FILE).write_text(yaml.safe_dump({"streams": streams, "types": types}))
        return folder

    return write


@pytest.fixture
def remarks(declare, caplog):
    def record(door, envelope=ENVELOPE):
        caplog.clear()
        with caplog.at_level(logging.INFO, "messaging.operations"):
            SchemaFiles(declare({"door.json": door, "envelope.json": envelope}).parent).record(())
        return caplog.messages

    return record


def having(**properties):
    return {"type": "object", "properties": properties}


WITH_DATA = having(data={"$ref": "envelope.json"})
REFINED = having(data=having(celsius=TEXT))


@pytest.mark.parametrize(
    "door",
    [
        DOOR,
        WITH_DATA | {"if": {"required": ["data"]}, "then": REFINED},
        WITH_DATA | {"oneOf": [REFINED, having(data=having(percent=TEXT))]},
        {"anyOf": [{"$ref": "envelope.json"}, having(hum=TEXT)]},
        {"items": {"$ref": "envelope.json"}, "contains": having(hum=TEXT)},
    ],
)
def test_combined_objects_get_no_advice_to_close_them(remarks, door):
    assert remarks(door) == []


def test_the_advice_to_close_an_object_says_what_that_rejects(remarks):
    (remark,) = remarks(DOOR | having(place=having(site=TEXT)))

    assert "#/properties/place" in remark
    assert "rejects messages with fields that the schema does not list" in remark


def test_objects_that_reject_each_others_properties_get_warnings(remarks):
    door, envelope = sorted(remarks(DOOR | CLOSED, ENVELOPE | CLOSED))

    assert "rejects messages with id" in door
    assert "rejects messages with state" in envelope


def test_an_all_of_that_is_closed_as_advised_can_grow(remarks):
    listed = {"id": {}, "state": TEXT}
    assert remarks(DOOR | CLOSED | {"properties": listed}) == []
    listed["floor"] = TEXT
    assert remarks(DOOR | CLOSED | {"properties": listed}) == []
    listed["time"] = {}
    assert (
        remarks(DOOR | CLOSED | {"properties": listed}, ENVELOPE | {"properties": {"id": TEXT, "time": TEXT}})
        == []
    )


def test_closed_alternatives_get_no_remark(remarks):
    door = {"oneOf": [{"$ref": "envelope.json"}, {"properties": {"state": TEXT}} | CLOSED]}

    assert remarks(door, ENVELOPE | CLOSED) == []


def test_a_proto_folder_is_one_fault_that_says_what_to_move(declare):
    files = {
        "door.proto": 'syntax = "proto3"; import "a.proto"; import "b.proto"; message Door { A a = 1; }',
        "a.proto": 'syntax = "proto3"; message A {}',
        "b.proto": 'syntax = "proto3"; message B {}',
    }

    message = refusal(declare({f"proto/{name}": text for name, text in files.items()}))

    assert "1 fault" in message
    assert "Move the contents of schemas/proto/ into schemas/" in message
    assert loading.load(declare(files)).streams


def using(name, other):
    return {"type": "record", "name": name, "fields": [{"name": "part", "type": other}]}


@pytest.mark.parametrize("site", [using("Site", "Zone"), "{"])
def test_a_fault_in_a_shared_type_is_not_repeated_for_its_users(declare, site):
    files = {"door.avsc": using("Door", "Place"), "place.avsc": using("Place", "Site"), "site.avsc": site}

    assert "1 fault:\n  schemas/site.avsc" in refusal(declare(files))


def test_avro_idl_is_refused_with_the_command_that_converts_it(declare):
    message = refusal(declare({"door.avdl": "protocol Doors {}"}))

    assert "1 fault" in message
    assert "idl2schemata" in message


@pytest.mark.parametrize(
    "files",
    [
        {
            "door.proto": 'syntax = "proto3"; import "lab/a.proto"; message Door { A a = 1; }',
            "lab/a.proto": 'syntax = "proto3"; import "lab/b.proto"; message A { B b = 1; }',
            "lab/b.proto": 'syntax = "proto3"; message B {}',
        },
        {"door.avsc": using("Door", "Place"), "place.avsc": using("Place", "string")},
        {"door.json": DOOR, "envelope.json": ENVELOPE},
    ],
)
def test_files_that_types_lacks_are_one_fault_with_the_lines_to_add(declare, files):
    message = refusal(declare(files, shared=()))

    assert "1 fault" in message
    advised = yaml.safe_load("\n".join(line for line in message.splitlines() if line.startswith("    ")))
    assert [*advised] == [*files][1:]
    assert loading.load(declare(files, shared=advised)).streams


def test_a_missing_id_is_one_fault(declare):
    user = having(**{name: {"$ref": f"file://span.json#/definitions/{name}"} for name in "ab"})

    message = refusal(declare({"door.json": user, "span.json": user}))

    assert "1 fault" in message
    assert "each of 2 `$ref`s refers to file://span.json" in message


def test_a_file_that_is_a_value_and_a_type_gets_each_remark_once_and_none_for_its_id(declare, caplog):
    files = {"lab/span.json": {"$id": "urn:span", "$ref": "#/definitions/a", "definitions": {"a": ENVELOPE}}}

    with caplog.at_level(logging.INFO, "messaging.operations"):
        SchemaFiles(declare(files, shared=files).parent).record(())

    (remark,) = caplog.messages
    assert "cannot get new properties" in remark
