"""What a survey has learned about a stack, as plain values."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from messaging.admin.groups import PartitionLag
from messaging.cluster.data_folder import DataFolder
from messaging.cluster.dns_names import DnsName
from messaging.cluster.findings import command
from messaging.cluster.roll import NodeFacts
from messaging.cluster.routes import Route
from messaging.kafka.access import Acl
from messaging.kafka.model import Features
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.waivers import Waivers
from messaging.stack.declared import NOTHING, Declared
from messaging.stack.recovery import Recovery


class SurveyedNode(NamedTuple):
    """One of Kafka's nodes."""

    id: int
    name: str
    broker: bool


class ServiceAnswer(NamedTuple):
    """What a service says about itself."""

    container: str
    status: Any
    """The result of its check's ``ask``, or a `NoAnswer`."""


class OldSite(NamedTuple):
    """The store of a site that has run again after its recovery, and the time of its last point."""

    store: str
    point_at: int


class ExpiredOffsets(NamedTuple):
    """Offsets of a partition that were deleted before a group had finished them."""

    group: str
    topic: str
    partition: int
    offsets: range


class DeviceStatus(NamedTuple):
    """The devices that log in at the stack's MQTT broker. Each member but the first has their names."""

    days_left: Mapping[str, int]
    """Until each device's newest certificate expires."""
    of_other_authority: Sequence[str] = ()
    not_admitted: Sequence[str] = ()
    not_revoked: Sequence[str] = ()
    not_recorded: Sequence[str] = ()
    strangers: Sequence[str] = ()
    has_list: bool = True


class QuotaLimit(NamedTuple):
    """One limit of a quota."""

    entity_type: str
    entity_name: str
    """Empty for the default of all clients or users."""
    key: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Answers:
    """The input of a diagnosis. None stands for a part that the stack does not have."""

    stack: str
    platform: str = ""
    """The name of the `KafkaPlatform`, if the stack has several."""
    is_own: bool = True
    """Whether the stack runs the brokers."""
    declared: Declared = NOTHING
    waivers: Waivers | None = None
    """The topics that may be less durable than production demands; None for a development stack."""
    managed_prefixes: tuple[str, ...] = ()
    """The prefixes under which services create topics themselves."""
    hosts: Mapping[str, NoAnswer | None] = field(default_factory=dict)
    """Why each Docker host does not answer; None for one that does."""
    containers: Mapping[str, InspectedContainer] = field(default_factory=dict)
    """The containers on the hosts that answer, with the missing ones."""
    nodes: Sequence[SurveyedNode] = ()
    facts: Mapping[str, NodeFacts] = field(default_factory=dict)
    is_late: bool = False
    """Whether the time ran out before any broker had answered or failed."""
    routes: Mapping[Route, bool] = field(default_factory=dict)
    """Whether each route to a broker's listener is open, as far as it was tried."""
    eligible: Mapping[tuple[str, int], Sequence[int]] | None = field(default_factory=dict)
    """The brokers with all acknowledged messages, for topics that are below their minimum somewhere."""
    folders: Mapping[str, DataFolder] = field(default_factory=dict)
    """The data folders that could be read, by node."""
    damaged_batches: Mapping[tuple[str, int], tuple[int, range]] = field(default_factory=dict)
    """By partition: the broker and the offsets of a damaged batch that a group has to read next."""
    beyond_end: Mapping[str, Sequence[PartitionLag]] = field(default_factory=dict)
    """By group: its committed offsets that lie beyond the end of their logs."""
    expired: Sequence[ExpiredOffsets] = ()
    """Where groups stand before the start of a log; sorted."""
    expired_earlier: Sequence[ExpiredOffsets] = ()
    """Where they did so in the last day, and have gone on since."""
    features: Sequence[Features] = ()
    released: Mapping[str, int] = field(default_factory=dict)
    """The feature levels of the brokers' release."""
    moving: Sequence[str] = ()
    """The partitions that are being reassigned."""
    partly_restored: Sequence[str] = ()
    """The topics whose restore is running or has stopped."""
    blocked: Sequence[str] = ()
    """The topics to which such a restore keeps applications from writing."""
    missing_acls: Sequence[Acl] = ()
    """What the state has and Kafka lacks, sorted; likewise the quotas."""
    missing_quotas: Sequence[QuotaLimit] = ()
    missing_logins: Mapping[str, Collection[str]] = field(default_factory=dict)
    """The state's users whose password a broker lacks, for each broker that has answered."""
    recovery: Recovery | None = None
    """The unfinished recovery that the state records."""
    dns_names: Sequence[DnsName] = ()
    old_site: OldSite | NoAnswer | None = None
    has_outdated_secrets: bool = False
    """Whether the backup's copy of the secrets needs a former passphrase or key."""
    defaults: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """The dynamic settings of all brokers, by the broker that reports them."""
    settings: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """The dynamic settings that apply to one broker only, by broker."""
    subjects: frozenset[str] | NoAnswer | None = None
    levels: Mapping[str, str | None] = field(default_factory=dict)
    lag: Mapping[str, int] | NoAnswer | None = None
    unread: Mapping[str, int] = field(default_factory=dict)
    """How much of its lag a group with `concurrency` has not read yet."""
    backends_down: Sequence[str] | NoAnswer | None = None
    unscraped: Sequence[str] | NoAnswer | None = None
    services: Mapping[str, ServiceAnswer] = field(default_factory=dict)
    """The services that report their own status, by role."""
    devices: DeviceStatus | NoAnswer | None = None
    expiry: tuple[int, str] | None = None
    """Days left and holder of the certificate that expires first."""
    unknown: Mapping[str, str] = field(default_factory=dict)
    """Maps each unanswered question to the reason."""
    skipped: Mapping[str, str] = field(default_factory=dict)
    """Likewise the checks that another fault, the login or a limit rules out."""
    seconds: float = 0
    """How long the questions were given."""

    @property
    def all_brokers_answer(self) -> bool:
        """Whether a question to all brokers can be answered in time."""
        return all(self.facts[node.name].answers for node in self.nodes if node.broker)

    @property
    def demoted(self) -> set[str]:
        """The brokers whose partitions a repair has given to other leaders."""
        return {name for name, folder in self.folders.items() if folder.is_demoted}

    def command(self, words: str) -> str:
        """Returns a command of `messaging` for this platform."""
        return command(words, self.stack, self.platform)
