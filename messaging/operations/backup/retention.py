"""Records older than their topic's retention, which Kafka would delete soon after they are restored."""

from collections.abc import Iterable, Mapping
from typing import Any

from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from messaging.admin.alter.results import SECONDS, answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, attempt
from messaging.operations.backup.batches import Batch

_SETTING = "retention.ms"
_UNITS = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
"""The brokers' defaults in order of precedence, with their units in ms."""


def of_topic(cluster: KafkaReader, name: str, config: Mapping[str, str]) -> int:
    """How long a topic keeps records in ms, -1 for ever; `config` is for one that does not exist yet."""
    if name in cluster.metadata(Deadline(SECONDS)).topics:
        config = {entry.name: entry.value or "" for entry in cluster.topic_config(name, Deadline(SECONDS))}
    if "delete" not in config.get("cleanup.policy", "delete"):
        return -1
    return int(config[_SETTING]) if _SETTING in config else _of_brokers(cluster)


def _of_brokers(cluster: KafkaReader) -> int:
    brokers = [broker.id for broker in cluster.metadata(Deadline(SECONDS)).brokers]
    configs, _ = attempt(
        lambda: cluster.broker_configs(brokers, Deadline(SECONDS))
    )  # hosted services hide them
    for settings in (configs or {}).values():
        values = {entry.name: entry.value for entry in settings}
        for name, unit in _UNITS.items():
            if value := values.get(name):
                return int(value) * unit
    return -1


def expired(batches: Iterable[Batch], before: int) -> int:
    """Return how many records are in batches that end before this time, in ms since 1970."""
    return sum(batch.head.records_count for batch in batches if batch.head.max_timestamp < before)


def keep_for_ever(admin: AdminClient, topic: str) -> None:
    """Turns off a topic's time limit."""
    entry: Any = ConfigEntry(_SETTING, "-1", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])
    (future,) = admin.incremental_alter_configs([resource]).values()
    answer(future, f"the retention of {topic} stays as it is")
