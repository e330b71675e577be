"""Replays dead letters to their stream: each once, even if a replay is interrupted.

The messages and the ledger are written in one transaction.
"""

import logging
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from itertools import chain, islice
from typing import NamedTuple

from confluent_kafka import KafkaException, Producer

from messaging.admin import dead_letters, lookup
from messaging.admin.alter import groups, topic_setting
from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.codec import TopicCodec
from messaging.admin.lookup import deadline, refuse_unread
from messaging.admin.model import Record, Topic
from messaging.admin.record import document
from messaging.admin.scan import scan
from messaging.admin.timed_reads import ReadError
from messaging.errors import CommandError
from messaging.operations.consume import Match
from messaging.operations.produce.sending import producer_of, settings_of
from messaging.operations.replay import ledger, messages, queues
from messaging.operations.replay.compacted import CompactedStream
from messaging.operations.replay.ledger import QueueLedger, ReplayError
from messaging.operations.replay.messages import Fate
from messaging.stack.connection import Connection
from messaging.streams.dead_letters import MQTT_TOPIC_HEADER

log = logging.getLogger(__name__)

BATCH = 500
BATCH_BYTES = 32 * 1024 * 1024
TRANSACTION_SECONDS = 60.0
_LIMIT = "max.message.bytes"

Decision = tuple[Record, Fate]


@dataclass(frozen=True, kw_only=True)
class Filter:
    """Selects dead letters by their class, error message, key and number of earlier replays."""

    error_class: str = ""
    error: str = ""
    key: str = ""
    max_replays: int = 3

    @property
    def match(self) -> Match:
        """The patterns for a decoded dead letter."""
        return Match(key=self.key, headers=[f"dlq.error.message={self.error}"] if self.error else [])


class Outcome(NamedTuple):
    """What happens to some dead letters of a queue."""

    queue: str
    fate: Fate
    group: str
    """The consumer group that gets them, or "all"; empty if they are not replayed."""
    replays: int
    """How often they were replayed before, if that is why they are skipped."""


class Replay:
    """The replay of one stream's dead letters."""

    def __init__(
        self,
        connection: Connection,
        codec: TopicCodec | None,
        stream: str,
        filter_: Filter,
        *,
        all_groups: bool = False,
    ) -> None:
        """Look up the stream and its queues. `stream` may also name a single queue."""
        cluster = connection.cluster
        self._cluster, self._codec, self._filter = cluster, codec, filter_
        self._queues = queues.find(cluster, stream, filter_.error_class)
        name, _ = dead_letters.stream_of(stream) or (stream, "")
        self._stream = lookup.topic(cluster, name)
        self._is_compacted = _is_compacted(cluster, name)
        self._readers = [] if all_groups or self._is_compacted else _readers(cluster, name)
        connection.admin_client()  # refuses a cluster that is not the stack's
        self._limit = 0
        self._afterwards = ExitStack()

    def plan(self) -> Counter[Outcome]:
        """Count what `run` would do, and change nothing."""
        return Counter(
            self._outcome(*decision) for queue in self._queues for decision in self._read(queue)[2]
        )

    def run(self, rate: float = 0) -> Counter[Outcome]:
        """Replay the dead letters, at most `rate` a second, and count what happened."""
        topic_setting.put_back(self._cluster, self._stream.name, _LIMIT)  # a killed replay leaves it raised
        self._limit = settings_of(self._cluster, self._stream.name).largest
        with self._afterwards:
            return Counter(
                self._outcome(*decision) for queue in self._queues for decision in self._replay(queue, rate)
            )

    def _outcome(self, record: Record, fate: Fate) -> Outcome:
        group = (messages.group_of(record, self._readers) or "all") if fate is Fate.REPLAYED else ""
        return Outcome(record.topic, fate, group, messages.replays(record) if fate is Fate.TOO_OFTEN else 0)

    def _read(self, queue: Topic) -> tuple[QueueLedger, CompactedStream | None, Iterator[Decision]]:
        """Read a queue's ledger, and decide on each dead letter that was not replayed yet."""
        client = self._cluster.client
        marks, replays = queues.read_ledger(self._cluster, queue)

        def waiting() -> Iterator[Record]:
            for record in scan(client, replays.firsts, {key: mark.high for key, mark in marks.items()}):
                if not replays.partitions[record.topic, record.partition].was_replayed(record.offset):
                    yield record

        keys = (record.key for record in waiting())
        compacted = CompactedStream(client, self._stream, set(keys)) if self._is_compacted else None
        return replays, compacted, ((record, self._fate(record, compacted)) for record in waiting())

    def _fate(self, record: Record, compacted: CompactedStream | None) -> Fate:
        if not self._filter.match(document(record, self._codec)):
            return Fate.NOT_CHOSEN
        if messages.header(record, MQTT_TOPIC_HEADER) is not None:
            return Fate.PAYLOAD
        if messages.replays(record) >= self._filter.max_replays:
            return Fate.TOO_OFTEN
        return compacted.fate(record) if compacted else Fate.REPLAYED

    def _replay(self, queue: Topic, rate: float) -> Iterator[Decision]:
        """Replay one queue in transactions, and yield each dead letter once its fate is committed."""
        producer = self._producer(queue)
        replays, compacted, waiting = self._read(queue)
        sent, committed, began, is_open = 0, 0, time.monotonic(), False
        # Every partition is recorded at first: Kafka deletes the ledger of earlier releases after a week.
        changed = set(replays.partitions)
        try:
            while (first := list(islice(waiting, 1))) or changed:
                producer.begin_transaction()
                is_open, batch = True, []
                for record, fate in _batch(chain(first, waiting)):
                    batch.append((record, fate))
                    if fate is Fate.REPLAYED:
                        time.sleep(max(0.0, began + sent / rate - time.monotonic()) if rate else 0)
                        self._write(producer, record, compacted)
                        sent += 1
                batch = self._without_overtaken(producer, compacted, batch) if compacted else batch
                for record, fate in batch:
                    replays.partitions[record.topic, record.partition].mark(record.offset, done=fate.is_done)
                    changed.add((record.topic, record.partition))
                while changed:
                    producer.produce(ledger.TOPIC, **replays.record(changed.pop()))
                producer.commit_transaction(TRANSACTION_SECONDS)
                is_open = False
                committed += sum(fate is Fate.REPLAYED for _, fate in batch)
                yield from batch
                if committed:
                    log.info("%s: %d replayed", queue.name, committed)
        except KafkaException as error:
            raise ReplayError(
                f"{committed} were replayed to {self._stream.name}, then: {error_text(error)}"
            ) from None
        finally:
            if is_open:
                with suppress(KafkaException):  # the next replay aborts it
                    producer.abort_transaction(TRANSACTION_SECONDS)
        # A backup saves committed offsets, so that a restored queue is not replayed again.
        groups.commit(self._cluster, ledger.group_of(queue.name), replays.firsts)

    def _producer(self, queue: Topic) -> Producer:
        """Create a producer, which aborts what an interrupted replay left open. Read the ledger later."""
        ledger.create_topic(self._cluster, queue)
        settings = {"transactional.id": f"messaging-replay.{queue.name}"}
        producer = producer_of(self._cluster, self._limit, **settings)
        try:
            producer.init_transactions(TRANSACTION_SECONDS)
        except KafkaException as error:
            raise ReplayError(f"nothing was replayed: {error_text(error)}") from None
        return producer

    def _write(self, producer: Producer, record: Record, compacted: CompactedStream | None) -> None:
        """Send a dead letter's message. If it is too large, raise the stream's limit until the run ends."""
        count = len(self._stream.partitions)
        message = compacted.message(record) if compacted else messages.message(record, count, self._readers)
        if (needed := messages.needed_limit(message, self._limit)) > self._limit:
            self._afterwards.callback(topic_setting.put_back, self._cluster, self._stream.name, _LIMIT)
            self._limit = needed
            topic_setting.change(self._cluster, self._stream.name, _LIMIT, str(needed))
        producer.produce(self._stream.name, **message)

    def _without_overtaken(
        self, producer: Producer, stream: CompactedStream, batch: list[Decision]
    ) -> list[Decision]:
        """Repeat the open transaction without keys that another producer wrote, and return the final fates.

        Compaction ignores aborted records, and a record that arrives after the check follows the replay.
        """
        left = [(record, fate) for record, fate in batch if fate.is_done]
        while left:
            if producer.flush(TRANSACTION_SECONDS):
                raise ReplayError(
                    "Kafka did not acknowledge replayed messages in time. Run the command again"
                )
            stream.catch_up()
            if stream.written.isdisjoint(record.key for record, _ in left):
                break
            producer.abort_transaction(TRANSACTION_SECONDS)
            producer.begin_transaction()
            left = [(record, fate) for record, fate in left if record.key not in stream.written]
            for record, fate in left:
                if fate is Fate.REPLAYED:
                    self._write(producer, record, stream)
        return [
            (record, Fate.UNDECIDED if fate.is_done and record.key in stream.written else fate)
            for record, fate in batch
        ]


def _batch(decisions: Iterable[Decision]) -> Iterator[Decision]:
    """Yield the dead letters for one transaction, which lasts about a second at most."""
    count, size, began = 0, 0, time.monotonic()
    for record, fate in decisions:
        yield record, fate
        count += fate is Fate.REPLAYED
        size += len(record.value or b"")
        if count >= BATCH or size >= BATCH_BYTES or time.monotonic() - began > 1:
            return


def _is_compacted(cluster: KafkaReader, stream: str) -> bool:
    try:
        settings = cluster.topic_config(stream, deadline())
    except ReadError as error:
        raise CommandError(
            f"nothing was replayed: cannot read whether {stream} is compacted: {error}. "
            "Try again, as a user who may describe the topic's configuration"
        ) from None
    return any(entry.name == "cleanup.policy" and "compact" in (entry.value or "") for entry in settings)


def _readers(cluster: KafkaReader, stream: str) -> list[str]:
    """Return the consumer groups that read a stream."""
    listed, problems = cluster.groups(deadline())
    refuse_unread(problems)
    names = [group.id for group in listed]
    committed = cluster.committed(names, deadline())
    if silent := sorted(set(names) - committed.keys()):
        raise CommandError(
            f"cannot read whether {', '.join(silent)} read {stream}, so messages might go to the "
            "wrong consumer groups. Try again, or replay them for all groups with --all-groups"
        )
    return [name for name, offsets in committed.items() if any(topic == stream for topic, _ in offsets)]
