"""A state in a folder, at the moment when Pulumi's save has emptied its `.attrs` file. No containers."""

import re
import shutil
import time
import uuid
from types import SimpleNamespace

import pytest

from messaging import waiting
from messaging.plugins.cli import find
from messaging.stack import pulumi_cli
from messaging.stack.state import LockedError, refuse_locked
from tests.support import harness

SECTION = "docs/runbooks/state.md#failed-to-load-checkpoint"


@pytest.fixture
def project(tmp_path, monkeypatch):
    workspace = harness.new_workspace(tmp_path)
    (workspace.root / "__main__.py").write_text("import pulumi\npulumi.export('deployed', True)\n")
    monkeypatch.chdir(workspace.root)
    monkeypatch.setattr(pulumi_cli.os, "environ", workspace.variables())
    yield workspace
    workspace.remove()


def attributes_file(folder):
    (file,) = folder.glob(".pulumi/stacks/*/dev.json.attrs")
    return file


def begin_save(project):
    """Acts like a save that begins after the wrapper has looked. Returns a function that ends it."""
    file = attributes_file(project.root)
    content = file.read_bytes()
    file.write_bytes(b"\n")  # empty for Pulumi, but not for the wrapper
    return lambda *_: file.write_bytes(content)


def test_a_reader_gets_the_state_once_it_is_saved(project, monkeypatch):
    state = pulumi_cli.export_state("dev")
    monkeypatch.setattr(waiting, "time", SimpleNamespace(monotonic=time.monotonic, sleep=begin_save(project)))

    assert pulumi_cli.export_state("dev") == state


def test_deploy_goes_on_once_the_state_is_saved(project):
    end_save = begin_save(project)
    deploy = project.start(str(project.root / ".ci/deploy"), "dev")
    assert any("failed to load checkpoint" in line for line in deploy.stdout)

    end_save()
    output = deploy.communicate(timeout=120)

    assert deploy.returncode == 0, output
    assert project.outputs() == {"deployed": True}


def test_an_error_that_stays_leads_to_the_manual(project):
    begin_save(project)

    with pytest.raises(pulumi_cli.PulumiError, match=SECTION):
        pulumi_cli.export_state("dev")
    deploy = project.command(str(project.root / ".ci/deploy"), "dev", check=False)
    assert (deploy.code, SECTION in deploy.err) == (1, True), deploy.text


def test_commands_go_on_after_a_killed_save(project):
    project.up()
    state = pulumi_cli.export_state("dev")
    file = attributes_file(project.root)

    for command in (("cancel", "--yes"), ("stack", "ls"), ("preview", "--expect-no-changes")):
        file.write_bytes(b"")
        project.command("pulumi", *command)

    assert pulumi_cli.export_state("dev") == state


def test_a_state_in_another_folder_is_read_after_a_killed_save(project, tmp_path_factory):
    state = pulumi_cli.ask("stack", "export", "--stack", "dev")
    folder = tmp_path_factory.mktemp("shared states")
    shutil.copytree(project.root / ".pulumi", folder / ".pulumi")
    attributes_file(folder).write_bytes(b"")

    assert pulumi_cli.ask("stack", "export", "--stack", "dev", PULUMI_BACKEND_URL=f"file://{folder}") == state


def test_the_manual_brings_the_state_back_for_a_plain_pulumi(project):
    state = pulumi_cli.export_state("dev")
    cli = find.chosen(project.variables())
    backend = f"PULUMI_BACKEND_URL={project.root.as_uri()}"
    export = (shutil.which("env"), backend, str(cli), "stack", "export", "--stack", "dev")
    attributes_file(project.root).write_bytes(b"")
    assert "failed to load checkpoint" in project.command(*export, check=False).err

    project.shell(re.search(r"find \.pulumi .*", (harness.ROOT / "docs/runbooks/state.md").read_text())[0])

    assert project.command(*export).json() == state


def unfinished_lock(project, content):
    lock = project.root / f".pulumi/locks/organization/messaging/dev/{uuid.uuid4()}.json.18c5.tmp"
    lock.parent.mkdir(parents=True, exist_ok=True)
    lock.write_text(content)
    return lock


def test_an_update_goes_on_after_a_run_was_killed_before_it_filled_its_lock(project):
    lock = unfinished_lock(project, "")

    project.up()

    assert not lock.exists()


def test_a_lock_that_was_not_renamed_is_reported_with_the_command_that_removes_it(project):
    unfinished_lock(project, '{"pid": 1, "username": "ann", "hostname": "laptop"}')
    assert "currently locked" in project.up(check=False).text

    with pytest.raises(LockedError) as refusal:
        refuse_locked("dev", "messaging")
    project.command(*re.search(r"`(pulumi .+?)`", str(refusal.value))[1].split(), "--yes")

    refuse_locked("dev", "messaging")
    project.up()
