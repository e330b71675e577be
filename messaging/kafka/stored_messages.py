"""Finds out which topics have messages."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from messaging.kafka import replica_reads
from messaging.kafka.protocol import Address, NodeError, call

_PATIENCE = 15.0
"""Seconds for each answer: a busy broker must not make an empty topic count as one with messages."""


def topics_with_messages(address: Address, topics: Iterable[str]) -> list[str]:
    """Return the topics that are not known to be empty. A silent partition may have messages."""
    if not (names := sorted(topics)):
        return []
    try:
        fields: dict[str, Any] = {"topics": names, "allow_auto_topic_creation": False, "version": 7}
        answer = call(replace(address, patience=_PATIENCE), "Metadata", **fields)
    except NodeError:
        return names
    brokers = {
        broker.node_id: Address(host=broker.host, port=broker.port, login=address.login, patience=_PATIENCE)
        for broker in answer.brokers
    }

    def is_empty(topic: str, partition: Any) -> bool:
        if not (leader := brokers.get(partition.leader_id)):
            return False
        try:
            return not replica_reads.ends(leader, (topic, partition.partition_index))
        except NodeError:
            del brokers[partition.leader_id]  # its other partitions would wait as long
            return False

    empty = {
        topic.name
        for topic in answer.topics
        if not topic.error_code and all(is_empty(topic.name, partition) for partition in topic.partitions)
    }
    return [name for name in names if name not in empty]
