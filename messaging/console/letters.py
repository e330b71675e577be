"""Which dead letters of a page still wait, and the commands that show, replay or dismiss just these."""

import shlex
from collections.abc import Callable, Iterable, Mapping
from itertools import groupby
from operator import itemgetter
from typing import Any

from messaging.admin import dead_letters, ledger, topics
from messaging.admin.cluster import KafkaReader
from messaging.admin.search import Texts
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


def commands(queue: str, stack: str, page: Mapping[str, Any], texts: Texts | None) -> dict[str, list[str]]:
    """Return the commands for the dead letters of a page, by verb: one line for each partition.

    They always name offsets: a filter alone would match dead letters that arrive later or are on other pages.
    """
    filters = _filters(texts, page) if texts else []
    runs = _runs(_places(page), has_all=filters is not None)
    name = ["--", queue] if queue.startswith("-") else [queue]

    def command(verb: str, partition: int, ranges: list[range]) -> str:
        spans = [f"{offsets.start}:{offsets.stop}" for offsets in ranges]
        options = [*(filters or ()), "--stack", stack or "STACK"]
        options += ["--max", str(max(map(len, ranges)))] if verb == "show" else []
        before, after = ([], [*options, *name]) if "--" in name else (name, options)
        head = shlex.join(["messaging", "dlq", verb, *before, "--partition", str(partition), "--offset"])
        if len(spans) == 1:
            return f"{head} {spans[0]} {shlex.join(after)}"
        return f"for range in {' '.join(spans)}; do {head} $range {shlex.join(after)}; done"

    ranges = {partition: [offsets for _, offsets in own] for partition, own in groupby(runs, itemgetter(0))}
    return {verb: [command(verb, *each) for each in ranges.items()] for verb in ("show", "replay", "dismiss")}


def _filters(texts: Texts, page: Mapping[str, Any]) -> list[str] | None:
    """Return the options that select what the search has found; None if the commands have no such options."""
    if texts.key or texts.value or texts.header or page["searched"]["problem"]:
        return None
    # `--where` does not look at the error's class, and takes a star as a wildcard.
    errors = (letter["error_message"] or "" for letter in dead_letters.letters(page))
    if "*" in texts.error or not all(texts.error in error for error in errors):
        return None
    where = [f"--where={texts.error}"] if texts.error else []
    return where + [f"--field={field}" for field in texts.fields]


def _places(page: Mapping[str, Any]) -> list[tuple[int, int]]:
    return sorted((message["partition"], message["offset"]) for message in page["messages"])


def _runs(places: Iterable[tuple[int, int]], *, has_all: bool) -> list[tuple[int, range]]:
    """Join sorted partitions and offsets to ranges. With `has_all`, nothing in a gap gets selected."""
    runs: list[tuple[int, range]] = []
    for partition, offset in places:
        continues = runs and runs[-1][0] == partition and (has_all or runs[-1][1].stop == offset)
        first = runs.pop()[1].start if continues else offset
        runs.append((partition, range(first, offset + 1)))
    return runs
