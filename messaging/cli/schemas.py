"""``messaging schema``: ``check`` and ``record`` are about git, all else about the registry; ``docs``."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated

import typer

from messaging.admin import subjects
from messaging.admin.codec import LANGUAGES
from messaging.avro import schema as avro
from messaging.avro.compatibility import LEVELS
from messaging.cli import output
from messaging.cli.output import Form, Yes, options
from messaging.errors import CommandError
from messaging.registry.check import refusal, registered_references, wanted_of
from messaging.registry.client import AVRO, RegisteredSchema, RegistryClient
from messaging.stack import project
from messaging.stack.project import text_in, unknown
from messaging.stack.state_file import find_project
from messaging.streams import catalogue, schema_history, stream_docs
from messaging.streams.model import Catalogue
from messaging.text import read_text

app = output.verbs("schema", "Schemas: in the Schema Registry, and in git (check, record).")

_SUBJECT = "pulumi-python:dynamic/messaging:Subject"
_ONLY_AVRO = (
    "This command takes only Avro schemas: register and check others with your serializer or the registry's "
    "REST API"
)

Name = Annotated[str, typer.Argument(help="The subject; a topic's name means its values.")]
File = Annotated[Path, typer.Argument(help="An Avro schema; JSON Schema and Protobuf are not taken.")]
Number = Annotated[int | None, typer.Option("--version", help="Which one; the newest by default.")]


@app.command()
def check() -> None:
    """Check the catalogue's Avro schemas against their versions in git; fails if one is not recorded yet."""
    folder, read = _catalogue()
    missing = list(_unrecorded(folder, read))
    if options.output is Form.JSON:
        output.show_json({"subjects": [subject.name for subject in read.subjects], "unrecorded": missing})
    if missing:
        raise CommandError(f"no version in git yet: {', '.join(missing)}. Keep it: messaging schema record")
    if options.output is not Form.JSON:
        typer.echo(f"{len(read.subjects)} subjects are compatible with their versions, and recorded")


@app.command()
def record(subjects: Annotated[list[str] | None, typer.Argument(help="All by default.")] = None) -> None:
    """Keep each changed schema in git as the next version of its subject."""
    folder, read = _catalogue()
    by_name = {subject.name: subject for subject in read.subjects}
    if unknown := sorted(set(subjects or ()) - by_name.keys()):
        raise CommandError(f"no stream has the subject {', '.join(unknown)}. There are: {', '.join(by_name)}")
    written = {}
    for name, count in _unrecorded(folder, read).items():
        if not subjects or name in subjects:
            kept = schema_history.record(folder, by_name[name], count + 1)
            written[name] = str(kept.relative_to(folder.parent))
            for remark in avro.ignored(by_name[name].schema):
                output.note(f"{by_name[name].file}: {remark}")
    lines = "\n".join(f"recorded {file}" for file in written.values())
    output.show_result(lines or "nothing to do: every schema is the newest version", recorded=written)


@app.command()
def docs(
    check_only: Annotated[bool, typer.Option("--check", help="Only fail if a page is stale.")] = False,
) -> None:
    """Write the documentation that follows from the catalogue: pages, and the schema for editors."""
    folder, read = _catalogue()
    generated = stream_docs.generate(read)
    root = folder.parent
    pages = root / stream_docs.FOLDER
    existing = {str(file.relative_to(root)) for file in pages.iterdir()} if pages.is_dir() else set()
    left_over = sorted(existing - set(generated))
    stale = sorted(name for name, text in generated.items() if not _holds(root / name, text))
    if check_only and (stale or left_over):
        files = ", ".join([*stale, *left_over])
        raise CommandError(f"out of date: {files}. Run: messaging docs")
    for name in stale:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(generated[name], encoding="utf-8")
        typer.echo(f"wrote {name}")
    for name in left_over:
        (root / name).unlink()
        typer.echo(f"removed {name}")


def _holds(file: Path, text: str) -> bool:
    """Whether a file has this text, with any line endings."""
    try:
        return read_text(file, 4 * len(text.encode()) + 4).replace("\r\n", "\n") == text
    except (OSError, ValueError):
        return False


def _catalogue() -> tuple[Path, Catalogue]:
    """The catalogue of the current project, and its folder."""
    folder = find_project() / "schemas"
    return folder, catalogue.load(folder)


def _unrecorded(folder: Path, read: Catalogue) -> dict[str, int]:
    """Subjects with unrecorded schemas, and their number of recorded versions."""
    counts = {}
    for subject in read.subjects:
        recorded = schema_history.versions(folder, subject.name)
        if not schema_history.is_recorded(subject, recorded):
            counts[subject.name] = len(recorded)
    return counts


@app.command("list")
def list_() -> None:
    """List subjects of the Schema Registry."""
    rows = []
    with _registry() as registry:
        for name in sorted(registry.subjects()):
            if newest := registry.latest(name):
                level = registry.compatibility(name)
                numbers = {"version": newest.version, "id": newest.id}
                rows.append({"subject": name, **numbers, "compatibility": level})
    output.show(rows)


@app.command()
def get(
    name: Name = "",
    version: Number = None,
    number: Annotated[int | None, typer.Option("--id", help="The one that messages name so.")] = None,
) -> None:
    """Print a schema."""
    if number is None:
        with _subject(name) as (registry, subject):
            schema: RegisteredSchema | None = _version(registry, subject, version)
    else:
        with _registry() as registry:
            schema = registry.by_id(number)
    if schema is None:
        raise CommandError(f"no schema has the id {number}")
    typer.echo(subjects.pretty(schema.text))


@app.command()
def versions(name: Name) -> None:
    """List a subject's versions."""
    with _subject(name) as (registry, subject):
        schemas = [_version(registry, subject, number) for number in registry.versions(subject)]
    output.show([{"version": schema.version, "id": schema.id} for schema in schemas])


@app.command()
def register(name: Name, file: File) -> None:
    """Register an Avro schema as a subject's newest version. Declare schemas of streams in the catalogue."""
    with _subject(name, new=True) as (registry, subject):
        schema = registry.register_as_newest(subject, _fitting(registry, subject, file))
    line = f"{subject} version {schema.version} has the id {schema.id}"
    output.show_result(line, subject=subject, version=schema.version, id=schema.id)


@app.command("check-compatibility")
def check_compatibility(name: Name, file: File) -> None:
    """Check whether an Avro schema is compatible with a subject, and show the reasons if it is not."""
    with _subject(name) as (registry, subject):
        _fitting(registry, subject, file)
        level = registry.compatibility(subject)
    line = f"{file} can follow in {subject}: it is {level} compatible"
    output.show_result(line, subject=subject, compatibility=level, compatible=True)


@app.command()
def diff(
    name: Name,
    old: Annotated[int | None, typer.Argument(help="A version; by default the one before.")] = None,
    new: Annotated[int | None, typer.Argument(help="Another one; the newest by default.")] = None,
) -> None:
    """Show what changed between two versions."""
    with _subject(name) as (registry, subject):
        comparison = subjects.detail(registry, subject, new, old)
    versions = f"version {comparison['against']} to {comparison['shown']['version']}"
    typer.echo(
        "\n".join([versions, *comparison["changes"]]) if comparison["against"] else "there is one version"
    )


@app.command()
def delete(name: Name, version: Number = None, yes: Yes = False) -> None:
    """Delete a subject, or one version. Messages with its schemas can still be read."""
    with _subject(name) as (registry, subject):
        _version(registry, subject, version)
        removed = subject if version is None else f"version {version} of {subject}"
        output.ask_for(subject, f"This hides {removed} in {project.platform_of(options.stack).name}", yes=yes)
        if version is None:
            registry.delete(subject)
        else:
            registry.delete_version(subject, version)
    output.show_result(f"deleted {removed}", subject=subject, deleted=version or "all")


@app.command("config")
def config_(
    name: Name,
    level: Annotated[str, typer.Option("--level", help="Such as BACKWARD, FULL_TRANSITIVE or NONE.")] = "",
) -> None:
    """Show or set a subject's compatibility level."""
    chosen = level.upper().replace("-", "_")
    if level and chosen not in LEVELS:
        raise CommandError(f"there is no level {level}. There are: {', '.join(LEVELS)}")
    with _subject(name) as (registry, subject):
        if level:
            registry.set_compatibility(subject, chosen)
        now = registry.compatibility(subject)
    output.show_result(str(now), subject=subject, compatibility=now)


@app.command("register-iot-schemas")
def register_iot_schemas() -> None:
    """Register deleted subjects of the catalogue again, as they were deployed."""
    # In the state's order, shared types come before the subjects that reference them.
    resources = project.resources_of(options.stack)
    declared = [wanted_of(resource["inputs"]) for resource in resources if resource["type"] == _SUBJECT]
    with _registry() as registry:
        missing = {subject.name for subject in declared} - registry.subjects()
        for subject in declared:
            if subject.name in missing:
                references = registered_references(registry, subject)
                if references is None:
                    raise CommandError(f"{subject.name} has types that are not registered")
                registry.register(subject.name, subject.schema.text, references)
                registry.set_compatibility(subject.name, subject.compatibility)
                output.note(f"registered {subject.name}")
    text = f"all {len(declared)} subjects of the catalogue are registered"
    output.show_result(text, registered=sorted(missing))


@contextmanager
def _registry() -> Iterator[RegistryClient]:
    with project.registry_of(project.platform_of(options.stack)) as registry:
        if registry is None:
            raise CommandError("say where it is: messaging --registry http://host:8081 schema ...")
        yield registry


@contextmanager
def _subject(name: str, *, new: bool = False) -> Iterator[tuple[RegistryClient, str]]:
    """The registry and the subject; the user may give the topic's name instead."""
    with _registry() as registry:
        names = registry.subjects()
        if name not in names and not name.endswith(("-key", "-value")):
            name = f"{name}-value"
        if name not in names and not new:
            raise unknown("schema", name, names)
        yield registry, name


def _version(registry: RegistryClient, subject: str, number: int | None) -> RegisteredSchema:
    schema = registry.latest(subject) if number is None else registry.version(subject, number)
    if schema is None:
        numbers = ", ".join(map(str, registry.versions(subject)))
        raise CommandError(f"{subject} has no version {number}. There are: {numbers}")
    return schema


def _fitting(registry: RegistryClient, subject: str, file: Path) -> str:
    """The schema in a file; an error if it is incompatible with the subject."""
    source, newest = text_in(file), registry.latest(subject)
    if newest and newest.kind != AVRO:
        raise CommandError(f"{subject} is {LANGUAGES.get(newest.kind, newest.kind)}. {_ONLY_AVRO}")
    try:
        text = avro.parse(source).text
    except avro.SchemaError as error:
        if file.suffix == ".proto" or re.search(r"""(?m)^[ \t]*syntax *= *["']proto""", source):
            raise CommandError(f"{file} is Protobuf. {_ONLY_AVRO}") from None
        if re.search(r'"\$schema"\s*:|"type"\s*:\s*"object"', source) and '"fields"' not in source:
            raise CommandError(f"{file} is JSON Schema. {_ONLY_AVRO}") from None
        raise CommandError("\n".join(f"{file}:{line}: {problem}" for line, problem in error.faults)) from None
    level = registry.compatibility(subject) or "NONE"
    if reason := refusal(registry, wanted_of({"subject": subject, "schema": text, "compatibility": level})):
        raise CommandError(reason)
    return text
