"""Creates, changes and deletes topics."""

from collections.abc import Mapping, Sequence

from confluent_kafka import KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    ResourceType,
)

from messaging.admin.alter.results import SECONDS, answer, report_delay
from messaging.admin.cluster import error_text
from messaging.admin.model import Offsets
from messaging.errors import MessagingError
from messaging.kafka.model import Metadata, TopicMetadata

REFUSALS = (
    KafkaError.POLICY_VIOLATION,
    KafkaError.INVALID_CONFIG,
    KafkaError.INVALID_REPLICATION_FACTOR,
    KafkaError.INVALID_REQUEST,
)
"""Kafka's errors for a new topic whose replicas or settings the cluster does not accept."""


def create(
    admin: AdminClient,
    name: str,
    partitions: int | None,
    replicas: int | None,
    config: Mapping[str, str],
    *,
    dry_run: bool = False,
) -> None:
    """Create a topic. None means the cluster's default."""
    topic = NewTopic(name, partitions or -1, replicas or -1, config=dict(config))
    future = admin.create_topics([topic], validate_only=dry_run)[name]
    answer(report_delay(future, f"{'check' if dry_run else 'create'} {name}"), f"{name} was not created")


def create_all(admin: AdminClient, topics: Sequence[NewTopic], *, dry_run: bool = False) -> None:
    """Create topics with one request, and report all refusals. Others may create one of them meanwhile."""
    futures = admin.create_topics(list(topics), validate_only=dry_run, request_timeout=SECONDS)
    refusals = [
        f"{name} was not created: {error_text(error)}"
        for name, future in futures.items()
        if isinstance(error := future.exception(), KafkaException)
        and error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS
    ]
    if refusals:
        raise MessagingError("\n".join(refusals))


def refusal(admin: AdminClient, new: NewTopic) -> str:
    """Return why the cluster would not take a topic; empty if it would, or fails for another reason."""
    future = admin.create_topics([new], validate_only=True, request_timeout=SECONDS)[new.topic]
    try:
        report_delay(future, f"check {new.topic}").result()
    except KafkaException as error:
        return error_text(error) if error.args[0].code() in REFUSALS else ""
    return ""


def possible_replicas(admin: AdminClient, metadata: Metadata, name: str, wanted: int) -> int:
    """Return the `wanted` replicas of a new topic, or fewer if the cluster has fewer brokers, up or down."""
    known = len(metadata.brokers) + len(metadata.down_brokers)
    # Only the controller knows of a stopped broker that has no replica of a topic that this user can see.
    for replicas in range(wanted, known, -1):
        if not refusal(admin, NewTopic(name, 1, replicas)):
            return replicas
    return min(wanted, known)


def delete(admin: AdminClient, name: str) -> None:
    """Delete a topic with its messages."""
    answer(admin.delete_topics([name])[name], f"{name} was not deleted")


def add_partitions(admin: AdminClient, topic: TopicMetadata, total: int, *, dry_run: bool = False) -> None:
    """Raise a topic's number of partitions."""
    problem = f"{topic.name} has {len(topic.partitions)} partitions and did not get {total}"
    futures = admin.create_partitions([NewPartitions(topic.name, total)], validate_only=dry_run)
    answer(futures[topic.name], problem)


def configure(
    admin: AdminClient,
    name: str,
    changes: Mapping[str, str | None],
    problem: str = "",
    *,
    dry_run: bool = False,
) -> None:
    """Change settings of a topic. None resets a setting to its default."""
    operations = AlterConfigOpType.SET, AlterConfigOpType.DELETE
    entries = [
        ConfigEntry(setting, value, incremental_operation=operations[value is None])
        for setting, value in changes.items()
    ]
    resource = ConfigResource(ResourceType.TOPIC, name, incremental_configs=entries)
    (future,) = admin.incremental_alter_configs([resource], validate_only=dry_run).values()
    answer(future, problem or f"the settings of {name} were not changed")


def delete_before(admin: AdminClient, offsets: Offsets) -> None:
    """Delete the messages before an offset in each partition."""
    ends = [TopicPartition(*partition, offset) for partition, offset in offsets.items()]
    for end, future in admin.delete_records(ends).items():
        answer(future, f"the messages of {end.topic}-{end.partition} were not deleted")
