"""Chooses identifiers. They have only ASCII letters, digits and `_`, whatever a schema calls a type. Pure.

If two things want one name, neither gets it. So a new stream can make a program fail its type check, but
never gives one of its imports another meaning.
"""

import re
import unicodedata
import zlib
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from messaging.codegen.model import Declaration, Reference

INPUT = "Input"
"""Ends the name of a type for writers."""
_RESERVED = frozenset(
    (
        *("None", "True", "False", "StreamHandle"),
        *("Any", "Literal", "Mapping", "Never", "NotRequired", "ReadOnly", "Sequence", "TypedDict"),
        *("Decimal", "UUID"),
        *("Buffer", "Date", "Object", "Uint8Array"),
    )
)
"""What the printers use, in either language, so that a type has one name in both."""


def of_streams(streams: Iterable[str]) -> dict[str, str]:
    """The name of each stream's handle, such as `SENSOR_DATA`."""
    wishes = {}
    for stream in streams:
        name = "_".join(_words(stream)).upper()
        name = name if name[:1].isalpha() else f"STREAM_{name}"
        wishes[stream] = [name, f"{name}_{zlib.crc32(stream.encode()):08X}"]
    return _assigned(wishes, {*_RESERVED}, ("",))


def of_types(declarations: Mapping[Reference, Declaration], handles: Iterable[str]) -> dict[Reference, str]:
    """The name of each type: its own, else with its namespace, else with its stream."""
    wishes = {}
    for reference, declaration in declarations.items():
        stream = reference.subject.removesuffix("-value")
        scopes = ("", declaration.namespace, stream, f"{stream} {declaration.namespace}")
        wishes[reference] = [_type_name(f"{scope} {declaration.name}") for scope in scopes]
    return _assigned(wishes, {*_RESERVED, *handles}, ("", INPUT))


def _assigned[Key](
    wishes: Mapping[Key, list[str]], taken: set[str], endings: Sequence[str]
) -> dict[Key, str]:
    """Grants each its first wish that nobody else has, or else its last with a number."""
    names: dict[Key, str] = {}
    for wished in zip(*wishes.values(), strict=True):
        unnamed = {key: name for key, name in zip(wishes, wished, strict=True) if key not in names}
        claims = Counter(name + ending for name in unnamed.values() for ending in endings)
        free = {name for name, count in claims.items() if count == 1} - taken
        names |= {key: name for key, name in unnamed.items() if {name + end for end in endings} <= free}
        taken |= claims.keys()
    numbers: Counter[str] = Counter()
    for key, (*_, last) in wishes.items():
        while key not in names:
            numbers[last] += 1
            name = f"{last}{numbers[last]}"
            if taken.isdisjoint(name + ending for ending in endings):
                names[key] = name
                taken.update(name + ending for ending in endings)
    return names


def _type_name(text: str) -> str:
    name = "".join(word[0].upper() + word[1:] for word in _words(text))
    return name if name[:1].isalpha() else f"Type{name}"


def _words(text: str) -> list[str]:
    letters = (letter for letter in unicodedata.normalize("NFKD", text) if not unicodedata.combining(letter))
    return re.findall(r"[A-Za-z0-9]+", "".join(letters))
