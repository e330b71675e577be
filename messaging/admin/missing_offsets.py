"""Says why an offset that somebody asks for has no message."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import Deadline
from messaging.kafka.model import PartitionId


@dataclass(frozen=True)
class Missing:
    """What is the matter with an offset, and why."""

    fact: str
    reason: str


def outside(offset: int, logs: Mapping[PartitionId, Watermarks]) -> Missing | None:
    """Explain an offset that is deleted in one of the partitions, or beyond the end of all."""
    for (_, number), log in logs.items():
        if offset < log.low:
            reason = f"Retention or a purge has deleted it: the partition now begins at offset {log.low}"
            return Missing(_deleted(offset, number), reason)
    end = max(log.high for log in logs.values())
    if offset < end:
        return None
    partition = "The partition" if len(logs) == 1 else "The longest partition"
    return Missing(
        f"No message has offset {offset} yet",
        f"{partition} ends before offset {end}. If there was such a message, the topic was created again",
    )


def inside(  # noqa: PLR0917
    cluster: KafkaReader,
    partition: PartitionId,
    offset: int,
    timestamp: int | None,
    messages: Sequence[Mapping[str, Any]],
    stable: int,
    deadline: Deadline,
) -> Missing | None:
    """Explain why the message with this offset and `timestamp` is not the first of `messages`."""
    number = partition[1]
    if offset >= stable:
        reason = f"It waits for the end of an open transaction that begins at offset {stable}"
        return Missing(f"Consumers do not get offset {offset} of partition {number} yet", reason)
    if messages and messages[0]["offset"] == offset:
        if timestamp in (None, messages[0]["timestamp"]):
            return None
        reason = "A message with another timestamp has this offset now: the topic may have been created again"
    elif list(cluster.scan({partition: offset}, {partition: offset + 1}, deadline, 1)):
        return Missing(
            f"Consumers do not get offset {offset} of partition {number}", "Its transaction was aborted"
        )
    else:
        reason = "Compaction has removed it, or the offset belongs to a transaction marker"
    return Missing(_deleted(offset, number), reason)


def _deleted(offset: int, partition: int) -> str:
    return f"Offset {offset} no longer exists in partition {partition}"
