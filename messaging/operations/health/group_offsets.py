"""Judges the offsets that consumer groups have committed. Pure."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from messaging.admin.groups import PartitionLag
from messaging.cluster.findings import Finding, Severity
from messaging.kafka import segments
from messaging.operations.health.answers import Answers, ExpiredOffsets
from messaging.texts.text import shell_word, short_list, visible

MANUAL = "docs/reference/clients.md#a-group-beyond-the-end-of-a-log"
EXPIRED_RUNBOOK = "docs/runbooks/consumers.md#unread-messages-have-expired"


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for each group that has committed offsets which its partitions have not reached."""
    for group, positions in sorted(answers.beyond_end.items()):
        places = [
            f"{row.committed} in {row.topic}-{row.partition}, which ends at {row.offsets.high}"
            for row in positions
            if row.offsets
        ]
        reset = _reset_to_start(answers, group, positions)
        yield Finding(
            kind="group-beyond-end",
            subject=group,
            status=Severity.DEGRADED,
            cause=f"the group {visible(group)} can skip new messages: it has committed offset "
            f"{short_list(places)}",
            advice=f"Stop its consumers, and run `{reset}`: it then reads all again. "
            f"For the causes, and to repeat less, see {MANUAL}",
        )


def judge_expired(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for each group whose unread messages were deleted; a hint if it has gone on since."""
    for group, entries in _by_group(answers.expired):
        cause = f"unread messages of the group {visible(group)} have expired: {_places(entries)}"
        # The end of a transaction takes an offset behind which many clients never go.
        is_certain = any(len(entry.offsets) > 1 for entry in entries)
        yield Finding(
            kind="group-expired",
            subject=group,
            status=Severity.DEGRADED if is_certain else Severity.HEALTHY,
            cause=cause if is_certain else f"{cause}, unless that was the end of a transaction",
            advice=f"To get them back, or to delete a retired group, see {EXPIRED_RUNBOOK}. To go on without "
            f"them, stop its consumers, and run `{_reset_to_start(answers, group, entries)}`",
        )
    for group, entries in _by_group(answers.expired_earlier):
        yield Finding(
            kind="group-skipped",
            subject=group,
            status=Severity.HEALTHY,
            cause=f"in the last day, the group {visible(group)} has skipped expired messages within "
            f"{_places(entries)}",
            advice=f"To get them back, see {EXPIRED_RUNBOOK}",
        )


def _by_group(entries: Iterable[ExpiredOffsets]) -> Iterator[tuple[str, list[ExpiredOffsets]]]:
    return ((group, list(own)) for group, own in groupby(entries, lambda entry: entry.group))


def _places(entries: Sequence[ExpiredOffsets]) -> str:
    """Names all: once the group goes on, nothing else says which they were."""
    texts = segments.offsets_text(entry.offsets for entry in entries)
    places = (
        f"{text} of {entry.topic}-{entry.partition}" for entry, text in zip(entries, texts, strict=True)
    )
    return f"offsets {', '.join(places)}"


def _reset_to_start(answers: Answers, group: str, rows: Iterable[PartitionLag | ExpiredOffsets]) -> str:
    partitions = " ".join(
        f"-t {topic}:{','.join(str(row.partition) for row in own)}"
        for topic, own in groupby(rows, lambda row: row.topic)
    )
    return answers.command(
        f"group reset-offsets {shell_word(group, 'GROUP')} {partitions} --to start --execute"
    )
