"""The most common values of each type, which are encoded in place. Pure.

A case appends the value `part` to `out`, and never refuses it. All that no case takes goes to the type's
function, which has the checks.
"""

import struct
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from messaging.languages.avro.fit import python_type
from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.scalars import Encode, varint
from messaging.languages.source import Case, Source

_MOST_BRANCHES = 8
"""In a larger union, only null is encoded in place."""


_NULL = Source("part is None")
_INTEGER = Case(
    Source("type(part) is int and 0 <= part < 8192"),
    Source("""\
if part < 64:
    out.append(part + part)
else:
    out.append(part + part & 127 | 128)
    out.append(part >> 6)"""),
)
_BY_TYPE = {
    "boolean": Case(Source("type(part) is bool"), Source("out.append(part)")),
    "int": _INTEGER,
    "long": _INTEGER,
    "float": Case(
        Source("type(part) is float and -1e38 < part < 1e38"),
        Source("out += $pack(part)", pack=struct.Struct("<f").pack),
    ),
    "double": Case(
        Source("type(part) is float"), Source("out += $pack(part)", pack=struct.Struct("<d").pack)
    ),
    "string": Case(
        Source("type(part) is str and part.isascii() and (size := len(part)) < 64"),
        Source("out.append(size + size)\nout += part.encode()"),
    ),
}
_PLAIN_DICT = Source("type(part) is dict and len(part) != 1")
"""A dict with one member may name its branch."""
_COLLECTIONS = {"record": _PLAIN_DICT, "map": _PLAIN_DICT, "array": Source("type(part) is list")}


def of_scalar(type_: Mapping[str, Any]) -> list[Case]:
    """Returns the case of a type, if it has one."""
    if type_["type"] == "enum":
        numbers = {name: varint(number) for number, name in enumerate(type_["symbols"])}
        condition = Source("type(part) is str and part in $numbers", numbers=numbers)
        return [Case(condition, Source("out += $numbers[part]", numbers=numbers))]
    return [_BY_TYPE[type_["type"]]] if type_["type"] in _BY_TYPE and not logical_type(type_) else []


def of_union(branches: Sequence[Mapping[str, Any]], encoder_of: Callable[[Any], Encode]) -> list[Case]:
    """Returns the cases in which a value's Python type leaves no doubt about its branch."""
    nulls = [number for number, branch in enumerate(branches) if branch["type"] == "null"]
    cases = [Case(_NULL, Source("out += $index", index=varint(number))) for number in nulls[-1:]]
    if len(branches) > _MOST_BRANCHES:
        return cases
    has_choice = len(branches) - len(cases) > 1
    python_types = Counter(map(python_type, branches))
    for number, branch in enumerate(branches):
        index = varint(number)
        kind = branch["type"]
        if kind in _COLLECTIONS:
            if not has_choice:
                encode = _in_branch(index, encoder_of(branch))
                cases.append(Case(_COLLECTIONS[kind], Source("$encode(out, part)", encode=encode)))
        elif not has_choice or (python_types[python_type(branch)] == 1 and kind != "float"):  # it rounds
            cases += [
                Case(condition, Source("out += $index\n$statements", index=index, statements=statements))
                for condition, statements in of_scalar(branch)
            ]
    return cases


def _in_branch(index: bytes, encode_branch: Encode) -> Encode:
    """Takes a frame of the stack as any union does, so that readers can follow what may be written."""

    def encode(out: bytearray, value: Any) -> None:
        out += index
        encode_branch(out, value)

    return encode
