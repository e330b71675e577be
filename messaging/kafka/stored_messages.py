"""Finds out which topics have messages."""

from collections.abc import Iterable
from dataclasses import replace

from messaging.kafka import metadata, replica_reads
from messaging.kafka.model import PartitionMetadata
from messaging.kafka.protocol import Address, Node, NodeError

_PATIENCE = 15.0
"""Seconds for each answer: a busy broker must not make an empty topic count as one with messages."""


def topics_with_messages(address: Address, topics: Iterable[str]) -> list[str]:
    """Return the topics that are not known to be empty. A silent partition may have messages."""
    if not (names := sorted(topics)):
        return []
    try:
        answer = metadata.read(Node.at(replace(address, patience=_PATIENCE)), names)
    except NodeError:
        return names
    brokers = {broker: replace(at, patience=_PATIENCE) for broker, at in answer.addresses.items()}

    def is_empty(topic: str, partition: PartitionMetadata) -> bool:
        if partition.leader is None or partition.leader not in brokers:
            return False
        try:
            return not replica_reads.ends(brokers[partition.leader], (topic, partition.id))
        except NodeError:
            del brokers[partition.leader]  # its other partitions would wait as long
            return False

    empty = {
        name
        for name, topic in answer.topics.items()
        if name not in answer.failed and all(is_empty(name, partition) for partition in topic.partitions)
    }
    return [name for name in names if name not in empty]
