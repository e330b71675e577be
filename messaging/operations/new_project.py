"""Writes the files of a new project."""

import json
import re
import shutil
import sys
from pathlib import Path

import messaging
from messaging.errors import CommandError
from messaging.operations import requirement
from messaging.streams import schema_history, stream_docs
from messaging.streams.catalogue import loading
from messaging.workspace.stack_files import PROJECT_FILE

FILES = Path(messaging.__file__).with_name("project")
"""The files of a new project."""
_PRODUCTION = messaging.DATA / "examples" / "production" / "Pulumi.prod.yaml"
_WORKFLOWS = "workflows"
"""The template's folder that a project has below `.github`."""
_BACKENDS = ("s3://", "postgres://", "azblob://", "gs://", "https://", "http://", "file://")


def write(folder: Path, *, backend: str = "", production: bool = False, dry_run: bool = False) -> None:
    """Copy the template into a folder, and pin the installed version of this package there."""
    if (FILES.parents[1] / PROJECT_FILE).exists():
        raise CommandError("this is a checkout, which is a project itself: `make up`")
    names = [file.name for file in FILES.iterdir() if file.name not in {_WORKFLOWS, "__pycache__"}]
    names += [f".github/{_WORKFLOWS}/{file.name}" for file in (FILES / _WORKFLOWS).iterdir()]
    if existing := sorted(name for name in names if (folder / name).exists()):
        raise CommandError(f"{folder} has {', '.join(existing)} already. Name another folder")
    if re.search(r"://[^/]*:[^/]*@|[?&]password=", backend):
        raise CommandError(
            f"--backend has a password, but {PROJECT_FILE} goes into git. Set PGPASSWORD instead"
        )
    if backend and not backend.startswith(_BACKENDS):
        raise CommandError(f"--backend is {backend}. It must begin with one of {', '.join(_BACKENDS)}")
    if dry_run:
        return
    try:
        _copy_template(folder)
        if production:
            shutil.copy(_PRODUCTION, folder)
        if backend:
            with (folder / PROJECT_FILE).open("a", encoding="utf-8") as file:
                file.write(f"backend:\n  url: {json.dumps(backend)}\n")
    except OSError as error:
        raise CommandError(f"cannot write a project to {folder}: {error}. Name another folder") from None


def _copy_template(folder: Path) -> None:
    shutil.copytree(
        FILES, folder, ignore=shutil.ignore_patterns("__pycache__", _WORKFLOWS), dirs_exist_ok=True
    )
    shutil.copytree(FILES / _WORKFLOWS, folder / ".github" / _WORKFLOWS, dirs_exist_ok=True)
    streams = loading.load(folder / "schemas")
    for subject in streams.subjects:
        schema_history.record(folder / "schemas", subject, 1)
    rules = "schemas/streams.schema.json"  # for editors
    (folder / rules).write_text(stream_docs.generate(streams)[rules], encoding="utf-8")
    requirement.write(folder)
    if not (folder / ".venv").exists():
        (folder / ".venv").symlink_to(sys.prefix)
