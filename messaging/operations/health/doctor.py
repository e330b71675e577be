"""Looks for the most common reasons why a platform does not work."""

import re
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

import docker

from messaging.admin.lookup import deadline
from messaging.errors import MessagingError
from messaging.naming import PROJECT_LABEL, Owner
from messaging.stack import Stack, pulumi_cli
from messaging.stack.connection import Connection, Platform
from messaging.stack.containers import unanswered
from messaging.text import root_cause

_OTHER_INSTALL = re.compile(r"(kafka|schema-registry|zookeeper)([-_.]?\w+)*")
_KILLED = 137
_STOPPED = "stopped"
_CONNECT_SECONDS = 3.0


class Trouble(NamedTuple):
    """A problem and its cure; the fields are the members in JSON."""

    about: str
    found: str
    do: str


def diagnose(
    stack: Stack, connect: Callable[[], Connection], platform: Callable[[], Platform]
) -> list[Trouble]:
    """Checks Docker, the preview, Kafka and the Schema Registry."""
    troubles: list[Trouble] = []

    @contextmanager
    def checking(about: str, advice: str) -> Iterator[None]:
        try:
            yield
        except MessagingError as error:
            troubles.append(Trouble(about, str(error), advice))

    owner, advice = stack.owner, f"messaging health --stack {stack.name}"
    if stack.uses_existing_cluster:
        advice = "correct messaging:kafka and messaging:schemaRegistry in the stack's file"
    else:
        with checking("Docker", "start your Docker engine, or run: messaging ready"):
            troubles.extend(_hosts(stack, owner))
    if any(trouble.about == _STOPPED for trouble in troubles):
        return troubles  # all other problems would follow from it
    with checking("pulumi preview", "`pulumi up` is refused until then"):
        pulumi_cli.preview(stack.name)  # refuses names and ports in use, and too little memory or disk
    with checking("Kafka", advice):
        troubles.extend(_unreachable_brokers(connect()))
    with checking("Schema Registry", advice), platform().registry_client() as registry:
        if registry:
            registry.subjects()
    return troubles


def _hosts(stack: Stack, owner: Owner) -> Iterator[Trouble]:
    with stack.containers(partly=True) as containers:
        for problem in unanswered(containers.silent):
            yield Trouble("Docker", problem, "start that host or its Docker engine")
        if is_stopped := containers.is_stopped():
            start = f"messaging start --stack {owner.stack}"
            yield Trouble(_STOPPED, "none of the platform's containers runs", start)
        for engine in containers.engines.values():
            for container in engine.client.containers(all=True):
                name = container["Names"][0][1:]
                if owner.owns(container["Labels"]):
                    yield from _container(engine.client, name, is_stopped=is_stopped)
                elif PROJECT_LABEL not in (container["Labels"] or {}) and _OTHER_INSTALL.fullmatch(name):
                    text = f"the container {name} ({container['State']}) belongs to no stack of this project"
                    yield Trouble("another install", text, f"if nobody needs it: docker rm -f {name}")


def _container(client: docker.APIClient, name: str, *, is_stopped: bool) -> Iterator[Trouble]:
    details = client.inspect_container(name)
    state = details["State"]
    if state["OOMKilled"] or (state["ExitCode"] == _KILLED and not state["Running"]):
        limit = f"because it needed more than its {details['HostConfig']['Memory'] // 2**20} MiB of memory"
        cause = limit if state["OOMKilled"] else "by a person, or because the host ran out of memory"
        advice = "give it more, or a smaller heap: messaging:cluster in the stack's file (memory, heap)"
        yield Trouble("memory", f"{name} was killed, {cause}", advice)
    elif not state["Running"] and not is_stopped:
        yield Trouble(
            "container", f"{name} is not running", f"docker logs {name} --tail 50; then messaging repair"
        )


def _unreachable_brokers(connection: Connection) -> Iterator[Trouble]:
    """Connects to each broker at its advertised address, as a client on this machine would."""
    for broker in connection.cluster.metadata(deadline()).brokers:
        try:
            socket.create_connection((broker.host, broker.port), timeout=_CONNECT_SECONDS).close()
        except OSError as error:
            where = f"{broker.host}:{broker.port}, which this machine cannot reach: {root_cause(error)}"
            advice = "set messaging:listeners.advertisedHost to a name that clients can reach"
            if connection.platform.is_existing:
                advice = "have its operators advertise a name that clients can reach, or open the firewall"
            yield Trouble("advertised address", f"clients are sent to {where}", advice)
