"""Reads the record of replays in its first form: the committed offsets of a consumer group.

Each function names the last release whose data needs it.
"""

from collections.abc import Iterable
from contextlib import closing

from confluent_kafka import Consumer, TopicPartition

from messaging.admin.cluster import KafkaReader
from messaging.conventions.naming import REPLAY_PREFIX
from messaging.kafka.model import PartitionId


def replay_group(queue: str) -> str:
    """Return the consumer group whose offsets say how far a queue was replayed. A replay still commits them.

    Last needed for backups of 0.1.0, which have the record of replays only in this form.
    """
    return f"{REPLAY_PREFIX}{queue}"


def committed_ledgers(
    cluster: KafkaReader, queue: str, partitions: Iterable[PartitionId], *, seconds: float
) -> dict[PartitionId, tuple[int, str]]:
    """Return each partition's `first` and `note` from the group. Kafka deletes them with the queue.

    Last needed for queues that were restored from a backup of 0.1.0.
    """
    settings = {**cluster.client, "group.id": replay_group(queue), "enable.auto.commit": False}
    with closing(Consumer(settings)) as consumer:
        committed = consumer.committed(
            [TopicPartition(*partition) for partition in partitions], timeout=seconds
        )
    return {(at.topic, at.partition): (max(at.offset, 0), at.metadata or "") for at in committed}
