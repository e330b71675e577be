"""Prints a module in Python. A schema's texts appear only in `_literal` and `_docstring`. Pure."""

import json
import keyword
import re
from collections.abc import Mapping
from typing import Any

from messaging.codegen import model
from messaging.codegen.model import Scalar
from messaging.codegen.module import MARK, Handle, Module, NamedType, doc_lines

_SCALARS = {
    Scalar.NULL: ("None",),
    Scalar.BOOLEAN: ("bool",),
    Scalar.INT: ("int",),
    Scalar.LONG: ("int",),
    Scalar.FLOAT: ("float",),
    Scalar.TEXT: ("str",),
    Scalar.BYTES: ("bytes",),
    Scalar.DECIMAL: ("Decimal", "int", "str"),
    Scalar.UUID: ("UUID", "str"),
    Scalar.DATE: ("date", "int"),
    Scalar.TIME: ("time", "int"),
    Scalar.TIMESTAMP: ("datetime", "int"),
    Scalar.TIMESTAMP_NANOS: ("int", "datetime"),
    Scalar.PROTOBUF_TIMESTAMP: ("datetime", "str"),
    Scalar.ANY: ("Any",),
    Scalar.NEVER: ("Never",),
}
"""The type that a reader gets, then those that a writer may also give."""
_IMPORTS = {
    "collections.abc": ("Mapping", "Sequence"),
    "datetime": ("date", "datetime", "time"),
    "decimal": ("Decimal",),
    "typing": ("Any", "Literal", "Never", "NotRequired", "ReadOnly", "TypedDict"),
    "uuid": ("UUID",),
}
_PLAIN_FIELD = re.compile(r"_?[A-Za-z][A-Za-z0-9_]*")
"""Python would mangle two leading underscores, and normalize other letters."""
_INDENT = "    "


def printed(module: Module) -> tuple[str, dict[str, str]]:
    """The head of the module, and the text of each stream."""
    printer = _Printer(module)
    sections = {handle.definition["name"]: printer.section(handle) for handle in module.handles}
    used = {source: [name for name in names if name in printer.used] for source, names in _IMPORTS.items()}
    imports = "".join(f"from {source} import {', '.join(names)}\n" for source, names in used.items() if names)
    head = (
        f"# {MARK}\n# fmt: off\n# ruff: noqa: PGH004\n# flake8: noqa\n# isort: skip_file\n"
        '"""Handles of streams, and the types of their messages."""\n\n'
        f"{imports}{imports and '\n'}from messaging.client import StreamHandle\n"
    )
    return head, sections


class _Printer:
    def __init__(self, module: Module) -> None:
        self._module = module
        self._defined: set[str] = set()
        self.used: set[str] = set()
        """The imported and built-in names so far."""

    def section(self, handle: Handle) -> str:
        blocks = [*map(self._declaration, handle.types)]
        parameters = (
            self._type(handle.value, is_input=False),
            self._type(handle.key, is_input=False),
            self._type(handle.value, is_input=True),
        )
        blocks.append(
            f"{handle.name}: StreamHandle[{', '.join(parameters)}] = "
            f"StreamHandle({_value(handle.definition, '')})\n{_docstring(handle.doc, '')}"
        )
        return "".join(f"\n\n{block}" for block in blocks)

    def _declaration(self, named: NamedType) -> str:
        if isinstance(named.body, model.Record):
            text = self._record(named, named.body.fields)
        else:
            type_ = self._type(named.body, is_input=named.is_input)
            text = f"type {named.name} = {type_}\n{_docstring(named.doc, '')}"
        self._defined.add(named.name)
        return text

    def _record(self, named: NamedType, fields: tuple[model.Field, ...]) -> str:
        base = self._use("TypedDict")
        members = [(field, self._annotation(field, is_input=named.is_input)) for field in fields]
        mentioned = {word for _, annotation in members for word in re.findall(r"\w+", annotation)}
        names = {field.name for field in fields}
        if all(map(_is_attribute, names)) and names.isdisjoint(mentioned):
            lines = "".join(
                f"{_INDENT}{field.name}: {annotation}\n{_docstring(field.doc, _INDENT)}"
                for field, annotation in members
            )
            body = "\n".join(filter(None, (_docstring(named.doc, _INDENT), lines))) or f"{_INDENT}pass\n"
            return f"class {named.name}({base}):\n{body}"
        lines = "".join(f"{_INDENT}{_literal(field.name)}: {annotation},\n" for field, annotation in members)
        doc = " ".join([named.doc, *(f"`{field.name}`: {field.doc}" for field in fields if field.doc)])
        return f'{named.name} = {base}("{named.name}", {{\n{lines}}})\n{_docstring(doc, "")}'

    def _annotation(self, field: model.Field, *, is_input: bool) -> str:
        text = self._type(field.type, is_input=is_input)
        is_optional = field.may_be_omitted if is_input else field.may_be_absent
        # What was read fits a writer's wider type only if nothing can be changed through that type.
        is_wider = is_input and (is_optional or text != self._type(field.type, is_input=False))
        needed = {self._module.name_of(each, is_input=is_input) for each in model.references(field.type)}
        if not needed <= self._defined:
            text = _literal(text)
        if is_optional:
            text = f"{self._use('NotRequired')}[{text}]"
        return f"{self._use('ReadOnly')}[{text}]" if is_wider else text

    def _type(self, type_: model.Type, *, is_input: bool) -> str:
        branches = type_.branches if isinstance(type_, model.Union) else (type_,)
        constants = [
            _value(json.loads(each.json), "") for each in branches if isinstance(each, model.Constant)
        ]
        options = [f"{self._use('Literal')}[{', '.join(constants)}]"] if constants else []
        options += [option for branch in branches for option in self._options(branch, is_input=is_input)]
        if is_input and isinstance(type_, model.Union):
            options += self._named_branches(type_)
        return " | ".join(sorted(dict.fromkeys(options), key=lambda option: option == "None"))

    def _options(self, type_: model.Type, *, is_input: bool) -> list[str]:
        match type_:
            case Scalar():
                return [*map(self._use, _SCALARS[type_] if is_input else _SCALARS[type_][:1])]
            case model.Reference():
                return [self._module.name_of(type_, is_input=is_input)]
            case model.ListOf():
                item = self._type(type_.item, is_input=is_input)
                # A list is invariant, but a Sequence would let a str pass for a list of texts.
                is_wider = is_input and item != self._type(type_.item, is_input=False)
                return [f"{self._use('Sequence' if is_wider else 'list')}[{item}]"]
            case model.MapOf():
                parameters = f"{_SCALARS[type_.key][0]}, {self._type(type_.item, is_input=is_input)}"
                return [f"{self._use('Mapping' if is_input else 'dict')}[{parameters}]"]
            case _:
                return []  # `_type` joins constants, and no union is directly inside another

    def _named_branches(self, union: model.Union) -> list[str]:
        """Among several records of Avro, a pair of name and value chooses one."""
        labelled = zip(union.labels, union.branches, strict=False)
        records = {name: branch for (name, kind), branch in labelled if kind == "record"}
        if len(records) <= 1:
            return []
        # With a tuple for each branch, mypy would not look inside the pair.
        values = self._type(model.Union(tuple(records.values())), is_input=True)
        return [f"tuple[{self._use('Literal')}[{', '.join(map(_literal, records))}], {values}]"]

    def _use(self, name: str) -> str:
        self.used.add(name)
        return name


def _is_attribute(name: str) -> bool:
    return bool(_PLAIN_FIELD.fullmatch(name)) and not keyword.iskeyword(name)


def _literal(text: str) -> str:
    quoted = ascii(text)
    return quoted if '"' in text else f'"{quoted[1:-1]}"'


def _value(value: Any, indent: str) -> str:
    inner = indent + _INDENT
    if value and isinstance(value, Mapping):
        members = "".join(
            f"{inner}{_literal(name)}: {_value(part, inner)},\n" for name, part in value.items()
        )
        return f"{{\n{members}{indent}}}"
    if value and isinstance(value, list):
        return f"[\n{''.join(f'{inner}{_value(item, inner)},\n' for item in value)}{indent}]"
    return _literal(value) if isinstance(value, str) else repr(value)


def _docstring(text: str, indent: str) -> str:
    # mypy takes a line that begins with `# mypy:` for a setting, even inside a string.
    lines = [re.sub(r"^#", r"\\x23", re.sub(r'["\\]', r"\\\g<0>", line)) for line in doc_lines(text)]
    if len(lines) > 1:
        lines.append("")
    return f'{indent}"""{f"\n{indent}".join(lines)}"""\n' if lines else ""
