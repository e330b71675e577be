"""Which dead letters of a page still wait, and the commands that show, replay or dismiss just these."""

import shlex
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from messaging.admin import ledger, topics
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline

Page = Callable[[Deadline], Mapping[str, Any]]
"""Reads the messages of the page."""


def progress(cluster: KafkaReader, queue: str, page: Page, deadline: Deadline) -> dict[str, Any]:
    """Count a queue's dead letters that wait; ``done`` has the page's replayed or dismissed ones.

    The count is None while a partition gives no offsets.
    """
    topic = topics.find(cluster, queue, deadline)
    marks = cluster.watermarks(topic.online_partitions, deadline)
    starts = {
        partition: marks[partition].low if partition in marks else 0 for partition in topic.partition_ids
    }
    ledgers = ledger.read(cluster, queue, starts, waits=False).partitions
    waiting = sum(ledgers[partition].count_waiting(mark.high) for partition, mark in marks.items())
    return {
        "waiting": waiting if len(marks) == len(starts) else None,
        "done": [
            (partition, offset)
            for partition, offset in _places(page(deadline))
            if ledgers[queue, partition].was_replayed(offset)
        ],
    }


def commands(queue: str, stack: str, page: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the commands for the dead letters of a page, by verb.

    They select by offsets: a filter would also match dead letters that arrive later, or are on other pages.
    """
    runs = _runs(_places(page), has_all=page["searched"] is None)
    name = ["--", queue] if queue.startswith("-") else [queue]

    def command(verb: str, partition: int, offsets: range) -> str:
        options = ["--partition", str(partition), "--offset", f"{offsets.start}:{offsets.stop}"]
        options += ["--max", str(len(offsets))] if verb == "show" else []
        options += ["--stack", stack or "STACK"]
        words = [*options, *name] if "--" in name else [*name, *options]
        return shlex.join(["messaging", "dlq", verb, *words])

    return {verb: [command(verb, *run) for run in runs] for verb in ("show", "replay", "dismiss")}


def _places(page: Mapping[str, Any]) -> list[tuple[int, int]]:
    return sorted((message["partition"], message["offset"]) for message in page["messages"])


def _runs(places: Iterable[tuple[int, int]], *, has_all: bool) -> list[tuple[int, range]]:
    """Join sorted partitions and offsets to ranges. With `has_all`, a gap between them holds no message."""
    runs: list[tuple[int, range]] = []
    for partition, offset in places:
        continues = runs and runs[-1][0] == partition and (has_all or runs[-1][1].stop == offset)
        first = runs.pop()[1].start if continues else offset
        runs.append((partition, range(first, offset + 1)))
    return runs
