"""After an upgrade into a new virtual environment, a project must not go on running the former release."""

import shutil
import sys

import pytest
from typer.testing import CliRunner

from messaging.cli import new
from messaging.errors import CommandError
from messaging.wrapper import environments
from messaging.wrapper.invocation import Invocation


def environment(folder, python, release):
    (folder / f"lib/python{python}/site-packages/iot_platform_messaging-{release}.dist-info").mkdir(
        parents=True
    )
    return folder


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A project without its `.venv`, in which `messaging` of 0.12.0 is called."""
    folder = tmp_path / "platform"
    folder.mkdir()
    (folder / "Pulumi.yaml").write_text(
        "runtime: {name: python, options: {toolchain: pip, virtualenv: .venv}}"
    )
    monkeypatch.chdir(folder)
    monkeypatch.setattr(sys, "prefix", str(environment(tmp_path / "new", "3.15", "0.12.0")))
    monkeypatch.setattr(sys, "executable", shutil.which("false"))  # ends `ready` before Docker is prepared
    return folder


@pytest.mark.parametrize(
    ("python", "release", "flags", "target"),
    [
        ("3.11", "0.11.8", [], "new"),
        ("3.11", "0.12.0", [], "new"),
        ("3.15", "0.12.0", [], "other"),
        ("3.11", "0.11.8", ["--dry-run"], "other"),
    ],
)
def test_ready_moves_a_link_away_from_another_release(project, tmp_path, python, release, flags, target):
    (project / ".venv").symlink_to(environment(tmp_path / "other", python, release))

    CliRunner().invoke(new.app, ["ready", *flags])

    assert (project / ".venv").resolve() == tmp_path / target


def test_ready_moves_a_link_whose_environment_was_deleted(project, tmp_path):
    (project / ".venv").symlink_to(tmp_path / "deleted")

    CliRunner().invoke(new.app, ["ready"])

    assert (project / ".venv").resolve() == tmp_path / "new"


def test_ready_refuses_a_folder_with_another_release_and_keeps_it(project):
    environment(project / ".venv", "3.11", "0.11.8")

    with pytest.raises(CommandError, match=r"0\.11\.8.*0\.12\.0"):
        CliRunner().invoke(new.app, ["ready"], catch_exceptions=False)

    assert not (project / ".venv").is_symlink()


@pytest.mark.parametrize(("release", "warns"), [("0.11.8", True), ("0.12.0", False)])
def test_pulumi_warns_before_it_runs_another_release(project, capsys, release, warns):
    environment(project / ".venv", "3.15", release)

    environments.protect(project, Invocation(project / "cli", ["up"], {}))

    assert ("warning" in capsys.readouterr().err) is warns
