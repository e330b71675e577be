"""Generates Avro data with each type's edge values, and decodes it. Shares no code with the platform."""

import io
import json
import math
import struct
from functools import lru_cache

from tests.schema_cases.schemas import PRIMITIVES

INTS = (0, 1, -1, 63, 64, -65, 2**24 + 1, 2**31 - 1, -(2**31))
LONGS = (
    *(*INTS, 2**31, 2**52, -(2**52) - 1, -5000000000000001, 2**53 - 1, 2**53, 2**53 + 1),
    *(-(2**53) + 1, -(2**53), -(2**53) - 1, 2**60 + 2**36 + 1, 2**63 - 1, -(2**63)),
)
DAY = 86400
YEAR_1 = -62135596800
YEAR_10000 = 253402300800
"""In seconds. Python's dates end at these years, JavaScript's at 100 million days."""
FLOATS = (0.0, -0.0, 1.0, 21.5, 0.1, -1e-45, 3.4028234663852886e38, math.inf, -math.inf, math.nan)
DOUBLES = (*FLOATS, 5e-324, 1.7976931348623157e308, 2.0**53, 1e21, 1e39)
TEXTS = (
    *("", "a", "007", "12.34", "NaN", "null", "A", "é€😀", "\0", "\ufeffmark", "a\r\nb\u2028"),
    *('"\\', "<b>&", "2026-01-31", "x" * 130),
)
BYTES = (b"", b"\0", b"\xff", b"5", b"12.34", b"\x80a\0", "é".encode(), b"\0\0\0\0\1", b"y" * 70)
UUIDS = (
    *("123e4567-e89b-12d3-a456-426614174000", "ABCDEF00-0000-0000-0000-00000000000A"),
    *("00000000-0000-0000-0000-000000000000", "123e4567e89b12d3a456426614174000", "1-1-1-1-1", "", "none"),
)
KEYS = ("", "a", "x", "é😀", "__proto__", "constructor", "1", "string", "lab.T2", "T2")


@lru_cache(maxsize=64)
def parsed(text):
    """A schema in which each type is a list or a dict, and names are replaced by their definitions."""
    named = {}

    def link(type_, space):
        if isinstance(type_, list):
            return [link(branch, space) for branch in type_]
        if isinstance(type_, str):
            full = type_ if "." in type_ or not space else f"{space}.{type_}"
            return {"type": type_} if type_ in PRIMITIVES else named.get(full) or named[type_]
        if "name" in type_:
            own, _, short = type_["name"].rpartition(".")
            space = own or type_.get("namespace", space)
            named[f"{space}.{short}".lstrip(".")] = type_
        for part in type_.get("fields", ()):
            part["type"] = link(part["type"], space)
        for inner in type_.keys() & {"items", "values"}:
            type_[inner] = link(type_[inner], space)
        return type_

    return link(json.loads(text), "")


def is_decimal(type_):
    """Whether the type is a decimal that is valid by the specification."""
    precision = type_.get("precision")
    scale = type_.get("scale", 0)
    return (
        type_.get("logicalType") == "decimal"
        and type_["type"] in {"bytes", "fixed"}
        and type(precision) is type(scale) is int
        and 0 <= scale <= precision > 0
        and ("size" not in type_ or 10**precision <= 2 ** (8 * type_["size"] - 1))
    )


def varint(number):
    rest = (number << 1) ^ (number >> 63)
    out = bytearray()
    while rest > 127:
        out.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*out, rest])


def _sized(data):
    return varint(len(data)) + data


def _integers(type_):
    logical = type_.get("logicalType", "")
    end = 2**31 if type_["type"] == "int" else 2**63
    per_second = {"millis": 10**3, "micros": 10**6, "nanos": 10**9}.get(logical.rpartition("-")[2], 0)
    edges = [edge * per_second for edge in (YEAR_1, YEAR_10000, DAY, 10**8 * DAY, 1_767_268_800)]
    edges += [YEAR_1 // DAY, YEAR_10000 // DAY, 10**8, 20_000] * (logical == "date")
    near = [edge + step for edge in edges if edge for step in (-1, 0, 1)]
    return [number for number in (*LONGS, *near, *near) if -end <= number < end]


def drawn(random, type_, depth=5):
    """Random Avro data of a parsed type. Past `depth`, collections are empty and unions prefer null."""
    if isinstance(type_, list):
        nulls = [number for number, branch in enumerate(type_) if branch["type"] == "null"]
        number = nulls[0] if nulls and depth <= 0 else random.randrange(len(type_))
        return varint(number) + drawn(random, type_[number], depth)
    if "fields" in type_:
        return b"".join(drawn(random, field["type"], depth - 1) for field in type_["fields"])
    count = random.choice((0, 1, 3)) if depth > 0 else 0
    if "items" in type_:
        items = [drawn(random, type_["items"], depth - 1) for _ in range(count)]
    elif "values" in type_:
        keys = random.sample(KEYS, count)
        items = [_sized(key.encode()) + drawn(random, type_["values"], depth - 1) for key in keys]
    else:
        return _scalar(random, type_)
    return (varint(count) + b"".join(items) if count else b"") + b"\0"


def _scalar(random, type_):
    kind = type_["type"]
    if is_decimal(type_):
        largest = 10 ** type_["precision"] - 1
        number = random.choice((0, 1, -1, largest, -largest, min(53, largest), random.randint(0, largest)))
        size = type_.get("size", (number if number >= 0 else ~number).bit_length() // 8 + 1)
        data = number.to_bytes(size, "big", signed=True)
        return data if kind == "fixed" else _sized(data)
    return {
        "null": lambda: b"",
        "boolean": lambda: random.choice((b"\0", b"\1")),
        "int": lambda: varint(random.choice(_integers(type_))),
        "long": lambda: varint(random.choice(_integers(type_))),
        "float": lambda: struct.pack("<f", random.choice(FLOATS)),
        "double": lambda: struct.pack("<d", random.choice(DOUBLES)),
        "string": lambda: _sized(
            random.choice(UUIDS if type_.get("logicalType") == "uuid" else TEXTS).encode()
        ),
        "bytes": lambda: _sized(random.choice(BYTES)),
        "fixed": lambda: random.choice((b"\0", b"\xff", b"7")) * type_["size"],
        "enum": lambda: varint(random.randrange(len(type_["symbols"]))),
    }[kind]()


def _number(stream):
    rest = shift = 0
    while (byte := stream.read(1)[0]) > 127:
        rest |= (byte & 127) << shift
        shift += 7
    rest |= byte << shift
    return (rest >> 1) ^ -(rest & 1)


def _read(stream, type_, leaf, on_record=lambda _: None):
    if isinstance(type_, list):
        return _read(stream, type_[_number(stream)], leaf, on_record)
    if "fields" in type_:
        on_record(type_["name"])
        return {field["name"]: _read(stream, field["type"], leaf, on_record) for field in type_["fields"]}
    if type_["type"] in {"array", "map"}:
        items = []
        while count := _number(stream):
            if count < 0:
                _number(stream)
            for _ in range(abs(count)):
                key = stream.read(_number(stream)).decode() if "values" in type_ else None
                items.append(
                    (key, _read(stream, type_["items" if key is None else "values"], leaf, on_record))
                )
        return dict(items) if "values" in type_ else [item for _, item in items]
    value = {
        "null": lambda: None,
        "boolean": lambda: stream.read(1) == b"\1",
        "int": lambda: _number(stream),
        "long": lambda: _number(stream),
        "float": lambda: struct.unpack("<f", stream.read(4))[0],
        "double": lambda: struct.unpack("<d", stream.read(8))[0],
        "string": lambda: stream.read(_number(stream)).decode(errors="replace"),
        "bytes": lambda: stream.read(_number(stream)),
        "fixed": lambda: stream.read(type_["size"]),
        "enum": lambda: type_["symbols"][_number(stream)],
    }[type_["type"]]()
    return leaf(type_, value)


def plain(schema, data, leaf=lambda _, value: value):
    """Decodes data to its underlying types; `leaf(type, value)` may convert each scalar."""
    stream = io.BytesIO(data)
    value = _read(stream, parsed(schema), leaf)
    assert not stream.read(), "bytes follow the value"
    return value


def record_names(schema, data):
    """The name of each record in the data. It shows which of a union's records a value is."""
    names = []
    _read(io.BytesIO(data), parsed(schema), lambda _, value: value, names.append)
    return sorted(names)


def decimal_text(type_, data):
    number = int.from_bytes(data, "big", signed=True)
    scale = type_.get("scale", 0)
    digits = str(abs(number)).rjust(scale + 1, "0")
    return "-" * (number < 0) + (f"{digits[:-scale]}.{digits[-scale:]}" if scale else digits)


def _as_json(type_, value):
    if isinstance(value, bytes):
        return decimal_text(type_, value) if is_decimal(type_) else value.decode("latin-1")
    if isinstance(value, float) and not math.isfinite(value):
        return json.dumps(value)
    return value


def shown(schema, data):
    """The value as JSON shows it: bytes, decimals, NaN and the infinities are text."""
    return plain(schema, data, _as_json)


def _comparable(type_, value):
    if isinstance(value, bool) or (isinstance(value, float) and (math.isnan(value) or repr(value) == "-0.0")):
        return (repr(value),)
    return value


def alike(schema, data, other):
    """Whether two encodings hold the same value, in any order of maps and any branch of unions."""
    return data == other or plain(schema, data, _comparable) == plain(schema, other, _comparable)
