"""Replays dead letters to their stream: each once, even if a replay is interrupted.

The messages and the ledger are written in one transaction.
"""

import logging
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import ExitStack, suppress
from dataclasses import replace
from itertools import chain, islice
from typing import Any, NamedTuple

from confluent_kafka import KafkaException, Producer

from messaging.admin import dead_letters, legacy, lookup
from messaging.admin.alter import groups, ledger_topic, topic_setting
from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import json_line
from messaging.admin.ledger import QueueLedger, ReplayError
from messaging.admin.lookup import deadline
from messaging.admin.model import Record
from messaging.admin.record import name_of, parts_of
from messaging.admin.scan import scan
from messaging.admin.timed_reads import ReadError
from messaging.conventions.naming import REPLAY_PREFIX, REPLAYS_TOPIC
from messaging.errors import CommandError
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.messages.produce.sending import producer_of, settings_of
from messaging.messages.replay import messages, queues
from messaging.messages.replay.compacted import CompactedStream
from messaging.messages.replay.copies import Copies, Readers
from messaging.messages.replay.dead_letter_text import OffsetRanges
from messaging.messages.replay.filters import Filter
from messaging.messages.replay.messages import Decision, Fate
from messaging.messages.replay.payloads import Payloads, deployed_route
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection

log = logging.getLogger(__name__)

BATCH = 500
BATCH_BYTES = 32 * 1024 * 1024
TRANSACTION_SECONDS = 60.0
_LIMIT = "max.message.bytes"


class ReplayOutcome(NamedTuple):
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
        connection: ClusterConnection,
        codec: TopicCodec | None,
        stream: str,
        filter_: Filter,
        *,
        stack: Callable[[], Stack],
        all_groups: bool = False,
        dismisses: bool = False,
    ) -> None:
        """Look up the stream and its queues. `stream` may also name a single queue.

        `stack` is opened only for the route of MQTT payloads. With `dismisses`, the chosen dead letters are
        only recorded as done; those that arrive from now on are not among them.
        """
        cluster = connection.cluster
        self._cluster = cluster
        self._codec = codec
        self._filter = filter_
        self._queues = queues.find(cluster, stream, filter_.classes)
        name, _ = dead_letters.stream_of(stream) or (stream, "")
        self._stream = lookup.topic(cluster, name)
        self._dismisses = dismisses
        self._ranges: dict[PartitionId, range] = {}
        for queue in self._queues:
            self._ranges |= queues.ranges(cluster, queue, filter_.offset, filter_.partitions)
        self._is_compacted = not dismisses and _is_compacted(cluster, name)
        is_for_all = all_groups or self._is_compacted
        self._readers = Readers() if dismisses else queues.readers(cluster, name, is_needed=not is_for_all)
        self._targets = () if is_for_all else self._readers.of_stream
        connection.admin_client()  # refuses a cluster that is not the stack's
        self._stack = stack
        self._limit = 0
        self._afterwards = ExitStack()
        self._counts_keys = any(filter_.keys) or "*" in "".join(filter_.exact_keys)
        self.keys: Counter[str] = Counter()
        """The keys that `plan` or `run` has chosen to replay, as JSON, if the filter has a part of a key."""
        self.dismissed: defaultdict[str, OffsetRanges] = defaultdict(OffsetRanges)
        """The offsets that `plan` or `run` has chosen to dismiss, by queue."""
        self.done_before: defaultdict[str, OffsetRanges] = defaultdict(OffsetRanges)
        """The offsets in the filter's range that were replayed or dismissed earlier, by queue."""

    @property
    def has_empty_range(self) -> bool:
        """Whether the filter has a range of offsets, and no queue has a dead letter in it."""
        return bool(self._filter.offset) and not any(self._ranges.values())

    def matches_any(self) -> bool:
        """Whether the filter matches a dead letter, also one that was replayed or dismissed earlier."""
        names = {queue.name for queue in self._queues}
        return bool(self.done_before) or any(
            record.topic in names and self._is_chosen(record)
            for record, _ in queues.everything(self._cluster, self._stream.name)
        )

    def plan(self) -> Counter[ReplayOutcome]:
        """Count what `run` would do, and change nothing."""
        payloads = self._payloads()
        copies = Copies(self._readers, self._all_dead_letters)
        return Counter(
            self._count(decision)
            for queue in self._queues
            for decision in self._read(queue, payloads, copies)[2]
        )

    def run(self, rate: float = 0) -> Counter[ReplayOutcome]:
        """Replay the dead letters, at most `rate` a second, and count what happened."""
        topic_setting.put_back(self._cluster, self._stream.name, _LIMIT)  # a killed replay leaves it raised
        self._limit = settings_of(self._cluster, self._stream.name).largest
        payloads = self._payloads()
        copies = Copies(self._readers, self._all_dead_letters)
        with self._afterwards:
            return Counter(
                self._count(decision)
                for queue in self._queues
                for decision in self._replay(queue, payloads, copies, rate)
            )

    def _payloads(self) -> Payloads:
        name = self._stream.name
        cluster_id = self._cluster.metadata(deadline()).cluster_id
        limit = self._limit or settings_of(self._cluster, name).largest
        return Payloads(name, lambda: deployed_route(self._stack(), cluster_id, name), self._codec, limit)

    def _count(self, decision: Decision) -> ReplayOutcome:
        """Count a dead letter's key, and return its outcome."""
        record, fate, _ = decision
        if fate is Fate.DISMISSED:
            self.dismissed[record.topic].add(record.partition, record.offset)
        if self._counts_keys and fate in (Fate.REPLAYED, Fate.DISMISSED):
            decoded = self._decode(record, {"key"})
            self.keys[json_line(name_of(decoded.get("key", decoded.get("keyBase64"))))] += 1
        group = (messages.group_of(record, self._targets) or "all") if fate is Fate.REPLAYED else ""
        return ReplayOutcome(
            record.topic, fate, group, messages.replays(record) if fate is Fate.TOO_OFTEN else 0
        )

    def _read(
        self, queue: TopicMetadata, payloads: Payloads, copies: Copies
    ) -> tuple[QueueLedger, CompactedStream | None, Iterator[Decision]]:
        """Read a queue's ledger, and decide on each dead letter that was not replayed yet."""
        client = self._cluster.client
        bounds, replays = queues.read_ledger(self._cluster, queue)
        if self._filter.offset:
            for partition in bounds:
                chosen = self._ranges.get(partition, ())
                for offset in filter(replays.partitions[partition].was_replayed, chosen):
                    self.done_before[queue.name].add(partition[1], offset)

        def waiting() -> Iterator[Record]:
            for record in scan(
                client,
                replays.firsts,
                {key: partition_bounds.high for key, partition_bounds in bounds.items()},
            ):
                if not replays.partitions[record.topic, record.partition].was_replayed(record.offset):
                    yield record

        def keys() -> Iterator[bytes | None]:
            for record in waiting():
                if not messages.is_payload(record):
                    yield record.key
                elif self._is_chosen(record):
                    yield from (message["key"] for message in payloads.decide(record).messages)

        compacted = CompactedStream(client, self._stream, set(keys())) if self._is_compacted else None
        if not self._dismisses:
            copies.prepare(waiting())
        return replays, compacted, (self._decide(record, payloads, compacted, copies) for record in waiting())

    def _all_dead_letters(self) -> Iterator[tuple[Record, bool]]:
        """Yield the dead letters of all the stream's queues, each with whether it is done or chosen."""
        chosen_queues = {queue.name for queue in self._queues}
        for record, is_done in queues.everything(self._cluster, self._stream.name):
            yield record, is_done or (record.topic in chosen_queues and self._is_chosen(record))

    def _decode(self, record: Record, parts: AbstractSet[str]) -> Mapping[str, Any]:
        if not messages.is_payload(record):
            return parts_of(record, self._codec, parts)
        # A payload has no schema, whatever it begins with. Its key may have one.
        key = parts_of(replace(record, value=None), self._codec, parts & {"key"})
        return parts_of(record, None, parts - {"key"}) | key

    def _is_chosen(self, record: Record) -> bool:
        has_range = self._dismisses or self._filter.offset or self._filter.partitions
        is_outside = has_range and record.offset not in self._ranges.get((record.topic, record.partition), ())
        parts = self._filter.parts
        return not is_outside and (not parts or self._filter(self._decode(record, parts)))

    def _decide(
        self, record: Record, payloads: Payloads, compacted: CompactedStream | None, copies: Copies
    ) -> Decision:
        if not self._is_chosen(record):
            return Decision(record, Fate.NOT_CHOSEN)
        if self._dismisses:
            return Decision(record, Fate.DISMISSED)
        if fate := copies.fate(record):
            return Decision(record, fate)
        decision = self._decide_on_content(record, payloads, compacted)
        if decision.fate is Fate.REPLAYED:
            copies.note_replayed(record, is_for_all=not messages.group_of(record, self._targets))
        return decision

    def _decide_on_content(
        self, record: Record, payloads: Payloads, compacted: CompactedStream | None
    ) -> Decision:
        if messages.is_payload(record):
            decision = payloads.decide(record)
            return compacted.without_outdated(decision) if compacted else decision
        if messages.replays(record) >= self._filter.max_replays:
            return Decision(record, Fate.TOO_OFTEN)
        if compacted:
            fate = compacted.fate(record)
            return Decision(record, fate, [compacted.message(record)] if fate is Fate.REPLAYED else ())
        message = messages.message(record, len(self._stream.partitions), self._targets)
        return Decision(record, Fate.REPLAYED, [message])

    def _replay(
        self, queue: TopicMetadata, payloads: Payloads, copies: Copies, rate: float
    ) -> Iterator[Decision]:
        """Replay one queue in transactions, and yield each dead letter once its fate is committed."""
        producer = self._producer(queue)
        replays, compacted, waiting = self._read(queue, payloads, copies)
        sent = 0
        committed = 0
        began = time.monotonic()
        is_open = False
        # The first transaction records all partitions: Kafka deletes earlier releases' ledger after a week.
        changed = set(replays.partitions)
        try:
            while (first := list(islice(waiting, 1))) or changed:
                producer.begin_transaction()
                is_open = True
                batch = []
                for decision in _batch(chain(first, waiting)):
                    batch.append(decision)
                    if decision.fate is Fate.REPLAYED:
                        if rate:
                            time.sleep(max(0.0, began + sent / rate - time.monotonic()))
                        for message in decision.messages:
                            self._write(producer, message)
                        sent += 1
                batch = self._without_overtaken(producer, compacted, batch) if compacted else batch
                for record, fate, _ in batch:
                    replays.partitions[record.topic, record.partition].mark(record.offset, done=fate.is_done)
                    changed.add((record.topic, record.partition))
                while changed:
                    producer.produce(REPLAYS_TOPIC, **replays.record(changed.pop()))
                producer.commit_transaction(TRANSACTION_SECONDS)
                is_open = False
                committed += sum(fate is Fate.REPLAYED for _, fate, _ in batch)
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
        groups.commit(self._cluster, legacy.replay_group(queue.name), replays.firsts)

    def _producer(self, queue: TopicMetadata) -> Producer:
        """Create a producer, which aborts an interrupted replay's transaction. Then read the ledger."""
        ledger_topic.create(self._cluster, queue)
        settings = {"transactional.id": f"{REPLAY_PREFIX}{queue.name}"}
        producer = producer_of(self._cluster, self._limit, **settings)
        try:
            producer.init_transactions(TRANSACTION_SECONDS)
        except KafkaException as error:
            raise ReplayError(f"nothing was replayed: {error_text(error)}") from None
        return producer

    def _write(self, producer: Producer, message: Mapping[str, Any]) -> None:
        """Send a dead letter's message. If it is too large, raise the stream's limit until the run ends."""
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
        left = [decision for decision in batch if decision.fate.is_done]
        while left:
            if producer.flush(TRANSACTION_SECONDS):
                raise ReplayError(
                    "Kafka did not acknowledge replayed messages in time. Run the command again"
                )
            stream.catch_up()
            if not any(map(stream.is_overtaken, left)):
                break
            producer.abort_transaction(TRANSACTION_SECONDS)
            producer.begin_transaction()
            left = [decision for decision in left if not stream.is_overtaken(decision)]
            for message in chain.from_iterable(decision.messages for decision in left):
                self._write(producer, message)
        return [
            Decision(decision.record, Fate.UNDECIDED)
            if decision.fate.is_done and stream.is_overtaken(decision)
            else decision
            for decision in batch
        ]


def _batch(decisions: Iterable[Decision]) -> Iterator[Decision]:
    """Yield the dead letters for one transaction, which lasts about a second at most."""
    count = 0
    size = 0
    began = time.monotonic()
    for decision in decisions:
        yield decision
        count += len(decision.messages)
        written = sum([len(message["value"] or b"") for message in decision.messages])
        size += max(written, len(decision.record.value or b""))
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
