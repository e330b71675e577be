"""Runs the programs that rows time as whole processes, and checks their work."""

import os
import resource
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition

from benchmarks.peer_rows.bench import Bench

ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if name not in {"PYTHONUNBUFFERED", "PYTHONDONTWRITEBYTECODE"} and not name.startswith("MESSAGING_")
}
"""Python's defaults: scripts buffer their output, and modules are compiled once."""


def script(name: str, *arguments: object) -> list[str]:
    """The command that runs one of the peers' scripts."""
    file = Path(__file__).with_name("scripts") / f"{name}.py"
    return [sys.executable, "-P", "-W", "ignore", str(file), *map(str, arguments)]


def microseconds(job: Callable[[], object], messages: int) -> float:
    """The processor time for a message of the processes that a job starts and ends."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    job()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / messages * 1e6


def expect(count: int, wanted: int) -> None:
    """Fails unless a side has done all its work."""
    if count != wanted:
        raise RuntimeError(f"a side has handled {count} messages instead of {wanted}")


def stored(bench: Bench, topic: str) -> int:
    """The sum of a topic's end offsets."""
    with closing(Consumer({"bootstrap.servers": bench.brokers, "group.id": topic})) as consumer:
        partitions = consumer.list_topics(topic, 30).topics[topic].partitions
        return sum(consumer.get_watermark_offsets(TopicPartition(topic, at), 30)[1] for at in partitions)
