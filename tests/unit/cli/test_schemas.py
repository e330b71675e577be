"""`messaging schema` and `messaging docs` in a copy of the project's data, run as a person runs them."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from messaging.errors import MessagingError
from messaging.operations import subjects
from messaging.registry.client import RegistryClient
from tests.unit.admin.known import Registry

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def project(tmp_path):
    shutil.copy(ROOT / "Pulumi.yaml", tmp_path)
    shutil.copytree(ROOT / "schemas", tmp_path / "schemas")
    shutil.copytree(ROOT / "docs" / "streams", tmp_path / "docs" / "streams")
    return tmp_path


def messaging(project, *arguments, code=0):
    command = [str(Path(sys.executable).with_name("messaging")), *arguments]
    process = subprocess.run(command, cwd=project, capture_output=True, text=True, timeout=60, check=False)
    assert process.returncode == code, process.stdout + process.stderr
    assert "Traceback" not in process.stderr
    return process.stdout + process.stderr


def add_field(project, **field):
    file = project / "schemas" / "sensor-data.avsc"
    schema = json.loads(file.read_text())
    schema["fields"].append({"name": "quality", "type": "int", "doc": "How good it is.", **field})
    file.write_text(json.dumps(schema, indent=2))


def test_the_projects_own_schemas_are_recorded():
    """After changing a schema, run `messaging schema record`."""
    assert "14 subjects are compatible" in messaging(ROOT, "schema", "check")


def test_a_changed_schema_is_recorded_as_the_next_version_and_a_breaking_one_is_not(project):
    add_field(project, default=0)
    assert "sensor-data-value" in messaging(project, "schema", "check", code=1)
    recorded = json.loads(messaging(project, "schema", "record", "sensor-data-value", "--output=json"))
    assert recorded["recorded"] == {"sensor-data-value": "schemas/history/sensor-data-value/2.avsc"}
    assert "nothing to do" in messaging(project, "schema", "record")

    add_field(project, name="accuracy")
    assert "field accuracy is not in the writer's SensorData" in messaging(
        project, "schema", "record", code=1
    )
    assert not (project / "schemas" / "history" / "sensor-data-value" / "3.avsc").exists()


def test_docs_check_names_stale_and_obsolete_pages_and_docs_fixes_them(project):
    add_field(project, default=0)
    obsolete = project / "docs" / "streams" / "gone.md"
    shutil.copy(obsolete.with_name("README.md"), obsolete)

    text = messaging(project, "docs", "--check", code=1)
    messaging(project, "docs")

    assert "docs/streams/README.md" in text
    assert "docs/streams/gone.md" in text
    messaging(project, "docs", "--check")
    assert not obsolete.exists()


@pytest.mark.parametrize("command", [["docs"], ["remove-streams", "metrics", "--yes"]])
def test_an_own_page_in_the_place_of_a_generated_one_is_refused_until_it_is_renamed(project, command):
    page = project / "docs" / "streams" / "README.md"
    page.write_text("# Our streams")

    assert "docs/streams/README.md" in messaging(project, *command, code=1)
    renamed = page.rename(page.with_name("ours.md"))
    messaging(project, *command)

    assert renamed.read_text() == "# Our streams"


def test_docs_refuses_an_own_asyncapi_document_and_mends_its_own_after_a_merge_conflict(project):
    document = project / "docs" / "streams" / "asyncapi.json"
    generated = document.read_text()
    own = '{"asyncapi": "3.0.0", "info": {"title": "Our streams", "version": "7"}}'
    document.write_text(own)

    assert "docs/streams/asyncapi.json" in messaging(project, "docs", code=1)
    assert document.read_text() == own

    document.write_text(f"<<<<<<< ours\n{generated}=======\n{generated}>>>>>>> theirs\n")
    messaging(project, "docs")
    assert document.read_text() == generated


def test_docs_keeps_files_and_folders_that_it_did_not_generate(project):
    pages = project / "docs" / "streams"
    (pages / "pictures").mkdir()
    own = [pages / "naming.md", pages / "flow.svg", pages / "pictures" / "flow.png"]
    for file in own:
        file.write_text("of the team")

    messaging(project, "docs", "--check")
    messaging(project, "docs")

    assert [file for file in own if not file.exists()] == []


@pytest.mark.parametrize(
    ("text", "kind", "language"),
    [
        ('syntax = "proto3";', "AVRO", "Protobuf"),
        ('{"type": "object", "properties": {}}', "AVRO", "JSON Schema"),
        ('"string"', "JSON", "JSON Schema"),
    ],
)
def test_schema_in_another_language_than_its_subject_is_refused(tmp_path, text, kind, language):
    registry = Registry()
    file = tmp_path / "order"
    registry.compatibility = lambda _: "NONE"
    registry.add("orders-value", '"string"', kind)
    file.write_text(text)

    with pytest.raises(MessagingError, match=f"(is|become) {language}"):
        subjects.compatible_schema(registry, "orders-value", file)


def test_a_file_in_a_namespace_can_use_a_registered_type_without_one(registry, tmp_path):
    client = RegistryClient(registry.url)
    client.register("Unit", json.dumps({"type": "enum", "name": "Unit", "symbols": ["K"]}))
    file = tmp_path / "reading.avsc"
    file.write_text(
        json.dumps({"type": "record", "name": "lab.Reading", "fields": [{"name": "unit", "type": "Unit"}]})
    )

    assert list(subjects.compatible_schema(client, "readings-value", file).references) == ["Unit"]


def test_a_logical_type_that_is_ignored_is_named_when_it_is_recorded(project):
    add_field(project, type={"type": "long", "logicalType": "timestamp-milis"}, default=0)

    assert "timestamp-milis" in messaging(project, "schema", "record")
