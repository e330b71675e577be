"""The Metadata request."""

from collections.abc import Collection, Sequence
from typing import Any

from messaging.kafka.model import Broker, Metadata, PartitionMetadata, TopicMetadata
from messaging.kafka.protocol import Node
from messaging.kafka.raw import call


def read(node: Node, topics: Sequence[str] | None) -> Metadata:
    """Return the brokers and these topics, without their ids; all topics for None. Creates no topic."""
    return _read(node, topics, version=7)


def read_with_ids(node: Node) -> Metadata:
    """Return the brokers, and all topics that this client may see, with their ids."""
    return _read(node, None, version=10)


def _read(node: Node, topics: Sequence[str] | None, version: int) -> Metadata:
    answer = call(node, "Metadata", topics=topics, allow_auto_topic_creation=False, version=version)
    listed = {broker.node_id for broker in answer.brokers}
    partitions = {
        (topic.name, part.partition_index): part for topic in answer.topics for part in topic.partitions
    }
    return Metadata(
        cluster_id=answer.cluster_id or "",
        brokers=tuple(
            Broker(id=at.node_id, rack=at.rack, host=at.host, port=at.port) for at in answer.brokers
        ),
        topics={topic.name: _topic(topic, listed) for topic in answer.topics},
        ids={topic.name: topic.topic_id or None for topic in answer.topics},
        epochs={key: part.leader_epoch for key, part in partitions.items()},
        unlisted_leaders={
            key: part.leader_id for key, part in partitions.items() if part.leader_id not in listed
        },
        failed={topic.name for topic in answer.topics if topic.error_code},
        controller_id=answer.controller_id,
        login=node.address.login,
    )


def _topic(topic: Any, brokers: Collection[int]) -> TopicMetadata:
    partitions = (
        PartitionMetadata(
            id=partition.partition_index,
            leader=partition.leader_id if partition.leader_id in brokers else None,
            replicas=tuple(partition.replica_nodes),
            isr=tuple(partition.isr_nodes),
        )
        for partition in sorted(topic.partitions, key=lambda partition: partition.partition_index)
    )
    return TopicMetadata(name=topic.name, partitions=tuple(partitions))
