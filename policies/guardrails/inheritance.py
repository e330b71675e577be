"""The value of a topic's setting: its own, or the one that it inherits from its cluster."""

from collections.abc import Iterable

from messaging.guardrails.reading import (
    BROKER_SETTINGS,
    CONTAINER,
    EXISTING_CLUSTER,
    STREAM_CHECK,
    Resource,
    nodes,
    number,
)

_BROKER_DEFAULTS = {
    "cleanup.policy": (("log.cleanup.policy",), "delete"),
    "min.insync.replicas": (("min.insync.replicas",), "1"),
    "retention.ms": (("log.retention.ms", "log.retention.minutes", "log.retention.hours"), "604800000"),
}
"""For each topic setting: the broker settings behind it, highest priority first, and Kafka's default."""
_MILLISECONDS = {"log.retention.hours": 3_600_000, "log.retention.minutes": 60_000}


def value_of(resource: Resource, setting: str) -> str | None:
    """The effective value of a setting of a topic, a node or all brokers; None if it is unknown."""
    if not resource.inherits(setting):
        return resource.settings.get(setting)
    if (reported := _reported(resource, setting, "inForce", "inherited")) is not None:
        return reported
    declared = _on_platform(resource, BROKER_SETTINGS, CONTAINER)
    brokers = [node for node in nodes(declared) if "broker" in node.settings.get("process.roles", "broker")]
    common = [other for other in declared if other.type == BROKER_SETTINGS and other.props]
    return _broker_default([*common, *brokers], setting) if brokers else None


def is_left_to_cluster(topic: Resource, setting: str) -> bool:
    """Whether `kafka.without` names a setting. The cluster's value is then judged, if it shows one."""
    if not (topic.is_of_stream and topic.ignores(setting)):
        return False
    return _reported(topic, setting, "inForce") is not None or value_of(topic, setting) is None


def _on_platform(resource: Resource, *kinds: str) -> list[Resource]:
    platform = resource.platform
    return [
        other
        for other in [*resource.declared.values()]
        if other.type in kinds and other.platform == platform and not other.is_foreign
    ]


def _reported(topic: Resource, setting: str, *sources: str) -> str | None:
    """The value that an existing cluster reports in one of these inputs of the topic's checks."""
    checks = [
        other
        for other in [*topic.declared.values()]
        if other.type == STREAM_CHECK and other.source.opts.parent == topic.source.opts.parent
    ]
    for cluster in (*checks, *_on_platform(topic, EXISTING_CLUSTER)):
        for source in sources:
            topics = cluster.props.get(source) or {}
            name = topic.props.get("name")
            if name in topics and setting in topics[name]:
                return str(topics[name][setting])
    return None


def described(topic: Resource, setting: str) -> str:
    """Describes a topic's setting for a violation: its value, and whether it is inherited."""
    value = value_of(topic, setting)
    if not topic.inherits(setting):
        return f"{topic} has {setting} {value or 'not set'}"
    return f"{topic} inherits {setting} {value or 'of unknown value'} from the cluster"


def _broker_default(sources: Iterable[Resource], setting: str) -> str:
    names, default = _BROKER_DEFAULTS[setting]
    settings = [source.settings for source in sources]
    for name in names:
        for value in (str(given[name]) for given in settings if name in given):
            unit = _MILLISECONDS.get(name)
            return str(max(-1, (number(value) or 0) * unit)) if unit else value
    return default
