"""Asks a cluster whether it would accept declared topics; nothing is changed."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from messaging.kafka import configs, metadata
from messaging.kafka.cluster import configuration
from messaging.kafka.configs import TOPIC
from messaging.kafka.protocol import ANSWER_SECONDS, Address, Node, Reply
from messaging.kafka.topics import NewTopic, create

_MILLISECONDS = {"log.retention.hours": 3_600_000, "log.retention.minutes": 60_000}
_UNJUDGED = (7, 41)
"""REQUEST_TIMED_OUT and NOT_CONTROLLER say nothing about the topic."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Size:
    """Partitions and replicas of a topic."""

    partitions: int
    replicas: int

    @staticmethod
    def of(inputs: Mapping[str, Any]) -> "Size":
        """From a resource's inputs, in which numbers are floats."""
        return Size(partitions=int(inputs["partitions"]), replicas=int(inputs["replicationFactor"]))


@dataclass(frozen=True, kw_only=True, slots=True)
class WantedTopic:
    """A topic as the program declares it."""

    size: Size
    settings: Mapping[str, str]

    @staticmethod
    def of(inputs: Mapping[str, Any]) -> "WantedTopic":
        """From a resource's inputs."""
        return WantedTopic(size=Size.of(inputs), settings=inputs["config"])


@dataclass(frozen=True, kw_only=True, slots=True)
class ExistingTopics:
    """A cluster and those of the declared topics that exist there."""

    cluster_id: str
    controller: Address
    """The node that checks changes; brokers of Kafka 4 forward them, older ones refuse."""
    topics: Mapping[str, Size]


def find(address: Address, topics: Iterable[str], *, timeout: float = ANSWER_SECONDS) -> ExistingTopics:
    """The cluster of a node, with the size of existing topics."""
    answer = metadata.read(Node.at(address, timeout), sorted(topics))
    return ExistingTopics(
        cluster_id=answer.cluster_id,
        controller=answer.addresses.get(answer.controller_id, address),
        topics={
            name: Size(partitions=len(topic.partitions), replicas=topic.replication)
            for name, topic in answer.topics.items()
            if topic.partitions
        },
    )


def refused_topics(
    address: Address, topics: Mapping[str, WantedTopic], *, timeout: float = ANSWER_SECONDS
) -> Iterator[tuple[str, str]]:
    """New topics that the cluster would not create, each with the reason."""
    yield from _refusals(_create(address, topics, timeout))


def refused_settings(
    address: Address, topics: Mapping[str, WantedTopic], *, timeout: float = ANSWER_SECONDS
) -> Iterator[tuple[str, str]]:
    """Existing topics that would not accept their settings, each with the reason."""
    if changes := {name: topic.settings for name, topic in topics.items() if topic.settings}:
        yield from _refusals(
            configs.alter(Node.at(address, timeout), TOPIC, changes, dry_run=True, version=0)
        )


def effective_settings(
    address: Address,
    new: Mapping[str, WantedTopic],
    present: Iterable[str],
    names: list[str],
    *,
    timeout: float = ANSWER_SECONDS,
) -> dict[str, dict[str, str]]:
    """The values that settings have or would have, by topic, as far as the cluster shows them."""
    settings = configuration(address, TOPIC, present, keys=names, timeout=timeout)
    for topic, result in _create(address, new, timeout).items():
        settings[topic] = {name: result.value[name] for name in names if name in result.value}
    return settings


def defaults(
    address: Address, topics: Iterable[str], names: list[str], *, timeout: float = ANSWER_SECONDS
) -> dict[str, dict[str, str]]:
    """The values that existing topics would have without settings of their own, as far as they are shown."""
    if not (asked := sorted(topics)):
        return {}
    described = configs.describe(Node.at(address, timeout), TOPIC, asked, names, with_synonyms=True)
    return {
        topic: {entry.name: value for entry in result.value if (value := _default(entry))}
        for topic, result in described.items()
    }


def _default(entry: configs.Setting) -> str | None:
    """The value that applies without the topic's override. Kafka lists the sources by priority."""
    if entry.source != configs.OF_TOPIC:
        return entry.value
    for source in entry.synonyms:
        if source.source != configs.OF_TOPIC and source.value is not None:
            unit = _MILLISECONDS.get(source.name)
            return str(max(-1, int(source.value) * unit)) if unit else source.value
    return None


def _create(
    address: Address, topics: Mapping[str, WantedTopic], timeout: float
) -> dict[str, Reply[dict[str, str]]]:
    """The cluster's answers to new topics, without creating them."""
    new = {
        name: NewTopic(topic.settings, topic.size.partitions, topic.size.replicas)
        for name, topic in topics.items()
    }
    return create(Node.at(address, timeout), new, timeout_ms=int(timeout * 1000), dry_run=True) if new else {}


def _refusals(results: Mapping[str, Reply[Any]]) -> Iterator[tuple[str, str]]:
    for name, result in results.items():
        if result.code and result.code not in _UNJUDGED:
            yield name, result.reason.rstrip(".")
