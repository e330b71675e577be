"""Decodes Avro data exactly, and converts it to a reader's schema by the rules of Java's Avro.

Each record, array and map becomes one function. Fastavro would round decimals, take the first branch of a
union that a value can be promoted to, ignore the reader's logical types, and fail at the year 10000.
"""

import threading
from typing import Any

from messaging.languages.avro import logical as avro_logical
from messaging.languages.avro import matching, steps
from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.matching import Type
from messaging.languages.avro.scalars import NAMED, definition, name_of, type_description
from messaging.languages.avro.schema import AvroSchema
from messaging.languages.objects import Record
from messaging.languages.source import Later, Lines, Source, Unrolling

MOST_EMPTY = 100_000
"""How many values that take no bytes a message may have, beyond one for each of its bytes."""
_RECORD = "values = $blank.copy()\n$fields\n$changes\nvalue = values"
_FIELD = "$step\nvalues[$name] = value"
_CHANGES = """\
values.pop(None, None)
for old_name, new_name in $renamed:
    values[old_name] = values[new_name]"""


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
        self._records: dict[tuple[int, int], Source] = {}
        self._unrolling = Unrolling()
        self._empty: dict[int, bool] = {}
        self._message = threading.local()
        self._counts_empty = False
        self.has_empty_lists = False
        """Whether an array's items take no bytes, so that a tiny message can claim any number of them."""
        self._has_several_encodings = False
        """Whether a value can be encoded in several ways."""
        self._decode = steps.as_function(self._of(writer.type, reader.type, (writer, reader)))

    def read(self, data: bytes, start: int) -> tuple[Any, int]:
        """The value at a position and where it ends; corrupt data may raise any exception."""
        if self._counts_empty:
            self._message.empty_left = MOST_EMPTY + len(data)
        value, end = self._decode(data, start)
        if self._has_several_encodings and isinstance(value, dict):
            value = Record(value, branch=getattr(value, "branch", ""), data=data)
        return value, end

    def _of(self, written: Any, read: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Source:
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
            return steps.union(branches) if isinstance(written, list) else branches[0]
        if isinstance(written, list):
            return steps.union([self._of(branch, read, schemas) for branch in written])
        written = definition(written, writer.types)
        read = definition(read, reader.types)
        kind = written["type"]
        if not _matches(written, read):
            return steps.failing(f"{type_description(written)} cannot be read as {type_description(read)}")
        if kind == "record":
            return self._records.get((id(written), id(read))) or self._record(written, read, schemas)
        if kind == "array":
            item = self._of(written["items"], read["items"], schemas)
            return self._array(item, definition(written["items"], writer.types), writer)
        if kind == "map":
            return steps.mapping(self._of(written["values"], read["values"], schemas))
        return steps.enum(written, read) if kind == "enum" else self._scalar(written, read)

    def _scalar(self, written: Type, read: Type) -> Source:
        step = steps.scalar(written, read)
        family = avro_logical.family(read)
        self._has_several_encodings |= family in {"decimal", "uuid"}  # leading zeros, capital letters
        # the data keeps its own scale or unit
        convert = self._conversion(written if family == avro_logical.family(written) else read)
        return steps.converted(step, convert) if convert else step

    def _union_branch(
        self,
        union: matching.Union,
        written: Type,
        schemas: tuple[AvroSchema, AvroSchema],
        *,
        is_named: bool,
    ) -> Source:
        """Decodes into the matching branch. If `is_named`, a record or a map remembers that branch."""
        branch = union.branch(written)
        if branch is None:
            return steps.failing(f"no branch of the union reads {type_description(written)}")
        step = self._of(written, branch, schemas)
        name = name_of(branch)
        if is_named and branch["type"] in {"record", "map"}:
            return steps.converted(step, lambda values: Record(values, branch=name))
        return step

    def _record(self, written: Type, read: Type, schemas: tuple[AvroSchema, AvroSchema]) -> Source:
        parts: list[tuple[str | None, Source]] = []
        blank = dict.fromkeys(field["name"] for field in read["fields"])
        renamed: list[tuple[str, str]] = []

        def source() -> Source:
            is_changed = renamed or any(name is None for name, _ in parts)
            changes = Source(_CHANGES if is_changed else "", renamed=renamed)
            return Source(_RECORD, blank=blank, fields=self._fields(parts), changes=changes)

        body = Later(source)
        call = steps.Call(steps.as_function(body), body if _is_flat(written, schemas[0]) else None)
        is_empty = self._takes_no_bytes(written, schemas[0])
        # cached before its fields are compiled, since they may contain the record itself
        step = self._records[id(written), id(read)] = self._counted(call) if is_empty else call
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
        parts += [
            (field["name"], self._default(field)) for field in read["fields"] if field["name"] not in filled
        ]
        return step

    def _fields(self, parts: list[tuple[str | None, Source]]) -> Source:
        if self._unrolling.take(len(parts)):
            return Lines([Source(_FIELD, step=step, name=name) for name, step in parts])
        return Source(
            "for name, decode in $parts:\n    $field",
            parts=[(name, steps.as_function(step)) for name, step in parts],
            field=Source(_FIELD, step=Source("value, at = decode(data, at)"), name=Source("name")),
        )

    def _default(self, field: Type) -> Source:
        """Decodes the default anew for each message, so that messages share no lists."""
        default = self._defaults.of(field)
        reader = self._reader
        if default is None:
            return steps.failing(f"the field {field['name']} is missing and has no default")
        decode = steps.as_function(self._of(field["type"], field["type"], (reader, reader)))
        return Source("value = $decode($default, 0)[0]", decode=decode, default=default)

    def _array(self, step: Source, item: Any, writer: AvroSchema) -> Source:
        is_empty = self._takes_no_bytes(item, writer)
        self.has_empty_lists |= is_empty
        if is_empty and item["type"] != "record":
            step = self._counted(step)
        return steps.array(step, is_empty=is_empty)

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

    def _counted(self, step: Source) -> Source:
        decode_empty = steps.as_function(step)
        message = self._message
        self._counts_empty = True

        def decode(data: bytes, at: int) -> tuple[Any, int]:
            message.empty_left -= 1
            if message.empty_left < 0:
                raise ValueError(f"over {MOST_EMPTY:,} values that take no bytes would fill the memory")
            return decode_empty(data, at)

        return steps.Call(decode)


def _is_flat(record: Type, schema: AvroSchema) -> bool:
    """Whether a record holds no record, array or map."""
    for field in record["fields"]:
        for branch in field["type"] if isinstance(field["type"], list) else [field["type"]]:
            if definition(branch, schema.types)["type"] in {"record", "array", "map"}:
                return False
    return True


def _matches(written: Type, read: Type) -> bool:
    if written["type"] != read["type"]:
        return matching.is_promoted(written, read)
    if written["type"] == "fixed" and written["size"] != read["size"]:
        return False
    return written["type"] not in NAMED or matching.may_have_name(written, read)
