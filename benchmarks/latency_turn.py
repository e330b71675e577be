"""One turn of latency.py: a writer under a load, a consumer, and the brokers' processor time."""

import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_END, Consumer, TopicPartition

MESSAGE_BYTES = 100
KEYS = 10_000
WARM_UP_SECONDS = 5
"""Producers connect, and queues fill, before the messages that count."""


@dataclass(frozen=True)
class Case:
    """A load, and the time that is added to each fsync."""

    fsync_ms: int
    partitions: int
    producers: int = 4
    rate: int = 1000
    """Messages a second of all producers; 0 for as many as they can send."""

    def __str__(self) -> str:
        rate = f"{self.rate}/s" if self.rate else "full load"
        return f"{self.fsync_ms} ms, {self.partitions} partitions, {self.producers} producers, {rate}"


@dataclass(frozen=True)
class Writer:
    """A program that sends the load, with the folder of its client."""

    command: Sequence[str]
    folder: Path
    is_plain: bool = False
    kafka: dict[str, Any] = field(default_factory=dict)


def measure(
    writer: Writer,
    case: Case,
    kafka: dict[str, Any],
    topic: str,
    brokers: Sequence[Any],
    during: Callable[[], object],
) -> dict[str, float]:
    """Returns the figures of the messages that were sent while `during` ran."""
    job = {
        "kafka": kafka | writer.kafka,
        "topic": topic,
        "bytes": MESSAGE_BYTES,
        "keys": KEYS,
        "plain": writer.is_plain,
    } | vars(case)
    command = [*writer.command, json.dumps(job)]
    with (
        _arrivals(kafka, topic, case.partitions) as arrivals,
        subprocess.Popen(
            command, cwd=writer.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as process,
    ):
        assert process.stdout  # noqa: S101 - for mypy
        process.stdout.readline()
        time.sleep(WARM_UP_SECONDS)
        used = _processor_seconds(brokers)
        began = time.time()
        during()
        ended = time.time()
        used = _processor_seconds(brokers) - used
        waits = json.loads(process.communicate()[0])
    if refused := sum(wait is None for _, wait in waits):
        raise RuntimeError(f"{case}: {refused} messages were refused")
    figures = {"brokers' processors": used / (ended - began)} if used > 0 else {}
    if not case.rate:
        return figures | {
            "messages/s": sum(began <= at + wait < ended for at, wait in waits) / (ended - began)
        }
    for name, times in (("acknowledged", waits), ("consumed", arrivals)):
        ordered = sorted(wait for sent_at, wait in times if began <= sent_at < ended)
        figures |= {f"{name}, p{rank} ms": ordered[len(ordered) * rank // 100] * 1000 for rank in (50, 99)}
    return figures


@contextmanager
def _arrivals(kafka: dict[str, Any], topic: str, partitions: int) -> Iterator[list[tuple[float, float]]]:
    """Collects when each new message was sent, and how long it took to reach a plain consumer."""
    arrivals: list[tuple[float, float]] = []
    is_over = threading.Event()

    def read() -> None:
        with closing(Consumer(kafka | {"group.id": "latency", "enable.auto.commit": False})) as consumer:
            consumer.assign([TopicPartition(topic, number, OFFSET_END) for number in range(partitions)])
            while (first := consumer.poll(0.2)) is not None or not is_over.is_set():
                for record in [] if first is None else [first, *consumer.consume(10_000, 0)]:
                    if not record.error():
                        sent_at = float(record.value() or 0)
                        arrivals.append((sent_at, time.time() - sent_at))

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield arrivals
    finally:
        is_over.set()
        reader.join()


def _processor_seconds(containers: Sequence[Any]) -> float:
    readings = (container.stats(stream=False, one_shot=True) for container in containers)
    return float(sum(reading["cpu_stats"]["cpu_usage"]["total_usage"] for reading in readings)) / 1e9
