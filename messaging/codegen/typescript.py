"""Prints a module in TypeScript. A schema's texts appear only as JSON and in `_comment`. Pure.

It has only types that Node.js can strip, so JavaScript can import it without a compiler.
"""

import json
import re

from messaging.codegen import model
from messaging.codegen.model import Scalar
from messaging.codegen.module import MARK, Handle, Module, NamedType, doc_lines

_SCALARS = {
    Scalar.NULL: ("null", "null"),
    Scalar.BOOLEAN: ("boolean", "boolean"),
    Scalar.INT: ("number", "number"),
    Scalar.LONG: ("number bigint", "number bigint"),
    Scalar.FLOAT: ("number", "number"),
    Scalar.TEXT: ("string", "string"),
    Scalar.BYTES: ("Buffer", "Uint8Array"),
    Scalar.DECIMAL: ("string", "string number bigint"),
    Scalar.UUID: ("string", "string"),
    Scalar.DATE: ("Date", "Date number"),
    Scalar.TIME: ("number", "number"),
    Scalar.TIMESTAMP: ("Date", "Date number bigint"),
    Scalar.TIMESTAMP_NANOS: ("Date", "Date number bigint"),
    Scalar.PROTOBUF_TIMESTAMP: ("Date", "Date string"),
    Scalar.ANY: ("unknown", "unknown"),
    Scalar.NEVER: ("never", "never"),
}
"""The types that a reader gets, and those that a writer may give."""
_LOOKS_LIKE = {
    "long": "int",
    "float": "int",
    "double": "int",
    "fixed": "bytes",
    "enum": "string",
    "record": "map",
}
"""Kinds of Avro that JavaScript cannot tell apart, as in `isWrapped` of the client's values.ts."""
_INHERITED = frozenset(
    (
        "constructor",
        "hasOwnProperty",
        "isPrototypeOf",
        "propertyIsEnumerable",
        "toLocaleString",
        "toString",
        "valueOf",
    )
)
"""An object without such a field has a function in its place."""
_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_KEEP_LAYOUT = "// prettier-ignore\n"
"""A formatter's changes would fail `--check`, and Prettier has no comment for a whole file."""


def printed(module: Module) -> tuple[str, dict[str, str]]:
    """The head of the module, and the text of each stream."""
    printer = _Printer(module)
    head = f'// {MARK}\n\n{_KEEP_LAYOUT}import {{ StreamHandle }} from "iot-platform-messaging";\n'
    return head, {handle.definition["name"]: printer.section(handle) for handle in module.handles}


class _Printer:
    def __init__(self, module: Module) -> None:
        self._module = module

    def section(self, handle: Handle) -> str:
        blocks = [_comment(named.doc, "") + self._declaration(named) for named in handle.types]
        parameters = (
            self._type(handle.value, is_input=False),
            self._type(handle.key, is_input=False),
            self._type(handle.value, is_input=True) if handle.definition["value"] else "Buffer",
        )
        blocks.append(
            f"{_comment(handle.doc, '')}export const {handle.name} = "
            f"new StreamHandle<{', '.join(parameters)}>({json.dumps(handle.definition, indent=2)});\n"
        )
        return "".join(f"\n{_KEEP_LAYOUT}{block}" for block in blocks)

    def _declaration(self, named: NamedType) -> str:
        if not isinstance(named.body, model.Record):
            return f"export type {named.name} = {self._type(named.body, is_input=named.is_input)};\n"
        if not named.body.fields:  # an empty interface would take any value
            return f"export type {named.name} = {{ [name: string]: never }};\n"
        members = "".join(self._member(field, is_input=named.is_input) for field in named.body.fields)
        return f"export interface {named.name} {{\n{members}}}\n"

    def _member(self, field: model.Field, *, is_input: bool) -> str:
        type_ = self._type(field.type, is_input=is_input)
        is_optional = field.may_be_omitted if is_input else field.may_be_absent
        if is_optional and field.name in _INHERITED:
            type_ += f' | object["{field.name}"]'
        rest = f"?: {type_} | undefined" if is_optional else f": {type_}"
        return f"{_comment(field.doc, '  ')}  {_property(field.name)}{rest};\n"

    def _type(self, type_: model.Type, *, is_input: bool) -> str:
        return " | ".join(self._options(type_, is_input=is_input))

    def _options(self, type_: model.Type, *, is_input: bool) -> list[str]:
        match type_:
            case Scalar():
                return _SCALARS[type_][is_input].split()
            case model.Constant():
                return [type_.json]
            case model.Reference():
                return [self._module.name_of(type_, is_input=is_input)]
            case model.ListOf():
                options = self._options(type_.item, is_input=is_input)
                item = " | ".join(options)
                is_compound = len(options) > 1 or item.startswith("readonly ")
                return [f"{'readonly ' * is_input}{f'({item})' if is_compound else item}[]"]
            case model.MapOf():
                return [f"{{ [name: string]: {self._type(type_.item, is_input=is_input)} }}"]
            case model.Union():
                return self._of_union(type_, is_input=is_input)

    def _of_union(self, union: model.Union, *, is_input: bool) -> list[str]:
        """If two branches of Avro look alike, values are read with their branch's name."""
        plain = union.branches
        options = []
        if len({_LOOKS_LIKE.get(kind, kind) for _, kind in union.labels}) < len(union.labels):
            options = [
                "null"
                if kind == "null"
                else f"{{ {_property(name)}: {self._type(branch, is_input=is_input)} }}"
                for (name, kind), branch in zip(union.labels, union.branches, strict=True)
            ]
            # A writer may leave out the name. With unions inside, both forms would double at each level.
            plain = tuple(branch for branch in plain if is_input and not _nests_unions(branch))
        options += [option for branch in plain for option in self._options(branch, is_input=is_input)]
        return sorted(dict.fromkeys(options), key=lambda option: option == "null")


def _nests_unions(type_: model.Type) -> bool:
    while isinstance(type_, model.ListOf | model.MapOf):
        type_ = type_.item
    return isinstance(type_, model.Union) and any(
        isinstance(branch, model.ListOf | model.MapOf) for branch in type_.branches
    )


def _property(name: str) -> str:
    return name if _IDENTIFIER.fullmatch(name) else json.dumps(name)


def _comment(text: str, indent: str) -> str:
    # An @ could begin a tag that the compiler obeys.
    lines = [line.replace("*/", "*\\/").replace("@", "\\@") for line in doc_lines(text)]
    if len(lines) > 1:
        return f"{indent}/**\n{''.join(f'{indent} * {line}\n' for line in lines)}{indent} */\n"
    return "".join(f"{indent}/** {line} */\n" for line in lines)
