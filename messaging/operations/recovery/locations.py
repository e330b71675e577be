"""Chooses where a recovered platform's backup goes, and finds the backups of earlier recoveries."""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import count, takewhile
from pathlib import Path

from messaging.admin import formats
from messaging.backup.store import AwayError, Point, Store, StoreError
from messaging.backup.store.location import S3
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.errors import CommandError
from messaging.stack import Stack

_INSIDE = "recovered"
"""The name of a location inside the old one, where there is no room beside it."""


def configured(stack: Stack) -> str:
    """Return the stack's ``backup.to``; empty if it has none."""
    return str(stack.section("backup").get("to") or "").rstrip("/")


def choose(stack: Stack, old: Store, given: str = "") -> str:
    """Return a location without points for the new backup; empty if the stack has no backup."""
    current = configured(stack)
    if given := given.rstrip("/"):
        if not current:
            raise CommandError(f"--to is given, but {stack.file.name} has no messaging:backup. Set that up")
        if not given.startswith(S3 if current.startswith(S3) else "/"):
            raise CommandError(
                f"--to is {given}. It must be of the same kind as backup.to, which is {current}"
            )
        if _has_points(old, given):
            raise CommandError(f"--to is {given}, which has a backup already. Choose another location")
        return given
    # A folder that this machine cannot read may be the old store, under the name that its host has for it.
    if not current or _has_points(old, current) is False:
        return current
    is_whole = "/" not in current.removeprefix(S3) or Path(current).is_mount()
    beside = next(to for to in _following(current) if not _has_points(old, to))
    if not is_whole and not _is_denied(old, beside):
        return beside
    return next(to for to in _inside(current) if not _has_points(old, to))


def refuse_outdated(stack: Stack, old: Store, newest: Point) -> None:
    """Raise an error if a later backup of the same platform lies where a recovery would have put it."""
    bases = dict.fromkeys(filter(None, (old.location.to.rstrip("/"), configured(stack))))
    candidates = [
        *bases,
        *(
            to
            for base in bases
            for names in (_following(base), _inside(base))
            for to in takewhile(lambda to: _has_points(old, to), names)
        ),
    ]
    later = {}
    for to in candidates:
        with suppress(StoreError):
            point = _open(old, to).newest()
            if (
                point
                and are_of_one_platform(point.cluster_id, newest.cluster_id)
                and point.time > newest.time
            ):
                later[point.time] = to
    if later:
        raise CommandError(
            f"nothing was changed: {later[max(later)]} has a later backup of this platform, up to "
            f"{formats.iso(max(later))}. Name that location. To use {old.location.to} anyway, add "
            f"--at @{formats.iso(newest.time)}"
        )


def _following(location: str) -> Iterator[str]:
    """Yield names beside a location: ``prod-2`` after ``prod``, and ``prod-3`` after that."""
    numbered = re.fullmatch(r"(.*[^/])-([1-9]\d?)", location)
    base, last = (numbered[1], int(numbered[2])) if numbered else (location, 1)
    return (f"{base}-{number}" for number in count(last + 1))


def _inside(location: str) -> Iterator[str]:
    yield f"{location}/{_INSIDE}"
    yield from _following(f"{location}/{_INSIDE}")


def _open(old: Store, to: str) -> Store:
    return Store.open(replace(old.location, to=to), seconds=1)


def _has_points(old: Store, to: str) -> bool | None:
    """None if this machine cannot read it. The service checks again, and never writes to another's store."""
    with suppress(StoreError):
        return to == old.location.to.rstrip("/") or bool(_open(old, to).numbers())
    return None


def _is_denied(old: Store, to: str) -> bool:
    """Whether the keys reach only the old prefix of their bucket."""
    try:
        _open(old, to).numbers()
    except StoreError as error:
        return to.startswith(S3) and old.location.is_s3 and not isinstance(error, AwayError)
    return False
