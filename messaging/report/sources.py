"""Compares two checkouts for changes that no preview shows: policies with their levels, and secrets."""

import hashlib
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from messaging.report.changes import differences
from messaging.texts.documents import read_yaml_strings
from messaging.texts.text import read_bytes, read_text
from messaging.workspace import stack_files

EXCEPTIONS = "policies/exceptions.json"
"""A change may edit this file, because the report lists all exceptions."""


def policies(before: Path, after: Path) -> list[str]:
    """Describes each difference between the policy files of two checkouts."""
    old = _pack(before)
    new = _pack(after)
    lines: list[str] = []
    for name in sorted({*old, *new}):
        for path, was, now in differences(old.get(name), new.get(name)):
            if was is None:
                verb = "is new"
            elif now is None:
                verb = "goes"
            else:
                verb = "changes"
            values = f"{was or 'nothing'} -> {now or 'nothing'}"
            lines.append(f"{name}: {path} {values}" if path else f"{name} {verb}")
    return lines


def configuration(file: Path) -> dict[str, Any]:
    """Returns the values of a stack's file over the project's defaults; none if there is no such file."""
    project = {"name": "messaging", **read_yaml_strings(file.with_name(stack_files.PROJECT_FILE))}
    return stack_files.configuration(project, read_yaml_strings(file)) if file.exists() else {}


def environment(file: Path) -> str:
    """The environment in a stack's file; empty if there is none."""
    return str(configuration(file).get("environment", ""))


def secrets(file: Path) -> dict[str, str]:
    """The encrypted values of a stack's file, by their paths for ``pulumi config set --path``."""
    config = read_yaml_strings(file).get("config")
    entries = config.items() if isinstance(config, dict) else ()
    return {path: text for key, value in entries for path, text in _encrypted(key, value)}


def _encrypted(path: str, value: object) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict) and set(value) == {"secure"}:
        yield path, value["secure"]
    elif isinstance(value, dict | list):
        members = value.items() if isinstance(value, dict) else enumerate(value)
        for key, member in members:
            yield from _encrypted(f"{path}[{json.dumps(key, ensure_ascii=False)}]", member)


def forget_key(file: Path) -> None:
    """Removes the passphrase's salt or the key service from a stack's file, and leaves the rest as it is."""
    entry = rb"(?m)^(\xef\xbb\xbf)?(encryptionsalt|secretsprovider|encryptedkey):.*\n?([ \t]+\S.*\n?)*"
    file.write_bytes(re.sub(entry, b"", read_bytes(file)))


def changed_secrets(before: Path, after: Path) -> list[str]:
    """Names of secrets that changed or were encrypted again."""
    old = secrets(before)
    new = secrets(after)
    return sorted(key for key in {*old, *new} if old.get(key) != new.get(key))


def changed_requirements(before: Path, after: Path) -> list[str]:
    """Names of the changed files that choose a project's release of the platform."""
    pairs = [(before / name, after / name) for name in ("requirements.txt", "uv.lock", "poetry.lock")]
    return [
        new.name for old, new in pairs if old.is_file() and new.is_file() and _content(old) != _content(new)
    ]


def _pack(project: Path) -> dict[str, str]:
    """The contents of all files of the policies, by name."""
    files = [file for kind in ("*.py", "*.json", "*.yaml") for file in (project / "policies").rglob(kind)]
    return {str(file.relative_to(project)): _content(file) for file in files}


def _content(file: Path) -> str:
    """A file's text; its digest if it is too large or no text, so that its changes still count."""
    try:
        return read_text(file).replace("\r\n", "\n")
    except ValueError:
        with file.open("rb") as stream:
            return hashlib.file_digest(stream, "sha256").hexdigest()
