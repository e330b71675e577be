"""Checks the partition and the timestamp that an application gives a message. Pure."""

import math
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from messaging.client.errors import InvalidMessage

type Timestamp = int | float | datetime
"""Milliseconds since 1970, or a datetime with a time zone."""

EARLIEST = 10**11
"""In March 1973. Times in seconds are below it, and so is 0, which librdkafka would take as "now"."""
LATEST = 253_402_300_799_999
"""The end of the year 9999. Times in microseconds are above it."""
LAST_PARTITION = 2**31 - 1
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_ALLOWED = "milliseconds since 1970, or a datetime with a time zone"


@dataclass(frozen=True, slots=True)
class Placement:
    """A message's partition and timestamp; None where the application leaves it to the producer."""

    partition: int | None = None
    timestamp: int | None = None
    """Milliseconds since 1970."""


DEFAULT = Placement()


def checked(topic: str, partition: object, timestamp: object) -> Placement:
    """Raises a TypeError for a wrong type, and an InvalidMessage for a value that no topic takes."""
    return Placement(
        None if partition is None else _partition(topic, partition),
        None if timestamp is None else _timestamp(topic, timestamp),
    )


def _partition(topic: str, given: object) -> int:
    if not isinstance(given, int) or isinstance(given, bool):
        raise TypeError(f"the partition for {topic} is {given!r}: give an int, or None to choose by the key")
    if not 0 <= given <= LAST_PARTITION:
        raise InvalidMessage(
            f"the partition for {topic} is {given}: give 0 to {LAST_PARTITION}, or None to choose by the key"
        )
    return given


def _timestamp(topic: str, given: object) -> int:
    if isinstance(given, datetime):
        if given.utcoffset() is None:
            raise InvalidMessage(
                f"the timestamp for {topic} is {given}, without a time zone: give it one, such as tzinfo=UTC"
            )
        milliseconds: float = (given - _EPOCH) // timedelta(milliseconds=1)
    elif isinstance(given, (int, float)) and not isinstance(given, bool):
        milliseconds = given
    else:
        raise TypeError(f"the timestamp for {topic} is {given!r}: give {_ALLOWED}")
    if EARLIEST <= milliseconds <= LATEST:
        return math.floor(milliseconds)
    if 0 < milliseconds < EARLIEST:
        problem = "which is before March 1973, and looks like seconds in the place of milliseconds"
    elif LATEST < milliseconds < math.inf:
        problem = "which is after the year 9999, and looks like microseconds or nanoseconds"
    else:
        problem = "which is not a time between March 1973 and the year 9999"
    raise InvalidMessage(
        f"the timestamp for {topic} is {given}, {problem}. Give {_ALLOWED}, or None for the present time"
    )
