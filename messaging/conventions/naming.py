"""Names and labels that Docker, Kafka and the state have in common. Pure.

Names are determined before resources exist, and never taken from a resource, so that replacing one container
does not replace others.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from messaging.conventions import cluster_ids

LABEL_PREFIX = "com.iotplatform.messaging"
PROJECT_LABEL = f"{LABEL_PREFIX}.project"
STACK_LABEL = f"{LABEL_PREFIX}.stack"
INSTANCE_LABEL = f"{LABEL_PREFIX}.instance"
ROLE_LABEL = f"{LABEL_PREFIX}.role"
HOST_LABEL = f"{LABEL_PREFIX}.host"
"""The name of the container's host, if the stack has several hosts."""
CLUSTER_LABEL = f"{LABEL_PREFIX}.cluster"
"""The cluster id on the data volumes of a recovered platform."""
BUILT_FROM_LABEL = f"{LABEL_PREFIX}.built-from"
"""Hash of everything that determines a container, to compare a running one with the declared one."""

BROKER = "broker"
"""A broker, whether or not it is a controller, too."""
CONTROLLER = "controller"
LOAD_BALANCER = "load-balancer"
SCHEMA_REGISTRY = "schema-registry"
UI = "ui"
MONITORING = "monitoring"
BACKUP = "backup"
CANARY = "canary"
BRIDGE = "bridge"
DISK_GUARD = "disk-guard"
MQTT = "mqtt"
NETWORK = "network"
DATA = "data"
SECRETS = "secrets"
NAMES = "names"

FIRST_CONTROLLER_ID = 101
"""The ``node.id`` of the first dedicated controller. The gap leaves room for more brokers."""

MEASURED_FOLDER = ".messaging-monitoring"
"""An empty folder beside the nodes' data folders, through which monitoring sees how full their disk is."""

INSTANCE_RULE = re.compile(r"[a-z]([a-z0-9-]{0,18}[a-z0-9])?")
"""Rule for names of instances: they begin container names, which are host names, too."""

LONGEST_TOPIC = 249
TOPIC_RULE = re.compile(rf"(?!\.{{1,2}}$)[A-Za-z0-9._-]{{1,{LONGEST_TOPIC}}}")
"""Kafka's rule for names of topics."""

CANARY_TOPIC, CANARY_CLIENT = "_messaging-canary", "messaging-canary"
"""The canary's topic, and its client id."""

OFFSETS_TOPIC = "__consumer_offsets"
SCHEMAS_TOPIC = "_schemas"
"""The topic in which the platform's own Schema Registry stores its data."""
REGISTRY_TOPICS = (SCHEMAS_TOPIC, f"{SCHEMAS_TOPIC}-snapshots", f"{SCHEMAS_TOPIC}-events")
"""All topics of Apicurio's registry. Confluent's has only the first."""
REGISTRY_GROUP_PREFIXES = ("apicurio-", "schema-registry")
"""How the random group names of Apicurio's registry begin, and the group of Confluent's."""
REPLAYS_TOPIC = "_messaging-replays"
"""Records which dead letters were replayed."""
DEVICES_TOPIC = "_messaging-devices"
"""The list of the devices that may log in at the stack's MQTT broker."""

REPLAY_PREFIX = "messaging-replay."
"""With a queue's name: the consumer group and the transactional id of its replay."""
RESTORE_GROUP = "messaging-restore"
"""This group has the offset where the restore of each partition began, and the id of its producer."""
RESTORED_GROUP = "messaging-restore.ended"
"""This group has the last checkpoints of restored topics, for the backup service. Kafka lets them expire."""
SETTING_GROUP_PREFIX = "messaging-setting."
"""These groups store the previous value of a topic setting that a command changes temporarily."""

REPAIRING = "MESSAGING_REPAIRING"
"""A variable that `messaging repair` sets for Pulumi, so that no check advises a repair."""
RECOVERING = "MESSAGING_RECOVERING"
"""A variable that `messaging recover` sets for Pulumi: the program refuses all other runs meanwhile."""
OUTLINE_FILE = "MESSAGING_OUTLINE_FILE"
"""A variable for a preview: the program then ignores the state, and describes its platforms in this file."""
WITHOUT_PLATFORM = "MESSAGING_WITHOUT_PLATFORM"
"""A variable with which a program deploys only what needs no platform, such as the hosts for a recovery."""
DNS_RECORDS = "dnsRecords"
"""The output that has the address for each host's DNS name."""
GIVEN_CERTIFICATE = "given"
"""Stands for the holder of ``security.certificate``, in `health` and in alerts."""
DEVICES_AUTHORITY = "mqtt.devices"
"""The name of the devices' authority. Those in ``security.authorities`` have no dot."""
GIVEN_EXPIRES = "givenExpires"
"""An input of the resources that deploy that certificate: when it expires, in seconds since 1970."""
THROTTLES = ("follower.replication.throttled.replicas", "leader.replication.throttled.replicas")
"""Topic settings that a partition reassignment sets; a stack leaves them alone."""

SERVICE_RULE = re.compile(r"[a-z][a-z0-9-]{0,62}")
"""Rule for names of services, which are also their users' names."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Owner:
    """The owner of Docker objects, as their labels name it: a stack."""

    project: str
    stack: str
    instance: str
    """Prefix of every name; empty for a host's first instance."""
    container_labels: Mapping[str, str] = field(default_factory=dict, compare=False)
    """The user's own labels for all containers."""
    recovered_id: str = field(default="", compare=False)
    """The cluster id that the last recovery has chosen; empty if there was none."""

    def name(self, base: str) -> str:
        """The name of this owner's container, network or volume."""
        return f"{self.instance}-{base}" if self.instance else base

    def full_name(self, given: str, known: Collection[str]) -> str:
        """Adds the instance to a name that is known only with it."""
        return self.name(given) if given not in known and self.name(given) in known else given

    def labels(self, role: str | None = None) -> dict[str, str]:
        """The labels of an object with a role; without a role, those of all the owner's objects."""
        labels = {PROJECT_LABEL: self.project, STACK_LABEL: self.stack, INSTANCE_LABEL: self.instance}
        if role == DATA and self.recovered_id:
            labels[CLUSTER_LABEL] = self.recovered_id
        return labels | ({ROLE_LABEL: role} if role else {})

    def owns(self, labels: Mapping[str, str] | None) -> bool:
        """Whether an object with these labels belongs to this owner."""
        wanted = self.labels()
        return labels is not None and all(labels.get(name) == value for name, value in wanted.items())

    def cluster_id(self) -> str:
        """The Kafka cluster's id, 22 characters."""
        return self.recovered_id or cluster_ids.first(self.project, self.stack, self.instance)

    def has_had(self, cluster_id: str) -> bool:
        """Whether an id is that of this owner's cluster, before or after any recovery."""
        return cluster_ids.are_of_one_platform(cluster_id, self.cluster_id())


def data_volume(node: str) -> str:
    """The name of a node's data volume."""
    return f"{node}-data"


def is_node_volume(owner: Owner, name: str) -> bool:
    """Whether a volume holds the data of a broker or controller, in a cluster of any shape."""
    return bool(re.fullmatch(r"kafka(-controller)?(-dev)?(-\d+)?-data", name.removeprefix(owner.name(""))))


def numbered(base: str, count: int, suffix: str = "") -> tuple[str, ...]:
    """Names of ``count`` objects: the plain name for a single one, otherwise with ``-1`` and so on."""
    if count == 1:
        return (f"{base}{suffix}",)
    return tuple(f"{base}{suffix}-{number}" for number in range(1, count + 1))
