"""Finds out which topics have messages."""

from collections.abc import Iterable
from typing import Any

from messaging.kafka import replica_reads
from messaging.kafka.protocol import ANSWER_SECONDS, Address, NodeError, call


def topics_with_messages(
    address: Address, topics: Iterable[str], *, timeout: float = ANSWER_SECONDS
) -> list[str]:
    """Return the topics that are not known to be empty. A silent partition may have messages."""
    if not (names := sorted(topics)):
        return []
    try:
        fields = {"topics": names, "allow_auto_topic_creation": False, "version": 7}
        answer = call(address, "Metadata", **fields, timeout=timeout)
    except NodeError:
        return names
    brokers = {
        broker.node_id: Address(host=broker.host, port=broker.port, login=address.login)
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
