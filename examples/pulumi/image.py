"""Runs a Python script with the platform's client in a container, so that the example builds no image.

A real application has its own image, with the package iot-platform-messaging-client installed.
"""
# ruff: noqa: INP001 - a module of a Pulumi program

from pathlib import Path
from typing import NamedTuple

from pulumi_docker import ContainerUploadArgsDict

from messaging import imports
from messaging.components import KafkaPlatform


class Image(NamedTuple):
    """An image, with the files to upload and the command to run."""

    name: str
    files: list[ContainerUploadArgsDict]
    command: list[str]


def for_script(script: Path, kafka: KafkaPlatform) -> Image:
    """Uses the console's image, which has the client's libraries, or else Python's public image."""
    package = Path(imports.__file__).parent
    client = imports.needed(["messaging.client"], {"messaging": package}, ["messaging.docker.docker_engine"])
    sources = {script.name: script} | {file.relative_to(package.parent).as_posix(): file for file in client}
    files: list[ContainerUploadArgsDict] = [
        {"file": f"/app/{name}", "content": sources[name].read_text("utf-8")} for name in sorted(sources)
    ]
    run = f"exec python3 -u /app/{script.name}"
    if kafka.settings.ui_product == "console":
        return Image(kafka.settings.images.ui, files, ["sh", "-c", run])
    install = "pip install --quiet 'confluent-kafka>=2.17.0,<3' 'requests>=2.32,<3'"
    return Image("python:3.15-slim", files, ["sh", "-c", f"{install} && {run}"])
