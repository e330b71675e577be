"""Saves the replay ledger in a backup, and restores it for the new offsets."""

from collections.abc import Collection, Mapping
from typing import Any

from confluent_kafka import Producer

from messaging.admin import ledger, legacy
from messaging.admin.alter import ledger_topic
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup.log.reader import watermarks
from messaging.conventions.naming import REPLAYS_TOPIC
from messaging.errors import MessagingError
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.streams.dead_letters import stream_of


def read(cluster: KafkaReader, queue: TopicMetadata, groups: Collection[str]) -> list[list[Any]]:
    """Return the ledger of each partition of a queue."""
    # Kafka deletes the group of earlier releases after a week; the ledger's topic stays.
    is_noted = (
        legacy.replay_group(queue.name) in groups or REPLAYS_TOPIC in cluster.metadata(deadline()).topics
    )
    if not (stream_of(queue.name) and is_noted):
        return []
    bounds = watermarks(cluster, [(queue.name, partition.id) for partition in queue.partitions])
    if not any(partition_bounds.count for partition_bounds in bounds.values()):
        return []
    replays = ledger.read(
        cluster,
        queue.name,
        {partition: partition_bounds.low for partition, partition_bounds in bounds.items()},
    )
    return [[*partition, *dead_letters.summary()] for partition, dead_letters in replays.partitions.items()]


def write(cluster: KafkaReader, replayed: Mapping[PartitionId, tuple[int, list[bool]]]) -> None:
    """Record which restored messages were replayed, from each partition's start offset and flags."""
    producer = Producer({**cluster.client, "acks": "all", "message.max.bytes": ledger_topic.LARGEST_RECORD})
    topics = cluster.metadata(deadline()).topics
    errors: list[Any] = []
    for queue in sorted({topic for topic, _ in replayed}):
        ledger_topic.create(cluster, topics[queue])
        starts = {
            partition: start_offset
            for partition, (start_offset, _) in replayed.items()
            if partition[0] == queue
        }
        replays = ledger.read(cluster, queue, starts)
        for partition, start_offset in starts.items():
            for offset, done in enumerate(replayed[partition][1], start_offset):
                replays.partitions[partition].mark(offset, done=done)
            producer.produce(
                REPLAYS_TOPIC, **replays.record(partition), on_delivery=lambda error, _: errors.append(error)
            )
    if producer.flush(SECONDS) or any(errors):
        reason = next((error.str() for error in errors if error), "no answer in time")
        raise MessagingError(
            f"{REPLAYS_TOPIC} did not record the replayed dead letters: {reason}. Run the same command again"
        )
