"""Walks over the uncompressed records of a batch without building an object for each. Pure.

A record is its length, attributes, timestamp delta and offset delta, and then its body: key, value and
headers. A restore changes only the deltas and schema ids, which is several times faster than parsing and
building each record with kafka-python.
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

Content = bytes | bytearray

ID_HEADERS = ("__key_schema_id", "__value_schema_id")
"""Confluent's headers, with a zero byte and an id, or with a 1 and a GUID that follows from the schema."""
SCHEMA_HEADERS = tuple(
    {name, *(f"apicurio.{side}.{kind}" for kind in ("globalId", "contentId", "contentHash", "artifactId"))}
    for name, side in zip(ID_HEADERS, ("key", "value"), strict=True)
)
_WIRE_HEADER = 5
_MORE = 0x80
"""The bit of a varint's byte that says that another byte follows."""


def bodies(content: Content) -> Iterator[tuple[int, int, Content]]:
    """Yield the offset delta, the timestamp delta and the body of each record."""
    at = 0
    size = len(content)
    while at < size:
        length, at = _varint(content, at)
        end = at + length
        timestamp, at = _varint(content, at + 1)
        offset, at = _varint(content, at)
        yield offset, timestamp, content[at:end]
        at = end


def only_body(content: Content) -> Iterable[tuple[int, int, Content]]:
    """Return what `bodies` yields for one record. Both deltas are usually 0, and need no decoding."""
    at = 0
    while content[at] & _MORE:
        at += 1
    return bodies(content) if content[at + 2] or content[at + 3] else ((0, 0, content[at + 4 :]),)


def framed(offset: int, timestamp: int, body: Content) -> bytes:
    """Return a record with these deltas."""
    deltas = _encoded(timestamp) + _encoded(offset)
    return b"".join((_encoded(1 + len(deltas) + len(body)), b"\0", deltas, body))


def key_of(body: Content) -> bytes:
    """Return a record's key; empty if it has none."""
    length, at = _varint(body, 0)
    return bytes(body[at : at + max(length, 0)])


def with_header(body: Content, name: str, value: bytes) -> Content:
    """Return a record's body with another value for the last header of this name, if it has one."""
    length, at = _varint(body, 0)
    length, at = _varint(body, at + max(length, 0))
    count, at = _varint(body, at + max(length, 0))
    changed = body
    for _ in range(count):
        length, at = _varint(body, at)
        is_wanted = body[at : at + length] == name.encode()
        start = at + length
        length, at = _varint(body, start)
        at += max(length, 0)
        if is_wanted:
            changed = b"".join((body[:start], _encoded(len(value)), value, body[at:]))
    return changed


def has_schema_headers(content: Content) -> bool:
    """Return whether a record may name its schema in a header."""
    return b"_schema_id" in content or b"apicurio." in content


def id_places(content: Content) -> tuple[list[int], list[int]]:
    """Return where the four bytes of each possible schema id are, for keys and for values."""
    keys: list[int] = []
    values: list[int] = []
    has_headers = has_schema_headers(content)
    at = 0
    size = len(content)
    while at < size:
        length, at = _varint(content, at)
        end = at + length
        at += 1
        while content[at] & _MORE:
            at += 1
        at += 1
        while content[at] & _MORE:
            at += 1
        key_length, key = _varint(content, at + 1)
        value_length, value = _varint(content, key + key_length if key_length > 0 else key)
        if has_headers:
            named = _in_headers(content, value + max(value_length, 0))
            key, key_length = named.get(0, (key, key_length))
            value, value_length = named.get(1, (value, value_length))
        if key_length >= _WIRE_HEADER and not content[key]:
            keys.append(key + 1)
        if value_length >= _WIRE_HEADER and not content[value]:
            values.append(value + 1)
        at = end
    return keys, values


def with_new_ids(content: bytes, keys: Mapping[int, int], values: Mapping[int, int]) -> Content:
    """Return the records with new schema ids. `keys` and `values` map old ids to new ones."""
    if not (keys or values):
        return content
    changed = bytearray(content)
    for places, ids in zip(id_places(content), (keys, values), strict=True):
        if not ids:
            continue
        known: dict[bytes, bytes] = {}
        for at in places:
            if (old := content[at : at + 4]) not in known:
                number = int.from_bytes(old, "big")
                known[old] = ids.get(number, number).to_bytes(4, "big")
            changed[at : at + 4] = known[old]
    return changed


def _in_headers(content: Content, at: int) -> dict[int, tuple[int, int]]:
    """Return position and length of each schema id in a record's headers, for key (0) and value (1).

    That key or value has no id itself. A restore cannot change Apicurio's headers, so their length is 0.
    """
    named = {}
    count, at = _varint(content, at)
    for _ in range(count):
        length, at = _varint(content, at)
        name = content[at : at + length].decode(errors="replace")
        length, at = _varint(content, at + length)
        for side, names in enumerate(SCHEMA_HEADERS):
            if name == ID_HEADERS[side]:
                named[side] = (at, length)
            elif name in names:
                named.setdefault(side, (at, 0))
        at += max(length, 0)
    return named


def _varint(content: Content, at: int) -> tuple[int, int]:
    """Return a zigzag varint, and where the next field begins."""
    number = content[at]
    if number & _MORE:
        number = number ^ _MORE
        shift = 7
        while (byte := content[at := at + 1]) & _MORE:
            number |= (byte ^ _MORE) << shift
            shift += 7
        number |= byte << shift
    return (number >> 1) ^ -(number & 1), at + 1


@lru_cache(1 << 16)
def _encoded(number: int) -> bytes:
    rest = (number << 1) ^ (number >> 63)
    encoded = bytearray()
    while rest >= _MORE:
        encoded.append(rest & 0x7F | _MORE)
        rest >>= 7
    return bytes((*encoded, rest))
