"""Asks a cluster whether it would accept declared topics; nothing is changed."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from messaging.kafka.cluster import TOPIC, configuration
from messaging.kafka.protocol import ANSWER_SECONDS, Address, call, error_name

_SET = 0
_OF_TOPIC = 1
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
    fields = {"topics": sorted(topics), "allow_auto_topic_creation": False, "version": 7}
    answer = call(address, "Metadata", **fields, timeout=timeout)
    brokers = {
        broker.node_id: Address(host=broker.host, port=broker.port, login=address.login)
        for broker in answer.brokers
    }
    return ExistingTopics(
        cluster_id=answer.cluster_id or "",
        controller=brokers.get(answer.controller_id, address),
        topics={
            topic.name: Size(
                partitions=len(topic.partitions),
                replicas=min(len(partition.replica_nodes) for partition in topic.partitions),
            )
            for topic in answer.topics
            if topic.partitions
        },
    )


def refused_topics(
    address: Address, topics: Mapping[str, WantedTopic], *, timeout: float = ANSWER_SECONDS
) -> Iterator[tuple[str, str]]:
    """New topics that the cluster would not create, each with the reason."""
    for result in _create(address, topics, timeout):
        if reason := _reason(result):
            yield result.name, reason


def refused_settings(
    address: Address, topics: Mapping[str, WantedTopic], *, timeout: float = ANSWER_SECONDS
) -> Iterator[tuple[str, str]]:
    """Existing topics that would not accept their settings, each with the reason."""
    resources: list[Any] = [
        (TOPIC, name, [(key, _SET, value) for key, value in topic.settings.items()])
        for name, topic in sorted(topics.items())
        if topic.settings
    ]
    if resources:
        fields = {"resources": resources, "validate_only": True}
        answer = call(address, "IncrementalAlterConfigs", **fields, version=0, timeout=timeout)
        yield from (
            (result.resource_name, reason) for result in answer.responses if (reason := _reason(result))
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
    for result in _create(address, new, timeout):
        values = {config.name: config.value for config in result.configs or () if config.value is not None}
        settings[result.name] = {name: values[name] for name in names if name in values}
    return settings


def defaults(
    address: Address, topics: Iterable[str], names: list[str], *, timeout: float = ANSWER_SECONDS
) -> dict[str, dict[str, str]]:
    """The values that existing topics would have without settings of their own, as far as they are shown."""
    resources = [(TOPIC, topic, names) for topic in sorted(topics)]
    if not resources:
        return {}
    fields = {"resources": resources, "include_synonyms": True, "include_documentation": False}
    return {
        result.resource_name: {entry.name: value for entry in result.configs if (value := _default(entry))}
        for result in call(address, "DescribeConfigs", **fields, version=4, timeout=timeout).results
    }


def _default(entry: Any) -> str | None:
    """The value that applies without the topic's override. Kafka lists the sources by priority."""
    if entry.config_source != _OF_TOPIC:
        return entry.value  # type: ignore[no-any-return]
    for source in entry.synonyms:
        if source.source != _OF_TOPIC and source.value is not None:
            unit = _MILLISECONDS.get(source.name)
            return str(max(-1, int(source.value) * unit)) if unit else str(source.value)
    return None


def _create(address: Address, topics: Mapping[str, WantedTopic], timeout: float) -> Iterable[Any]:
    """The cluster's answers to new topics, without creating them."""
    entries: list[Any] = [
        (name, topic.size.partitions, topic.size.replicas, [], list(topic.settings.items()))
        for name, topic in sorted(topics.items())
    ]
    fields = {"topics": entries, "timeout_ms": int(timeout * 1000), "validate_only": True}
    return call(address, "CreateTopics", **fields, version=5, timeout=timeout).topics if entries else ()


def _reason(result: Any) -> str:
    if not result.error_code or result.error_code in _UNJUDGED:
        return ""
    return str(result.error_message or error_name(result.error_code)).rstrip(".")
