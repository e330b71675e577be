"""Finds and reads the state files of a project. It imports little, because shell completion waits for it."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from messaging.errors import MessagingError
from messaging.stack_files import PROJECT_FILE, short_name

STACK = "pulumi:pulumi:Stack"
FOLDER = "file://"


class ProjectError(MessagingError):
    """The project, the stack or its state cannot be read; the message says what to do."""


def find_project(folder: Path | None = None) -> Path:
    """The nearest project in this folder or above."""
    folder = folder or Path.cwd()
    for place in (folder, *folder.parents):
        if (place / PROJECT_FILE).is_file():
            return place
    raise ProjectError(f"no {PROJECT_FILE} in {folder} or above: run this inside the project")


def read_file(folder: Path, stack: str) -> Sequence[Mapping[str, Any]] | None:
    """The content of an ordinary state file; None if only Pulumi can read the state."""
    with suppress(OSError, ValueError, KeyError):
        if file := _file(folder, stack):
            return json.loads(file.read_bytes())["checkpoint"]["latest"].get("resources") or ()
    return None


def outputs_in(resources: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    """The outputs of a stack; empty if it was never deployed."""
    return next((resource.get("outputs") or {} for resource in resources if resource["type"] == STACK), {})


def _file(folder: Path, stack: str) -> Path | None:
    """The path of a stack's state file; None if only Pulumi can read the state."""
    home = Path(os.environ.get("PULUMI_HOME") or Path.home() / ".pulumi")
    login = ""
    with suppress(OSError, ValueError):
        file = Path(os.environ.get("PULUMI_CREDENTIALS_PATH") or home) / "credentials.json"
        login = json.loads(file.read_bytes()).get("current") or ""
    text = (folder / PROJECT_FILE).read_text(encoding="utf-8-sig", errors="replace")
    name = re.search(r"""(?m)^name: *["']?([^"'\s]+)""", text)
    address = os.environ.get("PULUMI_BACKEND_URL") or login or folder.as_uri()
    if "\nbackend:" in text or not address.startswith(FOLDER) or not name:
        return None
    return folder_of(address) / "stacks" / name[1] / f"{short_name(stack)}.json"


def folder_of(address: str) -> Path:
    """The folder of a file backend."""
    path = unquote(address.removeprefix(FOLDER).partition("?")[0])
    return Path(path).expanduser().absolute() / ".pulumi"
