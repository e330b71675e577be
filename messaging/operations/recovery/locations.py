"""Chooses where a recovered platform's backup goes, and finds the backups of earlier recoveries."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, replace
from itertools import count, takewhile
from pathlib import Path

from messaging.admin import formats
from messaging.backup.store import AwayError, Location, Point, Store, StoreError, marks
from messaging.backup.store.location import S3
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.errors import CommandError
from messaging.stack import Stack, backup

_INSIDE = "recovered"
"""The name of a location inside the old one, where there is no room beside it."""
_WRITE_SECONDS = 4


def configured(stack: Stack) -> str:
    """Return the stack's ``backup.to``; empty if it has none."""
    return str(stack.section("backup").get("to") or "").rstrip("/")


def choose(stack: Stack, old: Store, given: str = "") -> str:
    """Return a writable location without points for the new backup; empty if the stack has no backup."""
    current = configured(stack)
    if given := given.rstrip("/"):
        if not current:
            raise CommandError(f"--to is given, but {stack.file.name} has no messaging:backup. Set that up")
        if not given.startswith(S3 if current.startswith(S3) else "/"):
            raise CommandError(
                f"--to is {given}. It must be of the same kind as backup.to, which is {current}"
            )
        if given == old.location.to.rstrip("/") or _has_points(_with_own_keys(stack, old), given):
            raise CommandError(f"--to is {given}, which has a backup already. Choose another location")
        return _unless_refused(_with_own_keys(stack, old), given, "--to is")
    if not current:
        return ""
    keys = _with_own_keys(stack, old)
    is_used = current == old.location.to.rstrip("/") or _has_points(keys, current)
    # A folder that this machine cannot read may be the old store, under the name that its host has for it.
    if is_used is False or (is_used is None and current.startswith(S3)):
        return _unless_refused(keys, current, "backup.to is")
    is_whole = "/" not in current.removeprefix(S3) or Path(current).is_mount()
    if not is_whole:
        beside = next(to for to in _following(current) if not _has_points(keys, to))
        if _is_writable(keys, beside):
            return beside
    inside = next(to for to in _inside(current) if not _has_points(keys, to))
    return _unless_refused(keys, inside, "the new backup would go to")


def refuse_outdated(stack: Stack, old: Store, newest: Point) -> None:
    """Raise an error if a later backup of the same platform lies where a recovery would have put it."""
    bases = dict.fromkeys(filter(None, (old.location.to.rstrip("/"), configured(stack))))
    candidates = [
        *bases,
        *(
            to
            for base in bases
            for names in (_following(base), _inside(base))
            for to in takewhile(lambda to: _has_points(old.location, to), names)
        ),
    ]
    later = {}
    for to in candidates:
        with suppress(StoreError):
            candidates += {mark.to for mark in marks.read(_open(old.location, to))} - {"", *candidates}
        with suppress(StoreError):
            point = _open(old.location, to).newest()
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


def _with_own_keys(stack: Stack, old: Store) -> Location:
    """Return endpoint and keys of the new backup service. A store in its bucket was opened with them."""
    own = Location(configured(stack))
    if not own.is_s3 or (old.location.is_s3 and old.location.bucket == own.bucket):
        return old.location
    if access := backup.store_of(stack):
        backup.refuse_plain_http(stack, access.endpoint)
    return Location(**asdict(access)) if access else own


def _open(keys: Location, to: str, seconds: float = 1) -> Store:
    return Store.open(replace(keys, to=to), seconds=seconds)


def _has_points(keys: Location, to: str) -> bool | None:
    """None if this machine cannot read it. The service checks again, and never writes to another's store."""
    with suppress(StoreError):
        return bool(_open(keys, to).numbers())
    return None


def _is_writable(keys: Location, to: str) -> bool:
    """Whether a write to a bucket has worked. A folder that is not on this machine is taken on trust."""
    if not to.startswith(S3):
        return (
            os.access(to, os.F_OK)
            or os.access(Path(to).parent, os.W_OK)
            or not os.access(Path(to).parent, os.F_OK)
        )
    with suppress(StoreError):
        _open(keys, to, _WRITE_SECONDS).check()
        return True
    return False


def _unless_refused(keys: Location, to: str, subject: str) -> str:
    """Return a location, unless its server refuses the service's check, which leaves no object behind."""
    if to.startswith(S3) and keys.access_key:
        try:
            with suppress(AwayError):  # perhaps only the hosts reach it
                _open(keys, to, _WRITE_SECONDS).check()
        except StoreError as error:
            raise CommandError(
                f"nothing was changed: {subject} {to}, but {error}. Or choose another location with --to"
            ) from None
    return to
