"""Missing Debian packages are installed, or the user gets the command that installs them."""

import os
import shutil
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from messaging.docker.daemon import Daemon
from messaging.docker.errors import HostError
from messaging.machine import packages
from messaging.machine.__main__ import main

if TYPE_CHECKING:
    from pathlib import Path

ABSENT = packages.Need(package="no-such-thing", command="no-such-command-at-all", why="a test")
PRESENT = packages.Need(package="dash", command="sh", why="a test")


@pytest.fixture
def apt(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A stand-in for apt-get that notes its arguments."""
    notes = tmp_path / "notes"
    script = tmp_path / "apt-get"
    script.write_text(
        f'#!/bin/sh\necho "$@" >> {notes}\n'
        'case "$*" in *broken*) echo "E: no such package"; exit 100;; esac\n'
    )
    script.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.delenv("DOCKER_HOST", raising=False)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return notes


def test_only_what_is_missing_is_installed(apt: Path) -> None:
    packages.install([PRESENT])
    assert not apt.exists()

    packages.install([PRESENT, ABSENT])

    assert apt.read_text().splitlines()[-1].split()[-1] == "no-such-thing"
    assert "dash" not in apt.read_text()


def test_failed_installation_shows_the_output_of_apt(apt: Path) -> None:
    broken = packages.Need(package="broken", command="no-such-command-at-all", why="a test")

    with pytest.raises(HostError, match="E: no such package"):
        packages.install([broken])


def test_install_only_names_the_command_without_root_or_with_docker_host(
    apt: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DOCKER_HOST", "tcp://127.0.0.1:2375")
    with pytest.raises(HostError, match="apt-get satisfy 'no-such-thing"):
        packages.install([ABSENT])

    monkeypatch.delenv("DOCKER_HOST")
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(HostError, match="apt-get satisfy 'no-such-thing"):
        packages.install([ABSENT])

    assert not apt.exists()


def test_the_module_runs_without_the_virtual_environment() -> None:
    """It prepares the machine on which the virtual environment is then made."""
    bare = ["/usr/bin/env", "-i", sys.executable, "-S", "-c", "import messaging.machine.__main__"]
    root = packages.__file__.rsplit("/messaging/machine/", 1)[0]

    subprocess.run(bare, cwd=root, check=True)


@pytest.fixture
def no_debian(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """A machine without any of Debian's commands, and without a Docker context."""
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    monkeypatch.setenv("DOCKER_CONTEXT", "default")
    monkeypatch.setenv("DOCKER_HOST", "")


@pytest.mark.parametrize("address", ["", "unix:///never-asked.sock"])
def test_packages_command_succeeds_on_a_system_other_than_debian(
    no_debian, monkeypatch: pytest.MonkeyPatch, address: str
) -> None:
    monkeypatch.setenv("DOCKER_HOST", address)

    assert main(["packages"]) == 0


def test_docker_start_advises_starting_an_engine_on_a_system_other_than_debian(
    no_debian, monkeypatch, capsys, tmp_path
):
    monkeypatch.setattr("messaging.machine.__main__.Daemon", lambda **_: Daemon(socket=tmp_path / "none"))

    assert main(["docker", "start"]) == 1
    assert "colima start" in capsys.readouterr().err


def test_an_old_python_is_refused_in_one_line() -> None:
    old = "import runpy, sys; sys.version_info = (3, 9, 6); runpy.run_module('messaging.machine')"
    root = packages.__file__.rsplit("/messaging/machine/", 1)[0]

    done = subprocess.run([sys.executable, "-c", old], cwd=root, capture_output=True, text=True, check=False)

    assert done.returncode == 1
    (line,) = done.stderr.splitlines()
    assert "PYTHON=" in line
