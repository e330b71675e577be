"""Writes a value that a producer's version of a schema refuses with another registered version.

A compatible change must not break a build that was written for the version before it. The data decides what
is safe, not the subject's level, which may have changed since: the highest version must read the message.
"""

import threading
from collections.abc import Callable, Mapping
from copy import deepcopy
from functools import reduce
from http import HTTPStatus
from operator import getitem
from typing import Any

from messaging.client import encoding
from messaging.client.errors import InvalidMessage
from messaging.errors import ResolutionError
from messaging.languages.interface import Coder, WireError
from messaging.languages.shape import Path, remove_unknown, unknown_paths
from messaging.registry.client import RegistryError
from messaging.registry.versions import VisibleVersions

FRESH_SECONDS = 1.0
"""For how long a list of versions may refuse an unknown field. A later version may have added it."""
RETRY_SECONDS = 10.0
"""For how long the registry is left alone after it has failed to renew that list."""


class WouldBlock(Exception):
    """The registry must be asked, and this thread may not wait for it."""


class NoVersionFits(Exception):
    """The text is empty, or a sentence on the version that comes nearest."""


class OtherVersions:
    """The versions of a subject beside the one that a producer has started with. Thread-safe."""

    def __init__(
        self,
        visible: VisibleVersions,
        version: int,
        own: Coder,
        clock: Callable[[], float],
        may_wait: Callable[[], bool],
    ) -> None:
        self.version = version
        """The number of the producer's own version."""
        self._visible = visible
        self._own = own
        self._clock = clock
        self._may_wait = may_wait
        self._coders = {version: own} if version == 1 else None
        self._fresh_until = clock() + FRESH_SECONDS
        self._lock = threading.Lock()

    def write(self, value: Any) -> tuple[Coder, bytes]:
        """Encodes a value with the highest version that it fits.

        Raises NoVersionFits or WouldBlock, or a RegistryError if the versions are still unknown.
        """
        coders = self._fetched() if self._coders is None else self._coders
        try:
            return _write(value, self._own, coders)
        except NoVersionFits:
            if self._clock() < self._fresh_until or not _unknown(value, self._own):
                raise
        return _write(value, self._own, self._fetched())

    def _fetched(self) -> dict[int, Coder]:
        if not self._may_wait():
            raise WouldBlock
        with self._lock:
            if self._coders is not None and self._clock() < self._fresh_until:
                return self._coders  # another thread has just asked
            try:
                self._coders = self._visible.fetch(self._own.kind)
                self._fresh_until = self._clock() + FRESH_SECONDS
            except RegistryError as error:
                if self._coders is None and error.status != HTTPStatus.FORBIDDEN:
                    raise
                self._coders = self._coders or {}  # a login may be limited to the newest version
                self._fresh_until = self._clock() + RETRY_SECONDS
            return self._coders


def _write(value: Any, own: Coder, coders: Mapping[int, Coder]) -> tuple[Coder, bytes]:
    if not coders:
        raise NoVersionFits
    highest = coders[max(coders)]
    without_default = set(_unknown(value, own)).intersection(_unknown(value, highest))
    remarks = []
    for number, coder in coders.items():
        lacking = _unknown(value, coder)
        if not without_default.isdisjoint(lacking) or (coder.id == own.id and not lacking):
            continue
        try:
            data = encoding.encode(coder, _without_unknown(value, coder) if lacking else value)
            coder.refuse_unreadable(data, highest)
        except InvalidMessage:
            continue
        except WireError as error:
            remarks.append(f"It fits version {number}, but {error}")
            continue
        lost = _lost(value, _lost(value, lacking, coder, data, highest), coder, data, own)
        if not lost:
            return coder, data
        if coder.id != own.id:
            name = ".".join(map(str, lost[0]))
            remarks.append(f"Version {number} has that, but lacks {name}: no message mixes two versions")
    raise NoVersionFits(*remarks[:1])


def _unknown(value: Any, coder: Coder) -> list[Path]:
    try:
        return [*unknown_paths(value, [coder.shape])]
    except (RecursionError, TypeError, WireError):  # the encoder refuses such a value
        return []


def _without_unknown(value: Any, coder: Coder) -> Any:
    try:
        rest = deepcopy(value)
    except (RecursionError, TypeError):
        return value
    remove_unknown(rest, [coder.shape])
    return rest


def _lost(value: Any, left_out: list[Path], writer: Coder, data: bytes, reader: Coder) -> list[Path]:
    """The members that were left out, except those that a reader gets anyway, as a default or by an alias.

    A handler's value has the fields of its writer and the defaults of its reader, and may be sent on.
    """
    try:
        read = writer.read_whole(data, reader) if left_out else None
    except (WireError, ResolutionError):
        return left_out
    return [path for path in left_out if _at(read, path) != _at(value, path)]


def _at(value: Any, path: Path) -> object:
    try:
        return reduce(getitem, path, value)
    except (LookupError, TypeError):
        return object()
