"""Topics: the list with search and pages, and single topics in detail."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any

from messaging.admin import dead_letters, formats
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import ConfigEntry, Watermarks
from messaging.admin.timed_reads import Deadline, NotFoundError, attempt
from messaging.kafka.model import PartitionId, TopicMetadata

PAGE_ROWS = 100


def matches_pattern(text: str, pattern: str) -> bool:
    """Whether a text matches a pattern such as ``sensor*``; without a star, it must contain the pattern."""
    return fnmatchcase(text, pattern) if "*" in pattern else pattern in text


def listed(topics: Iterable[TopicMetadata]) -> list[TopicMetadata]:
    """Return the topics that lists show by default: no internal ones, and no queues of listed streams."""
    return dead_letters.without_queues([topic for topic in topics if not topic.internal])


def list_topics(
    cluster: KafkaReader,
    search: str,
    number: int,
    deadline: Deadline,
    *,
    internal: bool,
    queues: bool = True,
) -> dict[str, Any]:
    """Return page `number` of the topics that match `search`; only the offsets of this page are read.

    Dead letter queues of listed streams are left out unless `queues` is set.
    """
    existing = cluster.metadata(deadline).topics
    fitting = [topic for topic in existing.values() if matches_pattern(topic.name.lower(), search.lower())]
    every = [topic for topic in fitting if internal or not topic.internal]
    topics = every if queues else dead_letters.without_queues(every)
    pages = max(1, -(-len(topics) // PAGE_ROWS))
    number = min(number, pages)
    shown = topics[(number - 1) * PAGE_ROWS : number * PAGE_ROWS]
    letters = {topic.name: dead_letters.queues_of(topic.name, existing) for topic in shown}
    partitions = {
        partition
        for topic in shown
        for owner in (topic, *letters[topic.name])
        for partition in owner.online_partitions
    }
    marks, problem = attempt(lambda: cluster.watermarks(sorted(partitions), deadline))
    rows = [
        {
            "name": topic.name,
            "internal": topic.internal,
            "partitions": len(topic.partitions),
            "replication": topic.replication,
            "under_replicated": topic.under_replicated,
            "offline": topic.offline,
            "messages": messages_in([topic], marks or {}),
            "dead_letters": messages_in(letters[topic.name], marks or {}),
        }
        for topic in shown
    ]
    counts = {"found": len(topics), "hidden": len(fitting) - len(every), "queues": len(every) - len(topics)}
    return {"rows": rows, "page": number, "pages": pages, "problem": problem} | counts


def find(cluster: KafkaReader, name: str, deadline: Deadline) -> TopicMetadata:
    """Return the topic `name`; a NotFoundError if there is none."""
    topic = cluster.metadata(deadline).topics.get(name)
    if topic is None:
        raise NotFoundError(f"the cluster has no topic {name!r}")
    return topic


def detail(cluster: KafkaReader, name: str, deadline: Deadline) -> dict[str, Any]:
    """Return the topic `name` with the offsets of its partitions; a NotFoundError if there is none."""
    topic = find(cluster, name, deadline)
    read, problem = attempt(lambda: cluster.watermarks(topic.online_partitions, deadline))
    marks = read or {}
    rows = [
        {"partition": partition, "offsets": marks.get((name, partition.id))} for partition in topic.partitions
    ]
    return {"topic": topic, "partitions": rows, "messages": messages_in([topic], marks), "problem": problem}


def related(cluster: KafkaReader, name: str, deadline: Deadline) -> dict[str, Any]:
    """Return a topic's dead letter queues by class of error, and a queue's stream, as far as they exist."""
    existing = cluster.metadata(deadline).topics
    queues = dead_letters.queue_names(name)
    queue_of = dead_letters.stream_of(name)
    return {
        "queues": {error_class: queue for error_class, queue in queues.items() if queue in existing},
        "stream": queue_of[0] if queue_of and queue_of[0] in existing else None,
    }


def subjects_of(name: str, subjects: Collection[str]) -> list[str]:
    """Return the subjects of a topic's values and keys. A dead letter queue has those of its stream, too."""
    queue_of = dead_letters.stream_of(name)
    topics = (name, queue_of[0]) if queue_of else (name,)
    names = (f"{topic}-{part}" for topic in topics for part in ("value", "key"))
    return [subject for subject in names if subject in subjects]


def retention(entries: Iterable[ConfigEntry]) -> str:
    """Say how long a topic with this configuration keeps messages; empty if the configuration does not."""
    values = {entry.name: entry.value for entry in entries}
    policy = values.get("cleanup.policy") or ""
    limits = [
        (formats.setting(values[name], name) or "0") + scope
        for name, scope in (("retention.ms", ""), ("retention.bytes", " per partition"))
        if "delete" in policy and values.get(name) not in (None, "-1")
    ]
    if "compact" in policy:
        return ", ".join(filter(None, ("compacted", " or ".join(limits))))
    return " or ".join(limits) or ("forever" if "retention.ms" in values else "")


def configuration(cluster: KafkaReader, name: str, deadline: Deadline) -> tuple[ConfigEntry, ...]:
    """A topic's configuration: first its own settings, then the rest, by name; raises as :func:`find`."""
    find(cluster, name, deadline)
    return tuple(sorted(cluster.topic_config(name, deadline), key=lambda entry: (entry.default, entry.name)))


def messages_in(topics: Sequence[TopicMetadata], marks: Mapping[PartitionId, Watermarks]) -> int | None:
    """Number of messages in topics, by their offsets; None without topics, or if a partition is silent."""
    counts = [
        marks[partition].count
        for topic in topics
        for partition in topic.online_partitions
        if partition in marks
    ]
    return sum(counts) if topics and len(counts) == sum(len(topic.partitions) for topic in topics) else None
