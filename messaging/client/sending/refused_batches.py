"""Who is to blame when Kafka refuses a batch, which it does for one invalid message or for its size. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from confluent_kafka import KafkaError

from messaging.client import refusals
from messaging.client.sending.message import Outgoing
from messaging.client.sending.screen import Accepted

_BLAMELESS = KafkaError._INVALID_DIFFERENT_RECORD  # noqa: SLF001 - librdkafka's own codes begin like this


class Report(NamedTuple):
    """librdkafka's report on a message that is not written."""

    message: Outgoing
    error: Any
    partition: int | None


def batches_of(reports: Iterable[Report]) -> list[list[Report]]:
    """Returns the refused batches. A producer stops at a refusal, so each partition has at most one."""
    batches: defaultdict[tuple[str, int | None], list[Report]] = defaultdict(list)
    for report in reports:
        if report.error.code() in refusals.OF_BATCH:
            batches[report.message.delivery.topic, report.partition].append(report)
    return [*batches.values()]


def guilty(batch: Sequence[Report]) -> list[Report]:
    """Returns the messages that are invalid for a known reason: the only one, or those that Kafka names.

    If it names several, librdkafka calls each an invalid record, also for its timestamp.
    """
    named = [report for report in batch if report.error.code() != _BLAMELESS]
    if len(named) == 1:
        return named
    without_time = [report for report in named if report.message.delivery.placement.timestamp is None]
    return without_time if len(named) < len(batch) else []


def note_doubts(accepted: Accepted, batch: Sequence[Report]) -> bool:
    """Notes what a refusal puts in doubt. Returns True if that is nothing but the size of batches."""
    if batch[0].error.code() != KafkaError.MSG_SIZE_TOO_LARGE:
        accepted.doubt_records()
    elif len(batch) == 1 or not all(accepted.has_proved_size(report.message) for report in batch):
        accepted.doubt_sizes()
    else:
        return True
    return False


def smaller_batch_size(batch_size: int, too_large: Sequence[Report]) -> int:
    """Returns the `batch.size` to try after a batch of valid messages was too large for its topic."""
    return max(1, min(batch_size, sum(report.message.size for report in too_large)) // 2)
