"""Reads and writes the points, pieces and documents of a store."""

import secrets
import time
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from messaging.backup.store import layout
from messaging.backup.store.errors import ConflictError, DamagedError, MissingError, StoreError
from messaging.backup.store.layout import Piece, Point, Span
from messaging.backup.store.location import Location
from messaging.backup.store.objects import UNFINISHED, Objects
from messaging.kafka import batches, damage
from messaging.kafka.batch_header import newest_timestamp
from messaging.kafka.damage import DamagedRange, Scan

HOLD_SECONDS = 3 * 24 * 3600
"""How long a restore that does not end keeps its point from expiring."""
_LISTINGS = 3
"""A listing is not atomic: while pieces are joined, it can miss both the old ones and the new one."""


class Store:
    """The backup of one platform. Threads may share it."""

    def __init__(self, objects: Objects) -> None:
        self.objects = objects
        self.location = objects.location
        self._oldest = 0
        """No point has a lower number."""
        self._last_read: tuple[Piece, Scan] | None = None

    @classmethod
    def open(cls, location: Location, *, seconds: float = 20) -> "Store":
        """Return the store without contacting it. Requests wait `seconds` if it is unreachable."""
        return cls(Objects(location, seconds))

    def check(self, *, write: bool = True) -> None:
        """Raise a StoreError unless the store can be listed and, with `write`, is fit for a backup.

        The check leaves no object behind.
        """
        next(self.objects.list(layout.POINTS), None)
        if not write:
            return
        self.objects.keep_private([layout.POINTS, layout.RECORDS, layout.DOCUMENTS, layout.HOLDS])
        probe = f"{UNFINISHED}/{secrets.token_hex(16)}"
        with suppress(ConflictError):  # the request was repeated
            self.objects.put(probe, b"first", create=True)
        with suppress(ConflictError):
            self.objects.put(probe, b"second", create=True)
        content = self.objects.get(probe)
        self.objects.delete([probe])
        if content != b"first":
            raise self.objects.error(
                "ignores create-only writes (If-None-Match), so two platforms could overwrite each "
                "other's restore points: upgrade the server, or use a folder"
            )

    def numbers(self, after: int = 0) -> list[int]:
        """Return the numbers of the points, in order."""
        listing = self.objects.list(layout.POINTS, layout.point_name(after) if after else None)
        numbers = sorted(int(match[1]) for name, _ in listing if (match := layout.POINT.fullmatch(name)))
        if not after:
            self._oldest = numbers[0] if numbers else 0
        return numbers

    def point(self, number: int) -> Point:
        """Return a point by its number."""
        name = layout.point_name(number)
        data = self.objects.get(name)
        try:
            point = layout.decode(data)
        except layout.LaterFormatError as error:
            raise self.objects.error(
                f"has format {error}, and this release reads up to {layout.FORMAT}: use the later release "
                "that wrote it"
            ) from None
        except (ValueError, LookupError, TypeError, OSError, EOFError, zlib.error):
            point = None
        if point is None or point.number != number:
            raise self.objects.error(
                f"has a damaged {name}: delete that object, and the other restore points stay usable",
                DamagedError,
            )
        return point

    def readable(self, numbers: Sequence[int]) -> Iterator[Point]:
        """Yield these points, without those that are damaged or have expired meanwhile."""
        for number in numbers:
            try:
                point = self.point(number)
            except DamagedError:
                continue
            yield point

    def newest(self) -> Point | None:
        """Return the newest point; None if the store has none."""
        for _ in range(_LISTINGS - 1):
            with suppress(MissingError):  # it has expired since the listing
                return self.point(numbers[-1]) if (numbers := self.numbers()) else None
        return self.point(self.numbers()[-1])

    def point_at(self, moment: int | None = None) -> Point:
        """Return the last point at or before a moment in milliseconds; without one, the newest."""
        if moment is None and (newest := self.newest()):
            return newest
        numbers = self.numbers()
        if moment is None or not numbers:
            raise self.objects.error(
                "has no restore point: check the location, or wait for the first backup cycle"
            )
        if best := self.last_where(lambda point: point.time <= moment, numbers):
            return best
        oldest = next(self.readable(numbers), None) or self.point(numbers[0])
        raise self.objects.error(
            f"has no restore point at or before {_utc(moment)}: its oldest is of {_utc(oldest.time + 999)}"
        )

    def last_where(self, condition: Callable[[Point], bool], numbers: Sequence[int] = ()) -> Point | None:
        """Return the last point for which a condition holds. It must hold for all earlier ones, too."""
        numbers = numbers or self.numbers()
        best = None
        low = 0
        high = len(numbers)
        while low < high:
            middle = (low + high) // 2
            point = next(self.readable(numbers[middle:high]), None)
            if point and condition(point):
                best = point
                low = numbers.index(point.number, middle) + 1
            else:
                high = middle
        return best

    def add_point(self, point: Point, previous: Point | None) -> Point:
        """Write the point that follows `previous`, and return it as stored: the next call's `previous`.

        Raises a ConflictError if `previous` is not the store's newest point.
        """
        point = layout.follow(previous, point, self._oldest)
        name = layout.point_name(point.number)
        data = layout.encode(point)
        # Create-only does not protect a number that has expired, or a store that was emptied.
        if previous and not self.objects.has(layout.point_name(previous.number)):
            raise self.objects.error(f"no longer has restore point {previous.number}", ConflictError)
        conflict = self.objects.error(
            "has restore points from another writer: give each platform a location of its own", ConflictError
        )
        if not previous and self.numbers():
            raise conflict
        self._fill_skipped(previous, point)
        try:
            self.objects.put(name, data, create=True)
        except ConflictError:
            if self.objects.get(name) != data:  # equal if the request was repeated
                raise conflict from None
        return point

    def add_document(self, content: Any, previous: Point | None) -> str:
        """Write a JSON document for the next point, unless `previous` has the same. Return its name."""
        data = layout.pack(content)
        checksum = layout.checksum(data)
        if previous:
            for name in previous.documents.values():
                if name.endswith(checksum):
                    return name
        name = f"{layout.DOCUMENTS}/{previous.number + 1 if previous else 1}-{checksum}"
        self.objects.put(name, data)
        return name

    def document(self, name: str) -> Any:
        """Return the content of a document."""
        return layout.unpack(self._verified(name))

    def add_piece(self, folder: str, first: int, following: int, records: int, data: bytes) -> Piece:
        """Write the batches from one offset to before another. Without records, the piece is empty."""
        if following <= first:
            raise ValueError(f"a chunk of {folder} cannot lead from offset {first} to {following}")
        piece = Piece(
            folder, first, following, records, newest_timestamp(data), layout.checksum(data), len(data)
        )
        self.objects.put(piece.name, data)
        return piece

    def stored(self, folder: str = layout.RECORDS, start: int = 0) -> Iterator[Piece]:
        """Yield the pieces below a folder in any order; with `start`, those that begin there or later."""
        for name, size in self.objects.list(folder, f"{folder}/{start:019}" if start else None):
            if piece := Piece.parse(name, size):
                yield piece

    def pieces(self, span: Span) -> list[Piece]:
        """Return pieces that lead exactly from a span's start to its end, each with its number of records.

        Reads only those that reach beyond the span.
        """
        for _ in range(_LISTINGS - 1):
            with suppress(MissingError):
                return self._pieces(span.folder, span.start, span.end)
        return self._pieces(span.folder, span.start, span.end)

    def intact_pieces(self, span: Span) -> tuple[list[Piece], list[tuple[int, int]]]:
        """Return the pieces of a span that can be read, and the ranges of the others. Reads them all."""
        stored = {*self.stored(span.folder), *self.stored(span.folder)} if span.start < span.end else set()
        chain, damaged = layout.cover(stored, span.start, span.end)
        pieces = []
        at = span.start
        for piece in chain:
            first = max(at, piece.first)
            at = min(piece.next, span.end)
            try:
                left_out = _within(self.damaged_batches(piece), first, at)
                edges = [first, *(edge for each in left_out for edge in each[:2] if edge is not None), at]
                parts = zip(edges[::2], edges[1::2], strict=True)
                pieces += [self._part(piece, low, high) for low, high in parts if low < high]
                damaged += zip(edges[1:-1:2], edges[2::2], strict=True)
            except DamagedError:
                damaged.append((first, at))
        return pieces, sorted(damaged)

    def damaged_batches(self, piece: Piece) -> list[DamagedRange]:
        """Return the batches of a stored piece that fail Kafka's checksum, or cannot be decompressed."""
        scan = damage.of_saved(self._content(piece), piece.first, piece.next, unpacks=True)
        self._last_read = piece, scan
        return scan.damaged

    def read(self, piece: Piece) -> bytes:
        """Return the verified batches of a piece, also if it was joined with others since it was listed."""
        if piece.within:
            scan = self._whole(piece.within)
            data = _cut(scan.intact, piece.first, piece.next)
        else:
            scan = damage.of_saved(self._content(piece), piece.first, piece.next)
            data = scan.intact
        if damaged := _within(scan.damaged, piece.first, piece.next):
            _, topic, _, partition = piece.folder.split("/")
            error = DamagedError(
                f"the backup store {self.location} has a damaged batch of {topic}-"
                f"{partition.partition('-')[0]} at {damaged[0].offsets}, in {(piece.within or piece).name}: "
                f"{damaged[0].reason}. It was saved like that, see {damage.RUNBOOK}"
            )
            error.batches = damaged
            raise error
        return data

    @contextmanager
    def hold(self, point: Point) -> Iterator[None]:
        """Keep a point from expiring while it is restored, and for some days if the restore fails.

        With read-only access keys, the point is not held.
        """
        until = int((time.time() + HOLD_SECONDS) * 1000)
        name = f"{layout.HOLDS}/{point.number}-{until}-{secrets.token_hex(4)}"
        with suppress(StoreError):
            self.objects.put(name, b"")
        if not self.objects.has(layout.point_name(point.number)):
            with suppress(StoreError):
                self.objects.delete([name])
            raise self.objects.error(
                f"no longer has restore point {point.number}: it has expired, choose a later one"
            )
        yield
        with suppress(StoreError):
            self.objects.delete([name])

    def _fill_skipped(self, previous: Point | None, point: Point) -> None:
        """Write empty pieces for the offsets between two points, so that a hole is always damage."""
        ends = {span.folder: span.end for span in previous.spans} if previous else {}
        for span in point.spans:
            if span.start > (end := ends.get(span.folder, span.start)):
                for first, following in layout.cover(self.stored(span.folder, end), end, span.start)[1]:
                    self.add_piece(span.folder, first, following, 0, b"")

    def _pieces(self, folder: str, start: int, end: int) -> list[Piece]:
        return [self._part(*part) for part in self._parts(folder, start, end)]

    def _part(self, stored: Piece, first: int, following: int) -> Piece:
        if (first, following) == (stored.first, stored.next):
            return stored
        data = _cut(self._whole(stored).intact, first, following)
        records = sum(batches.count_before(batch, first, following) for batch in batches.split(data))
        checksum = layout.checksum(data)
        return Piece(
            stored.folder, first, following, records, newest_timestamp(data), checksum, len(data), stored
        )

    def _parts(self, folder: str, start: int, end: int) -> Iterator[tuple[Piece, int, int]]:
        """Yield the stored pieces between two offsets, each with the offsets to take from it."""
        known = self._last_read
        if known and known[0].folder == folder and known[0].first <= start < end <= known[0].next:
            yield known[0], start, end
            return
        chain, holes = layout.cover(self.stored(folder) if start < end else (), start, end)
        if holes:
            raise self.objects.error(
                f"lacks offsets {holes[0][0]} to {holes[0][1] - 1} in {folder}: "
                "`messaging backup verify` lists all damage",
                MissingError,
            )
        for piece in chain:
            yield piece, start, min(piece.next, end)
            start = piece.next

    def _whole(self, piece: Piece) -> Scan:
        """Return a piece of which parts are needed, and remember it for the next part."""
        known = self._last_read
        if not known or known[0] != piece:
            known = self._last_read = piece, damage.of_saved(self._content(piece), piece.first, piece.next)
        return known[1]

    def _content(self, piece: Piece) -> bytes:
        """Return the bytes of a stored piece, from the joined one if it is gone."""
        if not piece.size and piece.checksum == layout.checksum(b""):
            return b""
        try:
            return self._verified(piece.name)
        except MissingError:
            for _ in range(_LISTINGS):
                with suppress(MissingError):
                    data = b"".join(
                        _cut(self._joined(stored), first, following)
                        for stored, first, following in self._parts(piece.folder, piece.first, piece.next)
                    )
                    if layout.checksum(data) == piece.checksum:
                        return data
            raise

    def _joined(self, piece: Piece) -> bytes:
        """Return the intact batches of a piece that has replaced others, and remember it."""
        known = self._last_read
        if not known or known[0] != piece:
            known = piece, damage.of_saved(self._verified(piece.name), piece.first, piece.next)
            self._last_read = known
        return known[1].intact

    def _verified(self, name: str) -> bytes:
        data = self.objects.get(name)
        if not name.endswith(layout.checksum(data)):
            raise self.objects.error(f"has a damaged {name}: its checksum differs", DamagedError)
        return data


def _within(ranges: Sequence[DamagedRange], first: int, following: int) -> list[DamagedRange]:
    """Return the parts of damaged ranges that lie from `first` to before `following`."""
    return [
        DamagedRange(low, high, damaged.reason)
        for damaged in ranges
        if (low := max(damaged.first, first)) < (high := min(damaged.next or following, following))
    ]


def _cut(data: bytes, first: int, following: int) -> bytes:
    """Return the batches that have offsets from `first` to before `following`."""
    return b"".join(
        batch.data
        for batch in batches.split(data)
        if batch.head.next_offset > first and batch.head.base_offset < following
    )


def _utc(moment: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment // 1000))
