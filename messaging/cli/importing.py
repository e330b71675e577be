"""``messaging import``: adds a cluster's topics to the catalogue. Nothing changes in Kafka."""

import json
import re
import shutil
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated, Any

import typer

from messaging.admin import subjects
from messaging.admin.topics import fits
from messaging.cli import output
from messaging.cli.output import note, options
from messaging.config.environments import LEVELS
from messaging.errors import CommandError, MessagingError
from messaging.operations.importing import catalogue_text
from messaging.operations.importing.topics import Import, find
from messaging.stack import connection, project, pulumi_cli
from messaging.stack.state_file import find_project
from messaging.stack_files import file_name, short_name
from messaging.streams import catalogue, schema_history
from messaging.streams.catalogue_keys import OWNER_RULE
from messaging.streams.model import Catalogue
from messaging.text import text_of

app = typer.Typer(add_completion=False)

_ADOPT = "messaging:kafka.adopt"
_NO_TEXT = re.compile(r"true|false|0|[-1-9]\d*")
"""Names that `pulumi config set-all` may store as booleans or numbers."""


@app.command("import")
def import_(
    owner: Annotated[str, typer.Option(help="The team that owns them, such as shop.")],
    pattern: Annotated[str, typer.Argument(help="A part of the name, or a pattern: 'orders*'.")] = "",
    write: Annotated[
        bool, typer.Option("--write", help="Write it into schemas/ and the stack's file.")
    ] = False,
) -> None:
    """Add existing topics to the catalogue, unchanged."""
    if not re.fullmatch(OWNER_RULE, owner):
        raise CommandError(f"--owner is {owner!r}. It must be a team's name, such as shop or data-platform")
    platform, cluster = connection.connect()
    if write and not (platform.is_foreign or platform.is_existing):
        raise CommandError(
            f"the stack {options.stack} runs its own brokers. Only topics of a cluster that runs elsewhere "
            "can be taken over. Name that cluster in messaging:kafka.brokers, or with --brokers"
        )
    folder = find_project() / "schemas" if write else _schemas()
    present = _catalogue(folder)
    existing = cluster.metadata(connection.deadline()).topics
    mine = {name for entry in present.entries for name in entry.topic_names}
    chosen = [
        topic
        for topic in existing.values()
        if fits(topic.name, pattern) and topic.name not in mine and (not topic.internal or pattern[:1] == "_")
    ]
    without = _kafka_section().get("without") or () if platform.is_existing else ()
    with project.registry_of(platform) as registry:
        plan = find(cluster, registry, chosen, present, folder, owner, _environment(), without=without)
    output.show(
        [
            {
                "topic": topic.name,
                "as": "stream"
                if topic.name in plan.streams
                else "topic"
                if topic.name in plan.topics
                else None,
                "partitions": len(topic.partitions),
                "remark": plan.remarks.get(topic.name, ""),
            }
            for topic in chosen
        ]
    )
    if not plan.names:
        note("there is nothing to take over")
    elif not write or folder is None:
        note("nothing was written: --write does it")
    else:
        _write(folder, plan, owner)
        note(f"wrote {len(plan.streams)} streams and {len(plan.topics)} topics to {folder / catalogue.FILE}")
        if plan.streams:
            note(
                "the streams have no dead letter queues yet. For the next `pulumi up` to create them, remove "
                "`queues: none` from each entry, or write `queues: general` for a single queue"
            )
        _adopt(plan.names, is_ours=platform.is_existing)


def _schemas() -> Path | None:
    try:
        return find_project() / "schemas"
    except CommandError:
        return None


def _catalogue(folder: Path | None) -> Catalogue:
    """The project's catalogue; a new project may have none."""
    if folder and (file := folder / catalogue.FILE).exists():
        document = project.document(file)
        if document.get("streams") or document.get("topics"):
            return catalogue.load(folder)
    return Catalogue(streams=())


def _environment() -> str:
    """The stack's environment, whose number of replicas the cluster has."""
    try:
        environment = project.configured(options.stack, "environment")[1]
    except CommandError:
        environment = short_name(options.stack)
    return str(environment) if environment in LEVELS else "dev"


def _write(folder: Path, plan: Import, owner: str) -> None:
    """Adds entries and files. A copy is changed and loaded first, so that the catalogue stays valid."""
    file = folder / catalogue.FILE
    before = file.read_bytes() if file.exists() else b""
    with TemporaryDirectory() as place:
        copy = Path(place) / folder.name
        shutil.copytree(folder, copy) if folder.is_dir() else copy.mkdir()
        old = {path.relative_to(copy) for path in copy.rglob("*")}
        changed = catalogue_text.added(text_of(before), plan.entries(owner))
        (copy / catalogue.FILE).write_bytes(changed.encode())
        for subject in (*plan.shared, *plan.subjects):
            (copy / subject.file).write_text(f"{subjects.pretty(subject.schema.text)}\n", encoding="utf-8")
            recorded = schema_history.versions(copy, subject.name)
            if subject.name not in plan.pins and not schema_history.is_recorded(subject, recorded):
                schema_history.record(copy, subject, len(recorded) + 1)
        try:
            catalogue.load(copy)
        except MessagingError as error:
            raise CommandError(f"nothing was written, because it would not load again: {error}") from None
        for path in sorted(copy.rglob("*")):
            if (name := path.relative_to(copy)) not in old and path.is_file() and path.name != catalogue.FILE:
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                with (folder / name).open("xb") as new:
                    new.write(path.read_bytes())
        file.write_bytes(changed.encode())


def _kafka_section() -> Mapping[str, Any]:
    return project.mapping(project.configured(options.stack, "kafka")[1])


def _adopt(names: list[str], *, is_ours: bool) -> None:
    """Lets the stack adopt the topics, if its configuration names this cluster."""
    listed = f"let the stack take them over, in {file_name(options.stack)}: {_ADOPT}: {json.dumps(names)}"
    if not is_ours:
        note(listed)
        return
    present = _kafka_section().get("adopt") or []
    more = [name for name in names if name not in present]
    places = {f"{_ADOPT}[{place}]": name for place, name in enumerate(more, len(present))}
    values = [f"--plaintext={key}={name}" for key, name in places.items()]
    try:
        pulumi_cli.ask("config", "set-all", "--path", *values, "--stack", options.stack)
        for key, name in places.items():
            if _NO_TEXT.fullmatch(name):
                typed = ("--path", "--type", "string", "--stack", options.stack)
                pulumi_cli.ask("config", "set", *typed, "--", key, name)
    except pulumi_cli.PulumiError as error:
        raise CommandError(f"{error}\nThe catalogue is written. Now {listed}") from None
    note(f"{len(more)} topics are in {_ADOPT}: `pulumi preview --stack {options.stack}` shows what changes")
