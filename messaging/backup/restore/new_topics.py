"""Fits the topics of a backup to a cluster: hosted services refuse some settings, and choose the replicas."""

import logging
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from confluent_kafka.admin import AdminClient, NewTopic

from messaging.admin.alter import topics as alter
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.errors import MessagingError
from messaging.kafka.model import Metadata
from messaging.texts.text import counted
from messaging.waiting import until

log = logging.getLogger(__name__)

_LEAST = "min.insync.replicas"
_ESSENTIAL = ("cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms")
"""Without these settings, Kafka might delete records that the topic would have kept."""
_DEFAULT = -1


@dataclass(frozen=True, kw_only=True)
class Planned:
    """A topic to create, with settings that this cluster accepts."""

    name: str
    partitions: int
    replicas: int
    saved_replicas: int
    config: Mapping[str, str]
    without: tuple[str, ...] = ()
    """The backup's settings that the cluster refuses."""

    @property
    def step(self) -> str:
        """Its line in the plan."""
        without = f" without {', '.join(self.without)}, which the cluster refuses" if self.without else ""
        step = f"create {self.name}{without}"
        if self.replicas == _DEFAULT:
            return f"{step}, with the cluster's default replicas instead of {self.saved_replicas}"
        if self.replicas < self.saved_replicas:
            fewer = f"{counted(self.replicas, 'replica')} instead of {self.saved_replicas}"
            return f"{step}, with {fewer}: the cluster has no more brokers"
        return step

    def refusal(self, admin: AdminClient) -> str:
        """Return why the cluster would not take the topic; empty if it would, or fails for another reason."""
        new = NewTopic(self.name, self.partitions, self.replicas, config=dict(self.config))
        return alter.refusal(admin, new)


def plan(admin: AdminClient, topic: Mapping[str, Any], metadata: Metadata) -> Planned:
    """Fit a backup's topic to the cluster; raise an error if the cluster refuses it."""
    replicas = alter.possible_replicas(admin, metadata, topic["name"], topic["replicas"])
    # A move of replicas leaves these settings, which name the old cluster's brokers.
    config = {
        name: value for name, value in topic["config"].items() if not name.endswith(".throttled.replicas")
    }
    if int(config.get(_LEAST, 1)) > replicas:
        config[_LEAST] = str(replicas)  # a smaller cluster could never write to it
    wanted = Planned(
        name=topic["name"],
        partitions=topic["partitions"],
        replicas=replicas,
        saved_replicas=topic["replicas"],
        config=config,
    )
    if not wanted.refusal(admin):
        return wanted
    if reason := replace(wanted, config={}).refusal(admin):
        if replicas > len(metadata.brokers):
            raise MessagingError(
                f"{wanted.name} needs {replicas} replicas, which the cluster refuses: {reason}. Start the "
                f"brokers that are down ({', '.join(map(str, metadata.down_brokers))}), and run the same "
                "command again"
            )
        wanted = replace(wanted, replicas=_DEFAULT)
    optional = sorted(config.keys() - set(_ESSENTIAL))
    without = tuple(name for name in optional if replace(wanted, config={name: config[name]}).refusal(admin))
    wanted = replace(
        wanted, config={name: config[name] for name in config if name not in without}, without=without
    )
    if reason := wanted.refusal(admin):
        raise MessagingError(
            f"the cluster refuses {wanted.name}: {reason}. Create it with other settings first"
        )
    return wanted


def missing(
    cluster: KafkaReader, admin: AdminClient, topics: Iterable[Mapping[str, Any]]
) -> tuple[list[Planned], list[str]]:
    """Return the topics that the cluster lacks, and why it refuses some."""
    metadata = cluster.metadata(deadline())
    planned = []
    faults = []
    for topic in topics:
        try:
            if topic["name"] not in metadata.topics:
                planned.append(plan(admin, topic, metadata))
        except MessagingError as error:
            faults.append(str(error))
    return planned, faults


def create(cluster: KafkaReader, admin: AdminClient, topics: Iterable[Mapping[str, Any]]) -> None:
    """Create the topics that the cluster lacks, and wait for their leaders."""
    planned, faults = missing(cluster, admin, topics)
    if faults:
        raise MessagingError("\n".join(faults))
    for topic in planned:
        try:
            alter.create(admin, topic.name, topic.partitions, topic.replicas, topic.config)
        except MessagingError as error:
            # The cluster has just accepted the plan. If a broker was lost since, the topic may even exist.
            raise MessagingError(f"{error}. Run the same command again") from None
        log.info("created %s", topic.name)
    if not until(
        lambda: all(_has_leaders(cluster, topic) for topic in planned),
        seconds=SECONDS,
        pause=0.2,
        progress=lambda *_: log.info("waiting for the leaders of the new topics"),
    ):
        raise MessagingError("the new topics have no leaders yet. Run the same command again")


def _has_leaders(cluster: KafkaReader, planned: Planned) -> bool:
    topic = cluster.metadata(deadline(), fresh=True).topics.get(planned.name)
    return topic is not None and len(topic.online_partitions) == planned.partitions
