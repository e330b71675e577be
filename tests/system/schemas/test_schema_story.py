"""Streams in three languages through changes, a removal and a lost platform. Tests build on each other.

They use only commands, and run on either registry. `make public` runs them on the public images.
"""

import json
import re
import shutil
from collections.abc import Iterator
from typing import Any

import pytest
import requests

from tests.support import devices, harness
from tests.support.harness import Workspace

STREAMS = {"avro": "visit.avsc", "protobuf": "visit.proto", "json": "visit.json"}
REMOVED = {"removed": "removed.avsc"}
VISIT_PROTO = """syntax = "proto3";
package story;
import "place.proto";
message Visit { string id = 1; Place place = 2; map<string, string> tags = 3; }
"""


def avro_record(name: str, *fields: dict[str, Any], **types: Any) -> str:
    required = [{"name": field, "type": kind} for field, kind in types.items()]
    return json.dumps({"type": "record", "name": f"story.{name}", "fields": [*required, *fields]})


def json_object(**properties: Any) -> str:
    draft = "http://json-schema.org/draft-07/schema#"
    return json.dumps(
        {"$schema": draft, "type": "object", "properties": properties, "additionalProperties": False}
    )


def shared_types(*fields: str) -> dict[str, str]:
    """A place with these optional texts, in each language."""
    numbered = " ".join(f"string {field} = {number};" for number, field in enumerate(fields, 1))
    return {
        "place.avsc": avro_record(
            "Place", *({"name": field, "type": "string", "default": ""} for field in fields)
        ),
        "place.proto": f'syntax = "proto3"; package story; message Place {{ {numbered} }}',
        "place.json": json_object(**{field: {"type": "string"} for field in fields}),
    }


def visit(name: str, **place: str) -> dict[str, Any]:
    return {"id": name, "place": place, "tags": {"by": "bike"}}


VISITS = (
    visit("first", city="Oslo"),
    visit("device", city="Bergen"),
    visit("changed", city="Oslo", street="Storgata"),
    visit("reverted", city="Molde"),
)


def declare(workspace: Workspace, streams: dict[str, str], *fields: str) -> None:
    """Writes and records a catalogue with these streams, whose shared types have these fields."""
    types = shared_types(*fields)
    tags = {"type": "map", "values": "string"}
    values = {
        "visit.avsc": avro_record("Visit", id="string", place="story.Place", tags=tags),
        "removed.avsc": avro_record("Removed", place="story.Place"),
        "visit.proto": VISIT_PROTO,
        "visit.json": json_object(
            id={"type": "string"}, place={"$ref": "place.json"}, tags={"type": "object"}
        ),
    }
    size = {"partitions": 1, "retention": "7d"}
    ownership = {"owner": "story", "compatibility": "BACKWARD"}
    entry = ownership | {
        "purpose": "Visits.",
        "key": "string",
        "volume": "low",
        "environments": {"dev": size, "prod": size},
        "deadLetters": {"retention": {"dev": "14d", "prod": "14d"}},
    }
    catalogue = {
        "types": dict.fromkeys(types, ownership),
        "deleted": sorted(REMOVED.keys() - streams.keys()),
        "streams": {name: entry | {"value": file, "mqtt": {"topic": name}} for name, file in streams.items()},
    }
    files = (
        types | {file: values[file] for file in streams.values()} | {"streams.yaml": json.dumps(catalogue)}
    )
    for name, text in files.items():
        (workspace.root / "schemas" / name).write_text(text)
    workspace.command("messaging", "schema", "record")


def write(workspace: Workspace, value: dict[str, Any]) -> None:
    for stream in STREAMS:
        workspace.command("messaging", "topic", "produce", stream, "-k", "key", "-v", json.dumps(value))


def assert_readable(workspace: Workspace, count: int) -> bool:
    """Asserts that each stream has the first `count` visits; True, for `wait_for`."""
    for stream in STREAMS:
        lines = workspace.command("messaging", "topic", "consume", stream, "-o", "json").out.splitlines()
        assert tuple(json.loads(line)["value"] for line in lines) == VISITS[:count], stream
    return True


def subjects(workspace: Workspace) -> list[str]:
    return list(requests.get(f"http://localhost:{workspace.port(8081)}/subjects", timeout=30).json())


@pytest.fixture(scope="module")
def workspace(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workspace]:
    with harness.new_workspace(tmp_path_factory.mktemp("schemas")) as project:
        shutil.rmtree(project.root / "schemas")
        (project.root / "schemas").mkdir()
        declare(project, STREAMS | REMOVED, "city")
        project.configure("mqtt.enabled", "true")
        project.up()
        project.environment["PULUMI_OPTION_POLICY_PACK"] = ""  # the policies have checked the first run
        yield project


def test_a_message_with_a_map_and_a_shared_type_is_read_back_in_each_language(workspace: Workspace) -> None:
    write(workspace, VISITS[0])

    assert_readable(workspace, 1)


def test_a_message_published_by_mqtt_reaches_its_stream_in_each_language(workspace: Workspace) -> None:
    devices.wait_until_connected(workspace)

    devices.publish(workspace.port(1883), [(stream, json.dumps(VISITS[1])) for stream in STREAMS])

    harness.wait_for(lambda: assert_readable(workspace, 2), "the bridge's messages")


def test_taking_back_a_change_of_a_shared_type_as_advised_keeps_messages_readable(
    workspace: Workspace,
) -> None:
    history = workspace.root / "schemas" / "history"
    declare(workspace, STREAMS | REMOVED, "city", "street")
    workspace.up("--skip-preview")
    write(workspace, VISITS[2])

    for version in history.rglob("2.*"):  # as `git revert` does
        version.unlink()
    declare(workspace, STREAMS | REMOVED, "city")
    advice = workspace.pulumi("preview", check=False).text
    for command in dict.fromkeys(re.findall(r"`(messaging schema delete [^`]+)`", advice)):
        workspace.command(*command.split(), "--yes")
    workspace.up("--skip-preview")
    write(workspace, VISITS[3])

    assert_readable(workspace, 4)


def test_removing_a_stream_and_repeating_the_change_keeps_messages_readable(workspace: Workspace) -> None:
    (workspace.root / "schemas" / "removed.avsc").unlink()
    shutil.rmtree(workspace.root / "schemas" / "history" / "removed-value")
    declare(workspace, STREAMS, "city", "street")

    workspace.up("--skip-preview")

    assert "removed-value" not in subjects(workspace)
    assert_readable(workspace, 4)


def test_a_restore_into_an_empty_registry_brings_back_every_message(workspace: Workspace) -> None:
    workspace.command("messaging", "backup", "create", "story.backup", "--records")
    workspace.pulumi("destroy", "--yes", "--skip-preview")
    workspace.up("--skip-preview", "--exclude", "**:Subject::**", "--exclude-dependents")
    assert subjects(workspace) == []

    workspace.command("messaging", "restore", "story.backup", "--execute")
    workspace.up("--skip-preview")

    assert_readable(workspace, 4)
    assert workspace.operations() == []
