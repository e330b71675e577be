"""Connects to a Kafka cluster and its Schema Registry: a stack's own, an existing one, or one by address.

Most commands need neither the configuration's keys nor the registry's client, so these are imported late.
"""

from __future__ import annotations

import socket
from collections.abc import Mapping
from contextlib import AbstractContextManager, closing, nullcontext
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from confluent_kafka.admin import AdminClient

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import CommandError
from messaging.kafka.model import Metadata
from messaging.kafka.protocol import AccessError, Address, NodeError, NoTokenError, first_accessible
from messaging.security.credentials import Credentials, Login
from messaging.stack.project import StackFiles
from messaging.stack.state_file import operator_url

if TYPE_CHECKING:
    from messaging.registry.client import RegistryClient
    from messaging.security.oauth_logins import Bearer

CALL_SECONDS = 10.0
PROBE_SECONDS = 1.0
LOGIN_SECONDS = 5.0
"""The limit for each step of a login to a remote cluster."""

_SOON_SECONDS = 0.3
_REGISTRY_PASSWORD = "schemaRegistryPassword"  # noqa: S105 - the name of the key


class NoBrokerError(CommandError):
    """No broker answers at a cluster's addresses."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterAccess:
    """The addresses and logins of a Kafka cluster and its Schema Registry."""

    name: str
    brokers: str
    """Bootstrap servers: ``host:port``, separated by commas."""
    operators: str = ""
    """Bootstrap servers for the platform's own programs, if they have a listener of their own."""
    login: Credentials | Login | None = None
    registry: str = ""
    """The Schema Registry's address; empty if there is none."""
    registry_login: Credentials | Login | None = None
    registry_user: tuple[str, str] | None = field(default=None, repr=False)
    """User and password for the registry."""
    stack: StackFiles | None = None
    """None for a cluster that is named by its address."""
    is_existing: bool = False
    """Whether the stack uses an existing cluster."""
    cluster_id: str = ""
    topics: tuple[str, ...] = ()
    """The topics of the catalogue."""

    @classmethod
    def of_settings(cls, settings: Mapping[str, str]) -> Self:
        """Take the addresses and logins from a Kafka client's settings."""
        from messaging.security import client_settings

        access = client_settings.access(settings)
        return cls(
            name=access.brokers,
            brokers=access.brokers,
            login=access.login,
            registry=access.registry,
            registry_login=access.registry_login,
            registry_user=access.registry_user,
        )

    @classmethod
    def of_stack(cls, stack: StackFiles, outputs: Mapping[str, Any]) -> Self:
        """Read a stack's addresses and logins. For an existing cluster, no update needs to have run."""
        topics = tuple(outputs.get("topics", ()))
        if stack.uses_existing_cluster:
            from messaging.stack import existing

            cluster = existing.cluster_of(stack)
            registry = existing.registry_url(stack)
            bearer = existing.registry_bearer(stack, cluster)
            return cls(
                name=f"the cluster that the stack {stack.name} works on",
                brokers=cluster.brokers,
                login=cluster.credentials,
                registry=registry,
                registry_login=Credentials(bearer=bearer) if bearer else None,
                stack=stack,
                is_existing=True,
                cluster_id=str(outputs.get("clusterId", cluster.cluster_id)),
                topics=topics,
            )
        if "bootstrapServers" not in outputs:
            raise not_deployed(stack.name)
        operators = outputs.get("operators") or {}
        return cls(
            name=f"the stack {stack.name}",
            brokers=str(outputs["bootstrapServers"]),
            operators=operators.get("servers", ""),
            login=Login.of(operators),
            registry=operator_url("schemaRegistryUrl", outputs),
            stack=stack,
            cluster_id=str(outputs.get("clusterId", "")),
            topics=topics,
        )

    @property
    def is_super_user(self) -> bool:
        """Whether the login is the operator's on a stack's own secured brokers, to which no ACL applies."""
        return bool(self.stack and self.login and not self.is_existing)

    @property
    def bearer(self) -> Bearer | None:
        """The token for the registry; None if it asks for none."""
        return self.registry_login.bearer if isinstance(self.registry_login, Credentials) else None

    def connect(self) -> ClusterConnection:
        """Connect to the brokers; fail at once if they are down or refuse the login."""
        login = self.login.credentials() if self.login else None
        bootstrap = self.operators or self.brokers
        servers = [server.rpartition(":") for server in bootstrap.split(",")]
        brokers = [Address(host=host.strip("[]"), port=int(port), login=login) for host, _, port in servers]
        if self.stack is None or self.is_existing:
            cluster = KafkaReader(bootstrap, login, call_seconds=CALL_SECONDS)
            if login or not _answers_soon(cluster):
                _check_login(brokers)
            return ClusterConnection(self, cluster)
        advice = (
            f"`messaging health --stack {self.stack.name}` says what is wrong; if the platform was stopped, "
            f"`messaging start --stack {self.stack.name}` starts it"
        )
        if all(map(_refuses_connections, brokers)):  # librdkafka would retry until its timeout
            raise CommandError(f"Kafka does not listen at {bootstrap}. {advice}")
        return ClusterConnection(self, _StackReader(bootstrap, login, advice))

    def registry_client(self, outage_seconds: float = 0) -> AbstractContextManager[RegistryClient | None]:
        """Return a client for the Schema Registry, to be closed by `with`; None if there is no registry."""
        from messaging.registry.client import RegistryClient

        if not self.registry:
            return nullcontext()
        user = self.registry_user
        login = self.registry_login or (None if self.is_existing else self.login)
        if self.stack and _REGISTRY_PASSWORD in self.stack.config:
            name = self.stack.section("schemaRegistry").get("user") or ""
            user = str(name), self.stack.secrets.get(_REGISTRY_PASSWORD, "")
        if self.stack and "authority" in self.stack.section("schemaRegistry"):
            from messaging.stack.existing import registry_trust

            if trust := registry_trust(self.stack):
                login = Credentials(trust=trust, trusts_system=True, bearer=self.bearer)
        return closing(RegistryClient(self.registry, user=user, login=login, outage_seconds=outage_seconds))


class ClusterConnection(NamedTuple):
    """A cluster's addresses and logins, and a client that reads the cluster."""

    platform: ClusterAccess
    cluster: KafkaReader

    def admin_client(self) -> AdminClient:
        """Return a client that can change the cluster; raise an error if it is not the stack's cluster."""
        platform = self.platform
        cluster_id = self.cluster.metadata(deadline()).cluster_id
        if platform.cluster_id and cluster_id != platform.cluster_id:
            raise CommandError(
                f"nothing was changed: the Kafka cluster at {platform.brokers} has the id {cluster_id}, "
                f"but {platform.name} has {platform.cluster_id}"
            )
        return AdminClient(self.cluster.client)


class _StackReader(KafkaReader):
    """Reads a stack's own cluster. If it does not answer, the error also says how to start it."""

    def __init__(self, bootstrap: str, login: Credentials | None, advice: str) -> None:
        super().__init__(bootstrap, login, call_seconds=CALL_SECONDS)
        self._advice = advice

    def metadata(self, deadline: Deadline, *, fresh: bool = False) -> Metadata:
        try:
            return super().metadata(deadline, fresh=fresh)
        except ReadError as error:
            raise ReadError(f"{error}. {self._advice}") from error


def not_deployed(stack: str) -> CommandError:
    """Return the error for a stack that has not been deployed."""
    return CommandError(f"the stack {stack} is not there yet. Make it: `pulumi up --stack {stack}`")


def _refuses_connections(broker: Address) -> bool:
    try:
        socket.create_connection((broker.host, broker.port), PROBE_SECONDS).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def _answers_soon(cluster: KafkaReader) -> bool:
    """Ask for the metadata that commands need anyway. Only without a login: librdkafka would retry one."""
    try:
        cluster.metadata(Deadline(_SOON_SECONDS))
    except ReadError:
        return False
    return True


def _check_login(brokers: list[Address]) -> None:
    """Raise an error unless a broker accepts the login. librdkafka would retry, and hide the reason."""
    try:
        first_accessible(brokers, timeout=LOGIN_SECONDS)
    except (AccessError, NoTokenError) as error:
        raise CommandError(str(error)) from None
    except NodeError as error:
        raise NoBrokerError(
            f"no broker answers: {error}. Correct the address, or check whether the brokers run"
        ) from None
