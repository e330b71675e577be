"""Decodes Avro data exactly, and converts it to a reader's schema by the rules of Java's Avro.

Each pair of types becomes a function once. Fastavro would round decimals, take the first branch of a union
that a value can be promoted to, ignore the reader's logical types, and fail at the year 10000.
"""

import struct
import threading
from collections.abc import Callable, Mapping
from typing import Any

from messaging.errors import ResolutionError
from messaging.languages.avro import logical as avro_logical
from messaging.languages.avro import matching
from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.matching import Type
from messaging.languages.avro.scalars import NAMED, definition, name_of, type_description
from messaging.languages.avro.schema import AvroSchema
from messaging.languages.objects import Record

type Decode = Callable[[bytes, int], tuple[Any, int]]
"""Returns the value at a position, and where it ends. That may be past the end of the data."""

MOST_EMPTY = 100_000
"""How many values that take no bytes a message may have, beyond one for each of its bytes."""
_FLOAT_BITS = 24


class Decoder:
    """Decodes data of a writer's schema into values of a reader's. Thread-safe."""

    def __init__(
        self, writer: AvroSchema, reader: AvroSchema, *, logical: bool, is_whole: bool = False
    ) -> None:
        """Takes schemas with all their types. Unless `logical`, times stay numbers and decimals are text.

        If `is_whole`, records also keep the fields that the reader lacks, or knows only by an alias.
        """
        self._is_whole = is_whole
        self._conversion = avro_logical.to_python if logical else avro_logical.to_json
        self._defaults = Defaults(reader.types)
        self._reader = reader
        self._records: dict[tuple[int, int], Decode] = {}
        self._empty: dict[int, bool] = {}
        self._message = threading.local()
        self._counts_empty = False
        self.has_empty_lists = False
        """Whether an array's items take no bytes, so that a tiny message can claim any number of them."""
        self._has_several_encodings = False
        """Whether a value can be encoded in several ways."""
        self._decode = self._of(writer.type, reader.type, (writer, reader))

    def read(self, data: bytes, start: int) -> tuple[Any, int]:
        """The value at a position and where it ends; corrupt data may raise any exception."""
        if self._counts_empty:
            self._message.empty_left = MOST_EMPTY + len(data)
        value, end = self._decode(data, start)
        if self._has_several_encodings and isinstance(value, dict):
            value = Record(value, branch=getattr(value, "branch", ""), data=data)
        return value, end

    def _of(self, written: Any, read: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Decode:
        writer, reader = schemas
        if isinstance(read, list):
            union = matching.Union(read, reader.types)
            kinds = [branch["type"] for branch in union.branches]
            self._has_several_encodings |= len(kinds) - ("null" in kinds) > 1
            is_named = kinds.count("record") + kinds.count("map") > 1
            branches = [
                self._union_branch(union, definition(branch, writer.types), schemas, is_named=is_named)
                for branch in (written if isinstance(written, list) else [written])
            ]
            return union_of(branches) if isinstance(written, list) else branches[0]
        if isinstance(written, list):
            return union_of([self._of(branch, read, schemas) for branch in written])
        written = definition(written, writer.types)
        read = definition(read, reader.types)
        kind = written["type"]
        if not _matches(written, read):
            return _failing(f"{type_description(written)} cannot be read as {type_description(read)}")
        if kind == "record":
            return self._records.get((id(written), id(read))) or self._record(written, read, schemas)
        if kind == "array":
            item = self._of(written["items"], read["items"], schemas)
            return self._array(item, definition(written["items"], writer.types), writer)
        if kind == "map":
            return _map(self._of(written["values"], read["values"], schemas))
        return _enum(written, read) if kind == "enum" else self._scalar(written, read)

    def _scalar(self, written: Type, read: Type) -> Decode:
        kinds = written["type"], read["type"]
        decode = _fixed(written["size"]) if kinds[0] == "fixed" else _PROMOTED.get(kinds) or _PLAIN[kinds[0]]
        family = avro_logical.family(read)
        self._has_several_encodings |= family in {"decimal", "uuid"}  # leading zeros, capital letters
        # the data keeps its own scale or unit
        convert = self._conversion(written if family == avro_logical.family(written) else read)
        return _converted(decode, convert) if convert else decode

    def _union_branch(
        self,
        union: matching.Union,
        written: Type,
        schemas: tuple[AvroSchema, AvroSchema],
        *,
        is_named: bool,
    ) -> Decode:
        """Decodes into the matching branch. If `is_named`, a record or a map remembers that branch."""
        branch = union.branch(written)
        if branch is None:
            return _failing(f"no branch of the union reads {type_description(written)}")
        decode = self._of(written, branch, schemas)
        name = name_of(branch)
        if is_named and branch["type"] in {"record", "map"}:
            return _converted(decode, lambda values: Record(values, branch=name))
        return decode

    def _record(self, written: Type, read: Type, schemas: tuple[AvroSchema, AvroSchema]) -> Decode:
        parts: list[tuple[str | None, Decode]] = []
        blank = dict.fromkeys(field["name"] for field in read["fields"])
        renamed: list[tuple[str, str]] = []
        is_changed = False

        def decode(data: bytes, at: int) -> tuple[Any, int]:
            values = blank.copy()
            for name, decode_part in parts:
                values[name], at = decode_part(data, at)
            if is_changed:
                values.pop(None, None)
                for old_name, new_name in renamed:
                    values[old_name] = values[new_name]
            return values, at

        is_empty = self._takes_no_bytes(written, schemas[0])
        # cached before its fields are compiled, since they may contain the record itself
        decode_record = self._records[id(written), id(read)] = self._counted(decode) if is_empty else decode
        targets = matching.targets(written, read)
        for field in written["fields"]:
            if target := targets.get(field["name"]):
                parts.append((target["name"], self._of(field["type"], target["type"], schemas)))
                if self._is_whole and field["name"] not in blank:
                    renamed.append((field["name"], target["name"]))
            else:
                as_written = self._of(field["type"], field["type"], (schemas[0], schemas[0]))
                is_kept = self._is_whole and field["name"] not in blank
                parts.append((field["name"] if is_kept else None, as_written))
        filled = {name for name, _ in parts}
        is_changed = bool(renamed) or None in filled
        parts += [
            (field["name"], self._default(field)) for field in read["fields"] if field["name"] not in filled
        ]
        return decode_record

    def _default(self, field: Type) -> Decode:
        """Decodes the default anew for each message, so that messages share no lists."""
        default = self._defaults.of(field)
        reader = self._reader
        if default is None:
            return _failing(f"the field {field['name']} is missing and has no default")
        decode = self._of(field["type"], field["type"], (reader, reader))
        return lambda _, at: (decode(default, 0)[0], at)

    def _array(self, decode_item: Decode, item: Any, writer: AvroSchema) -> Decode:
        is_empty = self._takes_no_bytes(item, writer)
        self.has_empty_lists |= is_empty
        if is_empty and item["type"] != "record":
            decode_item = self._counted(decode_item)

        def decode(data: bytes, at: int) -> tuple[Any, int]:
            items = []
            count, at = _block(data, at)
            while count:
                if count > len(data) - at and not is_empty:
                    raise EOFError
                for _ in range(count):
                    value, at = decode_item(data, at)
                    items.append(value)
                count, at = _block(data, at)
            return items, at

        return decode

    def _takes_no_bytes(self, type_: Any, schema: AvroSchema) -> bool:
        type_ = definition(type_, schema.types)
        if isinstance(type_, list):
            return False
        if type_["type"] != "record":
            return bool(type_["type"] == "null" or (type_["type"] == "fixed" and not type_["size"]))
        if id(type_) not in self._empty:
            self._empty[id(type_)] = False
            self._empty[id(type_)] = all(self._takes_no_bytes(f["type"], schema) for f in type_["fields"])
        return self._empty[id(type_)]

    def _counted(self, decode_empty: Decode) -> Decode:
        message = self._message
        self._counts_empty = True

        def decode(data: bytes, at: int) -> tuple[Any, int]:
            message.empty_left -= 1
            if message.empty_left < 0:
                raise ValueError(f"over {MOST_EMPTY:,} values that take no bytes would fill the memory")
            return decode_empty(data, at)

        return decode


def _matches(written: Type, read: Type) -> bool:
    if written["type"] != read["type"]:
        return matching.is_promoted(written, read)
    if written["type"] == "fixed" and written["size"] != read["size"]:
        return False
    return written["type"] not in NAMED or matching.may_have_name(written, read)


def _failing(reason: str) -> Decode:
    """Returns a decoder that raises: mismatched types fail only the messages that have such a value."""

    def decode(_data: bytes, _at: int) -> tuple[Any, int]:
        raise ResolutionError(reason)

    return decode


def _converted(decode_plain: Decode, convert: Callable[[Any], Any]) -> Decode:
    def decode(data: bytes, at: int) -> tuple[Any, int]:
        value, at = decode_plain(data, at)
        return convert(value), at

    return decode


def union_of(branches: list[Decode]) -> Decode:
    """Decodes the number of a union's branch, then the value of that branch."""

    def decode(data: bytes, at: int) -> tuple[Any, int]:
        if not data[at] & 0x81 and data[at] >> 1 < len(branches):  # its number takes one byte
            return branches[data[at] >> 1](data, at + 1)
        number, at = _integer(data, at)
        if not 0 <= number < len(branches):
            raise ValueError(f"a union has no branch {number}")
        return branches[number](data, at)

    return decode


def _map(decode_value: Decode) -> Decode:
    def decode(data: bytes, at: int) -> tuple[Any, int]:
        values = {}
        count, at = _block(data, at)
        while count:
            for _ in range(count):
                name, at = _string(data, at)
                values[name], at = decode_value(data, at)
            count, at = _block(data, at)
        return values, at

    return decode


def _enum(written: Type, read: Type) -> Decode:
    known = set(read["symbols"])
    symbols = [symbol if symbol in known else read.get("default") for symbol in written["symbols"]]

    def decode(data: bytes, at: int) -> tuple[Any, int]:
        number, at = _integer(data, at)
        if not 0 <= number < len(symbols):
            raise ValueError(f"the enum {written['name']} has no symbol {number}")
        if symbols[number] is None:
            raise ResolutionError(f"the enum {read['name']} has no symbol {written['symbols'][number]}")
        return symbols[number], at

    return decode


def _block(data: bytes, at: int) -> tuple[int, int]:
    """The number of items in the next block of an array or a map; a negative one is followed by a size."""
    count, at = _integer(data, at)
    return (count, at) if count >= 0 else (-count, _integer(data, at)[1])


def _integer(data: bytes, at: int) -> tuple[int, int]:
    rest = data[at]
    if rest > 0x7F:  # noqa: PLR2004 - seven bits in each byte, and one that says whether more follow
        rest &= 0x7F
        for shift in (7, 14, 21, 28, 35, 42, 49, 56, 63):
            at += 1
            byte = data[at]
            rest |= (byte & 0x7F) << shift
            if byte < 0x80:  # noqa: PLR2004
                break
        if byte > 0x7F or rest >> 64:  # noqa: PLR2004
            raise ValueError("a number has more than 64 bits")
    return (rest >> 1) ^ -(rest & 1), at + 1


def _bytes(data: bytes, at: int) -> tuple[bytes, int]:
    size, at = _integer(data, at)
    if not 0 <= size <= len(data) - at:
        raise EOFError
    return data[at : at + size], at + size


def _string(data: bytes, at: int) -> tuple[str, int]:
    size = data[at]
    if size & 0x81:
        text, at = _bytes(data, at)
        return text.decode(), at
    end = at + 1 + (size >> 1)  # most strings are short: their length takes one byte
    return data[at + 1 : end].decode(), end


def _fixed(size: int) -> Decode:
    return lambda data, at: (data[at : at + size], at + size)


def _floating(layout: str) -> Decode:
    unpack = struct.Struct(layout).unpack_from
    size = struct.calcsize(layout)
    return lambda data, at: (unpack(data, at)[0], at + size)


def _as_float(number: int) -> float:
    """The nearest 32-bit float. Converting through a double would round a long twice."""
    step = 1 << max(abs(number).bit_length() - _FLOAT_BITS, 0)
    steps, rest = divmod(number, step)
    return float((steps + (2 * rest + steps % 2 > step)) * step)


_PLAIN: Mapping[str, Decode] = {
    "null": lambda _, at: (None, at),
    "boolean": lambda data, at: (data[at] != 0, at + 1),
    "int": _integer,
    "long": _integer,
    "float": _floating("<f"),
    "double": _floating("<d"),
    "bytes": _bytes,
    "string": _string,
}
_PROMOTED: Mapping[tuple[str, str], Decode] = {
    **{(kind, "float"): _converted(_integer, _as_float) for kind in ("int", "long")},
    **{(kind, "double"): _converted(_integer, float) for kind in ("int", "long")},
    ("string", "bytes"): _bytes,
    ("bytes", "string"): _converted(_bytes, lambda data: data.decode(errors="replace")),
}
