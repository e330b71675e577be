"""The steps that decode Avro's scalars, unions, arrays and maps. Pure.

A step is source that reads `value` from `data` at the position `at`, and moves `at` behind it. That may be
past the end of the data.
"""

import struct
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from messaging.errors import ResolutionError
from messaging.languages.avro.matching import Type
from messaging.languages.source import Case, Later, Lines, Source, first_of, function

type Decode = Callable[[bytes, int], tuple[Any, int]]
"""Returns the value at a position, and where it ends."""

_FLOAT_BITS = 24
_MOST_BRANCHES = 4
"""How many branches of a union are decoded in place."""
_ONE_BYTE = tuple((byte >> 1) ^ -(byte & 1) for byte in range(128))
"""The integers that take one byte."""
_LATER_BYTES = tuple(tuple(range(0, 128 << shift, 1 << shift)) * 2 for shift in range(6, 63, 7))
"""What each value of an integer's second to tenth byte adds to it. The first byte has the sign."""
_BLOCKS = """\
def decode(data, at):
    items = $empty
    while True:
        count = data[at]
        if count & 0x81:
            count, at = $block(data, at)
        else:
            count >>= 1
            at += 1
        if not count:
            return items, at
        $check
        $items"""
_EACH = "for _ in range(count):\n    $item"
_AT_ONCE = "items += $unpack($layout % count, data, at)\nat += count * $size"


class Call(Source):
    """A step that calls a function."""

    __slots__ = ("decode", "in_place")

    def __init__(self, decode: Decode, in_place: Source | None = None) -> None:
        """`in_place` has the function's own statements, if the loop of an array or a map may hold them."""
        super().__init__("value, at = $decode(data, at)", decode=decode)
        self.decode = decode
        self.in_place = in_place


class _Union(Later):
    """A step that decodes some branches in place. Its function decodes all, and needs no compiling."""

    __slots__ = ("decode",)

    def __init__(self, decode: Decode, build: Callable[[], Source]) -> None:
        super().__init__(build)
        self.decode = decode


def as_function(step: Source) -> Decode:
    """Returns the function that takes one step."""
    if isinstance(step, Call | _Union):
        return step.decode
    return _SHARED.get(step) or _function(step)


def _function(step: Source) -> Decode:
    return function(lambda: Source("def decode(data, at):\n    $step\n    return value, at", step=step))


def scalar(written: Type, read: Type) -> Source:
    """Decodes a primitive type or a fixed, and promotes it to the reader's."""
    kind = written["type"]
    if kind == "fixed":
        return Source("value = data[at : at + $size]\nat += $size", size=written["size"])
    return _PROMOTED.get((kind, read["type"])) or _PLAIN[kind]


def converted(step: Source, convert: Callable[[Any], Any]) -> Source:
    """Converts the value of a step."""
    if isinstance(step, Call):
        return Call(as_function(Lines([step, Source("value = $convert(value)", convert=convert)])))
    return Source("$step\nvalue = $convert(value)", step=step, convert=convert)


def failing(reason: str) -> Source:
    """Raises: mismatched types fail only the messages that have such a value."""
    return Source("raise $error($reason)", error=ResolutionError, reason=reason)


def union(branches: Sequence[Source]) -> Source:
    """Decodes the number of a union's branch, then the value of that branch."""
    functions = [as_function(branch) for branch in branches]

    def decode(data: bytes, at: int) -> tuple[Any, int]:
        if not data[at] & 0x81 and data[at] >> 1 < len(functions):  # its number takes one byte
            return functions[data[at] >> 1](data, at + 1)
        number, at = _integer(data, at)
        if not 0 <= number < len(functions):
            raise ValueError(f"a union has no branch {number}")
        return functions[number](data, at)

    # A call goes through `decode`, so that each level of a value takes as much stack as in the encoder.
    in_place = {
        number: branch
        for number, branch in enumerate(branches[:_MOST_BRANCHES])
        if not isinstance(branch, Call)
    }

    def source() -> Source:
        cases = [
            Case(Source("branch == $byte", byte=number * 2), Source("at += 1\n$branch", branch=branch))
            for number, branch in in_place.items()
        ]
        return Source("branch = data[at]\n$choice", choice=first_of(cases, Call(decode)))

    return _Union(decode, source) if in_place else Call(decode)


def array(item: Source, *, is_empty: bool) -> Source:
    """Decodes an array. `is_empty` says that its items take no bytes."""
    check = Source("" if is_empty else "if count > len(data) - at:\n    raise EOFError")
    return _blocks(Source("[]"), check, _IN_BULK.get(item) or Source(_EACH, item=array_item(item)))


def array_item(item: Source) -> Source:
    """Decodes an item, and adds it to `items`."""
    return Source("$item\nitems.append(value)", item=_in_loop(item))


def mapping(value: Source) -> Source:
    """Decodes a map."""
    return _blocks(Source("{}"), Source(""), Source(_EACH, item=map_item(_STRING, value)))


def map_item(name: Source, value: Source) -> Source:
    """Decodes a name and its value, and adds them to `items`."""
    return Source("$name\nkey = value\n$value\nitems[key] = value", name=name, value=_in_loop(value))


def enum(written: Type, read: Type) -> Source:
    """Decodes a symbol, or the reader's default for one that it lacks."""
    known = set(read["symbols"])
    symbols = [symbol if symbol in known else read.get("default") for symbol in written["symbols"]]
    readable = {number: symbol for number, symbol in enumerate(symbols) if symbol is not None}

    def refusal(number: int) -> Exception:
        if not 0 <= number < len(symbols):
            return ValueError(f"the enum {written['name']} has no symbol {number}")
        return ResolutionError(f"the enum {read['name']} has no symbol {written['symbols'][number]}")

    template = "$number\nif value not in $symbols:\n    raise $refusal(value)\nvalue = $symbols[value]"
    return Source(template, number=_INTEGER, symbols=readable, refusal=refusal)


def _in_loop(step: Source) -> Source:
    return step.in_place if isinstance(step, Call) and step.in_place else step


def _blocks(empty: Source, check: Source, items: Source) -> Source:
    return Call(function(lambda: Source(_BLOCKS, empty=empty, block=_block, check=check, items=items)))


def _block(data: bytes, at: int) -> tuple[int, int]:
    """The number of items in the next block of an array or a map; a negative one is followed by a size."""
    count, at = _integer(data, at)
    return (count, at) if count >= 0 else (-count, _integer(data, at)[1])


def _integer(data: bytes, at: int) -> tuple[int, int]:
    first = data[at]
    if first < 0x80:  # noqa: PLR2004 - seven bits in each byte, and one that says whether more follow
        return _ONE_BYTE[first], at + 1
    number = (first - 0x80) >> 1
    for worth in _LATER_BYTES:
        at += 1
        byte = data[at]
        number += worth[byte]
        if byte < 0x80:  # noqa: PLR2004
            break
    if byte >= 0x80 or number >= 2**63:  # noqa: PLR2004
        raise ValueError("a number has more than 64 bits")
    return ~number if first & 1 else number, at + 1


def _bytes(data: bytes, at: int) -> tuple[bytes, int]:
    size, at = _integer(data, at)
    if not 0 <= size <= len(data) - at:
        raise EOFError
    return data[at : at + size], at + size


def _floating(layout: str) -> Source:
    unpack = struct.Struct(layout).unpack_from
    return Source("(value,) = $unpack(data, at)\nat += $size", unpack=unpack, size=struct.calcsize(layout))


def _as_float(number: int) -> float:
    """The nearest 32-bit float. Converting through a double would round a long twice."""
    step = 1 << max(abs(number).bit_length() - _FLOAT_BITS, 0)
    steps, rest = divmod(number, step)
    return float((steps + (2 * rest + steps % 2 > step)) * step)


_INTEGER = Source(
    """\
value = data[at]
if value < 128:
    value = $one_byte[value]
    at += 1
elif (second := data[at + 1]) < 128:
    value = $one_byte[value] + $unit[value] * second
    at += 2
elif (third := data[at + 2]) < 128:
    value = $one_byte[value] + $unit[value] * (second - 128 + 128 * third)
    at += 3
else:
    value, at = $integer(data, at)""",
    one_byte=_ONE_BYTE * 2,
    unit=(64, -64) * 128,
    integer=_integer,
)
_BYTES = Source("value, at = $bytes(data, at)", bytes=_bytes)
_STRING = Source(
    """\
size = $sizes[data[at]]
if size < 0:
    $bytes
    value = value.decode()
else:
    start = at + 1
    at = start + size
    value = data[start:at].decode()""",
    sizes=_ONE_BYTE + (-1,) * 128,
    bytes=_BYTES,
)
_PLAIN: Mapping[str, Source] = {
    "null": Source("value = None"),
    "boolean": Source("value = data[at] != 0\nat += 1"),
    "int": _INTEGER,
    "long": _INTEGER,
    "float": _floating("<f"),
    "double": _floating("<d"),
    "bytes": _BYTES,
    "string": _STRING,
}
_PROMOTED: Mapping[tuple[str, str], Source] = {
    **{(kind, "float"): converted(_INTEGER, _as_float) for kind in ("int", "long")},
    **{(kind, "double"): converted(_INTEGER, float) for kind in ("int", "long")},
    ("string", "bytes"): _BYTES,
    ("bytes", "string"): converted(_BYTES, lambda data: data.decode(errors="replace")),
}
_IN_BULK = {
    _PLAIN[kind]: Source(_AT_ONCE, unpack=struct.unpack_from, layout=f"<%d{code}", size=struct.calcsize(code))
    for kind, code in (("float", "f"), ("double", "d"))
}
"""For these items, the step that decodes a whole block of an array."""
_SHARED = {step: _function(step) for step in _PLAIN.values()}
