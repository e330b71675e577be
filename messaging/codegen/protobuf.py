"""Reads the types of a Protobuf message. Pure."""

import json
from collections.abc import Iterator
from typing import Any

from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.descriptor_pb2 import FieldDescriptorProto

from messaging.codegen import model
from messaging.codegen.model import Scalar
from messaging.languages.protobuf.coder import ProtobufCoder
from messaging.languages.protobuf.descriptors import all_fields, all_messages, full_name
from messaging.languages.protobuf.files import ProtoFile
from messaging.languages.protobuf.values import WRAPPERS, holds_many, holds_map

_SCALARS = {
    FieldDescriptor.CPPTYPE_BOOL: Scalar.BOOLEAN,
    FieldDescriptor.CPPTYPE_INT32: Scalar.INT,
    FieldDescriptor.CPPTYPE_UINT32: Scalar.INT,
    FieldDescriptor.CPPTYPE_INT64: Scalar.LONG,
    FieldDescriptor.CPPTYPE_UINT64: Scalar.LONG,
    FieldDescriptor.CPPTYPE_FLOAT: Scalar.FLOAT,
    FieldDescriptor.CPPTYPE_DOUBLE: Scalar.FLOAT,
    FieldDescriptor.CPPTYPE_STRING: Scalar.TEXT,
}
_WELL_KNOWN: dict[str, model.Type] = {
    "google.protobuf.Timestamp": Scalar.PROTOBUF_TIMESTAMP,
    "google.protobuf.Duration": Scalar.TEXT,
    "google.protobuf.FieldMask": Scalar.TEXT,
    "google.protobuf.Struct": model.MapOf(Scalar.ANY),
    "google.protobuf.ListValue": model.ListOf(Scalar.ANY),
    "google.protobuf.Value": Scalar.ANY,
}


def types_of(subject: str, whole: ProtoFile) -> model.SchemaTypes:
    """The types of the stream's message in a file whose imports are resolved."""
    return _Reader(subject, whole).types(ProtobufCoder(1, whole).descriptor)


class _Reader:
    def __init__(self, subject: str, whole: ProtoFile) -> None:
        files = (*whole.types.values(), whole)
        self._subject = subject
        self._comments = {name: file.comments.get(path, "") for file in files for name, path in _paths(file)}
        self._required = {
            full_name(scope, field.name)
            for file in files
            for scope, field in all_fields(file.descriptor)
            if field.label == FieldDescriptorProto.LABEL_REQUIRED
        }
        self._declarations: dict[model.Reference, model.Declaration] = {}
        self._waiting: list[Any] = []

    def types(self, message: Any) -> model.SchemaTypes:
        root = self._of_message(message)
        for waiting in self._waiting:  # it grows meanwhile
            if self._reference(waiting) not in self._declarations:
                self._declare(waiting, model.Record(tuple(map(self._field, waiting.fields))))
        return model.SchemaTypes(root, self._declarations)

    def _reference(self, descriptor: Any) -> model.Reference:
        return model.Reference(self._subject, descriptor.full_name)

    def _declare(self, descriptor: Any, body: model.Record | model.Type) -> None:
        package = descriptor.file.package
        self._declarations[self._reference(descriptor)] = model.Declaration(
            descriptor.full_name.removeprefix(f"{package}."),  # a nested type keeps its message's name
            package,
            self._comments.get(descriptor.full_name, ""),
            body,
            has_input=isinstance(body, model.Record),
        )

    def _field(self, field: Any) -> model.Field:
        is_required = field.full_name in self._required
        oneof = field.containing_oneof
        if holds_map(field):
            key, value = field.message_type.fields
            type_: model.Type = model.MapOf(self._of_item(value), _SCALARS[key.cpp_type])
        elif holds_many(field):
            type_ = model.ListOf(self._of_item(field))
        elif is_required or not field.has_presence or (field.has_default_value and not oneof):
            type_ = self._of_item(field)
        else:
            type_ = model.union([self._of_item(field), Scalar.NULL])
        doc = self._comments.get(field.full_name, "")
        if oneof and len(oneof.fields) > 1:
            doc += f" At most one field of the oneof {oneof.name} has a value."
        return model.Field(field.name, type_, doc, may_be_omitted=not is_required)

    def _of_item(self, field: Any) -> model.Type:
        if field.message_type:
            return self._of_message(field.message_type)
        if enum := field.enum_type:
            symbols = [model.Constant(json.dumps(value.name)) for value in enum.values]
            # A symbol that a later version has added is read as its number.
            self._declare(enum, model.union(symbols if enum.is_closed else [*symbols, Scalar.INT]))
            return self._reference(enum)
        return Scalar.BYTES if field.type == FieldDescriptor.TYPE_BYTES else _SCALARS[field.cpp_type]

    def _of_message(self, message: Any) -> model.Type:
        if message.full_name in _WELL_KNOWN:
            return _WELL_KNOWN[message.full_name]
        if message.file.name == WRAPPERS:
            return self._of_item(message.fields[0])
        self._waiting.append(message)
        return self._reference(message)


def _paths(file: ProtoFile) -> Iterator[tuple[str, tuple[int, ...]]]:
    """The full name of each type and field, with its comment's path: field numbers of descriptor.proto."""
    for index, enum in enumerate(file.descriptor.enum_type):
        yield full_name(file.descriptor.package, enum.name), (5, index)
    for name, indexes, message in all_messages(file.descriptor):
        path = (4, indexes[0], *(number for index in indexes[1:] for number in (3, index)))
        yield name, path
        yield from ((f"{name}.{field.name}", (*path, 2, index)) for index, field in enumerate(message.field))
        yield from (
            (f"{name}.{enum.name}", (*path, 4, index)) for index, enum in enumerate(message.enum_type)
        )
