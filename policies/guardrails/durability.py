"""Policies for durability: replicas, in-sync replicas, elections, retention, and internal topics."""

from collections.abc import Iterable

from messaging.guardrails.ignoring import unless_deployed
from messaging.guardrails.inheritance import described, is_left_to_cluster, value_of
from messaging.guardrails.reading import (
    BROKER_SETTINGS,
    CONTAINER,
    EXISTING_CLUSTER,
    STREAM_CHECK,
    TOPIC,
    Findings,
    Resource,
    nodes,
    number,
    of_type,
)
from messaging.guardrails.rule import policy

_ISR = "min.insync.replicas"
_DEFAULT_REPLICAS = "default.replication.factor"
_REGISTRY = "SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR"


def _has_kafka_settings(resource: Resource) -> bool:
    """False for containers that are not Kafka nodes, which these policies skip."""
    return resource.type != CONTAINER or resource.is_node


def _at_least(resource: Resource, least: int, *names: str) -> Iterable[str]:
    """Reports settings that are too small or missing. The cluster-wide settings may omit them."""
    if not _has_kafka_settings(resource):
        return
    for name in names:
        value = resource.settings.get(name)
        if (number(value) or 0) < least and (value is not None or resource.type != BROKER_SETTINGS):
            yield f"{resource} has {name} {value or 'not set'}; at least {least} is required."


def _must_be_off(resource: Resource, name: str) -> Iterable[str]:
    """Reports a setting that is not off; a node must set it, others may leave it out."""
    value = resource.settings.get(name, "not set" if resource.type == CONTAINER else "false")
    if _has_kafka_settings(resource) and str(value).lower() != "false":
        yield f"{resource} has {name} {value}; only false is allowed."


def _required_replicas(resource: Resource, spare: int) -> int:
    """The required replication factor: min.insync.replicas plus `spare`."""
    return (number(value_of(resource, _ISR)) or 1) + spare


@policy(
    "topic-min-isr",
    TOPIC,
    EXISTING_CLUSTER,
    STREAM_CHECK,
    fix="Raise it for the environment's topics.",
    minimum=2,
)
def _topic_min_isr(resource: Resource, minimum: int) -> Iterable[str]:
    """A topic's min.insync.replicas is high enough."""
    is_own = resource.type == TOPIC and not is_left_to_cluster(resource, _ISR)
    if is_own and (number(value_of(resource, _ISR)) or 0) < minimum:
        yield unless_deployed(resource, _ISR, f"{described(resource, _ISR)}; at least {minimum} is required.")
    for topic, value in _cluster_values(resource, _ISR):
        if (number(value) or 0) < minimum:
            yield f"The cluster gives the topic {topic} {_ISR} {value}; at least {minimum} is required."


def _cluster_values(resource: Resource, name: str) -> Iterable[tuple[str, str]]:
    """Each topic with its value of a setting that an existing cluster controls."""
    decided = resource.props.get("inForce") or {} if resource.type in {EXISTING_CLUSTER, STREAM_CHECK} else {}
    return [(topic, settings[name]) for topic, settings in sorted(decided.items()) if name in settings]


@policy(
    "broker-min-isr", CONTAINER, BROKER_SETTINGS, fix="Raise it for the environment's brokers.", minimum=2
)
def _broker_min_isr(resource: Resource, minimum: int) -> Iterable[str]:
    """The brokers' default of min.insync.replicas is high enough."""
    return _at_least(resource, minimum, _ISR)


@policy("topic-replication", TOPIC, fix="Raise it, or lower min.insync.replicas if allowed.", spare=1)
def _topic_replication(topic: Resource, spare: int) -> Iterable[str]:
    """A topic has more replicas than a write needs."""
    replicas = number(topic.props.get("replicationFactor"))
    least = _required_replicas(topic, spare)
    if (replicas or 0) < least:
        yield f"{topic} has replication factor {replicas}; at least {least} is required."


@policy("broker-replication", CONTAINER, fix="Raise it for the environment's brokers.", spare=1)
def _broker_replication(node: Resource, spare: int) -> Iterable[str]:
    """The brokers' default gives a topic more replicas than a write needs."""
    return _at_least(node, _required_replicas(node, spare), _DEFAULT_REPLICAS)


@policy("replication-fits-brokers", fix="Lower the replication factor, or add brokers first.")
def _replication_fits(resources: list[Resource]) -> Findings:
    """No topic asks for more replicas than there are brokers."""
    brokers = [node for node in nodes(resources) if "broker" in node.settings.get("process.roles", "broker")]
    factors = [(topic, topic.props.get("replicationFactor")) for topic in of_type(resources, TOPIC).values()]
    factors += [(broker, broker.settings.get(_DEFAULT_REPLICAS)) for broker in brokers]
    for owner, factor in factors:
        if brokers and (number(factor) or 0) > len(brokers):
            yield owner, f"{owner} asks for {number(factor)} replicas; there are {len(brokers)} brokers."


@policy("unclean-election-off", CONTAINER, TOPIC, BROKER_SETTINGS, fix="Set it to false.")
def _unclean_election(resource: Resource) -> Iterable[str]:
    """Only a replica that has every acknowledged message may become leader."""
    return _must_be_off(resource, "unclean.leader.election.enable")


@policy("auto-creation-off", CONTAINER, fix="Set it to false.")
def _auto_creation(node: Resource) -> Iterable[str]:
    """Topics are not created automatically."""
    return _must_be_off(node, "auto.create.topics.enable")


@policy("internal-topics", CONTAINER, fix="Raise it for the environment's brokers.", minimum=2, spare=1)
def _internal_topics(resource: Resource, minimum: int, spare: int) -> Iterable[str]:
    """Offsets, transactions, share groups and schemas are as safe as messages."""
    replicas = minimum + spare
    prefixes = "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"
    yield from _at_least(resource, replicas, *(f"{topic}.replication.factor" for topic in prefixes))
    yield from _at_least(resource, minimum, *(f"{topic}.min.isr" for topic in prefixes[1:]))
    variables = dict(resource.variables)
    is_registry = any(name.startswith("SCHEMA_REGISTRY_KAFKASTORE_") for name in variables)
    if is_registry and (number(variables.get(_REGISTRY)) or 0) < replicas:
        yield f"{resource} has {_REGISTRY} {variables.get(_REGISTRY)}; at least {replicas} is required."


@policy(
    "topic-retention",
    *(TOPIC, EXISTING_CLUSTER, STREAM_CHECK, CONTAINER, BROKER_SETTINGS),
    fix="Raise it, and set no size limit.",
    hours=24,
)
def _retention(resource: Resource, hours: int) -> Iterable[str]:
    """A topic keeps its messages long enough, and no size limit shortens that time."""
    for topic, value in _cluster_values(resource, "retention.ms"):
        if _is_short(number(value), hours):
            problem = f"The cluster gives the topic {topic} retention.ms {value}"
            yield f"{problem}; at least {hours} hours are required."
    settings = resource.settings
    is_topic = resource.type == TOPIC
    if not _has_kafka_settings(resource) or (is_topic and value_of(resource, "cleanup.policy") == "compact"):
        return
    is_own = is_topic and not is_left_to_cluster(resource, "retention.ms")
    if is_own and _is_short(number(value_of(resource, "retention.ms")), hours):
        problem = f"{described(resource, 'retention.ms')}; at least {hours} hours are required."
        yield unless_deployed(resource, "retention.ms", problem)
    by_size = "retention.bytes" if is_topic else "log.retention.bytes"
    if settings.get(by_size, "-1") != "-1":
        yield f"{resource} has {by_size} {settings[by_size]}; only -1 is allowed: a limit deletes early."


def _is_short(retention_ms: int | None, hours: int) -> bool:
    return retention_ms is None or (retention_ms != -1 and retention_ms < hours * 3_600_000)


@policy("node-settings-plain", CONTAINER, fix="Set it as one KAFKA_ variable in capitals.")
def _plain_settings(node: Resource) -> Iterable[str]:
    """Each setting of a Kafka node is set once, in its usual spelling."""
    names = [name for name, _ in node.variables if node.is_node and name.upper().startswith("KAFKA_")]
    for name in sorted({*names}):
        if not name.isupper():
            yield f"{node} is given {name}, which is not written in capitals."
        if [setting.upper() for setting in names].count(name) > 1:
            yield f"{node} is given {name} more than once."
