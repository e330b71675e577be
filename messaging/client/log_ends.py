"""Asks where the logs of quiet partitions end. librdkafka repeats most failed fetches without a word."""

import math
import time
from concurrent import futures
from typing import Any

from confluent_kafka import KafkaException, TopicPartition

from messaging.client.partition import Partition, Partitions
from messaging.client.threads import started

QUIET_SECONDS = 10.0
"""How long Kafka has said nothing about a partition, before its leader is asked."""
_ANSWER_SECONDS = 5.0


class LogEnds:
    """Asks for one partition at a time, in a thread: the answer waits behind the running fetch."""

    def __init__(self) -> None:
        self._asked: tuple[tuple[str, int], Partition, futures.Future[int | str]] | None = None
        self._next_at = -math.inf

    def ask_if_due(self, consumer: Any, partitions: Partitions) -> None:
        """Passes an answer to its partition's gate, and asks about the one that has been quiet longest."""
        if self._asked and self._asked[2].done():
            (place, partition, answer), self._asked = self._asked, None
            if not partition.is_revoked:
                partition.gate.note_log_end(place, answer.result())
        now = time.monotonic()
        if self._asked or not partitions or now < self._next_at:
            return
        self._next_at = now + QUIET_SECONDS / 10
        place, partition = min(partitions.items(), key=lambda item: item[1].gate.quiet_since)
        if now > partition.gate.quiet_since + QUIET_SECONDS:
            self._asked = (place, partition, started(lambda: _log_end(consumer, place)))

    def finish(self) -> None:
        """Waits until no request is under way, so that the consumer may be closed."""
        if self._asked:
            futures.wait([self._asked[2]])


def _log_end(consumer: Any, place: tuple[str, int]) -> int | str:
    """Returns the offset, or why it is unknown."""
    try:
        marks = consumer.get_watermark_offsets(TopicPartition(*place), _ANSWER_SECONDS)
    except KafkaException as error:
        return str(error.args[0].str())
    return int(marks[1]) if marks else "no answer"
