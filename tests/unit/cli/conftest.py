"""A checkout whose stack is on a Docker engine and in a state, both made up."""

import sys
from types import SimpleNamespace

import pytest

from messaging.cli.output import options
from tests.fakes.docker_containers import Engine
from tests.fakes.pulumi_cli import Pulumi


@pytest.fixture(autouse=True)
def fresh_options():
    """What a command was given as global options is forgotten after each test."""
    before = dict(vars(options))
    yield
    vars(options).clear()
    vars(options).update(before)


@pytest.fixture
def project(tmp_path, monkeypatch):
    """In which the command runs."""
    folder = tmp_path / "project"
    folder.mkdir()
    (folder / "Pulumi.yaml").write_text("name: messaging\nruntime: python\n")
    (folder / "Pulumi.dev.yaml").write_text("config:\n  messaging:environment: dev\n")
    monkeypatch.chdir(folder)
    return SimpleNamespace(folder=folder)


@pytest.fixture
def pulumi(project, tmp_path, monkeypatch):
    """Without any stack."""
    folder = tmp_path / "bin"
    folder.mkdir()
    monkeypatch.setattr(sys, "executable", str(folder / "python"))
    return Pulumi(folder, project.folder.as_uri())


@pytest.fixture
def engine():
    return Engine()
