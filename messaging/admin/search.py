"""Searches records for texts and reports the progress, as one page has no time for a whole log."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.admin.decode import TopicSchemas, contains_text, whole_value
from messaging.admin.matching import Field
from messaging.admin.model import Offsets, Record, Watermarks
from messaging.admin.timed_reads import QueryError
from messaging.errors import CommandError
from messaging.kafka.model import PartitionId

_ERROR_HEADERS = ("dlq.error.class", "dlq.error.message")
_MOST_NAMES = 20


@dataclass(frozen=True, kw_only=True)
class Texts:
    """Texts that a key, a value and a header must contain; an empty text matches everything."""

    key: str = ""
    value: str = ""
    header: str = ""
    """As ``name=value``."""
    error: str = ""
    """A part of the class or the message of a dead letter's error."""
    fields: tuple[str, ...] = ()
    """Fields that the value must have, as ``PATH=VALUE``: those of the commands' ``--field``."""

    def are_in(self, record: Record, schemas: TopicSchemas, problems: set[str]) -> bool:
        """Whether a record contains all texts; `problems` gets the reason if it could not be decoded."""
        return (
            (not self.key or contains_text(record.key, self.key, schemas.of_key(record), problems))
            and (not self.value or contains_text(record.value, self.value, schemas.of_values, problems))
            and (not self.header or any(self.header in header for header in _headers(record)))
            and (not self.error or self.error in _error(record))
        )


def _headers(record: Record) -> list[str]:
    return [f"{name}={(value or b'').decode(errors='replace')}" for name, value in record.headers]


def _error(record: Record) -> str:
    return ": ".join((record.header(name) or b"").decode(errors="replace") for name in _ERROR_HEADERS)


class Search:
    """A search through ranges of partitions, forwards or backwards. A wrong field is a QueryError."""

    def __init__(
        self,
        texts: Texts,
        schemas: TopicSchemas,
        marks: Mapping[PartitionId, Watermarks],
        *,
        backwards: bool,
    ) -> None:
        self._texts = texts
        try:
            self._fields = [Field.parse(text) for text in texts.fields]
        except CommandError as error:
            raise QueryError(str(error)) from None
        self._unseen = self._fields
        """The fields that no record has had so far."""
        self._names: list[str] | None = None
        """The fields of the last value that lacked one of them."""
        self._schemas = schemas
        self._backwards = backwards
        self._start = {partition: mark.high if backwards else mark.low for partition, mark in marks.items()}
        self._goal = {partition: mark.low if backwards else mark.high for partition, mark in marks.items()}
        self.reached = dict(self._start)
        """Where the search goes on in each partition; final after `progress`."""
        self._problems: set[str] = set()
        self._times: dict[PartitionId, int | None] = {}
        """The timestamp of the last record that was searched in each partition."""

    def fitting(self, records: Iterator[Record], begin: Offsets, end: Offsets) -> Iterator[Record]:
        """Yield the matching records between two offsets of each partition."""
        first: dict[PartitionId, int | None] = {}
        for record in records:
            partition = (record.topic, record.partition)
            first.setdefault(partition, record.timestamp)
            if not self._backwards:
                self.reached[partition] = record.offset + 1
                self._times[partition] = record.timestamp
            if self._matches(record):
                yield record
        self.reached |= begin if self._backwards else end
        self._times |= first if self._backwards else {}

    def progress(self, page: Sequence[Mapping[str, Any]], most: Mapping[PartitionId, int]) -> dict[str, Any]:
        """Return the progress, if at most `most` messages of each partition were returned.

        ``messages`` is the number of searched records, ``time`` the timestamp that was reached (ms since
        1970). ``rest`` has the partitions and offsets to continue from, None at the end. ``problem`` says why
        records could not be decoded. ``unknown_fields`` are the paths that no value had, and ``fields`` those
        of the last value.
        """
        shown: dict[PartitionId, list[Mapping[str, Any]]] = {}
        for message in page:
            shown.setdefault((message["topic"], message["partition"]), []).append(message)
        for partition_id, messages in shown.items():
            if len(messages) >= most[partition_id]:  # more matches may follow, which were left out
                ends = sorted(messages, key=lambda message: int(message["offset"]))
                last = ends[0 if self._backwards else -1]
                self.reached[partition_id] = last["offset"] + (not self._backwards)
                self._times[partition_id] = last["timestamp"]
        left = {
            partition_id: offset
            for partition_id, offset in self.reached.items()
            if offset != self._goal[partition_id]
        }
        times = [time for partition_id in left if (time := self._times.get(partition_id)) is not None]
        return {
            "messages": sum(
                abs(offset - self._start[partition_id]) for partition_id, offset in self.reached.items()
            ),
            "time": (max if self._backwards else min)(times, default=None),
            "problem": min(self._problems, default=None),
            "unknown_fields": [] if self._names is None else [field.path for field in self._unseen],
            "fields": self._names if self._unseen and self._names else [],
            "rest": ",".join(f"{partition}:{offset}" for (_, partition), offset in left.items()) or None,
        }

    def _matches(self, record: Record) -> bool:
        has_texts = self._texts.are_in(record, self._schemas, self._problems)
        if not self._fields or not (has_texts or self._unseen):
            return has_texts
        value = whole_value(record.value, self._schemas.of_values, self._problems)
        message = {"value": value}
        try:
            if self._unseen and value is not None:
                self._unseen = [field for field in self._unseen if not field.values_in(message)]
                self._names = list(value)[:_MOST_NAMES] if isinstance(value, dict) else self._names or []
            return has_texts and all(field.is_in(message) for field in self._fields)
        except RecursionError:
            return False
