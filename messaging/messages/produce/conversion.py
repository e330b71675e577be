"""Encodes a copied key or value with another schema, without changing its meaning. Pure.

Add no conversions. This module guesses which type of one schema stands for which of another, and a wrong
guess changes data in silence. Refuse any new doubtful case.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any
from uuid import UUID

from messaging.admin import record
from messaging.admin.json_text import payload_json
from messaging.errors import ResolutionError
from messaging.languages.avro.language import AvroCoder
from messaging.languages.interface import AVRO, JSON, PROTOBUF
from messaging.registry.wire import HEADER, Coder, WireError


@dataclass(frozen=True, kw_only=True)
class Copy:
    """A key or value of a saved record."""

    value: Any
    """Its readable form, as JSON."""
    data: bytes | None = None
    schema: Coder | None = None
    """The schema of `data`; None if this registry does not have it under the record's id."""


def converted(copy: Copy, target: Coder, *, is_key: bool) -> bytes:
    """Encode a copy with the target's schema; raise a WireError if its meaning would change."""
    if copy.data:
        # The same data keeps what JSON does not show: a union's branch, unknown fields, a key's spelling.
        relabelled = target.id.to_bytes(HEADER, "big") + copy.data[HEADER:]
        with suppress(WireError, ResolutionError):
            if _says_the_same(copy, copy.data, relabelled, target):
                return relabelled
    if is_key and not target.is_canonical:
        raise WireError(
            "its schema language can encode the same key as different bytes, so one key could go to "
            "several partitions"
        )
    if copy.data and copy.schema:
        return _reencoded(copy.data, copy.schema, target, is_key=is_key)
    data = _from_json(copy.value, target)
    if copy.data:
        part = "key" if is_key else "value"
        raise WireError(f"{part} and {part}Base64 have different contents: remove {part}Base64")
    return data


def _reencoded(data: bytes, source: Coder, target: Coder, *, is_key: bool) -> bytes:
    """Encode the decoded values, because each language has its own JSON for bytes, times and long numbers."""
    value = source.read(data)
    saved = as_json(source.read(data, logical=False))
    if isinstance(source, AvroCoder) and isinstance(target, AvroCoder):
        encoded = target.write_copy(data, source)
        if is_key:
            _refuse_text_as_number(value, target.read(encoded))
    elif source.kind == JSON:
        encoded = _from_json(saved, target)
    else:
        try:
            if source.kind == PROTOBUF:
                _refuse_nanoseconds(value, saved, source, data)
            encoded = target.write(_with_uuid_spellings(source.read(data), saved))
        except WireError:
            if target.kind == AVRO:  # it would take the number of a time in any unit
                raise
            encoded = _from_json(saved, target)  # for types that the target's language lacks
    _refuse_changes(value, target.read(encoded))
    return encoded


def _with_uuid_spellings(value: Any, saved: Any) -> Any:
    """Replace each UUID by its saved text, in place: a key in capitals or without hyphens is another key."""
    if isinstance(value, UUID):
        return saved
    if isinstance(value, dict) and isinstance(saved, dict):
        for name in value.keys() & saved.keys():
            value[name] = _with_uuid_spellings(value[name], saved[name])
    elif isinstance(value, list) and isinstance(saved, list):
        value[:] = map(_with_uuid_spellings, value, saved)
    return value


def _refuse_nanoseconds(value: Any, saved: Any, source: Coder, data: bytes) -> None:
    """Raise a WireError if decoding a Protobuf message loses nanoseconds: a datetime has microseconds."""
    name = source.message_in(data)
    writer = source.for_message(name) if name else source
    if not is_same_json(saved, source.read(writer.write(value), logical=False)):
        raise WireError("a time would lose its nanoseconds")


def _from_json(value: Any, target: Coder) -> bytes:
    data = target.write_saved(value)
    _refuse_changes(value, as_json(target.read(data, logical=False)))
    return data


def is_same_json(first: Any, second: Any) -> bool:
    """Return whether two readable values are equal as JSON."""
    return bool(as_json(first) == as_json(second))


def as_json(value: Any) -> Any:
    """Return a decoded value as a saved record has it."""
    return record.parse_json(payload_json(value))


def _says_the_same(copy: Copy, data: bytes, relabelled: bytes, target: Coder) -> bool:
    value = target.read(relabelled, target)
    if target.kind == JSON:  # JSON means the same under any schema
        return is_same_json(copy.value, value)
    if copy.schema and repr(copy.schema.read(data)) == repr(value):
        if isinstance(copy.schema, AvroCoder) and isinstance(target, AvroCoder):
            return target.reads_alike(data, copy.schema)  # `repr` shows neither branches nor units
        return True
    if target.kind == PROTOBUF:  # it shows defaults for fields that the data lacks, and hides unknown ones
        encoded = target.write_saved(copy.value)
        return len(encoded) == len(relabelled) and is_same_json(
            target.read(encoded, logical=False), target.read(relabelled, logical=False)
        )
    return not copy.schema and is_same_json(copy.value, target.read(relabelled, logical=False))


def _refuse_text_as_number(before: Any, after: Any) -> None:
    """Raise a WireError if a key's text has become a number: "7" and "007" would be the same key."""
    for path, old, new in _pairs(before, after):
        if isinstance(old, str) and isinstance(new, Decimal | float):
            raise WireError(f"{path} is text in one schema, and a number in the other")


def _refuse_changes(before: Any, after: Any) -> None:
    """Raise a WireError if a number or a time has lost digits, or if bytes and text are mixed up."""
    for path, old, new in _pairs(before, after):
        if {type(old), type(new)} == {bytes, str}:
            raise WireError(f"{path} is bytes in one schema, and text in the other")
        if _is_rounded(old, new):
            raise WireError(f"{path} would change from {old} to {new}")


def _is_rounded(old: Any, new: Any) -> bool:
    if isinstance(old, str) and isinstance(new, datetime):
        fraction = re.search(r"\.([0-9]+)", old)
        return bool(fraction and fraction[1].rstrip("0") != f"{new.microsecond:06}".rstrip("0"))
    if isinstance(old, Decimal) and isinstance(new, float):
        return old not in {Decimal(new), Decimal(repr(new))}
    if isinstance(old, datetime) and type(new) is date:
        return old.time() != time.min
    if type(old) is type(new) or {type(old), type(new)} == {int, float}:
        # A text may be another spelling of the same time or decimal; NaN differs from itself.
        return not (isinstance(old, str) or old == new or repr(old) == repr(new))
    return False


def _pairs(before: Any, after: Any, path: str = "") -> Iterator[tuple[str, Any, Any]]:
    """Yield each single value that both have at the same place: its path, and its old and new form."""
    if isinstance(before, dict) and isinstance(after, dict):
        for name in before.keys() & after.keys():
            yield from _pairs(before[name], after[name], f"{path}.{name}")
    elif isinstance(before, list) and isinstance(after, list):
        for number, (old, new) in enumerate(zip(before, after, strict=False)):
            yield from _pairs(old, new, f"{path}.{number}")
    else:
        yield path[1:] or "it", before, after
