"""Encodes the defaults of fields as Avro data. Pure.

A default is JSON of the underlying type, whatever the logical type; that of a union belongs to the first
branch that it fits.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from messaging.languages.avro import scalars
from messaging.languages.avro.scalars import MisfitError, definition, varint

LARGEST = 8 * 2**20
"""Size limit of one default, in bytes. Defaults of nested records could expand to any size."""
_JSON: Mapping[str, tuple[type, ...]] = {
    "int": (int,),
    "long": (int,),
    "float": (int, float, str),
    "double": (int, float, str),
    "array": (list,),
    "map": (dict,),
    "record": (dict,),
}
_NOT_FINITE = ("NaN", "Infinity", "-Infinity")


class Defaults:
    """Encodes each default of a schema once."""

    def __init__(self, named: Mapping[str, Any]) -> None:
        """``named`` are the named types by full name."""
        self._named = named
        self._known: dict[int, bytes | None] = {}

    def of(self, field: Mapping[str, Any]) -> bytes | None:
        """The encoded default of a field; None if it has none, or one that does not fit its type."""
        if "default" in field and id(field) not in self._known:
            self._known[id(field)] = None  # a default that holds itself does not fit
            with suppress(MisfitError):
                self._known[id(field)] = self._encoded(field["type"], field["default"])
        return self._known.get(id(field))

    def _encoded(self, type_: Any, value: Any) -> bytes:
        if isinstance(type_, list):
            return self._union(type_, value)
        type_ = definition(type_, self._named)
        kind = type_["type"]
        out = bytearray()
        if type(value) not in _JSON.get(kind, (type(value),)):
            raise MisfitError
        if kind == "record":
            for field in type_["fields"]:
                out += self._field(field, value)
                if len(out) > LARGEST:
                    raise MisfitError
        elif kind in {"array", "map"}:
            out += varint(len(value)) if value else b""
            for item in value:
                if kind == "map":
                    out += self._encoded("string", item)
                out += self._encoded(
                    *((type_["values"], value[item]) if kind == "map" else (type_["items"], item))
                )
                if len(out) > LARGEST:
                    raise MisfitError
            out.append(0)
        elif kind in {"float", "double"} and isinstance(value, str) and value not in _NOT_FINITE:
            raise MisfitError
        else:
            is_binary = kind in {"bytes", "fixed"} and isinstance(value, str)
            scalars.BY_TYPE[kind](type_)(out, value.encode("latin-1", "replace") if is_binary else value)
        return bytes(out)

    def _field(self, field: Mapping[str, Any], values: Mapping[str, Any]) -> bytes:
        default = None if field["name"] in values else self.of(field)
        return self._encoded(field["type"], values.get(field["name"])) if default is None else default

    def _union(self, branches: list[Any], value: Any) -> bytes:
        numbered = list(enumerate(branches))
        if isinstance(value, str):  # "NaN" is text where the union has text
            numbered.sort(key=lambda pair: scalars.name_of(pair[1]) in {"float", "double"})
        for number, branch in numbered:
            with suppress(MisfitError):
                return varint(number) + self._encoded(branch, value)
        raise MisfitError
