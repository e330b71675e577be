"""Writes messages to a topic, each acknowledged by all in-sync replicas."""

import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sized
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException, Producer

from messaging.admin import formats
from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import attempt
from messaging.conventions.client_settings import PLAIN_PRODUCER
from messaging.errors import CommandError, MessagingError
from messaging.messages.produce import input_lines
from messaging.messages.produce.records import Outgoing, encoded
from messaging.streams import age_limit
from messaging.texts import spellings

SECONDS = 60.0
"""After this time without an acknowledgement, a message counts as not written."""
_POLL_SECONDS = 0.005
"""Delivery reports are taken this often: a poll costs as much as a small message."""
_WAITING = 10_000
_WAITING_BYTES = 32 * 1024 * 1024
_BATCH = 1_000_000
"""Kafka's default limit for a batch, in bytes."""
_BATCH_OVERHEAD = 70
"""About the bytes that a batch with one message adds to it."""


class TopicWriter:
    """Encodes a user's input and writes it to one topic."""

    def __init__(
        self,
        cluster: KafkaReader,
        outgoing: Outgoing,
        partition: int | None,
        headers: Iterable[str],
        *,
        records: bool,
        dry_run: bool = False,
    ) -> None:
        """Take headers as NAME=VALUE. With `records`, lines are whole records instead of values.

        A `dry_run` encodes and counts the messages, and sends none.
        """
        self._cluster = cluster
        self._outgoing = outgoing
        self._records = records
        self._dry_run = dry_run
        self._settings = settings_of(cluster, outgoing.topic)
        self._overrides: dict[str, Any] = {} if partition is None else {"partition": partition}
        if pairs := [header.partition("=") for header in headers]:
            self._overrides["headers"] = [(name, encoded(value)) for name, _, value in pairs]

    def write_one(self, text: str | None) -> int:
        """Write one message, or a tombstone for None."""
        return self._send([self._message(text)])

    def write_lines(self, file: Path | None) -> int:
        """Write each line of a file or of standard input, and return their number."""
        with input_lines.source(file) as stream:
            messages = input_lines.checked(stream, self._message, raw=self._outgoing.raw)
            return self._send(messages)

    def _send(self, messages: Iterable[dict[str, Any]]) -> int:
        if self._dry_run:
            return sum(1 for _ in messages)
        return send(self._cluster, self._outgoing.topic, messages, self._settings.largest)

    def _message(self, text: str | bytes | None) -> dict[str, Any]:
        outgoing = self._outgoing
        message = outgoing.saved(text) if self._records and text is not None else outgoing.typed(text)
        if self._settings.needs_keys and message["key"] is None:
            raise CommandError(
                f"{outgoing.topic} is compacted, so each of its messages needs a key: give it with --key"
            )
        if 0 < message.get("timestamp", 0) < time.time() * 1000 - self._settings.oldest_ms:
            limit = spellings.format_amount(self._settings.oldest_ms // 1000, spellings.DURATION_SECONDS)
            raise CommandError(
                f"its timestamp {formats.iso(message['timestamp'])} is older than the {limit or '1s'} that "
                f"{outgoing.topic} takes. Raise the topic's retention, or give the records the present time: "
                "`jq -c 'del(.timestamp)'`"
            )
        message |= self._overrides
        if self._dry_run and self._settings.are_known:  # in a real run, the broker decides
            _refuse_too_large(message, outgoing.topic, self._settings.largest)
        return message


def _refuse_too_large(message: Mapping[str, Any], topic: str, largest: int) -> None:
    """Kafka's limit applies to a batch as the producer has compressed it."""
    parts = [message["key"], message["value"], *(value for _, value in message.get("headers") or ())]
    if sum(len(part or b"") for part in parts) + _BATCH_OVERHEAD <= largest:
        return
    import cramjam  # loaded late: few messages are that large

    size = len(cramjam.snappy.compress_raw(b"".join(filter(None, parts)))) + _BATCH_OVERHEAD
    if size > largest:
        raise CommandError(
            f"it has about {size} bytes when compressed, and {topic} takes {largest}. Raise the topic's "
            "max.message.bytes, or write less"
        )


class TopicLimits(NamedTuple):
    """Settings of a topic that limit its messages."""

    largest: int
    """Largest batch in bytes."""
    needs_keys: bool
    oldest_ms: int
    """How old a message's timestamp may be."""
    are_known: bool
    """False if they are only Kafka's defaults."""


def settings_of(cluster: KafkaReader, topic: str) -> TopicLimits:
    """Return a topic's settings; Kafka's defaults if the user may not read them."""
    entries, _ = attempt(lambda: cluster.topic_config(topic, deadline()))
    settings = {entry.name: entry.value or "" for entry in entries or ()}
    needs_keys = "compact" in settings.get("cleanup.policy", "")
    keeps_times = settings.get("message.timestamp.type") != "LogAppendTime"
    oldest = int(settings.get(age_limit.SETTING, sys.maxsize)) if keeps_times else sys.maxsize
    return TopicLimits(int(settings.get("max.message.bytes", _BATCH)), needs_keys, oldest, bool(settings))


def send(cluster: KafkaReader, topic: str, messages: Iterable[dict[str, Any]], largest: int = _BATCH) -> int:
    """Writes messages, each acknowledged by all in-sync replicas; returns how many.

    `largest` is the topic's limit for batches, in bytes.
    """
    producer = producer_of(cluster, largest)
    failures: list[KafkaError | KafkaException | MessagingError] = []
    sent = waiting = 0
    next_poll = 0.0

    def delivered(error: KafkaError | None, message: Sized) -> None:
        nonlocal waiting
        waiting -= len(message)
        if error:
            failures.append(error)

    with _reporting_fatal_errors(topic):
        try:
            for message in messages:
                while len(producer) >= _WAITING or waiting > _WAITING_BYTES:
                    producer.poll(0.1)
                if failures:
                    break
                producer.produce(topic, on_delivery=delivered, **message)
                sent += 1
                waiting += len(message["value"] or b"")
                if (now := time.monotonic()) >= next_poll:
                    producer.poll(0)
                    next_poll = now + _POLL_SECONDS
        except (KafkaException, MessagingError) as error:
            failures.append(error)
            sent += 1
        finally:
            producer.flush(SECONDS + 5)
    if failures:
        problem = failures[0]
        reason = str(problem) if isinstance(problem, MessagingError) else _reason(problem, topic)
        raise CommandError(f"{sent - len(failures)} were written to {topic}, then: {reason}")
    return sent


@contextmanager
def _reporting_fatal_errors(topic: str) -> Iterator[None]:
    """confluent-kafka raises a fatal error while it calls a delivery callback, so Python may wrap it."""
    try:
        yield
    except (KafkaException, SystemError) as error:
        fatal = error.__cause__ if isinstance(error, SystemError) else error
        if not isinstance(fatal, KafkaException):
            raise
        raise CommandError(f"not all were written to {topic}: {_reason(fatal, topic)}") from None


def _reason(error: KafkaException | KafkaError, topic: str) -> str:
    cause = error.args[0] if isinstance(error, KafkaException) else error
    if cause.code() in (KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.CLUSTER_AUTHORIZATION_FAILED):
        return f"this user may not write to it. `messaging acl list --topic {topic}` shows who may"
    return error_text(error)


def producer_of(cluster: KafkaReader, largest: int, **more: Any) -> Producer:
    """Return an idempotent producer, with the same partitioner as the platform's applications.

    Batches have at most `largest` bytes; a larger message is sent alone.
    """
    settings = {
        **PLAIN_PRODUCER,
        "batch.size": min(largest, _BATCH),
        "message.timeout.ms": int(SECONDS * 1000),
    }
    return Producer(cluster.client | settings | more)
