"""Finds the schema ids that a topic's records use. Pure.

Where the topic has a subject for keys or values, a zero byte and four more are an id. Elsewhere they may be
data, such as a 64-bit number: there they count only if the rest of most such records fits that schema.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from itertools import groupby
from typing import Any

from messaging import languages
from messaging.backup import saved_schemas
from messaging.errors import SchemaError
from messaging.kafka import batches, raw_records
from messaging.kafka.batches import Batch
from messaging.registry import wire
from messaging.streams.dead_letters import stream_of

_SAMPLE = 200
"""Records of each id that are decoded."""
_LONG = 8
_UNUSED_IDS = 1 << 30
"""Above all ids that registries give: a record with such an id has no schema."""


class NewIds(Mapping[int, int]):
    """Maps old schema ids to new ones. An id that the backup does not know maps to one that is unused."""

    def __init__(self, known: Mapping[int, int]) -> None:
        self._known = known

    def __getitem__(self, old: int) -> int:
        if old in self._known:
            return self._known[old]
        return old + _UNUSED_IDS if 0 < old < _UNUSED_IDS else old

    def __iter__(self) -> Iterator[int]:
        return iter(self._known)

    def __len__(self) -> int:
        return len(self._known)


def subjects_of(topic: str) -> tuple[str, str]:
    """Return the subjects of a topic's keys and values; dead letter queues use those of their stream."""
    stream, _ = stream_of(topic) or (topic, "")
    return f"{stream}-key", f"{stream}-value"


class SchemaIds:
    """The schemas of one backup."""

    def __init__(self, subjects: Sequence[dict[str, Any]], deleted: Sequence[dict[str, Any]]) -> None:
        """Takes the backup's subjects, and its schemas without one."""
        self.subjects = {subject["subject"] for subject in subjects}
        versions = saved_schemas.by_place(subjects, ())
        self._places = saved_schemas.by_place(subjects, deleted)
        self.by_id = {version["id"]: version for version in (*deleted, *versions.values())}
        self._of_records = {
            version["id"]
            for (subject, _), version in versions.items()
            if not subject.endswith(("-key", "-value"))
        }
        """Ids in subjects named after a record, as with RecordNameStrategy and TopicRecordNameStrategy."""
        self._check = cache(self._check_of)
        framed = (number.to_bytes(wire.HEADER, "big") for number in sorted(self.by_id))
        patterns = [
            re.escape(start) + b"[%s]" % re.escape(bytes(prefix[-1] for prefix in prefixes))
            for start, prefixes in groupby(framed, lambda prefix: prefix[:-1])
        ]
        self._hint = re.compile(b"|".join(patterns) or b"(?!)")
        """Finds what may be a known id, faster than records are parsed."""

    def used(self, topic: str, stored: Iterable[Batch]) -> tuple[set[int], set[int], set[int]]:
        """Return the known ids in a topic's keys, in its values, and those that a GUID header may mean."""
        is_sure = [subject in self.subjects for subject in subjects_of(topic)]
        seen: Counter[tuple[int, int]] = Counter()
        votes: Counter[tuple[int, int]] = Counter()
        has_guids = False
        sampled = (batch for batch in stored if self._may_have_more(batch, seen))
        for record in (record for batch in sampled for record in batch.records()):
            for side, part in enumerate((record.key, record.value)):
                header = batches.schema_header(record.headers, side)
                number = wire.id_of(part if header is None else header[1]) or 0
                has_guids |= header is not None and not number
                if number in self.by_id and seen[side, number] < _SAMPLE:
                    vote = 1 if is_sure[side] or header is not None else self._vote(number, part)
                    seen[side, number] += abs(vote)
                    votes[side, number] += vote
        keys, values = ({number for side, number in +votes if side == wanted} for wanted in (0, 1))
        return keys, values, self._of_records if has_guids else set()

    def _may_have_more(self, batch: Batch, seen: Counter[tuple[int, int]]) -> bool:
        """Return whether a batch may have a known id of which too few records were seen."""
        content = batch.content()
        if b"_schema_id" in content:
            return True
        if not self._hint.search(content):
            return False
        return any(
            (number := int.from_bytes(framed, "big")) in self.by_id and seen[side, number] < _SAMPLE
            for side, places in enumerate(raw_records.id_places(content))
            for framed in {content[at : at + 4] for at in places}
        )

    def _vote(self, number: int, part: bytes) -> int:
        """Return 1 if the bytes fit the schema, -1 if they do not, and 0 if they may be a 64-bit number."""
        try:
            self._check(number)(part)
        except (wire.WireError, ValueError, IndexError, RecursionError):
            return -1
        # Three bytes fit many schemas by chance, so the subject must be one that any topic may use.
        return int(len(part) != _LONG or number in self._of_records)

    def _check_of(self, number: int) -> Callable[[bytes], object]:
        """Return a function that raises an error for a message of another schema."""
        with suppress(SchemaError, wire.WireError):
            schema = saved_schemas.resolve_references(self.by_id[number], self._places)
            coder = languages.of_kind(schema.kind).coder(number, schema)
            return lambda part: coder.read(part, logical=False)
        return len  # a schema that cannot be read here contradicts no message
