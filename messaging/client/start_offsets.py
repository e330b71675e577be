"""Finds the offset at which each assigned partition is read.

librdkafka would ask the group's coordinator itself. But after some errors it gives up, and then keeps the
partitions without ever fetching them.
"""

import logging
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, OFFSET_STORED, KafkaException, TopicPartition

from messaging.client.fetching import is_fatal

log = logging.getLogger("messaging.client")

ASK_SECONDS = 20.0
"""How long the coordinator is asked. Meanwhile, the consumer fetches nothing."""
_ANSWER_SECONDS = 5.0
_PAUSE_SECONDS = 0.2


def starts_at_beginning(kafka: Mapping[str, Any]) -> bool:
    """Returns whether a consumer reads a partition from its beginning if its group has no offset there."""
    return str(kafka.get("auto.offset.reset")).lower() in ("earliest", "smallest", "beginning")


def commits_of(
    consumer: Any, assigned: Sequence[Any], should_stop: Callable[[], bool], on_fault: Callable[[str], None]
) -> list[Any] | None:
    """Returns the group's commit for each partition; None if they stay unknown, or the consumer stops."""
    deadline = time.monotonic() + ASK_SECONDS
    places = [TopicPartition(place.topic, place.partition) for place in assigned]
    logged = ""
    while not should_stop() and time.monotonic() < deadline:
        try:
            commits: list[Any] = consumer.committed(places, _ANSWER_SECONDS) if places else []
            error = next((commit.error for commit in commits if commit.error), None)
        except KafkaException as failure:
            error = failure.args[0]
        if error is None:
            return commits
        if is_fatal(error):
            raise KafkaException(error)
        fault = f"the consumer cannot get its group's committed offsets: {error.str()}"
        on_fault(fault)
        if fault != logged:
            log.warning("%s. It asks again, and reads nothing until then", fault)
            logged = fault
        time.sleep(_PAUSE_SECONDS)
    return None


def starts(commits: Sequence[Any], kafka: Mapping[str, Any], counts: Mapping[str, int]) -> list[Any]:
    """Returns an assignment with offsets. `counts` has each topic's number of partitions at the start."""

    def first_offset(topic: str, partition: int) -> int:
        # In an added partition, the group would skip what was written before it found the partition.
        if starts_at_beginning(kafka) or partition >= counts.get(topic, partition + 1):
            return int(OFFSET_BEGINNING)
        is_error = str(kafka.get("auto.offset.reset")).lower() == "error"  # which librdkafka reports
        return int(OFFSET_STORED if is_error else OFFSET_END)

    return [
        at if at.offset >= 0 else TopicPartition(at.topic, at.partition, first_offset(at.topic, at.partition))
        for at in commits
    ]
