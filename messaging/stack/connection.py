"""The Kafka cluster of a command; only the cluster of the command's stack may be changed."""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING, NamedTuple

from confluent_kafka.admin import AdminClient

from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.cli import output
from messaging.cli.output import options
from messaging.errors import CommandError
from messaging.kafka.protocol import AccessError, Address, NodeError, enter_first
from messaging.stack import project
from messaging.stack.project import Platform as Platform  # noqa: PLC0414, TC001

if TYPE_CHECKING:
    from messaging.admin.model import Metadata
    from messaging.security.credentials import Credentials

CALL_SECONDS = 10.0
LOOK_SECONDS = 1.0
ENTER_SECONDS = 5.0
"""For each step of a login, which may be far away."""


def _way_out() -> str:
    return (
        f"`messaging health --stack {options.stack}` says what is wrong; if the platform was stopped, "
        f"`messaging start --stack {options.stack}` starts it"
    )


class _StackReader(KafkaReader):
    """The cluster of a stack. If it does not answer, the error also says how to start it."""

    def metadata(self, deadline: Deadline, *, fresh: bool = False) -> Metadata:
        try:
            return super().metadata(deadline, fresh=fresh)
        except ReadError as error:
            raise ReadError(f"{error}. {_way_out()}") from error


class Connection(NamedTuple):
    """A platform, and a client that reads its cluster."""

    platform: Platform
    cluster: KafkaReader

    def admin_client(self) -> AdminClient:
        """Return a client that can change the cluster; raise an error if another cluster answers."""
        return own(self.platform, self.cluster)


def connect() -> Connection:
    """The platform of the command, and a client to read its cluster."""
    platform = project.platform_of(options.stack)
    login = platform.login.credentials() if platform.login else None
    bootstrap = platform.operators or platform.brokers
    if platform.is_foreign or platform.is_existing:
        _enter(bootstrap, login)
        return Connection(platform, KafkaReader(bootstrap, login, call_seconds=CALL_SECONDS))
    if all(_refuses(server) for server in bootstrap.split(",")):
        # librdkafka would try again until its time is over.
        raise CommandError(f"Kafka does not listen at {bootstrap}. {_way_out()}")
    return Connection(platform, _StackReader(bootstrap, login, call_seconds=CALL_SECONDS))


def _refuses(server: str) -> bool:
    """Whether nothing listens there; False if that is not certain."""
    host, _, port = server.rpartition(":")
    try:
        socket.create_connection((host.strip("[]"), int(port)), LOOK_SECONDS).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def _enter(bootstrap: str, login: Credentials | None) -> None:
    """Returns if the brokers accept this client. librdkafka would retry for long, and hide the reason."""
    places = [server.rpartition(":") for server in bootstrap.split(",")]
    brokers = [Address(host=host.strip("[]"), port=int(port), login=login) for host, _, port in places]
    try:
        enter_first(brokers, timeout=ENTER_SECONDS)
    except AccessError as error:
        raise CommandError(str(error)) from None
    except NodeError as error:
        raise CommandError(
            f"no broker answers: {error}. Correct the address, or check whether the brokers run"
        ) from None


def confirm_change(platform: Platform, name: str, *, yes: bool) -> None:
    """Asks before the change of a topic that the stack has not created, in a cluster with other users."""
    if platform.is_foreign:
        output.ask_for(
            name,
            f"This changes {name} in {platform.name}, which no stack of this project has created",
            yes=yes,
        )
    elif platform.is_existing and name not in platform.topics:
        output.ask_for(name, f"This changes {name}, which the stack {options.stack} has not made", yes=yes)


def deadline() -> Deadline:
    """The time at which all requests of a command must end."""
    return Deadline(SECONDS)


def own(platform: Platform, cluster: KafkaReader) -> AdminClient:
    """A client that can change the cluster; an error if it is not the stack's cluster."""
    cluster_id = cluster.metadata(deadline()).cluster_id
    if platform.cluster_id and cluster_id != platform.cluster_id:
        problem = f"at {platform.brokers} answers the Kafka cluster {cluster_id}"
        raise CommandError(f"nothing was changed: {problem}, and not {platform.name}, {platform.cluster_id}")
    return AdminClient(cluster.client)
