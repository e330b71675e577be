"""The topics of a catalogue or of stream handles, in memory."""

import time
from collections import Counter
from contextlib import AbstractContextManager, nullcontext
from functools import partial

from confluent_kafka import KafkaError

from messaging.client import refusals
from messaging.client.delivery import Delivery
from messaging.client.handles import Readable
from messaging.client.letters import Headers
from messaging.client.testing.messages import FakeRecord, as_bytes, header_pairs
from messaging.streams import age_limit, model

RECORD_BYTES = 70
"""The approximate overhead of a record, which Kafka counts against the topic's size limit."""
AHEAD_MS = 3_600_000
"""Kafka's default for `message.timestamp.after.max.ms`."""


class FakeTopics:
    """Takes the place of a producer's `Poller`, and refuses what brokers would.

    A topic has the most partitions and the longest retention of its stacks, and the other settings of
    `prod`, or else of its first stack. A message without a partition goes to the first.
    """

    def __init__(self, catalogue: model.Catalogue) -> None:
        topics = partial(model.topics, min_insync_replicas=1, replication_factor=1)
        self._configs = {
            topic.name: topic.config
            for entry in catalogue.entries
            for topic in topics(entry, "prod" if "prod" in entry.sizes else next(iter(entry.sizes)))
        }
        self._partitions: Counter[str] = Counter()
        self._most_behind_ms: dict[str, float] = {}
        for entry in catalogue.entries:
            for topic in (topic for environment in entry.sizes for topic in topics(entry, environment)):
                self._partitions[topic.name] = max(self._partitions[topic.name], topic.partitions)
                behind_ms = float(topic.config.get(age_limit.SETTING, "inf"))
                self._most_behind_ms[topic.name] = max(self._most_behind_ms.get(topic.name, 0), behind_ms)
        self._next_offsets: Counter[tuple[str, int]] = Counter()
        self.records: dict[str, list[FakeRecord]] = {name: [] for name in self._configs}

    def add(self, handle: Readable) -> None:
        """Creates a handle's topic and queues, unless they exist."""
        settings = handle.definition["settings"]
        largest = int(settings.get("max.message.bytes", model.LARGEST_BYTES))
        of_queue = {
            "max.message.bytes": str(largest + model.HEADERS_BYTES),
            "message.timestamp.type": "LogAppendTime",
        }
        for name, config in {
            handle.name: settings,
            **dict.fromkeys(handle.definition["queues"], of_queue),
        }.items():
            if name not in self._configs:
                self._configs[name] = config
                self._partitions[name] = handle.definition.get("partitions", 1)
                self._most_behind_ms[name] = float(config.get(age_limit.SETTING, "inf"))
                self.records[name] = []

    def offer(self, delivery: Delivery, value: bytes | None, key: bytes | None, headers: Headers) -> bool:
        """Completes the delivery at once."""
        topic = delivery.topic
        value = as_bytes(value)
        key = as_bytes(key)
        headers = header_pairs(headers)
        size = sum(len(part or "") for pair in ((value, key), *headers) for part in pair)
        partition = delivery.placement.partition or 0
        now = time.time_ns() // 1_000_000
        is_append_time = self._configs.get(topic, {}).get("message.timestamp.type") == "LogAppendTime"
        timestamp = now if is_append_time else delivery.placement.timestamp or now
        if code := self._refusal(topic, partition, size, key, timestamp - now):
            delivery.refuse(refusals.of_message(KafkaError(code), delivery, value, key, {}))
        else:
            offset = self._next_offsets[topic, partition]
            self._next_offsets[topic, partition] += 1
            self.records[topic].append(FakeRecord(value, key, headers, (topic, partition, offset), timestamp))
            delivery.set_result(offset)
        return True

    def waiting(self) -> AbstractContextManager[None]:
        """Has no lock to give up."""
        return nullcontext()

    def close(self) -> None:
        """Has nothing to wait for."""

    def in_flight(self) -> tuple[Delivery, ...]:
        """No message is ever in flight."""
        return ()

    def _refusal(self, topic: str, partition: int, size: int, key: bytes | None, ahead_ms: int) -> int:
        config = self._configs.get(topic)
        if config is None:
            return int(KafkaError.UNKNOWN_TOPIC_OR_PART)
        if partition >= self._partitions[topic]:
            return int(KafkaError._UNKNOWN_PARTITION)  # noqa: SLF001 - librdkafka's own codes begin like this
        if size + RECORD_BYTES > int(config.get("max.message.bytes", model.LARGEST_BYTES)):
            return int(KafkaError.MSG_SIZE_TOO_LARGE)
        if key is None and "compact" in config.get("cleanup.policy", ""):
            return int(KafkaError.INVALID_RECORD)
        most_ahead = float(config.get("message.timestamp.after.max.ms", AHEAD_MS))
        most_behind = self._most_behind_ms[topic]
        return 0 if -most_behind <= ahead_ms <= most_ahead else int(KafkaError.INVALID_TIMESTAMP)
