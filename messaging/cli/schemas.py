"""``messaging schema`` and ``messaging docs``: schemas in the project and in the Schema Registry."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated

import typer

from messaging.admin.subjects import detail, pretty
from messaging.cli import context, output
from messaging.cli.command_groups import verbs
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.output import Form, options
from messaging.errors import CommandError
from messaging.languages.compatibility import LEVELS
from messaging.operations import missing_versions, subjects
from messaging.operations.schema_files import SchemaFiles
from messaging.registry import changes
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.registry.transport import OUTAGE_SECONDS
from messaging.stack import declared
from messaging.stack.state_file import find_project

app = verbs("schema", "Schemas: in the Schema Registry, and in git (check, record).")


Name = Annotated[str, typer.Argument(help="The subject; a topic's name means its values.")]
File = Annotated[Path, typer.Argument(help="A schema in Avro, Protobuf or JSON Schema, without references.")]
Number = Annotated[int | None, typer.Option("--version", help="The version; the newest by default.")]


@app.command()
def check() -> None:
    """Check the catalogue's schemas against their versions in git; fails if one is not recorded yet."""
    files = SchemaFiles(find_project())
    missing = list(files.unrecorded())
    files.log_unjudged(files.subjects)
    rolled_back = files.warn_of_rollbacks(files.subjects)
    if options.output is Form.JSON:
        output.show_json({"subjects": list(files.subjects), "unrecorded": missing})
    if missing:
        raise CommandError(
            f"not recorded yet: the schema of {', '.join(missing)}. Run: messaging schema record"
        )
    if options.output is not Form.JSON and not files.subjects:
        output.say("nothing to check: the catalogue has no schemas")
    elif options.output is not Form.JSON:
        compatible = len(files.subjects) - len(rolled_back)
        rest = f". Recorded as an incompatible rollback: {', '.join(rolled_back)}" if rolled_back else ""
        output.say(f"{compatible} subjects are compatible with their versions, and recorded{rest}")


@app.command()
def record(
    subjects: Annotated[list[str] | None, typer.Argument(help="All by default.")] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Record each changed schema as the next version of its subject."""
    consent = Consent(dry_run=dry_run, yes=yes)
    files = SchemaFiles(find_project())
    written = files.record(subjects or (), dry_run=dry_run)
    verb = "would record" if dry_run else "recorded"
    lines = "\n".join(f"{verb} {file}" for file in written.values())
    reason = "every schema is the newest version" if files.subjects else "the catalogue has no schemas"
    consent.show_result(lines or f"nothing to do: {reason}", recorded=written)


@app.command()
def docs(
    check_only: Annotated[bool, typer.Option("--check", help="Only fail if a page is stale.")] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Generate the catalogue's documentation pages, and its schema for editors."""
    consent = Consent(dry_run=dry_run or check_only, yes=yes)
    outdated, obsolete = SchemaFiles(find_project()).update_docs(dry_run=consent.dry_run)
    if check_only and (outdated or obsolete):
        raise CommandError(f"out of date: {', '.join(outdated + obsolete)}. Run: messaging docs")
    lines = [f"{'would write' if dry_run else 'wrote'} {name}" for name in outdated]
    lines += [f"{'would remove' if dry_run else 'removed'} {name}" for name in obsolete]
    if lines or dry_run or options.output is Form.JSON:
        text = "\n".join(lines) or "nothing to do: all pages are up to date"
        consent.show_result(text, written=outdated, removed=obsolete)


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
    if options.output is not Form.JSON:
        output.say_json(pretty(schema))  # Protobuf's strings have the same escapes
        return
    try:
        document = json.loads(pretty(schema))
    except ValueError:  # Protobuf
        document = {"schemaType": schema.kind, "schema": pretty(schema)}
    output.show_json(document)


@app.command()
def versions(ctx: typer.Context, name: Name) -> None:
    """List a subject's versions."""
    with _subject(ctx, name) as (registry, subject):
        schemas = [subjects.version(registry, subject, number) for number in registry.versions(subject)]
    output.show([{"version": schema.version, "id": schema.id} for schema in schemas])


@app.command()
def register(ctx: typer.Context, name: Name, file: File, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Register a schema as a subject's newest version. Declare schemas of streams in the catalogue."""
    consent = Consent(dry_run=dry_run, yes=yes)
    with _subject(ctx, name, new=True) as (registry, subject):
        new = subjects.compatible_schema(registry, subject, file)
        _confirm_foreign(ctx, subject, consent)
        schema = (
            changes.register(registry, new, as_newest=True)
            if consent.acts
            else subjects.unchanged_version(registry, new)
        )
    if schema is None:
        line = f"would register {file} as the newest version of {subject}"
        consent.show_result(line, subject=subject, version=None, id=None)
        return
    line = f"{subject} version {schema.version} has the id {schema.id}"
    consent.show_result(
        line, f"nothing to register: {line}", subject=subject, version=schema.version, id=schema.id
    )


@app.command("check-compatibility")
def check_compatibility(ctx: typer.Context, name: Name, file: File) -> None:
    """Check whether a schema is compatible with a subject, and show the reasons if it is not."""
    with _subject(ctx, name) as (registry, subject):
        subjects.compatible_schema(registry, subject, file)
        level = registry.compatibility(subject)
    line = f"{file} can follow as the next version of {subject}: it is {level} compatible"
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
    old = comparison["against"]
    new = comparison["shown"]["version"]
    text = "\n".join([f"version {old} to {new}", *comparison["changes"]]) if old else "there is one version"
    output.show_result(text, subject=subject, old=old, new=new, changes=comparison["changes"])


@app.command()
def delete(
    ctx: typer.Context,
    name: Name,
    version: Annotated[
        int | None, typer.Option("--version", help="Only this version. Without it, all versions are deleted.")
    ] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Delete a subject, or one version, unless other schemas refer to it. Its schemas keep their ids."""
    consent = Consent(dry_run=dry_run, yes=yes)
    with _subject(ctx, name) as (registry, subject):
        subjects.version(registry, subject, version)
        removed = subject if version is None else f"version {version} of {subject}"
        consent.require(subject, f"This soft-deletes {removed} in {context.platform(ctx).name}")
        changes.delete(registry, subject, version, dry_run=dry_run)
    consent.show_result(
        f"deleted {removed}", f"would delete {removed}", subject=subject, deleted=version or "all"
    )


@app.command("config")
def config_(
    ctx: typer.Context,
    name: Name,
    level: Annotated[str, typer.Option("--level", help="Such as BACKWARD, FULL_TRANSITIVE or NONE.")] = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Show or set a subject's compatibility level."""
    consent = Consent(dry_run=dry_run, yes=yes)
    chosen = level.upper().replace("-", "_")
    if level and chosen not in LEVELS:
        raise CommandError(f"there is no level {level}. There are: {', '.join(LEVELS)}")
    with _subject(ctx, name) as (registry, subject):
        before = registry.compatibility(subject)
        if not level:
            output.show_result(str(before), subject=subject, compatibility=before)
            return
        _confirm_foreign(ctx, subject, consent)
        if consent.acts:
            registry.set_compatibility(subject, chosen)
        now = registry.compatibility(subject) if consent.acts else chosen
    would = f"{subject} would go from {before or 'the global level'} to {now}"
    consent.show_result(str(now), would, subject=subject, compatibility=now, before=before)


@app.command("register-iot-schemas")
def register_iot_schemas(ctx: typer.Context, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Register the catalogue's missing subjects, as they were deployed.

    With --brokers and no deployed stack, it reads them from schemas/.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    contents = context.catalogue_contents(ctx)
    if not contents.subjects:
        name = context.target(ctx).stack
        raise CommandError(
            f"the stack {name} has deployed no schema: it has only plain topics, or is not fully deployed"
            if contents.is_deployed
            else f"there is nothing to register: the catalogue has no schema for the stack {name}"
        )
    with _registry(ctx) as registry:
        if contents.is_deployed:
            missing = sorted(subjects.register_missing(registry, contents.subjects, dry_run=dry_run))
        else:
            planned = missing_versions.plan(registry, contents.versions)
            if faults := [*planned.differences.values(), *missing_versions.refusals(registry, planned)]:
                raise CommandError("\n".join([*faults, "nothing was registered"]))
            if consent.acts:
                missing_versions.carry_out(registry, planned)
            missing = planned.subjects
    text = f"all {len(contents.subjects)} subjects of the catalogue are registered"
    consent.show_result(text, "\n".join(f"would register {name}" for name in missing), registered=missing)


def _confirm_foreign(ctx: typer.Context, subject: str, consent: Consent) -> None:
    """Ask before changing a subject that may be somebody else's."""
    platform = context.platform(ctx)
    if not platform.stack or (
        platform.is_existing and subject not in declared.read(context.stack(ctx).resources).subjects
    ):
        consent.ask(
            subject, f"This changes {subject} in {platform.name}, where this project does not manage it"
        )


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
