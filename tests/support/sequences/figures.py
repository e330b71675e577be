"""Puts the measurements of a sequence into words. Pure."""

from collections.abc import Iterable, Sequence

from tests.support.sequences import judging
from tests.support.sequences.record import Record, Report


def of_traffic(record: Record) -> str:
    """Returns the counts of messages, and the longest waits."""
    writes = record.writes
    longest_write = _longest(judging.write_waits(writes, record.ended))
    longest_reads = (
        f"{_longest(judging.read_waits(group, reads, writes, record.ended)):.1f} s ({group})"
        for group, reads in record.groups.items()
    )
    stored = [message.name for message in record.kafka if message.name in writes.sent]
    return (
        f"{len(writes.acknowledged)} acknowledged, {len(writes.refused)} refused, "
        f"{len(stored) - len(set(stored))} twice in Kafka; "
        f"longest write {longest_write:.1f} s, longest read {', '.join(longest_reads)}"
    )


def of_health(reports: Sequence[Report], *, since: float, prefix: str) -> str:
    """Returns each finding with the seconds after which `health` first had it. Names lose `prefix`."""
    first: dict[str, float] = {}
    for report in reports:
        for finding in report.findings:
            first.setdefault(f"{finding['kind']} {finding['subject'].removeprefix(prefix)}", report.ended)
    return ", ".join(f"{name} +{at - since:.0f} s" for name, at in first.items()) or "nothing"


def _longest(waits: Iterable[judging.Wait]) -> float:
    return max((wait.seconds for wait in waits), default=0)
