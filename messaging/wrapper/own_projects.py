"""Tells the projects that use this package from all others, which the ``pulumi`` command leaves alone.

In doubt, a project uses it: one that is overlooked loses its guards.
"""

import os
import re
import sys
from collections.abc import Iterator
from itertools import chain
from pathlib import Path

from messaging.texts.documents import read_yaml_strings
from messaging.texts.text import read_bytes
from messaging.workspace.stack_files import PROJECT_FILE, virtualenv

_MENTION = re.compile(
    rb"(?m)iot[-_]platform[-_]messaging|\bmessaging:\w|\bmessaging\.(components|guardrails)\b"
    rb"|^\s*from messaging import|\b(Kafka|Shared)Platform\b"
)
_SETTINGS = ("Pulumi*.yaml", "requirements*.txt", "pyproject.toml", "*.lock")


def around(folder: Path) -> Path | None:
    """The nearest Pulumi project in this folder or above."""
    return next((parent for parent in (folder, *folder.parents) if (parent / PROJECT_FILE).is_file()), None)


def uses_package(project: Path) -> bool:
    """Whether a project names this package, runs in its virtual environment, or has a state in its folder."""
    settings = read_yaml_strings(project / PROJECT_FILE)
    if any(project.glob(".pulumi/stacks/*/*")):
        return True
    runtime = settings.get("runtime", "python")
    if (runtime.get("name") if isinstance(runtime, dict) else runtime) != "python":
        return False
    if (project / virtualenv(settings)).resolve() == Path(sys.prefix).resolve():
        return True
    program = project / str(settings.get("main", ""))
    if not program.is_file() and not (program / "__main__.py").is_file():
        return True  # an inline program of the Automation API, which cannot be read here
    sources = _sources(program.parent if program.is_file() else program)
    return any(map(_mentions_package, chain(*map(project.glob, _SETTINGS), sources)))


def _sources(folder: Path) -> Iterator[Path]:
    for parent, folders, files in os.walk(folder):
        is_environment = "pyvenv.cfg" in files
        folders[:] = [] if is_environment else [name for name in folders if name.isidentifier()]
        yield from (Path(parent, name) for name in files if name.endswith(".py"))


def _mentions_package(file: Path) -> bool:
    try:
        return bool(_MENTION.search(read_bytes(file)))
    except (OSError, ValueError):
        return False
