"""Writes restored batches into a topic whose settings would refuse or change them.

A topic may have stored records that it would not take today: they have grown old, its limits were lowered,
or it has become compacted and they have no key. A limit is lifted only when Kafka refuses a batch, and is set
back afterwards.
"""

import logging
import threading
import time
from contextlib import ExitStack
from typing import Self

from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup.log import writer
from messaging.backup.log.writer import LogWriter, RefusedError
from messaging.kafka.model import PartitionId

log = logging.getLogger(__name__)

_STAMPS = "message.timestamp.type"
_SIZE = "max.message.bytes"
_AGES = tuple(f"message.timestamp.{name}.max.ms" for name in ("before", "after", "difference"))
_LARGEST = (1 << 31) - 1
_LIFTED = {
    writer.WRONG_TIME: dict.fromkeys(_AGES, str((1 << 63) - 1)),
    writer.ABOVE_SEGMENT: {"segment.bytes": str(_LARGEST)},
    # In this order: without compaction, retention would delete the old records.
    writer.INVALID_RECORD: {"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete"},
}
"""Maps Kafka's error for a refused batch to the topic settings that let the batch in."""
_ATTEMPTS = 16
_PAUSE_SECONDS = 0.1


class Filling:
    """A context in which one topic takes restored batches, for several partitions at a time."""

    def __init__(self, cluster: KafkaReader, topic: str) -> None:
        self._cluster = cluster
        self._topic = topic
        self._lock = threading.Lock()
        self._afterwards = ExitStack()
        self._size = self.limit = _LARGEST
        """Bytes of the largest batch that the topic takes."""

    def __enter__(self) -> Self:
        """Revert the settings that a killed restore left, and make the topic keep records' timestamps."""
        for name in (_SIZE, *(name for settings in _LIFTED.values() for name in reversed(settings))):
            topic_setting.put_back(self._cluster, self._topic, name)
        settings = self._cluster.topic_config(self._topic, deadline())
        sizes = {
            entry.name: int(entry.value)
            for entry in settings
            if entry.name in (_SIZE, "segment.bytes") and entry.value
        }
        self._size = sizes.get(_SIZE, _LARGEST)
        self.limit = min(sizes.values(), default=_LARGEST)
        self._afterwards.callback(topic_setting.put_back, self._cluster, self._topic, _STAMPS)
        topic_setting.change(self._cluster, self._topic, _STAMPS, "CreateTime")
        return self

    def __exit__(self, *_: object) -> None:
        """Sets all settings back."""
        self._afterwards.close()

    def write(
        self, target: LogWriter, partition: PartitionId, data: bytes, producer: int, sequence: int
    ) -> int:
        """Appends one batch, as :meth:`LogWriter.write` does."""
        for _ in range(_ATTEMPTS):
            refused_at = self._size
            try:
                return target.write(partition, data, producer, sequence)
            except RefusedError as error:
                with self._lock:
                    if error.code not in {writer.TOO_LARGE, *_LIFTED}:
                        raise
                    if error.code == writer.TOO_LARGE and self._size == refused_at:
                        self._raise_limit(len(data))  # unless another partition has raised it since
                    for name, value in _LIFTED.get(error.code, {}).items():
                        self._change(name, value)
            time.sleep(_PAUSE_SECONDS)
        return target.write(partition, data, producer, sequence)

    def _raise_limit(self, size: int) -> None:
        # Only the broker knows how large the batch is after the topic's own compression.
        limit = min(size + size // 16 if size > self._size else self._size * 2, _LARGEST)
        self._change(_SIZE, str(limit))
        self._size = limit

    def _change(self, name: str, value: str) -> None:
        self._afterwards.callback(topic_setting.put_back, self._cluster, self._topic, name)
        if topic_setting.change(self._cluster, self._topic, name, value):
            log.info("%s has %s=%s until it is filled", self._topic, name, value)
