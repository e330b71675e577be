"""The Kafka key of a device's message, and of its dead letter. Pure."""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import islice, product
from typing import Any

from messaging.languages import time_limit
from messaging.languages.interface import Coder, WireError
from messaging.streams.devices import reading

_WHOLE_NUMBER = re.compile(r"0|-?[1-9][0-9]{0,18}")
_MOST_READINGS = 16
_LONGEST_BYTES = 2000
"""The limit of a dead letter's key, which shares its queue's spare room with the headers."""
_MOST_SECONDS = 0.5


def readings(levels: tuple[str, ...]) -> Iterator[tuple[str | int, ...]]:
    """Yields the levels as text, and then with numbers for fields that take no text."""
    yield levels
    choices = ((level, int(level)) if _WHOLE_NUMBER.fullmatch(level) else (level,) for level in levels)
    yield from islice(product(*choices), 1, _MOST_READINGS)


def refuse_other_numbers(written: Any, levels: Mapping[str, str]) -> None:
    """Protobuf reads 07 as 7, which is another device."""
    for name, level in levels.items():
        if type(written.get(name)) is int and str(written[name]) != level:
            raise WireError(f"{name} is {level} in its topic, and takes a plain whole number")


def of_message(text: str, written: Any, of_key: Coder | None) -> bytes:
    """Returns the key that a producer of the same message would write, so that both get one partition."""
    if of_key is None:
        return text.encode(errors="replace")
    if of_key.fields is None:
        try:
            return of_key.write(text)
        except WireError:
            return of_key.write(int(text) if _WHOLE_NUMBER.fullmatch(text) else text)
    if not isinstance(written, dict):
        raise WireError("it is not a JSON object")
    return of_key.write({name: written[name] for name in of_key.fields if name in written})


def of_dead_letter(
    text: str, levels: Mapping[str, str], known: Mapping[str, Any], of_key: Coder | None
) -> bytes:
    """Returns the key that the message would have had. `known` has the fields that no level fills.

    If the key's schema refuses it, it is text: JSON of the key's known fields, or else `text`.
    """
    try:
        key = time_limit.within(_MOST_SECONDS, lambda: _nearest(text, levels, known, of_key))
    except Exception:  # noqa: BLE001 - no fault of a key may stop a dead letter
        key = b""
    if 0 < len(key) <= _LONGEST_BYTES:
        return key
    return text.encode(errors="replace")[:_LONGEST_BYTES].decode(errors="ignore").encode()


def fields_in(payload: bytes, names: list[str], of_value: Coder) -> dict[str, Any]:
    """Returns these fields of a payload that is a JSON object."""
    try:
        content = reading.json_of(payload)
    except (WireError, RecursionError):
        return {}
    members = content.items() if isinstance(content, dict) else ()
    fields = {of_value.field_of(name): value for name, value in members if isinstance(value, str | int)}
    return {name: fields[name] for name in names if name in fields}


def _nearest(text: str, levels: Mapping[str, str], known: Mapping[str, Any], of_key: Coder | None) -> bytes:
    if of_key is None or of_key.fields is None:
        return of_message(text, None, of_key)
    names = of_key.fields
    fields = {name: value for name, value in {**known, **levels}.items() if name in names}
    if not fields:
        return b""  # the schema's defaults name no device
    in_key = {name: level for name, level in levels.items() if name in names}
    for typed in readings(tuple(in_key.values())):
        content = fields | dict(zip(in_key, typed, strict=True))
        with suppress(WireError):
            key = of_message(text, content, of_key)
            refuse_other_numbers(of_key.read_fields(key, content, tuple(in_key)), in_key)
            return key
    return json.dumps(fields, ensure_ascii=False).encode()
