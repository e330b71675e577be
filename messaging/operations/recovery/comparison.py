"""Compares a restored platform with the point that it was restored from."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Watermarks
from messaging.backup import checkpoints
from messaging.backup.log.reader import GoneError, LogReader, watermarks
from messaging.backup.restore.source import SavedLog, SavedTopic, Source
from messaging.backup.restore.target import present_offsets
from messaging.kafka.model import PartitionId
from messaging.registry.client import RegistryClient


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    """What has come back, and what has not."""

    messages: Mapping[str, int]
    """The restored messages of each topic."""
    schemas: int
    groups: int
    wrong_messages: Sequence[str]
    """A sentence for each topic or partition that does not have its saved messages."""
    differences: Sequence[str]
    """The same for schemas and groups."""

    @property
    def counts(self) -> dict[str, int]:
        """The numbers of topics, messages, schemas and groups."""
        totals = {"topics": len(self.messages), "messages": sum(self.messages.values())}
        return totals | {"schemas": self.schemas, "groups": self.groups}


def compare(
    source: Source, topics: Sequence[str], cluster: KafkaReader, registry: RegistryClient | None
) -> Comparison:
    """Count the messages, read the last one of each partition, and look up each schema and group.

    The restore must have kept its checkpoints. Schemas count only if all topics were restored.
    """
    saved = {name: source.topic(name) for name in topics}
    starts = {key: each.start_offset for key, each in checkpoints.read(cluster).items() if each.is_filled}
    bounds = watermarks(cluster, [(name, number) for name in topics for number in saved[name].logs])
    schemas, other_schemas = _schemas(source, registry, is_whole=len(topics) == len(source.topics))
    messages = {}
    wrong = []
    differences = [*other_schemas]
    with closing(LogReader(cluster)) as reader:
        for name, topic in saved.items():
            total = sum(log.total for log in topic.logs.values())
            filled = [(name, number) for number in topic.logs if (name, number) in starts]
            messages[name] = min(total, sum(bounds[key].high - starts[key] for key in filled))
            if messages[name] < total:
                wrong.append(f"{name} has {messages[name]:,} of its {total:,} saved messages")
            elif not other_schemas:  # other ids change the messages' bytes, and their partitions
                wrong += [
                    f"{name}-{key[1]} does not end with its last saved message"
                    for key in filled
                    if not _has_last(reader, key, starts[key], topic.logs[key[1]])
                ]
                differences += _moved_groups(cluster, name, topic, starts, bounds)
    return Comparison(
        messages=messages,
        schemas=schemas,
        groups=len({group for topic in saved.values() for group in topic.groups}),
        wrong_messages=wrong,
        differences=differences,
    )


def _schemas(source: Source, registry: RegistryClient | None, *, is_whole: bool) -> tuple[int, list[str]]:
    """Return how many versions have their saved id, and a sentence for each other one."""
    if not registry:
        return 0, []
    same = 0
    others = []
    for subject in source.subjects:
        for saved in subject["versions"]:
            name = f"version {saved['version']} of {subject['subject']}"
            found = registry.version(subject["subject"], saved["version"])
            if found and found.id == saved["id"]:
                same += 1
            elif found:
                others.append(f"{name} has the id {found.id} instead of {saved['id']}")
            elif is_whole:
                others.append(f"the registry lacks {name}")
    return same, others


def _has_last(reader: LogReader, partition: PartitionId, start: int, log: SavedLog) -> bool:
    """Whether the last saved message is where it belongs. Retention or compaction may have removed it."""
    batch = log.last_batch(log.end)
    saved = [record for record in batch.records() if record.offset < log.end][-1:] if batch else []
    offset = start + log.total - 1
    live = []
    with suppress(GoneError):
        stored = reader.read(partition, offset).stored[:1]
        live = [record for each in stored for record in each.records() if record.offset == offset]
    return all(
        (old.timestamp, old.key, old.value, old.headers) == (new.timestamp, new.key, new.value, new.headers)
        for old, new in zip(saved, live, strict=False)
    )


def _moved_groups(
    cluster: KafkaReader,
    name: str,
    topic: SavedTopic,
    starts: Mapping[PartitionId, int],
    bounds: Mapping[PartitionId, Watermarks],
) -> Iterator[str]:
    committed = present_offsets(cluster, topic) if topic.groups else {}
    for group, offsets in topic.groups.items():
        for number, old in offsets.items():
            if (key := (name, number)) in starts:
                wanted = starts[key] + topic.logs[number].counts_before([old])[old]
                actual = committed.get(group, {}).get(key)
                if actual is None or max(actual, bounds[key].low) != max(wanted, bounds[key].low):
                    place = "has no offset" if actual is None else f"is at offset {actual}"
                    yield f"the group {group} {place} in {name}-{number}, and was saved at {wanted}"
