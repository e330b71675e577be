"""Which dead letters may be replayed to a compacted stream.

Kafka keeps only the last record of a key there, so a replayed message replaces the key's value. A message
is therefore replayed only while it is its key's newest record, and for all consumer groups.
"""

import hashlib
import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from confluent_kafka import IsolationLevel, KafkaException
from confluent_kafka.admin import AdminClient

from messaging.admin import ledger
from messaging.admin.cluster import error_text
from messaging.admin.ledger import ReplayError
from messaging.admin.model import Record
from messaging.admin.scan import scan
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.messages.replay import messages
from messaging.messages.replay.messages import Decision, Fate

_BY_KEY = -1
"""The partition number that lets the producer choose by the key."""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Version:
    """A record of the stream, with digests instead of its content."""

    partition: int
    offset: int
    timestamp: int
    value: bytes | None
    headers: bytes
    replays: int
    arrival: tuple[float, float]
    """Orders it among MQTT payloads: milliseconds, then the sequence number or offset of a dead letter."""


class NewestRecords:
    """The newest committed record of each key that has dead letters. Pure."""

    def __init__(self, keys: Collection[bytes | None], records: Iterable[Record]) -> None:
        """Takes the stream's records, in order within each partition."""
        last: dict[tuple[bytes | None, int], _Version] = {}
        for record in records:
            # An earlier release's replay for one group may be older than the record before it.
            if record.key in keys and not _is_for_one_group(record):
                last[record.key, record.partition] = _version(record)
        # A key moves to another partition when partitions are added.
        in_order = sorted(last.items(), key=lambda item: item[1].timestamp)
        self._newest = {key: version for (key, _), version in in_order}

    def fate(self, dead_letter: Record) -> Fate:
        """Decide on a dead letter. If it is replayed, it becomes its key's newest record."""
        if dead_letter.key is None:
            return Fate.NO_KEY
        newest = self._newest.get(dead_letter.key)
        own = _version(dead_letter)
        if newest is None:
            # Kafka removes a tombstone after some time, and the dead letter would bring the key back.
            return Fate.REPLAYED if dead_letter.value is None else Fate.DELETED
        # Offsets alone do not identify the original: a restore changes them.
        is_at_source = dead_letter.header("dlq.source.offset") == b"%d" % newest.offset
        if newest.value != own.value or not (newest.headers == own.headers or is_at_source):
            return Fate.OUTDATED
        if newest.replays > own.replays:
            return Fate.REPLAYED_WITH_OTHER
        self._newest[dead_letter.key] = replace(newest, replays=own.replays + 1)
        return Fate.REPLAYED

    def takes_payload(self, message: Mapping[str, Any]) -> bool:
        """Accept an MQTT payload's message as its key's newest record, unless a later one has arrived.

        It never was in the stream, so a key without a record counts as a new device, not as deleted.
        """
        newest = self._newest.get(message["key"])
        own = _version(
            Record(topic="", partition=newest.partition if newest else _BY_KEY, offset=-1, **message)
        )
        if newest and newest.arrival > own.arrival:
            return False
        self._newest[message["key"]] = own
        return True

    def partition(self, key: bytes | None) -> int | None:
        """Return the partition of a key's newest record."""
        return self._newest[key].partition if key in self._newest else None


class CompactedStream:
    """A stream's newest records, and the keys that others have written since these were read."""

    def __init__(
        self, client: Mapping[str, Any], stream: TopicMetadata, keys: Collection[bytes | None]
    ) -> None:
        """Reads the whole stream up to its first open transaction, unless there are no keys."""
        self._client = client
        self._stream = stream
        self._keys = keys
        self._admin = AdminClient(client)
        self._position = self._ends(IsolationLevel.READ_COMMITTED)
        records = scan(client, dict.fromkeys(stream.partition_ids, 0), self._position) if keys else ()
        self._newest = NewestRecords(keys, records)
        self._own: set[tuple[int, int]] = set()
        """Partition and offset of replayed messages that `catch_up` has not passed."""
        self.written: set[bytes | None] = set()
        """Keys with a later record, which may belong to an open transaction."""
        if keys:
            self.catch_up()

    def fate(self, dead_letter: Record) -> Fate:
        """Return what happens to a dead letter, unless its key is written before the replay is committed."""
        fate = self._newest.fate(dead_letter)
        return Fate.UNDECIDED if dead_letter.key in self.written and fate is not Fate.OUTDATED else fate

    def message(self, dead_letter: Record) -> dict[str, Any]:
        """Return the message for a dead letter: for all groups, and in the partition where its key is."""
        return self._placed(messages.message(dead_letter, len(self._stream.partitions)))

    def without_outdated(self, payload: Decision) -> Decision:
        """Keep those messages of an MQTT payload whose keys have no later record."""
        if not payload.messages:
            return payload
        if self.is_overtaken(payload):
            return Decision(payload.record, Fate.UNDECIDED)
        kept = [self._placed(message) for message in payload.messages if self._newest.takes_payload(message)]
        return Decision(payload.record, Fate.REPLAYED if kept else Fate.OUTDATED, kept)

    def is_overtaken(self, decision: Decision) -> bool:
        """Return whether another producer has written one of its keys during the replay."""
        own = [] if messages.is_payload(decision.record) else [decision.record.key]
        keys = [message["key"] for message in decision.messages] or own
        # A payload near the time limit may have failed when the keys were collected.
        is_unread = any(message["key"] not in self._keys for message in decision.messages)
        return is_unread or not self.written.isdisjoint(keys)

    def _placed(self, message: Mapping[str, Any]) -> dict[str, Any]:
        partition = self._newest.partition(message["key"])
        place = {} if partition is None else {"partition": partition}
        return {**message, **place, "on_delivery": self._delivered}

    def catch_up(self) -> None:
        """Adds the keys of new records to `written`; all replayed messages must have been reported."""
        ends = self._ends(IsolationLevel.READ_UNCOMMITTED)
        for record in scan({**self._client, "isolation.level": "read_uncommitted"}, self._position, ends):
            if record.key in self._keys and (record.partition, record.offset) not in self._own:
                self.written.add(record.key)
        self._position = ends
        self._own.clear()

    def _delivered(self, error: Any, record: Any) -> None:
        if error is None:
            self._own.add((record.partition(), record.offset()))

    def _ends(self, isolation: IsolationLevel) -> dict[PartitionId, int]:
        try:
            return ledger.ends(self._admin, self._stream.partition_ids, isolation)
        except KafkaException as error:
            raise ReplayError(
                f"cannot read the newest records of {self._stream.name}: {error_text(error)}. Try again"
            ) from None


def _is_for_one_group(record: Record) -> bool:
    """Return whether the clients of all groups but one skip a record."""
    is_here = record.header("dlq.source.topic") in (None, record.topic.encode())
    return is_here and bool(record.header("dlq.group")) and not record.header("dlq.error.class")


def _version(record: Record) -> _Version:
    headers = sorted(
        repr(header) for header in record.headers if not header[0].startswith(messages.OWN_HEADERS)
    )
    return _Version(
        partition=record.partition,
        offset=record.offset,
        timestamp=record.timestamp or 0,
        value=None if record.value is None else hashlib.sha256(record.value).digest(),
        headers=hashlib.sha256(repr(headers).encode()).digest(),
        replays=messages.replays(record),
        arrival=_arrival(record),
    )


def _arrival(record: Record) -> tuple[float, float]:
    arrived = record.header(messages.ARRIVAL_HEADER) or b""
    sequence = record.header(messages.SEQUENCE_HEADER)
    order = sequence or record.header(messages.OFFSET_HEADER) or b""
    if arrived.isdigit() and order.isdigit():
        return float(arrived), float(order)
    return record.timestamp or 0, math.inf
