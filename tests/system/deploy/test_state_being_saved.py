"""A state in a folder, at the moment when Pulumi's save has emptied its `.attrs` file. No containers."""

import re
import time
import uuid
from types import SimpleNamespace

import pytest

from messaging import waiting
from messaging.stack import pulumi_cli
from tests.support import harness

SECTION = "docs/operations.md#failed-to-load-checkpoint"


@pytest.fixture
def project(tmp_path, monkeypatch):
    workspace = harness.new_workspace(tmp_path, f"s{uuid.uuid4().hex[:6]}")
    (workspace.root / "__main__.py").write_text("import pulumi\npulumi.export('deployed', True)\n")
    monkeypatch.chdir(workspace.root)
    monkeypatch.setattr(pulumi_cli.os, "environ", workspace.variables())
    yield workspace
    workspace.remove()


def begin_save(project):
    """Empties the file, and returns a function that ends the save."""
    (file,) = project.root.glob(".pulumi/stacks/*/dev.json.attrs")
    content = file.read_bytes()
    file.write_bytes(b"")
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


def test_after_a_killed_save_the_errors_lead_to_a_command_that_brings_the_state_back(project):
    state = pulumi_cli.export_state("dev")
    begin_save(project)

    with pytest.raises(pulumi_cli.PulumiError, match=SECTION):
        pulumi_cli.export_state("dev")
    deploy = project.command(str(project.root / ".ci/deploy"), "dev", check=False)
    assert (deploy.code, SECTION in deploy.err) == (1, True), deploy.text

    project.shell(re.search(r"find \.pulumi .*", (harness.ROOT / "docs/operations.md").read_text())[0])

    assert pulumi_cli.export_state("dev") == state
