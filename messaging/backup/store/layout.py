"""The names and contents of the objects in a store. Pure.

    points/NUMBER                                                      the platform at one time; written last
    records/TOPIC/TOPIC-ID/PARTITION-SINCE/FIRST-NEXT-COUNT-LATEST-SUM committed batches, as Kafka gave them
    documents/SINCE-SUM                                                topics, quotas, schemas, secrets
    holds/NUMBER-UNTIL-TOKEN                                           a restore is reading this point

SINCE is the number of the point that was being written when the folder or document was begun. So a name
is never used again after it has expired, and expiry can tell what a round is still writing.

Each point also lists the folders and documents that only earlier points need. The oldest and the newest
point therefore say what all points need, however many there are. Times are milliseconds since 1970.
"""

import gzip
import hashlib
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from enum import StrEnum
from typing import Any, NamedTuple, Self
from uuid import UUID

from messaging.backup import share_groups
from messaging.backup.share_groups import ShareGroups
from messaging.conventions import history
from messaging.conventions.history import HistoryStore
from messaging.kafka.damage import RUNBOOK, DamagedRange
from messaging.texts.text import short_list

FORMAT = 1
MOST_GAPS = 10
"""Limit of the gaps of one partition in a point: a partition can get a gap in every round."""
POINTS = "points"
RECORDS = "records"
DOCUMENTS = "documents"
HOLDS = "holds"
SECRETS = "secrets"
"""The kind of the document with the state's generated secrets, as Pulumi has encrypted them."""
POINT = re.compile(rf"{POINTS}/(\d{{12}})")
DOCUMENT = re.compile(rf"{DOCUMENTS}/(\d+)-[0-9a-f]{{32}}")
HOLD = re.compile(rf"{HOLDS}/(\d+)-(\d+)-[0-9a-f]+")
_PIECE = re.compile(rf"({RECORDS}/[^/]+/[^/]+/\d+-\d+)/(\d{{19}})-(\d+)-(\d+)-(\d+)-([0-9a-f]{{32}})")
_UUID = re.compile(r"[0-9a-f-]{32,36}")


class Notes(StrEnum):
    """The keys of a point's notes. Earlier releases ignore the keys that they do not know."""

    LACKS_SCHEMAS = "lacksSchemas"
    REGISTRY = "registry"
    """The registry's own settings."""
    GROUPS_AT = "groupsAt"
    """The time of the groups' offsets, if they were held back; 0 if they are at the partitions' starts."""
    DAMAGE = "damage"
    """What the service knew to be damaged."""
    BEHIND = "behindSeconds"
    """The age at which the service reports the backup as behind."""
    RESTORES = "restores"
    """The restores into the platform, which make this point or earlier ones incomplete."""
    DAMAGED_BATCHES = "damagedBatches"
    """A sentence for each partition that is saved only up to a batch that is damaged in Kafka."""
    UNCONFIRMED = "unconfirmed"
    """The partitions whose leader may have been replaced."""
    HISTORY = "history"
    """The stores that alone have the platform's older messages."""
    SHARE_GROUPS = "shareGroups"
    """The start offsets and settings of share groups, as in an archive."""


@dataclass(frozen=True, slots=True)
class Damage:
    """A fault of a store."""

    text: str
    folder: str = ""
    """The folder of records that must be saved again."""
    name: str = ""
    """The document or piece whose content is wrong."""
    until: int = 0
    """For a loss that cannot be repaired or detected again: the time until which it is reported."""

    def __str__(self) -> str:
        return self.text

    @classmethod
    def of_piece(cls, span: "Span", piece: "Piece", batches: Sequence[DamagedRange] = ()) -> Self:
        """Return the damage of a piece that differs from its checksum, or has these damaged `batches`."""
        name = f"{span.topic}-{span.partition}"
        if batches:
            where = short_list([damaged.offsets for damaged in batches])
            text = f"{name} was saved with damage at {where}, in {piece.name}: {batches[0].reason}"
            return cls(f"{text}. Kafka's replica may still have it: {RUNBOOK}", span.folder, piece.name)
        where = f"{name}: offsets {piece.first} to {piece.next - 1}"
        return cls(f"{where} are damaged in {piece.name}", span.folder, piece.name)


class LaterFormatError(ValueError):
    """A later release wrote the point; the argument is its format."""


def checksum(data: bytes) -> str:
    """Return the checksum with which the name of an object ends."""
    return hashlib.sha256(data).hexdigest()[:32]


def topic_id(uuid: UUID | None) -> str:
    """Return a topic's id as a store has it."""
    return str(uuid or UUID(int=0))


def point_name(number: int) -> str:
    """Return the name of a point's object."""
    return f"{POINTS}/{number:012}"


class Piece(NamedTuple):
    """The committed batches of a partition from one offset to another. The first may begin earlier."""

    folder: str
    first: int
    next: int
    records: int
    """The number of records from `first` to before `next`."""
    latest: int
    """The highest timestamp of its batches; 0 if they have none."""
    checksum: str
    size: int
    within: "Piece | None" = None
    """The stored piece that it is a part of, if it is not an object of its own."""

    @property
    def name(self) -> str:
        """The name of its object."""
        return f"{self.folder}/{self.first:019}-{self.next}-{self.records}-{self.latest}-{self.checksum}"

    @classmethod
    def parse(cls, name: str, size: int) -> "Piece | None":
        """Return the piece with this name; None for any other object."""
        if not (match := _PIECE.fullmatch(name)):
            return None
        first, following, records, latest = map(int, match.groups()[1:5])
        return cls(match[1], first, following, records, latest, match[6], size)


@dataclass(frozen=True, slots=True)
class Span:
    """The offsets of one partition that a point has. Within a folder, `start` and `end` never go back."""

    topic: str
    partition: int
    topic_id: str
    since: int
    """The number of the point that was being written when this folder was begun."""
    start: int
    end: int
    """The offset after the last one: the `next` of a piece, or `start`."""
    epoch: int = -1
    """The leader epoch of the last batch."""
    complete_at: int = 0
    """The time up to which the partition is saved."""
    begun_at: int = 0
    """The time when this folder was begun."""
    notes: Mapping[str, Any] = field(default_factory=dict)
    """What else the writer must know to continue, as JSON."""
    origin: int = 0
    """The `start` in the first point that had this folder. The store sets it."""

    @property
    def folder(self) -> str:
        """The folder of its pieces, in lower case because some file systems ignore case."""
        is_plain = _UUID.fullmatch(self.topic_id)
        topic_id = self.topic_id if is_plain else checksum(f"{self.topic}/{self.topic_id}".encode())
        return f"{RECORDS}/{self.topic.lower()}/{topic_id}/{self.partition}-{self.since}"


def since_of(folder: str) -> int:
    """Return the `since` of the spans in a folder."""
    return int(folder.rpartition("-")[2])


@dataclass(frozen=True, slots=True)
class Gap:
    """Offsets of a partition that the backup lacks."""

    topic: str
    partition: int
    first: int
    next: int
    reason: str = "Kafka deleted them before they were read"
    point: int = 0
    """The number of the point that noted it. The store sets it, and `time`."""
    time: int = 0

    def __str__(self) -> str:
        """Return the gap as a sentence."""
        return f"{self.topic}-{self.partition} lacks offsets {self.first} to {self.next - 1}: {self.reason}"


@dataclass(frozen=True, slots=True)
class Point:
    """A restore point: the content of a platform at one time."""

    number: int
    """Counts from 1."""
    time: int
    spans: Sequence[Span] = ()
    groups: Mapping[str, Any] = field(default_factory=dict)
    """``[topic, partition, offset]`` rows by group, as in an archive."""
    replays: Sequence[Any] = ()
    """The rows of the replay ledger, as in an archive."""
    documents: Mapping[str, str] = field(default_factory=dict)
    """The names of documents by their kind: topics, quotas, schemas, deleted, secrets."""
    gaps: Sequence[Gap] = ()
    """The writer gives the new ones; the store adds those of earlier points that are still kept."""
    pending: Sequence[Span] = ()
    """Folders that are being filled for a later point. They are kept, but not restored."""
    notes: Mapping[str, Any] = field(default_factory=dict)
    """What the writer must know to continue, as JSON."""
    cluster_id: str = ""
    schemas_at: int = 0
    """The time when the schemas were read."""
    former_spans: Sequence[tuple[int, Span]] = ()
    """Folders that only earlier points have, each with the last such point's number. The store sets it."""
    former_documents: Mapping[str, int] = field(default_factory=dict)
    """The same for documents."""

    @property
    def saved_at(self) -> int:
        """The time from which the backup's age counts; for a partition never saved, its first round."""
        return min((span.complete_at or span.begun_at for span in self.spans), default=self.time)

    @property
    def history(self) -> Sequence[HistoryStore]:
        """The stores in which recoveries have left older messages behind."""
        return history.read(self.notes.get(Notes.HISTORY))

    @property
    def share_groups(self) -> ShareGroups | None:
        """The share groups; None in a point of an earlier release, which did not save them."""
        return self.notes.get(Notes.SHARE_GROUPS)

    @property
    def offsets(self) -> dict[str, Any]:
        """The rows of `groups`, and the start offsets of share groups in the same form."""
        return {**self.groups, **share_groups.offsets(self.share_groups)}

    @property
    def damage(self) -> list[Damage]:
        """What the service knew to be damaged when it wrote this point."""
        return [Damage(**members) for members in self.notes.get(Notes.DAMAGE, ())]


def follow(previous: Point | None, point: Point, oldest: int) -> Point:
    """Validate the point, and add the gaps, folders and documents of points `oldest` to `previous`."""
    previous = previous or Point(0, 0)
    if point.number != previous.number + 1:
        raise ValueError(f"restore point {point.number} cannot follow restore point {previous.number}")
    before = {span.folder: span for span in previous.spans}
    pending = {span.folder for span in previous.pending}
    for span in (*point.spans, *point.pending):
        earlier = before.get(span.folder)
        if span.start > span.end or (earlier and (span.start < earlier.start or span.end < earlier.end)):
            raise ValueError(f"the offsets of {span.folder} go back: begin a new folder")
        if not (earlier or span.folder in pending or span.since == point.number):
            raise ValueError(f"{span.folder} is new, so its `since` must be {point.number}")
    for name in {*point.documents.values()} - {*previous.documents.values()}:
        if not name.startswith(f"{DOCUMENTS}/{point.number}-"):
            raise ValueError(f"{name} was not added for restore point {point.number}")
    spans = []
    for span in point.spans:
        earlier = before.pop(span.folder, None)
        spans.append(replace(span, origin=earlier.origin if earlier else span.start))
    former_spans = [*previous.former_spans, *((previous.number, span) for span in before.values())]
    replaced = {*previous.documents.values()} - {*point.documents.values()}
    former_documents = {**previous.former_documents, **dict.fromkeys(replaced, previous.number)}
    new_gaps = [replace(gap, point=point.number, time=point.time) for gap in point.gaps if not gap.point]
    return replace(
        point,
        spans=tuple(spans),
        pending=tuple(point.pending),
        gaps=_merged(gap for gap in (*previous.gaps, *new_gaps) if gap.point >= oldest),
        former_spans=tuple((last, span) for last, span in former_spans if last >= oldest),
        former_documents={name: last for name, last in former_documents.items() if last >= oldest},
    )


def _merged(gaps: Iterable[Gap]) -> tuple[Gap, ...]:
    """Return the gaps. If a partition has more than MOST_GAPS, its oldest ones are merged."""
    by_partition: dict[tuple[str, int], list[Gap]] = {}
    for gap in gaps:
        noted = by_partition.setdefault((gap.topic, gap.partition), [])
        noted.append(gap)
        if len(noted) > MOST_GAPS:
            first = min(noted[0].first, noted[1].first)
            following = max(noted[0].next, noted[1].next)
            reason = "several gaps, with saved records between them"
            noted[:2] = [replace(noted[1], first=first, next=following, reason=reason)]
    return tuple(gap for noted in by_partition.values() for gap in noted)


def needs(oldest: Point, newest: Point) -> tuple[dict[str, Span], set[str]]:
    """Return the offsets by folder, and the documents, that the points from `oldest` to `newest` need."""
    starts = {span.folder: span.start for span in oldest.spans}
    spans = [*(span for last, span in newest.former_spans if last >= oldest.number), *newest.spans]
    documents = {name for name, last in newest.former_documents.items() if last >= oldest.number}
    return (
        {span.folder: replace(span, start=starts.get(span.folder, span.origin)) for span in spans},
        documents | {*newest.documents.values()},
    )


def cover(pieces: Iterable[Piece], start: int, end: int) -> tuple[list[Piece], list[tuple[int, int]]]:
    """Return the fewest pieces that lead from `start` to `end`, and the ranges that no piece has."""
    waiting = sorted((piece for piece in pieces if piece.next > start), key=lambda piece: -piece.first)
    chain = []
    holes = []
    at = start
    while at < end:
        best = None
        while waiting and waiting[-1].first <= at:
            piece = waiting.pop()
            if piece.next > (best.next if best else at):
                best = piece
        if best:
            chain.append(best)
        else:
            holes.append((at, min(waiting[-1].first, end) if waiting else end))
        at = best.next if best else holes[-1][1]
    return chain, holes


def pack(content: Any) -> bytes:
    """Return JSON in gzip, which has a checksum of its own."""
    return gzip.compress(json.dumps(content, separators=(",", ":")).encode(), compresslevel=6, mtime=0)


def unpack(data: bytes) -> Any:
    """Return what `pack` was given."""
    return json.loads(gzip.decompress(data))


def encode(point: Point) -> bytes:
    """Return the content of a point's object."""
    rows = {
        "spans": [_members(span) for span in point.spans],
        "pending": [_members(span) for span in point.pending],
        "gaps": [_members(gap) for gap in point.gaps],
        "former_spans": [[last, _members(span)] for last, span in point.former_spans],
    }
    return pack({"format": FORMAT, **_members(point), **rows})


def decode(data: bytes) -> Point:
    """Return the point in an object."""
    content = unpack(data)
    if (version := content["format"]) > FORMAT:
        raise LaterFormatError(version)
    rows: dict[str, Any] = {
        "spans": tuple(Span(**span) for span in content["spans"]),
        "pending": tuple(Span(**span) for span in content["pending"]),
        "gaps": tuple(Gap(**gap) for gap in content["gaps"]),
        "former_spans": tuple((last, Span(**span)) for last, span in content["former_spans"]),
    }
    return Point(**{member.name: content[member.name] for member in fields(Point)} | rows)


def _members(value: Point | Span | Gap) -> dict[str, Any]:
    return {name: getattr(value, name) for name in value.__slots__}
