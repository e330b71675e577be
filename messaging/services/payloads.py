"""Turns the payload of an MQTT message into a record of its stream, or into a dead letter. Pure."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice, product
from typing import Any, NamedTuple

from messaging.documents import load_json
from messaging.languages.interface import Coder, WireError
from messaging.security import own_users
from messaging.streams.dead_letters import MQTT_TOPIC_HEADER
from messaging.streams.mqtt import Pattern

LARGEST_PACKET = 16 * 2**20
"""Bytes of an MQTT packet, which is held in memory as a whole."""
KEPT_BYTES = 500
"""Of a payload past its stream's limit. It fits the smallest limit that a stream may have."""
_WHOLE_NUMBER = re.compile(r"0|-?[1-9][0-9]{0,18}")
_LONGEST_REASON, _LONGEST_TOPIC, _MOST_READINGS = 1000, 500, 16


class Record(NamedTuple):
    """The arguments of `Producer.send_bytes`."""

    topic: str
    value: bytes
    key: bytes
    headers: tuple[tuple[str, bytes], ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class Route:
    """Where the messages of some MQTT topics go."""

    stream: str
    pattern: Pattern
    queue: str
    limit: int
    """The stream's ``max.message.bytes``."""
    has_key_schema: bool = False
    """Whether messages must wait for one: `pulumi up` may register it after the value's."""

    def record(self, topic: str, payload: bytes, of_value: Coder, of_key: Coder | None) -> Record:
        """Returns the record of a message whose topic matches; raises a WireError with the reason."""
        names, levels = self.pattern.names, self.pattern.match(topic) or ()
        if "" in levels:
            raise WireError(f"its topic has no {names[levels.index('')]}")
        try:
            content = load_json(payload.decode("utf-8-sig"))
        except ValueError as error:
            raise WireError(f"it is no JSON in UTF-8: {error}") from None
        if names and not isinstance(content, dict):
            raise WireError("it is no JSON object")
        errors = []
        for reading in _readings(levels):
            try:
                value = _filled(content, dict(zip(names, reading, strict=True)), of_value)
                data = of_value.write_json(value)
                written = of_value.read(data)
                _refuse_other_numbers(written, names, levels)
                return Record(self.stream, data, _key("/".join(levels) or topic, written, of_key))
            except WireError as error:
                errors.append(error)
        raise min(errors, key=lambda error: len(str(error)))

    def dead_letter(self, topic: str, payload: bytes, reason: str, *, is_cut: bool = False) -> Record:
        """Returns the dead letter that keeps a payload, or with `is_cut` its beginning."""
        topic = topic[:_LONGEST_TOPIC]
        if is_cut:
            reason = f"{reason}. Its first {min(KEPT_BYTES, len(payload))} of {len(payload)} bytes are kept"
        headers = {
            MQTT_TOPIC_HEADER: topic,
            "dlq.error.class": "validation_error",
            "dlq.error.message": f"MQTT topic {topic}: {reason[:_LONGEST_REASON]}",
            "dlq.service": own_users.BRIDGE,
        }
        encoded = tuple((name, text.encode(errors="replace")) for name, text in headers.items())
        return Record(self.queue, payload[:KEPT_BYTES] if is_cut else payload, encoded[0][1], encoded)


def _readings(levels: tuple[str, ...]) -> Iterator[tuple[str | int, ...]]:
    """Yields the levels as text, and then with numbers for fields that take no text."""
    yield levels
    choices = ((level, int(level)) if _WHOLE_NUMBER.fullmatch(level) else (level,) for level in levels)
    yield from islice(product(*choices), 1, _MOST_READINGS)


def _filled(content: Any, fields: dict[str, str | int], of_value: Coder) -> Any:
    """Returns the content with the topic's fields, whatever it claims about them."""
    if not fields:
        return content
    return {name: value for name, value in content.items() if of_value.field_of(name) not in fields} | fields


def _refuse_other_numbers(written: Any, names: tuple[str, ...], levels: tuple[str, ...]) -> None:
    """Protobuf reads 07 as 7, which is another device."""
    for name, level in zip(names, levels, strict=True):
        if type(written.get(name)) is int and str(written[name]) != level:
            raise WireError(f"{name} is {level} in its topic, and takes a plain whole number")


def _key(text: str, written: Any, of_key: Coder | None) -> bytes:
    """Returns the key that a producer of the same message would write, so that both get one partition."""
    if of_key is None:
        return text.encode()
    if of_key.fields is None:
        try:
            return of_key.write(text)
        except WireError:
            return of_key.write(int(text) if _WHOLE_NUMBER.fullmatch(text) else text)
    return of_key.write({name: written[name] for name in of_key.fields if name in written})
