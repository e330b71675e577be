"""Reads a project's catalogue, and writes an import to it and to the stack's file."""

import json
import re
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

from messaging.admin.topics import matches_pattern
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.errors import CommandError, MessagingError
from messaging.operations.importing import catalogue_text
from messaging.operations.importing.topics import Import
from messaging.stack import Stack, project, pulumi_cli
from messaging.streams import schema_history
from messaging.streams.catalogue import files as catalogue_files
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue
from messaging.texts.text import text_of
from messaging.workspace.stack_files import configuration, file_name, short_name

ADOPT = "messaging:kafka.adopt"
_NO_TEXT = re.compile(r"true|false|0|[-1-9]\d*")
"""Names that `pulumi config set-all` may store as booleans or numbers."""


def load_catalogue(folder: Path | None) -> Catalogue:
    """Return the project's catalogue; a new project may have none."""
    if folder and (file := folder / loading.FILE).exists():
        document = project.read_mapping(file)
        files = catalogue_files.read(folder)
        document = files.document or document
        if document.get("streams") or document.get("topics") or files.faults:
            return loading.load(folder)
    return Catalogue(streams=())


def environment_of(stack: Stack | None, name: str) -> str:
    """Return the stack's environment. Without the stack's file, guess it from the stack's `name`."""
    has_file = stack and (stack.folder / file_name(name)).exists()
    environment = stack.config.get("environment") if stack and has_file else short_name(name)
    return str(environment) if environment in ENVIRONMENT_DEFAULTS else "dev"


def left_out(present: Catalogue, pattern: str, stack: str, environment: str) -> list[str]:
    """Return a remark for each matching entry that only other stacks have. An import skips its topic."""
    name = short_name(stack) if short_name(stack) in present.stacks else environment
    return [
        f"{entry.name} is in the catalogue already, but its list `stacks` leaves out this stack. To take it "
        f"over here, add {name} to that list, and name the topic in {ADOPT}"
        for entry in present.entries
        if name not in entry.sizes and matches_pattern(entry.name, pattern)
    ]


def write(folder: Path, plan: Import, owner: str) -> None:
    """Adds entries and files. A copy is changed and loaded first, so that the catalogue stays valid."""
    file = folder / loading.FILE
    before = file.read_bytes() if file.exists() else b""
    with TemporaryDirectory() as temporary:
        copy = Path(temporary) / folder.name
        shutil.copytree(folder, copy) if folder.is_dir() else copy.mkdir()
        old = {path.relative_to(copy) for path in copy.rglob("*")}
        entries = plan.entries(owner)
        if before and project.read_mapping(file).get("defaults"):  # which would change the topics
            for key in entries.keys() & {"streams", "topics"}:
                entries[key] = {name: {**entry, "defaults": False} for name, entry in entries[key].items()}
        changed = catalogue_text.added(text_of(before), entries)
        (copy / loading.FILE).write_bytes(changed.encode())
        for subject in (*plan.shared, *plan.subjects):
            (copy / subject.file).parent.mkdir(parents=True, exist_ok=True)
            text = subject.language.shown(subject.schema.source).rstrip()
            (copy / subject.file).write_text(f"{text}\n", encoding="utf-8")
            recorded = schema_history.versions(copy, subject.name)
            if subject.name not in plan.pins and not schema_history.is_recorded(subject, recorded):
                schema_history.record(copy, subject, len(recorded) + 1)
        try:
            loading.load(copy)
        except MessagingError as error:
            raise CommandError(f"nothing was written, because it would not load again: {error}") from None
        for path in sorted(copy.rglob("*")):
            if (name := path.relative_to(copy)) not in old and path.is_file() and path.name != loading.FILE:
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                with (folder / name).open("xb") as new:
                    new.write(path.read_bytes())
        file.write_bytes(changed.encode())


def adopt(stack: Stack, names: list[str]) -> int:
    """Add topics to the stack's list of adopted ones, and return how many were new."""
    present = stack.section("kafka").get("adopt") or []
    more = [name for name in names if name not in present]
    written = configuration({"name": stack.project}, project.read_mapping(stack.file) if present else {})
    # Pulumi cannot add to one name that is written without a list.
    is_single = bool(more) and isinstance(project.mapping(written.get("kafka")).get("adopt"), str)
    kept = 0 if is_single else len(present)
    keys = {f"{ADOPT}[{index}]": name for index, name in enumerate([*present, *more]) if index >= kept}
    values = [f"--plaintext={key}={name}" for key, name in keys.items()]
    try:
        if is_single:
            pulumi_cli.ask("config", "rm", "--path", ADOPT, "--stack", stack.name)
        pulumi_cli.ask("config", "set-all", "--path", *values, "--stack", stack.name)
        for key, name in keys.items():
            if _NO_TEXT.fullmatch(name):
                typed = ("--path", "--type", "string", "--stack", stack.name)
                pulumi_cli.ask("config", "set", *typed, "--", key, name)
    except pulumi_cli.PulumiError as error:
        raise CommandError(
            f"{error}\nThe catalogue is written. Now {how_to_adopt(stack.name, [*present, *more])}"
        ) from None
    return len(more)


def how_to_adopt(stack: str, names: list[str]) -> str:
    """Explain how to adopt topics by hand."""
    return f"let the stack take them over, in {file_name(stack)}: {ADOPT}: {json.dumps(names)}"
