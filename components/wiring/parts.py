"""What both wirings take and return."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from messaging.components.runtime import program_end
from messaging.streams import rights

if TYPE_CHECKING:
    import pulumi

    from messaging.components.access import Rights, Users
    from messaging.components.certificates import Certificates
    from messaging.components.docker_hosts import DockerHosts
    from messaging.components.event_stream import StreamTarget
    from messaging.components.existing_cluster import ExistingCluster
    from messaging.components.kafka_cluster import KafkaCluster
    from messaging.components.plan.platform import PlatformPlan
    from messaging.components.team import Team
    from messaging.components.transaction_rights import TransactionRights
    from messaging.config.settings import Settings
    from messaging.streams.model import Catalogue, StreamEntry


@dataclass(frozen=True, kw_only=True, slots=True)
class Scope:
    """Where a platform stands in its program. By default it is the whole stack."""

    parent: pulumi.Resource | None = None
    """The `KafkaPlatform` of a user's program."""
    prefix: str = ""
    """Begins the logical name of each part."""
    services: Sequence[str] = ()
    """The applications that need a login, besides those of the catalogue."""
    streams: Mapping[str, StreamEntry] = field(default_factory=dict)
    teams: Mapping[str, Team] = field(default_factory=dict)
    """A user's program adds to these two after the platform is declared: read them at its end."""

    @property
    def is_user_program(self) -> bool:
        """Whether streams, clients and teams may follow the platform."""
        return self.parent is not None

    def final_streams(self, catalogue: Catalogue) -> Callable[[], list[StreamEntry]] | None:
        """Returns what lists all streams at the program's end; None if the catalogue has them all."""
        return (lambda: [*catalogue.entries, *self.streams.values()]) if self.is_user_program else None


WHOLE_STACK = Scope()


@dataclass(frozen=True, kw_only=True, slots=True)
class Parts:
    """A declared platform."""

    settings: Settings
    """As they apply to this run."""
    plan: PlatformPlan
    cluster: KafkaCluster | ExistingCluster
    target: StreamTarget
    exports: Mapping[str, Any]
    transactions: TransactionRights
    hosts: DockerHosts | None = None
    certificates: Certificates | None = None
    users: Users | None = None
    rights: Rights | None = None
    """The ACLs on an existing cluster."""

    def once_accepted(self, outputs: Mapping[str, Any]) -> dict[str, Any]:
        """Keeps a refused change out of the outputs, from which commands learn how to connect.

        Pulumi stores all outputs together, so it is enough that one waits for the identity's check.
        """
        return {**outputs, "clusterId": self.cluster.identity.urn.apply(lambda _: outputs["clusterId"])}


def cover_later_streams(
    grantor: Users | Rights,
    users: Mapping[str, str],
    granted: Sequence[rights.AclRule],
    catalogue: Catalogue,
    scope: Scope,
    *,
    wide: Collection[str],
) -> None:
    """Extends the catalogue's prefixes to the dead letter queues of the program's streams."""
    if catalogue.services and (final_streams := scope.final_streams(catalogue)):

        def grant() -> None:
            rules = rights.of_prefixes(final_streams(), users, catalogue.services, wide=wide)
            grantor.grant(sorted(rules.difference(granted)))

        program_end.at_end(grant)
