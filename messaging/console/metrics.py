"""Offsets and lag as Prometheus metrics, with the names of the usual Kafka exporter.

All samples have the additional label ``cluster``, as a console may watch several clusters.
"""

import sys
from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import partial
from itertools import chain

from messaging.admin.cluster import KafkaReader
from messaging.admin.groups import GroupLag, list_groups
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import Deadline, attempt, gather
from messaging.kafka.model import Metadata, PartitionId

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_Samples = Iterable[tuple[str, int, dict[str, object]]]
"""Names, values and labels."""


def scrape(clusters: Mapping[str, KafkaReader]) -> str:
    """The present metrics of `clusters`; offsets and groups are read at the same time."""
    readers = {
        f"{read.__name__} {name}": partial(read, cluster)
        for name, cluster in clusters.items()
        for read in (_offsets, _groups)
    }
    parts = gather(readers)
    down: _Samples = [("console_cluster_up", 0, {})]
    unread: _Samples = [("console_group_read_problems", 1, {})]
    return render(
        (name, chain(parts[f"_offsets {name}"].value or down, parts[f"_groups {name}"].value or unread))
        for name in clusters
    )


def _offsets(cluster: KafkaReader, deadline: Deadline) -> _Samples:
    metadata = cluster.metadata(deadline)
    partition_ids = [online for topic in metadata.topics.values() for online in topic.online_partitions]
    marks, _ = attempt(lambda: cluster.watermarks(partition_ids, deadline))
    return list(_of_cluster(metadata, marks or {}))


def _groups(cluster: KafkaReader, deadline: Deadline) -> _Samples:
    listing = list_groups(cluster, deadline, most=sys.maxsize)  # a group without metrics raises no alert
    samples = [sample for group in listing.rows for sample in _of_group(group)]
    return [*samples, ("console_group_read_problems", len(listing.problems), {})]


def render(clusters: Iterable[tuple[str, _Samples]]) -> str:
    """The samples of all clusters, grouped by name as the format requires."""
    families: defaultdict[str, list[str]] = defaultdict(list)
    for cluster, samples in clusters:
        for name, value, labels in samples:
            all_labels = {"cluster": cluster, **labels}
            text = ",".join(f'{key}="{_escaped(str(label))}"' for key, label in all_labels.items())
            families[name].append(f"{name}{{{text}}} {value}\n")
    return "".join(f"# TYPE {name} gauge\n{''.join(lines)}" for name, lines in families.items())


def _of_cluster(metadata: Metadata, watermarks: Mapping[PartitionId, Watermarks]) -> _Samples:
    yield "console_cluster_up", 1, {}
    for (name, number), marks in sorted(watermarks.items()):
        yield "kafka_topic_partition_current_offset", marks.high, {"topic": name, "partition": number}
        yield "kafka_topic_partition_oldest_offset", marks.low, {"topic": name, "partition": number}
    yield "kafka_brokers", len(metadata.brokers), {}
    for broker in metadata.brokers:
        yield "kafka_broker_info", 1, {"id": broker.id, "address": f"{broker.host}:{broker.port}"}
    for topic in metadata.topics.values():
        yield "kafka_topic_partitions", len(topic.partitions), {"topic": topic.name}
        for partition in topic.partitions:
            values = {
                "in_sync_replica": len(partition.isr),
                "replicas": len(partition.replicas),
                "leader": -1 if partition.leader is None else partition.leader,
                "leader_is_preferred": int(partition.leader in partition.replicas[:1]),
                "under_replicated_partition": int(partition.under_replicated),
            }
            for name, value in values.items():
                yield f"kafka_topic_partition_{name}", value, {"topic": topic.name, "partition": partition.id}


def _of_group(group: GroupLag) -> _Samples:
    consumer: dict[str, object] = {"consumergroup": group.group.id}
    yield "kafka_consumergroup_members", len(group.group.members), consumer
    for topic in group.topics:
        labels = consumer | {"topic": topic}
        partitions = [partition for partition in group.partitions if partition.topic == topic]
        committed = {part.partition: part.committed for part in partitions if part.committed is not None}
        lags = {part.partition: part.lag for part in partitions if part.lag is not None}
        for name, values in (("current_offset", committed), ("lag", lags)):
            for partition, value in values.items():
                yield f"kafka_consumergroup_{name}", value, labels | {"partition": partition}
            if values:
                yield f"kafka_consumergroup_{name}_sum", sum(values.values()), labels


def _escaped(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
