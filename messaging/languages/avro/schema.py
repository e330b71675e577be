"""Parses, checks and normalizes Avro schemas. Pure.

A schema is valid if Avro's specification allows it. As in Java, it may have comments; the text that is
registered has none. Only new schemas are checked completely: versions in git were checked before.
"""

import hashlib
import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

from messaging.errors import SchemaError
from messaging.languages.avro import order, rules
from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.scalars import INSIDE, NAMED, name_of
from messaging.texts.documents import DocumentError, read_json
from messaging.texts.text import shown

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
MARK = "wordingId"
"""An attribute that makes some registries accept a schema as new; see :func:`marked`."""
MAX_SIZE = 8 * 2**20
"""The maximum length of a schema, in characters."""
MAX_DEPTH = 150
"""How deeply records, arrays, maps and unions may be nested."""

_TOO_DEEP = f"not usable: its records, arrays, maps and unions are nested more than {MAX_DEPTH} deep"
_AS_BYTES = (("fixed", "uuid"), ("fixed", "duration"), ("bytes", "big-decimal"))
"""Logical types of the specification whose values stay bytes."""
_MOST_FAULTS = 100
_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)*")
_STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]++|\\.)*+"?)|//[^\r\n]*+|/\*.*?\*/|(/\*.*)', re.DOTALL)


@dataclass(frozen=True, slots=True)
class AvroSchema:
    """A schema and the types that it defines."""

    kind: ClassVar[str] = "AVRO"
    text: str = field(compare=False)
    """The schema as JSON on one line with documentation, as it is registered."""
    type: Any
    """Its type as JSON, in which named types are replaced by their full names."""
    types: Mapping[str, dict[str, Any]]
    """The types that it defines, by full name, in order of first use. They refer to each other by name."""
    references: tuple[str, ...] = ()
    """Full names of types from other schemas."""

    @property
    def source(self) -> str:
        """The same as its text."""
        return self.text

    @property
    def name(self) -> str:
        """The full name of its type; empty if it has none."""
        return self.type if isinstance(self.type, str) and self.type not in PRIMITIVES else ""

    @property
    def doc(self) -> str:
        """Its documentation."""
        return str(self.types.get(self.name, {}).get("doc", ""))


def read(text: str, known: Mapping[str, AvroSchema] | None = None) -> AvroSchema:
    """Parses a schema without checking all of Avro's rules; raises a SchemaError.

    It may use the ``known`` types, or any type if that is None.
    """
    return _Reader(text, (known or {}).__contains__).schema(known)


def read_among(text: str, is_shared: Callable[[str], bool]) -> AvroSchema:
    """Like :func:`read` with any type allowed, but a name that can mean two types means the shared one."""
    return _Reader(text, is_shared).schema(None)


def parse(text: str, known: Mapping[str, AvroSchema] | None = None) -> AvroSchema:
    """Parses a schema and checks all of Avro's rules; raises a SchemaError."""
    reader = _Reader(text, (known or {}).__contains__)
    schema = reader.schema(known or {})
    if faults := reader.refused(schema.type, resolve_references(schema, known or {}).types):
        raise SchemaError(faults)
    return schema


def resolve_references(schema: AvroSchema, known: Mapping[str, AvroSchema]) -> AvroSchema:
    """The schema with the definitions of all types that it references. Its own definitions stay."""
    types = dict(schema.types)
    waiting = list(schema.references)
    for name in waiting:
        if name not in types and name not in known:
            raise SchemaError([(1, f"the type {name!r} is not defined")])
        if name not in types:
            types = {**known[name].types, **types}
            waiting += known[name].references
    return AvroSchema(one_line(expand(schema.type, types)), schema.type, types)


def expand(type_: Any, types: Mapping[str, dict[str, Any]]) -> Any:
    """Returns a type as JSON, with each named type defined at its first use.

    Raises a SchemaError if that cannot be written: a type in a namespace can hide one without a namespace.
    """
    defined: set[str] = set()

    def expand_node(node: Any, namespace: str) -> Any:
        if isinstance(node, list):
            return [expand_node(branch, namespace) for branch in node]
        if isinstance(node, dict):
            inner = INSIDE.get(node["type"])
            return {**node, inner: expand_node(node[inner], namespace)} if inner else node
        if node in defined and (other := _full(node, namespace)) != node and other in defined:
            problem = f"inside {namespace}, the name {node} means both {other} and a type without a namespace"
            raise SchemaError([(1, f"not usable: {problem}. Rename one of the two")])
        if node not in types or node in defined:
            return node
        defined.add(node)
        # without a namespace it would take that of the type around it
        record = types[node] if "." in node else {"namespace": "", **types[node]}
        if record["type"] != "record":
            return record
        inside = node.rpartition(".")[0]
        return {
            **record,
            "fields": [{**field, "type": expand_node(field["type"], inside)} for field in record["fields"]],
        }

    return expand_node(type_, "")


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


def with_doc(text: str) -> str:
    """The schema with other documentation for its first named type; unchanged if it defines none."""
    try:
        document = json.loads(text)
    except ValueError:
        return text
    waiting = [document]
    for node in waiting:
        if isinstance(node, list):
            waiting += node
        elif isinstance(node, dict) and node.get("type") in (*NAMED, "error"):
            node["doc"] = hashlib.sha256(text.encode()).hexdigest()
            return one_line(document)
        elif isinstance(node, dict):
            waiting += [node.get(inner) for inner in INSIDE.values()]
    return text


def describe(type_: Any) -> str:
    """A short description of a type."""
    if isinstance(type_, list):
        return f"[{', '.join(describe(branch) for branch in type_)}]"
    if not isinstance(type_, dict):
        return str(type_)
    if inner := INSIDE.get(type_["type"]):
        return f"{type_['type']} of {describe(type_[inner])}"
    if logical_type(type_) == "decimal":
        return f"decimal({type_.get('precision')}, {type_.get('scale', 0)})"
    return logical_type(type_) or name_of(type_)


def ignored(schema: AvroSchema) -> list[str]:
    """A remark for each logical type that is ignored because it is unknown or invalid: it may be a typo."""
    remarks = []
    waiting = [("the schema", schema.type), *schema.types.items()]
    for location, type_ in waiting:
        if isinstance(type_, list):
            waiting += [(location, branch) for branch in type_]
        if not isinstance(type_, dict):
            continue
        kind = type_["type"]
        logical = type_.get("logicalType")
        if inner := INSIDE.get(kind):
            waiting.append((location, type_[inner]))
        elif kind == "record":
            waiting += [(f"field {part['name']}", part["type"]) for part in type_["fields"]]
        elif logical and not logical_type(type_) and (kind, logical) not in _AS_BYTES:
            problem = f"has the logical type {shown(logical)}, which is unknown or invalid here"
            remarks.append(f"{location} {problem}: it is read and written as plain {kind}")
    return list(dict.fromkeys(remarks))


def one_line(document: object) -> str:
    """A JSON document on one line, with its keys in their order."""
    return json.dumps(document, separators=(",", ":"), ensure_ascii=False)


class _Reader:
    """Parses a schema's JSON.

    A location is the name of a record and of one of its fields; both are empty for the schema itself.
    """

    def __init__(self, text: str, is_shared: Callable[[str], bool]) -> None:
        if len(text) > MAX_SIZE:
            raise SchemaError(
                [(1, f"not usable: it has {len(text):,} characters, and may have {MAX_SIZE:,}")]
            )
        try:
            self._document = read_json(_without_comments(text))
        except DocumentError as error:
            raise SchemaError([(1, str(error))]) from None
        self._text = text
        self._is_shared = is_shared
        self._depth = 0
        self._faults: list[tuple[int, str]] = []
        self._types: dict[str, dict[str, Any]] = {}
        self._used: dict[str, tuple[str, str]] = {}
        """The location where each type is first used."""
        self._open: list[str] = []
        """The records whose fields are being read."""
        self._uses: list[order.Use] = []

    def schema(self, known: Mapping[str, AvroSchema] | None) -> AvroSchema:
        type_ = self._type(self._document, "", ("", ""))
        references = tuple(name for name in self._used if name not in self._types)
        for name in references:
            if known is not None and name not in known:
                problem = f"has the type {name!r}, which is not defined"
                if name.rpartition(".")[2] in self._types:
                    problem += ". A type without a namespace must be defined before a namespace uses it"
                self._fault(self._used[name], problem)
        if self._faults:
            raise SchemaError(self._faults)
        return AvroSchema(one_line(self._document), type_, self._types, references)

    def refused(self, type_: Any, types: Mapping[str, dict[str, Any]]) -> list[tuple[int, str]]:
        """Returns line and text of each violation of Avro's rules. ``types`` includes referenced types."""
        for problem in rules.type_problems(type_):
            self._fault(("", ""), problem)
        fields = []
        for name, definition in self._types.items():
            for problem in rules.definition_problems(definition):
                self._fault(self._used[name], problem)
            fields += (
                [(name, part) for part in definition["fields"]] if definition["type"] == "record" else []
            )
        for name, part in fields:
            for problem in rules.field_problems(part):
                self._fault((name, part["name"]), problem)
        if any(problem for definition in types.values() for problem in rules.definition_problems(definition)):
            return self._faults  # defaults can only be checked against valid types
        defaults = Defaults(types)
        for name, part in fields:
            if "default" in part and defaults.of(part) is None:
                problem = f"has the default {shown(part['default'])}, which does not fit its type"
                if part["default"] is None:
                    problem = 'has the default null, which needs a union such as ["null", "string"]'
                self._fault((name, part["name"]), problem)
        for location, problem in order.faults(self._uses, types):
            self._fault(location, problem)
        return self._faults

    def _fault(self, location: tuple[str, str], problem: str) -> None:
        if len(self._faults) >= _MOST_FAULTS:  # finding a line takes a search through the text
            return
        at = 0
        for name in filter(None, location):
            written = re.compile(rf'"name"\s*:\s*"([\w.]+\.)?{re.escape(name.rpartition(".")[2])}"')
            match = written.search(self._text, at)
            at = match.start() if match else at
        part = f"field {location[1]}" if location[1] else "the schema"
        self._faults.append((self._text.count("\n", 0, at) + 1, f"not Avro: {part} {problem}"))

    def _type(self, node: Any, namespace: str, location: tuple[str, str]) -> Any:
        if isinstance(node, str):
            name = self._referenced_name(node, namespace)
            if name not in PRIMITIVES:
                self._used.setdefault(name, location)
                is_early = name not in self._types and not self._is_shared(name)
                self._uses.append(order.Use(name, namespace, location, is_early, name in self._open))
            return name
        kind = node.get("type") if isinstance(node, dict) else None
        if not isinstance(kind, str) and not isinstance(node, list):
            self._fault(location, "has no type")
            return "null"
        inner = INSIDE.get(kind or "")
        if kind in PRIMITIVES:
            return kind if node.keys() <= {"type", MARK} else {k: v for k, v in node.items() if k != MARK}
        if self._depth >= MAX_DEPTH and kind not in {"enum", "fixed"}:
            raise SchemaError([(1, _TOO_DEEP)])
        self._depth += 1
        type_: Any
        if isinstance(node, list):
            type_ = [self._type(branch, namespace, location) for branch in node]
        elif inner:
            type_ = {key: value for key, value in node.items() if key != MARK}
            type_[inner] = self._type(node.get(inner), namespace, location)
        elif kind in {*NAMED, "error"}:
            type_ = self._definition(node, namespace, location)
        else:
            type_ = self._type(kind, namespace, location)
        self._depth -= 1
        return type_

    def _referenced_name(self, name: str, namespace: str) -> str:
        """The full name of a type that is used. As in Java, it may be a type without a namespace."""
        full_name = _full(name, namespace)
        if full_name != name:
            for candidate in (full_name, name):
                if candidate in self._types or self._is_shared(candidate):
                    return candidate
        return full_name

    def _definition(self, node: dict[str, Any], namespace: str, location: tuple[str, str]) -> str:
        if node["type"] == "error":  # a record that a protocol can throw
            node = node | {"type": "record"}
        name = _full(
            str(node.get("name")), namespace if node.get("namespace") is None else str(node["namespace"])
        )
        if not isinstance(node.get("name"), str):
            self._fault(location, "has no name. Give it one as text, in `name`")
        elif not _NAME.fullmatch(name):
            self._fault(location, f"is named {name!r}. Names have letters, digits and _, no digit first")
        elif name in self._types:
            self._fault(location, f"defines {name} a second time")
        namespace = name.rpartition(".")[0]
        definition: dict[str, Any] = _without_defaults(node, namespace) | {"name": name}
        definition.pop("namespace", None)
        self._types[name] = definition
        self._used.setdefault(name, location)
        if node["type"] == "record":
            definition["fields"] = []
            self._open.append(name)
            fields: list[Any] = node["fields"] if isinstance(node.get("fields"), list) else [None]
            for part in fields:
                field_name = str(part.get("name", "")) if isinstance(part, dict) else ""
                if not (field_name.isidentifier() and field_name.isascii()):
                    problem = (
                        f"a field named {field_name!r}" if field_name else "no list of fields with names"
                    )
                    self._fault(location, f"is the record {name}, which has {problem}")
                    break
                type_ = self._type(part.get("type"), namespace, (name, field_name))
                definition["fields"].append(_without_defaults(part, "") | {"type": type_})
            self._open.pop()
        return name


def _full(name: str, namespace: str) -> str:
    return name if name in PRIMITIVES or "." in name or not namespace else f"{namespace}.{name}"


def _without_defaults(node: dict[str, Any], namespace: str) -> dict[str, Any]:
    """A definition or a field without attributes that have no effect."""
    kept = {
        key: value for key, value in node.items() if key != MARK and (value or key not in {"doc", "aliases"})
    }
    if kept.get("order") == "ascending":
        del kept["order"]
    if isinstance(aliases := kept.get("aliases"), list):
        kept["aliases"] = [_full(str(alias), namespace) for alias in aliases]
    return kept


def _without_comments(text: str) -> str:
    """The text with blanks in place of its comments, so that lines and columns stay."""
    if "//" not in text and "/*" not in text:
        return text
    return _STRING_OR_COMMENT.sub(lambda part: part[1] or part[2] or re.sub(r"[^\r\n]", " ", part[0]), text)
