"""``messaging doctor``: what most often keeps people from a platform that works, and what to do."""

import re
import socket
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import docker
import typer

from messaging.cli import output
from messaging.cli.output import Form, options
from messaging.errors import MessagingError
from messaging.naming import PROJECT_LABEL, Owner
from messaging.stack import connection, project, pulumi_cli
from messaging.stack.containers import on_host, unanswered
from messaging.stack.project import owner_of
from messaging.text import root_cause

app = typer.Typer(add_completion=False)

_OTHERS = re.compile(r"(kafka|schema-registry|zookeeper)([-_.]?\w+)*")
"""How containers of an earlier install are called."""
_KILLED = 137
_STOPPED = "stopped"
_SECONDS = 3.0

Trouble = tuple[str, str, str]
"""What something is about, what was found, and what to do."""


@app.command()
def doctor() -> None:
    """Find out why a platform does not work. Exit code 1: something is wrong, and it says what to do."""
    owner, health = owner_of(options.stack), f"messaging health --stack {options.stack}"
    is_elsewhere = project.runs_elsewhere(options.stack)
    if is_elsewhere:
        health = "correct messaging:kafka and messaging:schemaRegistry in the stack's file"
    troubles: list[Trouble] = []
    for about, look, do in (
        (
            "Docker",
            lambda: () if is_elsewhere else _on_hosts(owner),
            "start your Docker engine, or run: messaging ready",
        ),
        ("pulumi preview", _preview, "`pulumi up` is refused until then"),
        ("Kafka", _on_the_way, health),
        ("Schema Registry", _registry, health),
    ):
        try:
            troubles.extend(look())
        except MessagingError as error:
            troubles.append((about, str(error), do))
        if any(about == _STOPPED for about, _, _ in troubles):
            break  # all else would only be its consequences
    if options.output is Form.TABLE:
        for about, found, do in troubles:
            typer.echo(f"{about}: {found}\n    {do}")
        if not troubles:
            typer.echo("no problems found: clients can reach every broker and the Schema Registry")
    else:
        output.show([dict(zip(("about", "found", "do"), trouble, strict=True)) for trouble in troubles])
    raise typer.Exit(bool(troubles))


def _on_hosts(owner: Owner) -> Iterator[Trouble]:
    """What containers say: those of the stack, and those that are in its way."""
    with on_host(partly=True) as hosts:
        for problem in unanswered(hosts.silent):
            yield "Docker", problem, "start that host or its Docker engine"
        is_stopped = hosts.is_stopped()
        if is_stopped:
            yield (
                _STOPPED,
                "none of the platform's containers runs",
                f"messaging start --stack {owner.stack}",
            )
        for engine in hosts.engines.values():
            yield from _on_engine(engine.client, owner, is_stopped=is_stopped)


def _on_engine(client: docker.APIClient, owner: Owner, *, is_stopped: bool) -> Iterator[Trouble]:
    for container in client.containers(all=True):
        name = container["Names"][0][1:]
        if owner.owns(container["Labels"]):
            yield from _container(client, name, is_stopped=is_stopped)
        elif PROJECT_LABEL not in (container["Labels"] or {}) and _OTHERS.fullmatch(name):
            found = f"the container {name} ({container['State']}) belongs to no stack of this project"
            yield ("another install", found, f"if nobody needs it: docker rm -f {name}")


def _container(client: docker.APIClient, name: str, *, is_stopped: bool) -> Iterator[Trouble]:
    found = client.inspect_container(name)
    state: Mapping[str, Any] = found["State"]
    if state["OOMKilled"] or (state["ExitCode"] == _KILLED and not state["Running"]):
        wanted = f"because it needed more than its {found['HostConfig']['Memory'] // 2**20} MiB of memory"
        by = wanted if state["OOMKilled"] else "by a person, or because the host ran out of memory"
        more = "give it more, or a smaller heap: messaging:cluster in the stack's file (memory, heap)"
        yield ("memory", f"{name} was killed, {by}", more)
    elif not state["Running"] and not is_stopped:
        yield ("container", f"{name} is not running", f"docker logs {name} --tail 50; then messaging repair")


def _preview() -> Sequence[Trouble]:
    """It refuses names and ports that are taken, and too little memory or disk."""
    pulumi_cli.preview(options.stack)
    return ()


def _on_the_way() -> Iterator[Trouble]:
    """Whether a client that starts here gets to every broker, at the address that it is told."""
    platform, cluster = connection.connect()
    for broker in cluster.metadata(connection.deadline()).brokers:
        try:
            socket.create_connection((broker.host, broker.port), timeout=_SECONDS).close()
        except OSError as error:
            where = f"{broker.host}:{broker.port}, which this machine cannot reach: {root_cause(error)}"
            do = "set messaging:listeners.advertisedHost to a name that clients can reach"
            if platform.is_existing:
                do = "have its operators advertise a name that clients can reach, or open the way there"
            yield ("advertised address", f"clients are sent to {where}", do)


def _registry() -> Sequence[Trouble]:
    with project.registry_of(project.platform_of(options.stack)) as registry:
        if registry:
            registry.subjects()
    return ()
