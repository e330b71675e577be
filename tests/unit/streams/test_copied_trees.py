"""What `schema record` says about a team's tree of schemas leads to one that works."""

import json
import logging

import pytest
import yaml

from messaging.operations.schema_files import SchemaFiles
from messaging.streams import catalogue
from tests.unit.streams.catalogues import changed, refusal

TEXT = {"type": "string"}
CLOSED = {"additionalProperties": False}
ENVELOPE = {"type": "object", "properties": {"id": TEXT}, "required": ["id"]}
DOOR = {"type": "object", "allOf": [{"$ref": "envelope.json"}], "properties": {"state": TEXT}}


@pytest.fixture
def declare(tmp_path):
    """Writes files and a catalogue: the first is the stream's value, and the others are shared."""

    def write(files):
        folder = tmp_path / "schemas"
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        value, *shared = files
        types = {name: {"owner": "lab", "compatibility": "NONE"} for name in shared}
        streams = {"doors": changed("value", value=value)}
        (folder / catalogue.FILE).write_text(yaml.safe_dump({"streams": streams, "types": types}))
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


def test_an_open_all_of_gets_one_remark_with_the_properties_to_list(remarks):
    (remark,) = remarks(DOOR)

    assert "list id in its own `properties`" in remark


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
    assert catalogue.load(declare(files)).streams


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
