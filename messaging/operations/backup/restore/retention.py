"""Finds a topic's retention: Kafka deletes older records soon after they are restored."""

from collections.abc import Mapping

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import attempt

_SETTING = "retention.ms"
_UNITS = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
"""The brokers' defaults in order of precedence, with their units in ms."""


def of_topic(cluster: KafkaReader, name: str, config: Mapping[str, str]) -> int:
    """How long a topic keeps records in ms, -1 for ever; `config` is for one that does not exist yet."""
    if name in cluster.metadata(deadline()).topics:
        config = {entry.name: entry.value or "" for entry in cluster.topic_config(name, deadline())}
    if "delete" not in config.get("cleanup.policy", "delete"):
        return -1
    return int(config[_SETTING]) if _SETTING in config else _of_brokers(cluster)


def _of_brokers(cluster: KafkaReader) -> int:
    brokers = [broker.id for broker in cluster.metadata(deadline()).brokers]
    configs, _ = attempt(lambda: cluster.broker_configs(brokers, deadline()))  # hosted services hide them
    for settings in (configs or {}).values():
        values = {entry.name: entry.value for entry in settings}
        for name, unit in _UNITS.items():
            if value := values.get(name):
                return int(value) * unit
    return -1
