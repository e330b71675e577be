"""Parses, checks and normalizes Avro schemas. Pure.

A schema is valid if both libraries that applications use, ``avro`` and ``fastavro``, accept it. They are
loaded only for new schemas: versions in git were checked before.
"""

import hashlib
import json
import re
import warnings
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.config.documents import DocumentError, read_json
from messaging.config.fields import shown

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
NAMED = ("record", "enum", "fixed")
INSIDE = {"array": "items", "map": "values"}
MARK = "wordingId"
"""An attribute that makes some registries accept a schema as new; see :func:`marked`."""

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)*")
_NEWER = r"Unknown (timestamp-nanos|local-timestamp-\w+|duration|big-decimal),|.*uuid requires .*not fixed"
"""The library's warning about logical types that are newer than the library."""


class SchemaError(ValueError):
    """The text is not a usable Avro schema; ``faults`` has line and problem of each fault."""

    def __init__(self, faults: list[tuple[int, str]]) -> None:
        super().__init__("; ".join(problem for _, problem in faults))
        self.faults = faults


@dataclass(frozen=True, slots=True)
class AvroSchema:
    """A schema and the types that it defines."""

    text: str = field(compare=False)
    """The schema as JSON on one line with documentation, as it is registered."""
    type: Any
    """Its type as JSON, in which named types are replaced by their full names."""
    types: Mapping[str, dict[str, Any]]
    """The types that it defines, by full name, in order of first use. They refer to each other by name."""
    references: tuple[str, ...] = ()
    """Full names of types from other schemas."""

    @property
    def name(self) -> str:
        """The full name of its type; empty if it has none."""
        return self.type if isinstance(self.type, str) and self.type not in PRIMITIVES else ""

    @property
    def doc(self) -> str:
        """Its documentation."""
        return str(self.types.get(self.name, {}).get("doc", ""))


def read(text: str, known: Mapping[str, AvroSchema] | None = None) -> AvroSchema:
    """Parses a schema without the libraries; raises a SchemaError.

    It may use the ``known`` types, or any type if that is None.
    """
    return _Reader(text).schema(known)


def parse(text: str, known: Mapping[str, AvroSchema] | None = None) -> AvroSchema:
    """Parses a schema and checks it with the libraries; raises a SchemaError."""
    reader = _Reader(text)
    schema = reader.schema(known or {})
    if faults := reader.refused(whole(schema, known or {})):
        raise SchemaError(faults)
    return schema


def whole(schema: AvroSchema, known: Mapping[str, AvroSchema]) -> AvroSchema:
    """The schema with the definitions of all types that it references. Its own definitions stay."""
    types, waiting = dict(schema.types), list(schema.references)
    for name in waiting:
        if name not in types and name not in known:
            raise SchemaError([(1, f"the type {name!r} is not defined")])
        if name not in types:
            types = {**known[name].types, **types}
            waiting += known[name].references
    return AvroSchema(one_line(placed(schema.type, types)), schema.type, types)


def placed(type_: Any, types: Mapping[str, dict[str, Any]]) -> Any:
    """A complete type as JSON: each definition stands where its name is first used."""
    placed: set[str] = set()

    def put(node: Any) -> Any:
        if isinstance(node, list):
            return [put(branch) for branch in node]
        if isinstance(node, dict):
            inner = INSIDE.get(node["type"])
            return {**node, inner: put(node[inner])} if inner else node
        if node not in types or node in placed:
            return node
        placed.add(node)
        # without a namespace it would take that of the type around it
        record = types[node] if "." in node else {"namespace": "", **types[node]}
        if "fields" not in record:
            return record
        return {**record, "fields": [{**field, "type": put(field["type"])} for field in record["fields"]]}

    return put(type_)


def same(text: str, other: str) -> bool:
    """Whether two texts hold the same schema, regardless of layout. Documentation counts."""
    if text == other:
        return True
    try:
        return read(text) == read(other)
    except SchemaError:
        return False


def marked(text: str, salt: str = "") -> str:
    """The schema with an attribute that changes whenever its text or the salt does.

    Some registries ignore changes of documentation, aliases or an enum's default, but not of unknown
    attributes.
    """
    try:
        document = None if MARK in text else json.loads(text)
    except ValueError:
        return text
    mark = {MARK: hashlib.sha256((text + salt).encode()).hexdigest()[:8]}
    if isinstance(document, list):
        return one_line([{**part, **mark} if isinstance(part, dict) else part for part in document])
    return one_line({**document, **mark}) if isinstance(document, dict) else text


def describe(type_: Any) -> str:
    """A short description of a type."""
    if isinstance(type_, list):
        return f"[{', '.join(describe(branch) for branch in type_)}]"
    if not isinstance(type_, dict):
        return str(type_)
    if inner := INSIDE.get(type_["type"]):
        return f"{type_['type']} of {describe(type_[inner])}"
    if type_.get("logicalType") == "decimal":
        return f"decimal({type_.get('precision')}, {type_.get('scale', 0)})"
    return str(type_.get("logicalType") or type_.get("name") or type_["type"])


def with_bytes(type_: Any, value: Any, named: Mapping[str, Any]) -> Any:
    """A JSON value with bytes instead of strings where its type requires them.

    ``named`` has the named types by full name, as fastavro parsed them.
    """
    if isinstance(type_, list):
        branches = [branch for branch in type_ if branch != "null"]
        inner = [named.get(branch, branch) if isinstance(branch, str) else branch for branch in branches]
        if isinstance(value, str):
            kinds = [branch["type"] if isinstance(branch, dict) else branch for branch in inner]
            binary = [branch for branch, kind in zip(inner, kinds, strict=True) if kind in {"bytes", "fixed"}]
            inner = [] if "string" in kinds else binary[:1]
        return with_bytes(inner[0], value, named) if value is not None and len(inner) == 1 else value
    type_ = named.get(type_, type_) if isinstance(type_, str) else type_
    kind = type_["type"] if isinstance(type_, dict) else type_
    if kind in {"bytes", "fixed"} and isinstance(value, str):
        return value.encode("latin-1", errors="replace")
    if kind == "record" and isinstance(value, dict):
        types = {field["name"]: field["type"] for field in type_["fields"]}
        return {key: with_bytes(types.get(key, "null"), member, named) for key, member in value.items()}
    if kind == "array" and isinstance(value, list):
        return [with_bytes(type_["items"], item, named) for item in value]
    if kind == "map" and isinstance(value, dict):
        return {key: with_bytes(type_["values"], item, named) for key, item in value.items()}
    return value


def one_line(document: object) -> str:
    """A JSON document on one line, with its keys in their order."""
    return json.dumps(document, separators=(",", ":"), ensure_ascii=False)


class _Reader:
    """Parses a schema's JSON.

    A place is the name of a record and of one of its fields; both are empty for the schema itself.
    """

    def __init__(self, text: str) -> None:
        try:
            self._document = read_json(text)
        except DocumentError as error:
            raise SchemaError([(1, str(error))]) from None
        self._text = text
        self._faults: list[tuple[int, str]] = []
        self._types: dict[str, dict[str, Any]] = {}
        self._used: dict[str, tuple[str, str]] = {}
        """The place where each type is first used."""

    def schema(self, known: Mapping[str, AvroSchema] | None) -> AvroSchema:
        type_ = self._type(self._document, "", ("", ""))
        references = tuple(name for name in self._used if name not in self._types)
        for name in references:
            if known is not None and name not in known:
                self._fault(self._used[name], f"has the type {name!r}, which is not defined")
        if self._faults:
            raise SchemaError(self._faults)
        return AvroSchema(one_line(self._document), type_, self._types, references)

    def refused(self, schema: AvroSchema) -> list[tuple[int, str]]:
        """What the libraries reject. Inner types come first, because the types around them fail, too."""
        for name in reversed(self._types):
            for part in self._types[name].get("fields", [{"name": "", "type": name}]):
                if problem := _refusal(part, schema.types):
                    self._fault((name, part["name"]) if part["name"] else self._used[name], problem)
            if self._faults:
                return self._faults
        if problem := _refusal({"name": "", "type": schema.type}, schema.types):
            self._fault(("", ""), problem)
        return self._faults

    def _fault(self, place: tuple[str, str], problem: str) -> None:
        at = 0
        for name in filter(None, place):
            written = re.compile(rf'"name"\s*:\s*"([\w.]+\.)?{re.escape(name.rpartition(".")[2])}"')
            match = written.search(self._text, at)
            at = match.start() if match else at
        part = f"field {place[1]}" if place[1] else "the schema"
        self._faults.append((self._text.count("\n", 0, at) + 1, f"not Avro: {part} {problem}"))

    def _type(self, node: Any, space: str, place: tuple[str, str]) -> Any:
        if isinstance(node, list):
            return [self._type(branch, space, place) for branch in node]
        if isinstance(node, str):
            name = _full(node, space)
            if name not in PRIMITIVES:
                self._used.setdefault(name, place)
            return name
        kind = node.get("type") if isinstance(node, dict) else None
        if not isinstance(kind, str):
            self._fault(place, "has no type")
            return "null"
        if kind in NAMED:
            return self._definition(node, space, place)
        content = {key: value for key, value in node.items() if key != MARK}
        if inner := INSIDE.get(kind):
            return {**content, inner: self._type(node.get(inner), space, place)}
        content["type"] = self._type(kind, space, place)
        return content["type"] if len(content) == 1 else content

    def _definition(self, node: dict[str, Any], space: str, place: tuple[str, str]) -> str:
        name = _full(str(node.get("name")), str(node.get("namespace", space)))
        if "name" not in node or not _NAME.fullmatch(name):
            self._fault(place, f"is named {name!r}. Names have letters, digits and _, no digit first")
        elif name in self._types:
            self._fault(place, f"defines {name} a second time")
        space = name.rpartition(".")[0]
        definition = _without_defaults(node, space) | {"name": name}
        definition.pop("namespace", None)
        self._types[name] = definition
        self._used.setdefault(name, place)
        if node["type"] == "record":
            definition["fields"] = []
            fields: list[Any] = node["fields"] if isinstance(node.get("fields"), list) else [None]
            for part in fields:
                called = str(part.get("name", "")) if isinstance(part, dict) else ""
                if not (called.isidentifier() and called.isascii()):
                    problem = f"a field named {called!r}" if called else "no list of fields with names"
                    self._fault(place, f"is the record {name}, which has {problem}")
                    break
                type_ = self._type(part.get("type"), space, (name, called))
                definition["fields"].append(_without_defaults(part, "") | {"type": type_})
        return name


def _full(name: str, space: str) -> str:
    return name if name in PRIMITIVES or "." in name or not space else f"{space}.{name}"


def _without_defaults(node: dict[str, Any], space: str) -> dict[str, Any]:
    """A definition or a field without attributes that have no effect."""
    kept = {
        key: value for key, value in node.items() if key != MARK and (value or key not in {"doc", "aliases"})
    }
    if kept.get("order") == "ascending":
        del kept["order"]
    if isinstance(aliases := kept.get("aliases"), list):
        kept["aliases"] = [_full(str(alias), space) for alias in aliases]
    return kept


def _refusal(node: dict[str, Any], types: Mapping[str, dict[str, Any]]) -> str:
    """Why a library rejects a field, as the end of a sentence; empty if both accept it."""
    import avro.schema  # each library takes a tenth of a second to load
    import fastavro
    from fastavro.validation import validate

    name = node["name"] or "it"
    alone = {**node, "name": name, "type": placed(node["type"], types)}
    record = {"type": "record", "name": "_probe", "fields": [alone]}
    named: dict[str, Any] = {}
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            warnings.filterwarnings("ignore", _NEWER)
            avro.schema.make_avsc_object(record)
        parsed = fastavro.parse_schema(record, named_schemas=named)
        value = with_bytes(parsed["fields"][0]["type"], node.get("default"), named)
        if "default" not in node or validate({name: value}, parsed, raise_errors=False):
            return ""
    except Exception as error:  # noqa: BLE001 - broken schemas raise whatever they lead to
        if "Default value" not in str(error):
            return f"is refused: {str(error).rpartition('valid Avro schema: ')[2] or type(error).__name__}"
    return f"has the default {shown(node['default'])}, which does not fit its type"
