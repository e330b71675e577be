"""The project's own image gets the wheels for the public image that it is built on."""

import subprocess
from types import SimpleNamespace
from typing import Any

import pytest

from messaging import own_image
from messaging.docker.docker_engine import DockerEngineError
from messaging.images import on_public


@pytest.mark.parametrize(
    ("environment", "version"),
    [
        (["LANG=C.UTF-8", "PYTHON_VERSION=3.15.3"], "3.15"),
        (["PYTHON_VERSION=3.13.7"], "3.13"),
        (["PYTHON_VERSION=3.16.0a3"], "3.16"),
        (None, own_image.PYTHON),
    ],
)
def test_pip_downloads_for_the_python_of_the_image_whatever_its_tag_says(
    monkeypatch: pytest.MonkeyPatch, environment: list[str] | None, version: str
) -> None:
    engine: Any = SimpleNamespace(
        inspect_image=lambda _: {"Architecture": "arm64", "Config": {"Env": environment}}
    )
    arguments: list[str] = []

    def failing_pip(command: list[str], **_: object) -> subprocess.CompletedProcess[str]:
        arguments.extend(command)
        return subprocess.CompletedProcess(command, 1, "", "no index")

    monkeypatch.setattr(on_public, "has_image", lambda *_: False)
    monkeypatch.setattr(on_public, "pull_if_missing", lambda *_: None)
    monkeypatch.setattr(subprocess, "run", failing_pip)

    with pytest.raises(DockerEngineError, match=f"Python {version} on aarch64"):
        on_public.build(engine, "mirror/python:3.14")

    assert f"--python-version={version}" in arguments
