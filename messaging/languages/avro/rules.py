"""The rules of Avro's specification for definitions, unions and defaults. Pure.

Each problem is the end of a sentence that begins with the field or the schema.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from messaging.languages.avro.scalars import INSIDE, name_of
from messaging.texts.text import shown

_SYMBOL = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_ORDERS = ("ascending", "descending", "ignore")


def definition_problems(definition: Mapping[str, Any]) -> Iterator[str]:
    """The problems of a record, an enum or a fixed, without those of its fields."""
    prefix = f"is the {definition['type']} {definition['name']}, which has"
    if not _are_texts(definition.get("aliases", [])):
        yield f"{prefix} the aliases {shown(definition['aliases'])}. They must be a list of names"
    size = definition.get("size")
    symbols = definition.get("symbols")
    if definition["type"] == "fixed" and (type(size) is not int or not 0 <= size < 2**31):
        yield f"{prefix} the size {shown(size)}. It must be a number of bytes"
    fields = definition["fields"] if definition["type"] == "record" else ()
    for name in _repeated(field["name"] for field in fields):
        yield f"{prefix} a field {name} already. Rename one of them"
    if definition["type"] != "enum":
        return
    if not isinstance(symbols, list) or not _are_texts(symbols):
        yield f"{prefix} no list of symbols"
        return
    for symbol in symbols:
        if not _SYMBOL.fullmatch(symbol):
            yield f"{prefix} the symbol {shown(symbol)}. Symbols have letters, digits and _, no digit first"
    for symbol in _repeated(symbols):
        yield f"{prefix} the symbol {symbol} twice"
    if definition.get("default") not in (None, *symbols):
        yield f"{prefix} the default {shown(definition['default'])}. It must be one of its symbols"


def field_problems(field: Mapping[str, Any]) -> Iterator[str]:
    """The problems of a field, without that of its default."""
    if not _are_texts(field.get("aliases", [])):
        yield f"has the aliases {shown(field['aliases'])}. They must be a list of names"
    order = field.get("order")
    if order is not None and str(order).lower() not in _ORDERS:
        yield f"has the order {shown(order)}. It must be {', '.join(_ORDERS)}"
    yield from type_problems(field["type"])


def type_problems(type_: Any) -> Iterator[str]:
    """The problems of the unions in a type."""
    if isinstance(type_, dict) and (inner := INSIDE.get(type_["type"])):
        yield from type_problems(type_[inner])
    if not isinstance(type_, list):
        return
    if any(isinstance(branch, list) for branch in type_):
        yield "has a union directly inside a union. Make one union of them"
        return
    for name in _repeated(map(name_of, type_)):
        yield f"has a union with {name} twice. Remove one: a union may have each type only once"
    for branch in type_:
        yield from type_problems(branch)


def _are_texts(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, str) for item in value)


def _repeated(names: Iterable[str]) -> list[str]:
    return [name for name, count in Counter(names).items() if count > 1]
