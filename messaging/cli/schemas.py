"""``messaging schema`` and ``messaging docs``: schemas in the project and in the Schema Registry."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated

import typer

from messaging.admin.subjects import detail, pretty
from messaging.cli import context, output
from messaging.cli.output import Form, Yes, options
from messaging.errors import CommandError
from messaging.languages.compatibility import LEVELS
from messaging.operations import subjects
from messaging.operations.schema_files import SchemaFiles
from messaging.registry import changes
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.registry.transport import OUTAGE_SECONDS
from messaging.stack import declared
from messaging.stack.state_file import find_project

app = output.verbs("schema", "Schemas: in the Schema Registry, and in git (check, record).")


Name = Annotated[str, typer.Argument(help="The subject; a topic's name means its values.")]
File = Annotated[Path, typer.Argument(help="A schema in Avro, Protobuf or JSON Schema, without references.")]
Number = Annotated[int | None, typer.Option("--version", help="The version; the newest by default.")]


@app.command()
def check() -> None:
    """Check the catalogue's schemas against their versions in git; fails if one is not recorded yet."""
    files = SchemaFiles(find_project())
    missing = list(files.unrecorded())
    files.log_unjudged(files.subjects)
    if options.output is Form.JSON:
        output.show_json({"subjects": list(files.subjects), "unrecorded": missing})
    if missing:
        raise CommandError(f"no version in git yet: {', '.join(missing)}. Run: messaging schema record")
    if options.output is not Form.JSON:
        output.say(f"{len(files.subjects)} subjects are compatible with their versions, and recorded")


@app.command()
def record(subjects: Annotated[list[str] | None, typer.Argument(help="All by default.")] = None) -> None:
    """Record each changed schema as the next version of its subject."""
    written = SchemaFiles(find_project()).record(subjects or ())
    lines = "\n".join(f"recorded {file}" for file in written.values())
    output.show_result(lines or "nothing to do: every schema is the newest version", recorded=written)


@app.command()
def docs(
    check_only: Annotated[bool, typer.Option("--check", help="Only fail if a page is stale.")] = False,
) -> None:
    """Generate the catalogue's documentation pages, and its schema for editors."""
    outdated, obsolete = SchemaFiles(find_project()).update_docs(dry_run=check_only)
    if check_only and (outdated or obsolete):
        raise CommandError(f"out of date: {', '.join(outdated + obsolete)}. Run: messaging docs")
    for line in [f"wrote {name}" for name in outdated] + [f"removed {name}" for name in obsolete]:
        output.say(line)


@app.command("list")
def list_(ctx: typer.Context) -> None:
    """List subjects of the Schema Registry."""
    rows = []
    with _registry(ctx) as registry:
        for name in sorted(registry.subjects()):
            if newest := registry.latest(name):
                level = registry.compatibility(name)
                numbers = {"version": newest.version, "id": newest.id}
                rows.append({"subject": name, **numbers, "compatibility": level})
    output.show(rows)


@app.command()
def get(
    ctx: typer.Context,
    name: Name = "",
    version: Number = None,
    number: Annotated[
        int | None, typer.Option("--id", help="The schema's id, as messages contain it.")
    ] = None,
) -> None:
    """Print a schema."""
    if number is None:
        with _subject(ctx, name) as (registry, subject):
            schema: RegisteredSchema | None = subjects.version(registry, subject, version)
    else:
        with _registry(ctx) as registry:
            schema = registry.by_id(number)
    if schema is None:
        raise CommandError(f"no schema has the id {number}")
    output.say(pretty(schema))


@app.command()
def versions(ctx: typer.Context, name: Name) -> None:
    """List a subject's versions."""
    with _subject(ctx, name) as (registry, subject):
        schemas = [subjects.version(registry, subject, number) for number in registry.versions(subject)]
    output.show([{"version": schema.version, "id": schema.id} for schema in schemas])


@app.command()
def register(ctx: typer.Context, name: Name, file: File) -> None:
    """Register a schema as a subject's newest version. Declare schemas of streams in the catalogue."""
    with _subject(ctx, name, new=True) as (registry, subject):
        new = subjects.compatible_schema(registry, subject, file)
        schema = changes.register(registry, new, as_newest=True)
    line = f"{subject} version {schema.version} has the id {schema.id}"
    output.show_result(line, subject=subject, version=schema.version, id=schema.id)


@app.command("check-compatibility")
def check_compatibility(ctx: typer.Context, name: Name, file: File) -> None:
    """Check whether a schema is compatible with a subject, and show the reasons if it is not."""
    with _subject(ctx, name) as (registry, subject):
        subjects.compatible_schema(registry, subject, file)
        level = registry.compatibility(subject)
    line = f"{file} can follow in {subject}: it is {level} compatible"
    output.show_result(line, subject=subject, compatibility=level, compatible=True)


@app.command()
def diff(
    ctx: typer.Context,
    name: Name,
    old: Annotated[int | None, typer.Argument(help="The old version; by default the previous one.")] = None,
    new: Annotated[int | None, typer.Argument(help="The new version; the newest by default.")] = None,
) -> None:
    """Show what changed between two versions."""
    with _subject(ctx, name) as (registry, subject):
        comparison = detail(registry, subject, new, old)
    versions = f"version {comparison['against']} to {comparison['shown']['version']}"
    output.say(
        "\n".join([versions, *comparison["changes"]]) if comparison["against"] else "there is one version"
    )


@app.command()
def delete(ctx: typer.Context, name: Name, version: Number = None, yes: Yes = False) -> None:
    """Delete a subject, or one version, unless other schemas refer to it. Its schemas keep their ids."""
    with _subject(ctx, name) as (registry, subject):
        subjects.version(registry, subject, version)
        removed = subject if version is None else f"version {version} of {subject}"
        output.ask_for(subject, f"This hides {removed} in {context.platform(ctx).name}", yes=yes)
        changes.delete(registry, subject, version)
    output.show_result(f"deleted {removed}", subject=subject, deleted=version or "all")


@app.command("config")
def config_(
    ctx: typer.Context,
    name: Name,
    level: Annotated[str, typer.Option("--level", help="Such as BACKWARD, FULL_TRANSITIVE or NONE.")] = "",
) -> None:
    """Show or set a subject's compatibility level."""
    chosen = level.upper().replace("-", "_")
    if level and chosen not in LEVELS:
        raise CommandError(f"there is no level {level}. There are: {', '.join(LEVELS)}")
    with _subject(ctx, name) as (registry, subject):
        if level:
            registry.set_compatibility(subject, chosen)
        now = registry.compatibility(subject)
    output.show_result(str(now), subject=subject, compatibility=now)


@app.command("register-iot-schemas")
def register_iot_schemas(ctx: typer.Context) -> None:
    """Register the catalogue's missing subjects again, as they were deployed."""
    inputs = declared.read(context.stack(ctx).resources).subject_inputs
    with _registry(ctx) as registry:
        missing = subjects.register_missing(registry, inputs)
    text = f"all {len(inputs)} subjects of the catalogue are registered"
    output.show_result(text, registered=sorted(missing))


@contextmanager
def _registry(ctx: typer.Context) -> Iterator[RegistryClient]:
    with context.platform(ctx).registry_client(OUTAGE_SECONDS) as registry:
        if registry is None:
            raise CommandError(
                "no Schema Registry is known. Name it: messaging --registry http://host:8081 schema ..."
            )
        yield registry


@contextmanager
def _subject(ctx: typer.Context, name: str, *, new: bool = False) -> Iterator[tuple[RegistryClient, str]]:
    """Return the registry and the subject; the user may give the topic's name instead."""
    with _registry(ctx) as registry:
        yield registry, subjects.resolve(registry, name, new=new)
