"""``messaging topic release``: takes a stream or topic out of a stack's state. Nothing changes in Kafka."""

import copy
import json
import tempfile
from collections.abc import Collection, Mapping
from typing import Annotated, Any

import typer

from messaging.cli import output
from messaging.cli.output import DryRun, note, options
from messaging.errors import CommandError
from messaging.stack import pulumi_cli, state
from messaging.stack_files import file_name

app = typer.Typer(add_completion=False)

_STREAM = "messaging:index:EventStream"
_TOPIC = "kafka:index/topic:Topic"
_DYNAMIC = "pulumi-python:dynamic/messaging:"


@app.command("release")
def release(
    name: Annotated[str, typer.Argument(help="A stream or a plain topic of the catalogue.")],
    dry_run: DryRun = False,
) -> None:
    """Stop managing a stream or topic. It stays in Kafka with its messages, queues and schemas."""
    if options.brokers:
        raise CommandError("release changes a stack's state, not a cluster. Leave out --brokers")
    state.settled(options.stack)  # a run that ended between export and import would be overwritten
    exported = json.loads(pulumi_cli.ask("stack", "export", "--stack", options.stack))
    exported["deployment"], topics = released(exported.get("deployment") or {}, name)
    if not dry_run:
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump(exported, file)
            file.flush()
            pulumi_cli.ask("stack", "import", "--file", file.name, "--stack", options.stack)
    output.show([{"topic": topic, "released": not dry_run} for topic in topics])
    if not dry_run:
        note(
            f"the stack {options.stack} no longer manages {name}; nothing changed in Kafka. Now remove its "
            "entry from schemas/streams.yaml, its schemas from schemas/ and schemas/history, and its name "
            f"from messaging:kafka.adopt in {file_name(options.stack)}"
        )


def released(deployment: Mapping[str, Any], name: str) -> tuple[dict[str, Any], list[str]]:
    """Returns a state without an entry of the catalogue, and the topics that it no longer has.

    The checks forget the entry, too. They would refuse its removal, and take its topics for the stack's own.
    """
    resources = copy.deepcopy(deployment.get("resources") or [])
    streams = {item["urn"].rpartition("::")[2]: item["urn"] for item in resources if item["type"] == _STREAM}
    checked = [item.get("inputs", {}).get("streams", ()) for item in resources if _is(item, "CatalogueCheck")]
    if name not in streams and not any(name in names for names in checked):
        raise CommandError(f"the stack {options.stack} has no stream or plain topic {name}")
    if deployment.get("pending_operations"):
        raise CommandError("the stack has unfinished operations. Run `messaging repair` first")
    gone = [
        item for item in resources if name in streams and streams[name] in (item["urn"], item.get("parent"))
    ]
    urns = {item["urn"] for item in gone}
    topics = sorted({name, *(item["id"] for item in gone if item["type"] == _TOPIC)})
    clients = {item["inputs"]["entityName"] for item in gone if "entityName" in item.get("inputs", {})}
    subjects = (f"{name}-key", f"{name}-value")
    kept = [item for item in resources if item["urn"] not in urns]
    for item in kept:
        # `pulumi state delete` would remove dependents, such as the guard of the Docker engine.
        for needed in (item.get("dependencies"), *item.get("propertyDependencies", {}).values()):
            if needed:
                needed[:] = [urn for urn in needed if urn not in urns]
        if _is(item, "CatalogueCheck"):
            _forget(item, streams=[name], queues=[name], subjects=subjects)
        elif _is(item, "ExistingIdentity"):
            _forget(item, topics=topics, quotas=clients)
        elif _is(item, "ClusterIdentity"):
            _forget(item, topics=topics)
    return {**deployment, "resources": kept}, topics


def _is(resource: Mapping[str, Any], kind: str) -> bool:
    return bool(resource["type"] == f"{_DYNAMIC}{kind}")


def _forget(resource: dict[str, Any], **names: Collection[str]) -> None:
    """Removes names from lists and mappings among a resource's properties."""
    for properties in (resource.get("inputs", {}), resource.get("outputs", {})):
        for key in names.keys() & properties.keys():
            if isinstance(before := properties[key], dict):
                properties[key] = {name: value for name, value in before.items() if name not in names[key]}
            else:
                properties[key] = [name for name in before if name not in names[key]]
