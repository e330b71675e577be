"""Advice on schemas works where users get it: in `schema record`, the preview and a pull request's report."""

import base64
import json
import logging
import re
import shutil
import subprocess
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from messaging import languages
from messaging.languages.interface import PROTOBUF, WireError
from messaging.operations.schema_files import SchemaFiles
from messaging.registry import changes, check
from messaging.registry.client import RegistryClient
from messaging.report import base_schemas
from messaging.streams.catalogue import loading
from tests.fakes import confluent_registry
from tests.schema_cases.refused_changes import TEXT, closed, opened
from tests.support.evolution import ID, field, of, record
from tests.support.schema_advice import named_level
from tests.unit.streams.catalogues import ENTRY, changed, evolve, refusal, write


def put(folder, name, schema):
    (folder / name).write_text(json.dumps(schema))


def record_all(folder):
    return SchemaFiles(folder.parent).record(())


@pytest.mark.parametrize(
    ("recorded", "now", "level", "expected"),
    [
        (["double", "long"], "int", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE"),
        (["int", "double"], "long", "FULL_TRANSITIVE", "FORWARD_TRANSITIVE"),
        (["int", ["int", "string"], "int"], "long", "BACKWARD_TRANSITIVE", "BACKWARD"),
    ],
    ids=["narrower", "after an accepted break", "after a rollback"],
)
def test_the_named_level_passes_after_a_longer_history(folder, recorded, now, level, expected):
    evolve(folder, recorded, now, level)

    assert named_level(refusal(folder)) == ("compatibility", expected)
    evolve(folder, recorded, now, expected)
    assert record_all(folder)


def test_a_refused_key_names_the_level_of_keys(folder):
    entry = changed("key", value="key.avsc")
    write(folder, {"readings": entry})
    put(folder, "key.avsc", of("int"))
    record_all(folder)
    put(folder, "key.avsc", of("long"))

    key, level = named_level(refusal(folder))
    write(folder, {"readings": entry | {key: level}})

    assert [*record_all(folder)] == ["readings-key"]


def test_a_refused_shared_type_names_a_level_for_itself_and_for_each_stream(folder):
    document = {
        "streams": {"readings": dict(ENTRY)},
        "types": {"a.avsc": {"owner": "a", "compatibility": "FULL"}},
    }
    put(folder, loading.FILE, document)
    put(folder, "a.avsc", record(field("a", "long"), name="Place"))
    put(folder, "readings.avsc", of("Place"))
    record_all(folder)
    put(folder, "a.avsc", record(field("a", "int"), name="Place"))

    for line in refusal(folder).splitlines()[1:]:
        entry = (
            document["types"]["a.avsc"] if "in the type's entry" in line else document["streams"]["readings"]
        )
        entry.update([named_level(line)])
    put(folder, loading.FILE, document)

    assert len(record_all(folder)) == 2


def test_the_report_names_a_level_that_the_same_pull_request_can_set(folder, tmp_path):
    evolve(folder, ["long"], "long", "BACKWARD")
    base = shutil.copytree(folder, tmp_path / "base")
    evolve(folder, ["int"], "int", "BACKWARD")

    (finding,) = base_schemas.findings(base, folder)
    evolve(folder, ["int"], "int", named_level(finding.text)[1])

    assert [*base_schemas.findings(base, folder)] == []


def test_the_preview_names_a_level_at_which_it_passes(folder):
    write(folder, {"readings": ENTRY})
    subjects = []
    for schema in (record(ID), record(ID, field("unit", "string"))):
        put(folder, "readings.avsc", schema)
        subjects += loading.load(folder).subjects
    old, new = subjects

    with confluent_registry.running() as fake, closing(RegistryClient(fake.url)) as registry:
        changes.register(registry, old, as_newest=True)
        text = check.refusal(registry, new)

        assert "upgrade producers first" in text
        assert check.refusal(registry, replace(new, compatibility=named_level(text)[1])) is None


@pytest.mark.parametrize("level", ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FULL", "NONE"])
def test_closing_an_object_is_advised_only_where_it_can_then_get_properties(folder, caplog, level):
    (folder / "readings.avsc").unlink()
    write(folder, {"doors": ENTRY | {"value": "door.json", "compatibility": level}})
    put(folder, "door.json", opened())
    with caplog.at_level(logging.INFO, "messaging.operations"):
        record_all(folder)

    is_advised = "close it, delete the versions in schemas/history that have it" in caplog.text
    assert is_advised == level.startswith("BACKWARD")
    if is_advised:
        shutil.rmtree(folder / "history")
        for schema in (closed(), closed(a=TEXT)):
            put(folder, "door.json", schema)
            assert record_all(folder)


def test_a_json_schema_in_yaml_is_accepted_once_it_is_converted_as_advised(folder):
    (folder / "readings.avsc").unlink()
    (folder / "door.yaml").write_text(yaml.safe_dump(closed()))
    write(folder, {"doors": changed("value", value="door.yaml")})

    (name,) = re.findall(r"convert it to JSON, and name that file: (\S+json)", refusal(folder))
    put(folder, name, yaml.safe_load((folder / "door.yaml").read_text()))
    write(folder, {"doors": changed("value", value=name)})

    assert record_all(folder)


def test_an_any_with_a_type_is_refused_with_a_page_whose_commands_pack_and_unpack_it(folder):
    source = """syntax = "proto3"; package lab; import "google/protobuf/any.proto";
        message Event { google.protobuf.Any detail = 1; } message Reading { int32 celsius = 1; }"""
    (folder / "lab.proto").write_text(source)
    language = languages.of_kind(PROTOBUF)
    coder = language.coder(1, language.resolve_references(language.parse(source, {}), {}, "lab.Event"))
    with pytest.raises(WireError, match=r"detail is an Any .* docs/reference/records.md#protobufs-any"):
        coder.write_json({"detail": {"@type": "type.googleapis.com/lab.Reading", "celsius": 21}})
    page = (Path(__file__).parents[3] / "docs/reference/records.md").read_text()
    section = page.partition("### Protobuf's Any")[2]
    (value,) = re.findall(r"```json\n(.*?)```", section, re.DOTALL)[:1]
    commands = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[0]

    printed = subprocess.run(
        ["sh", "-ec", commands], cwd=folder.parent, capture_output=True, text=True, check=True
    )

    assert printed.stdout.splitlines() == [json.loads(value)["detail"]["value"], "celsius: 21"]
    assert coder.write_json(json.loads(value)).endswith(base64.b64decode(printed.stdout.split()[0]))
