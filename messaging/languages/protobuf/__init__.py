"""Protobuf as a language of streams. Git and the state have its source, and the registry its descriptor."""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from google.protobuf.descriptor_pb2 import FileDescriptorProto

from messaging.errors import SchemaError
from messaging.languages.interface import PROTOBUF, Language
from messaging.languages.protobuf import files, portability, rules
from messaging.languages.protobuf.built_in import BUILT_IN
from messaging.languages.protobuf.coder import ProtobufCoder
from messaging.languages.protobuf.descriptors import all_messages, without_imports
from messaging.languages.protobuf.files import ProtoFile
from messaging.languages.protobuf.printing import type_of
from messaging.languages.protobuf.registry_source import compilable, with_meta_import
from messaging.languages.references import referenced
from messaging.languages.tree import Tree
from messaging.texts.mismatches import Mismatch

_SAVED = re.compile(r"\n//// (import|message) (\S+)\n((?://\|.*\n)*)")
"""The comments after a version in git: each file that it imported, and the stream's message."""


class Protobuf(Language[ProtoFile]):
    """proto2 and proto3."""

    kind = PROTOBUF
    recommended_levels = ("BACKWARD_TRANSITIVE",)
    has_forms = True

    def read(self, text: str, known: Mapping[str, ProtoFile] | None = None, file: str = "") -> ProtoFile:
        return files.read(text, known or {}, file)

    def parse(self, text: str, known: Mapping[str, ProtoFile], file: str = "") -> ProtoFile:
        schema = self.read(text, known, file)
        if schema.descriptor.syntax == "editions":
            raise SchemaError([(1, files.HAS_EDITION)])
        if not schema.written:  # importing a descriptor saves its printed source
            try:
                is_same = self.read(schema.source, known, file) == schema
            except SchemaError:
                is_same = False
            if not is_same:
                raise SchemaError([(1, "is a descriptor with custom options or extensions: add its source")])
        return schema

    def outline(
        self, text: str, file: str, is_shared: Callable[[str], bool] | None = None
    ) -> tuple[str, tuple[str, ...]]:
        if files.WELL_KNOWN.fullmatch(file):
            raise SchemaError([(1, "is one of Protobuf's own files, which need no entry. Remove it")])
        return file, tuple(files.imports(text))

    def used_files(self, text: str, file: str, tree: Tree) -> list[str]:
        del file, tree  # imports are paths from the root already
        return [path for path in files.imports(text) if path not in BUILT_IN]

    def resolve_references(
        self, schema: ProtoFile, known: Mapping[str, ProtoFile], message: str = ""
    ) -> ProtoFile:
        message = message or next(iter(schema.messages), "")
        return replace(schema, types=referenced(schema, known), message=message)

    def messages(self, schema: ProtoFile) -> list[str]:
        return schema.messages

    def same(self, text: str, other: str) -> bool:
        return text.split() == other.split()

    def standalone(self, whole: ProtoFile) -> str:
        return replace(whole, descriptor=without_imports(whole.descriptor)).text

    def mismatches(self, reader: ProtoFile, writer: ProtoFile) -> list[Mismatch]:
        return sorted(rules.mismatches(reader, writer), key=str)

    def undeliverable(self, reader: ProtoFile, writer: ProtoFile) -> list[str]:
        return sorted(rules.undeliverable(reader, writer))

    def level_remark(self, direction: str) -> str:
        if direction == "BACKWARD":
            return "for new fields, any order will do, as old consumers skip them"
        return f"at {direction}, a Protobuf schema cannot get new fields"

    def unportable(self, schema: ProtoFile, earlier: ProtoFile | None = None) -> list[str]:
        """The parts that a registry would refuse or damage. `parse` allows them for deployed schemas."""
        before = earlier.descriptor if earlier else FileDescriptorProto()
        return list(portability.problems(schema.descriptor, before))

    def remarks(self, schema: ProtoFile) -> list[str]:
        return self.unportable(schema)

    def saved(self, text: str, schema: ProtoFile, whole: ProtoFile) -> str:
        parts = [
            f"\n//// import {name}\n" + "".join(f"//|{line}\n" for line in file.source.split("\n"))
            for name, file in whole.types.items()
        ]
        parts += [f"\n//// message {whole.message}\n"] if len(schema.messages) > 1 else []
        return text + "".join(parts)

    def restored(self, text: str) -> ProtoFile:
        text = text.replace("\r\n", "\n")
        message = ""
        known: dict[str, ProtoFile] = {}
        for part, name, lines in _SAVED.findall(text):
            if part == "import":
                known[name] = self.read(re.sub(r"(?m)^//\|", "", lines), known, name)
            else:
                message = name
        return self.resolve_references(self.read(_SAVED.sub("", text), known), known, message)

    def shown(self, text: str) -> str:
        try:
            if files.is_descriptor(text):
                return self.read(text).source.rstrip()
            # Another import might define Confluent's options.
            is_alone = files.imports(text).keys() <= BUILT_IN.keys()
            return compilable(with_meta_import(text) if is_alone else text)
        except (SchemaError, LookupError, TypeError, ValueError):  # a registry may hold anything
            return text

    def fields(self, whole: ProtoFile) -> Iterator[tuple[str, str, str]]:
        for file in (whole, *whole.types.values()):
            for name, indexes, message in all_messages(file.descriptor):
                # The numbers are those of the fields in descriptor.proto.
                place = (4, indexes[0], *(number for index in indexes[1:] for number in (3, index)))
                prefix = "" if name == whole.message else f"{message.name}."
                for index, field in enumerate(() if message.options.map_entry else message.field):
                    yield (
                        prefix + field.name,
                        type_of(field, message),
                        file.comments.get((*place, 2, index), ""),
                    )
                for index, enum in enumerate(message.enum_type):
                    yield enum.name, _symbols(enum), file.comments.get((*place, 4, index), "")
            for index, enum in enumerate(file.descriptor.enum_type):
                yield enum.name, _symbols(enum), file.comments.get((5, index), "")

    def asyncapi(self, whole: ProtoFile, file: str) -> tuple[str, dict[str, Any]]:
        form = f"application/vnd.google.protobuf;version={3 if whole.descriptor.syntax == 'proto3' else 2}"
        payload = {"schemaFormat": form, "schema": whole.source}
        return whole.message, {
            "contentType": "application/x-protobuf",
            "payload": payload,
            "externalDocs": {"url": file},
        }

    def coder(self, number: int, whole: ProtoFile) -> ProtobufCoder:
        return ProtobufCoder(number, whole)


def _symbols(enum: Any) -> str:
    return ", ".join(value.name for value in enum.value)
