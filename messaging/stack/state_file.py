"""Finds and reads the state files of a project. It imports little, because shell completion waits for it."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from messaging import backends
from messaging.errors import CommandError
from messaging.stack_files import PROJECT_FILE
from messaging.text import MAX_GENERATED_BYTES, read_bytes, read_text

STACK = "pulumi:pulumi:Stack"


def find_project(folder: Path | None = None) -> Path:
    """The nearest project in this folder or above."""
    folder = folder or Path.cwd()
    for place in (folder, *folder.parents):
        if (place / PROJECT_FILE).is_file():
            return place
    raise CommandError(f"no {PROJECT_FILE} in {folder} or above: run this inside the project")


def read_file(folder: Path, stack: str) -> Sequence[Mapping[str, Any]] | None:
    """The content of an ordinary state file; None if only Pulumi can read the state."""
    with suppress(OSError, ValueError, KeyError, RecursionError):
        if file := _file(folder, stack):
            return (
                json.loads(read_bytes(file, MAX_GENERATED_BYTES))["checkpoint"]["latest"].get("resources")
                or ()
            )
    return None


def outputs_in(resources: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    """The outputs of a stack; empty if it was never deployed."""
    return next((resource.get("outputs") or {} for resource in resources if resource["type"] == STACK), {})


def _file(folder: Path, stack: str) -> Path | None:
    """The path of a stack's state file; None if only Pulumi can read the state."""
    places = backends.find(folder, _settings(folder), os.environ)
    backend = places.of(stack) or ""
    return places.state_file(backend, stack) if backend.startswith(backends.FOLDER) else None


def _settings(folder: Path) -> Mapping[str, Any]:
    """The project's name and backend. Most files name no backend, and need no YAML parser."""
    text = read_text(folder / PROJECT_FILE)
    if "backend" not in text and (name := re.search(r"""(?m)^name: *["']?([^"'\s]+)""", text)):
        return {"name": name[1]}
    from messaging.documents import read_yaml_file

    settings = read_yaml_file(folder / PROJECT_FILE)
    return settings if isinstance(settings, dict) else {}
