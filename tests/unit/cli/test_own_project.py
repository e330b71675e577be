"""The commands that write a team's own project, and its checks where they cannot start."""

import json
import subprocess
import sys
from types import SimpleNamespace

import pytest
import yaml
from typer.testing import CliRunner

from messaging.cli.main import app
from messaging.errors import CommandError
from messaging.operations import image_pins, new_project, requirement
from messaging.stack.project import StackFiles
from messaging.streams.catalogue import loading
from tests.unit.configured import SITE


def run(*words):
    return CliRunner().invoke(app, words)


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


@pytest.fixture
def installed(monkeypatch, tmp_path):
    monkeypatch.setattr(new_project, "PROJECT_FILE", "as-if-installed")
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def schemas(installed, tmp_path):
    new_project.write(tmp_path)
    return tmp_path / "schemas"


@pytest.mark.parametrize("backend", ["states", "postgres://me:hunter2@db/pulumi"])
def test_new_refuses_a_wrong_backend_before_it_writes(installed, tmp_path, backend):
    error = str(run("new", ".", "--backend", backend).exception)

    assert ("--backend" in error, "hunter2" in error, contents(tmp_path)) == (True, False, {})


@pytest.mark.parametrize(
    ("origin", "pin"),
    [
        ({}, "==1.2.3"),
        ({"url": "https://example.org/a.whl"}, " @ https://example.org/a.whl"),
        ({"url": "ssh://git/a", "vcs_info": {"vcs": "git", "commit_id": "abc"}}, " @ git+ssh://git/a@abc"),
    ],
)
def test_the_requirement_names_the_installed_release_beside_others(monkeypatch, tmp_path, origin, pin):
    metadata = SimpleNamespace(version="1.2.3", read_text=lambda _: json.dumps(origin))
    monkeypatch.setattr(requirement, "distribution", lambda _: metadata)
    (tmp_path / "requirements.txt").write_text("iot-platform-messaging\nother\n")

    requirement.write(tmp_path)

    assert (tmp_path / "requirements.txt").read_text() == f"other\niot-platform-messaging{pin}\n"


def test_remove_streams_keeps_comments_and_allows_no_deletion_in_kafka(schemas):
    before = (schemas / "streams.yaml").read_text()

    assert run("remove-streams", "device-states", "--yes").exit_code == 0

    lines = before.partition("\n  device-states:")[0].splitlines(keepends=True)
    kept = "".join(line for line in lines if "remove-streams" not in line)
    assert (schemas / "streams.yaml").read_text() == kept
    assert [*schemas.rglob("device-states*")] == []
    assert not loading.load(schemas).deleted


def test_remove_streams_finishes_a_removal_by_hand_and_keeps_a_shared_file(schemas):
    file = schemas / "streams.yaml"
    document = yaml.safe_load(file.read_text())
    document["streams"]["own"] = document["streams"].pop("sensor-data") | {"key": "string"}
    file.write_text(yaml.safe_dump(document))

    assert run("remove-streams", "sensor-data", "device-states", "--yes").exit_code == 0

    assert [path.name for path in schemas.rglob("*.avsc")] == ["sensor-data.avsc"]


def test_remove_streams_can_leave_only_a_plain_topic(schemas):
    size = {"partitions": 1, "retention": "7d"}
    topic = {"owner": "shop", "purpose": "Orders.", "environments": {"dev": size, "prod": size}}
    with (schemas / "streams.yaml").open("a") as file:
        file.write(yaml.safe_dump({"topics": {"orders": topic}}))

    assert run("remove-streams", "sensor-data", "device-states", "--yes").exception is None

    assert [entry.name for entry in loading.load(schemas).entries] == ["orders"]


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        ("sensor-data", "--yes"),
        ("sensor-data --dry-run", "would remove"),
        ("sensor-data typo --yes", "no stream typo"),
        ("sensor-data device-states --yes", "add your own"),
    ],
)
def test_remove_streams_changes_nothing_unless_it_can_and_may(schemas, words, reason):
    before = contents(schemas)

    done = run("remove-streams", *words.split())

    assert reason in f"{done.exception} {done.output}"
    assert contents(schemas) == before


def test_copy_policies_uses_the_programs_environment_and_overwrites_nothing(project):
    (project.folder / "Pulumi.yaml").write_text("runtime: {name: python, options: {virtualenv: env}}")

    assert run("copy-policies").exit_code == 0

    settings = yaml.safe_load((project.folder / "policies/PulumiPolicy.yaml").read_text())
    assert settings["runtime"]["options"] == {"toolchain": "pip", "virtualenv": "../env"}
    assert "exists already" in str(run("copy-policies").exception)


def test_guardrails_import_in_a_checkout(tmp_path):
    subprocess.run(
        [sys.executable, "-Ic", "import messaging.guardrails.exceptions"], cwd=tmp_path, check=True
    )


def pins(project, named):
    (project.folder / ".site.yaml").write_text(SITE)
    (project.folder / "Pulumi.dev.yaml").write_text(yaml.safe_dump({"config": {"messaging:images": named}}))
    return image_pins.changes(StackFiles(project.folder, "dev"))


def test_pinning_renews_built_images_and_keeps_others(project):
    changes = pins(project, {"kafka": "site/kafka:old", "schemaRegistry": "mirror/cp-schema-registry:8"})

    assert (changes["source"], changes["kafka"]) == ("local", "site/kafka:4.1.2-abc")
    assert "schemaRegistry" not in changes


def test_pinning_does_not_change_the_source(project):
    with pytest.raises(CommandError, match="MESSAGING_IMAGE_SOURCE=registry"):
        pins(project, {"source": "registry"})


@pytest.mark.parametrize("words", [("preview", "main"), ("drift",)])
def test_a_check_that_cannot_start_replaces_the_earlier_report(tmp_path, words):
    report = tmp_path / "report.md"
    report.write_text("✅")

    assert run("ci", *words, "--project", str(tmp_path), "--report", str(report)).exit_code == 1

    assert "❌ could not be" in report.read_text()
    assert "no Pulumi.yaml" in report.read_text()
