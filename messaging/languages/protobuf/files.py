"""Protobuf files: from source, which protoc compiles, or from a registry's base64 descriptor."""

import base64
import importlib
import os
import re
import shutil
import subprocess
import threading
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import accumulate
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import ClassVar

from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet
from google.protobuf.message import DecodeError

from messaging.errors import SchemaError
from messaging.languages.interface import (
    PROTOBUF,
    MissingLibraryError,
    UnknownImportError,
    refuse_large,
)
from messaging.languages.protobuf.built_in import BUILT_IN
from messaging.languages.protobuf.descriptors import all_fields, comparable, complete, full_name
from messaging.languages.protobuf.printing import json_name, printed
from messaging.languages.protobuf.registry_source import compilable, with_meta_import
from messaging.languages.references import referenced

MAX_DEPTH = 30
"""How deeply brackets may be nested."""
WELL_KNOWN = re.compile(
    r"google/protobuf/(any|api|descriptor|duration|empty|field_mask|source_context|struct|timestamp|type"
    r"|wrappers)\.proto"
)
"""Files that every registry and client has built in, so they need no reference."""
_BASE64 = re.compile(r"[A-Za-z0-9+/]{4,}={0,2}")
_TOKEN = re.compile(
    r"""//[^\n]*|/\*.*?(?:\*/|\Z)|\bimport\b(?:\s+(?:public|weak))?\s*["']([^"'\n]*)["']"""
    r"""|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|([{<])|([}>])""",
    re.DOTALL,
)
"""Comments, imports with their file, strings, opening and closing brackets."""
HAS_EDITION = 'has an edition, which not all registries take. Use syntax = "proto3"'
_MAIN = "the-schema.proto"
_COMPLAINT = re.compile(rf"{_MAIN}(?::(\d+):\d+)?: (?!warning)(.*?)\.?$", re.MULTILINE)
_NEITHER = "not Protobuf: neither its source nor a descriptor"
_COMPILER = threading.Lock()


@dataclass(frozen=True, kw_only=True, slots=True)
class ProtoFile:
    """A Protobuf file. Its name, layout and comments do not count when two are compared."""

    kind: ClassVar[str] = PROTOBUF
    content: bytes
    """The descriptor in the form in which it is compared."""
    descriptor: FileDescriptorProto = field(compare=False)
    """The descriptor as generated code has it, so that other serializers find it in the registry."""
    references: tuple[str, ...] = field(compare=False)
    """The files that it imports. One that registries have built in counts only if it is a shared type."""
    written: str = field(default="", compare=False)
    """Its source, if it comes from one."""
    comments: Mapping[tuple[int, ...], str] = field(default_factory=dict, compare=False)
    """Its comments, by their path in the descriptor (`SourceCodeInfo`)."""
    types: Mapping[str, "ProtoFile"] = field(default_factory=dict)
    """In a whole schema: all files that it imports, each after its own imports."""
    message: str = ""
    """In a whole schema: the full name of the stream's message."""

    @property
    def text(self) -> str:
        """The descriptor as base64, which clients read without a compiler."""
        return base64.b64encode(self.descriptor.SerializeToString()).decode()

    @property
    def source(self) -> str:
        """The text of a ``.proto`` file."""
        return self.written or printed(self.descriptor)

    @property
    def name(self) -> str:
        """The path by which it is imported."""
        return self.descriptor.name

    @property
    def messages(self) -> list[str]:
        """The full names of its top-level messages."""
        return [full_name(self.descriptor.package, part.name) for part in self.descriptor.message_type]

    @property
    def doc(self) -> str:
        """The comment of the stream's message."""
        return self.comments.get((4, self.messages.index(self.message) if self.message else 0), "")


def read(text: str, known: Mapping[str, ProtoFile], name: str) -> ProtoFile:
    """Parses source or a base64 descriptor; raises a SchemaError."""
    if not is_descriptor(text):
        text = text.replace("\r\n", "\n")
        lines = imports(text)
        if missing := [other for other in _references(lines, known) if other not in known]:
            raise UnknownImportError({other: lines[other] for other in missing})
        texts = tuple((other, file.text) for other, file in _imported(lines, known).items())
        return _compiled(text, name or _MAIN, texts)
    descriptor = _decoded(text)
    try:
        shared = (file.descriptor for file in _imported(descriptor.dependency, known).values())
        complete(descriptor, _visible(descriptor, with_built_in(shared, descriptor.dependency)))
        descriptor.name = name or descriptor.name
        return _file(descriptor, known)
    except (TypeError, ValueError):  # a name that is no UTF-8 arrives as bytes
        raise SchemaError([(1, _NEITHER)]) from None


def is_descriptor(text: str) -> bool:
    """Whether a text is base64, which no source is."""
    return bool(_BASE64.fullmatch(text))


def imports(source: str) -> dict[str, int]:
    """The files that a source imports, each with its line; raises a SchemaError past a limit."""
    refuse_large(source)
    tokens = list(_TOKEN.finditer(source))
    if max(accumulate(bool(token[2]) - bool(token[3]) for token in tokens), default=0) > MAX_DEPTH:
        raise SchemaError([(1, f"not usable: it is nested more than {MAX_DEPTH} deep")])
    named = {token[1]: token for token in tokens if token[1] and not WELL_KNOWN.fullmatch(token[1])}
    return {name: source.count("\n", 0, token.start()) + 1 for name, token in named.items()}


def with_built_in(
    files: Iterable[FileDescriptorProto], more: Iterable[str] = ()
) -> list[FileDescriptorProto]:
    """The files, with the built-in ones that they import or that are in `more`, each after its imports."""
    given = {file.name: file for file in files}
    ordered: list[FileDescriptorProto] = []
    seen: set[str] = set()

    def add(names: Iterable[str]) -> None:
        for name in names:
            if name not in seen and (file := given.get(name) or _built_in(name)):
                seen.add(name)
                add(file.dependency)
                ordered.append(file)

    add((*given, *more))
    return ordered


def _built_in(name: str) -> FileDescriptorProto | None:
    if WELL_KNOWN.fullmatch(name):
        module = importlib.import_module(f"{name.removesuffix('.proto').replace('/', '.')}_pb2")
        return FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb)
    return _decoded(BUILT_IN[name]) if name in BUILT_IN else None


def _decoded(text: str, name: str = "") -> FileDescriptorProto:
    try:
        descriptor = FileDescriptorProto.FromString(base64.b64decode(text))
    except (ValueError, DecodeError):
        raise SchemaError([(1, _NEITHER)]) from None
    if name:
        descriptor.name = name
    return descriptor


def _references(names: Iterable[str], known: Container[str]) -> tuple[str, ...]:
    return tuple(
        name for name in names if not WELL_KNOWN.fullmatch(name) and (name in known or name not in BUILT_IN)
    )


def _imported(names: Iterable[str], known: Mapping[str, ProtoFile]) -> dict[str, ProtoFile]:
    """The shared types with these names, and those that they import."""
    files = {name: known[name] for name in names if name in known}
    for file in [*files.values()]:
        files |= referenced(file, known)
    return files


def _visible(file: FileDescriptorProto, others: list[FileDescriptorProto]) -> list[FileDescriptorProto]:
    """The files whose types `file` may use: its imports, and their public imports."""
    names = set(file.dependency)
    for other in reversed(others):
        if other.name in names:
            names |= {name for index, name in enumerate(other.dependency) if index in other.public_dependency}
    return [other for other in others if other.name in names]


def _file(descriptor: FileDescriptorProto, known: Container[str], source: str = "") -> ProtoFile:
    comments = {
        tuple(place.path): text
        for place in descriptor.source_code_info.location
        if (text := str(place.leading_comments or place.trailing_comments).strip("*/ \n"))
    }
    descriptor.ClearField("source_code_info")
    for _, part in all_fields(descriptor):
        if part.json_name == json_name(part.name):
            part.ClearField("json_name")
    return ProtoFile(
        content=comparable(descriptor),
        descriptor=descriptor,
        references=_references(descriptor.dependency, known),
        written=source,
        comments=comments,
    )


@lru_cache(maxsize=1024)
def _compiled(source: str, name: str, imported: tuple[tuple[str, str], ...]) -> ProtoFile:
    """The compiler gets its imports as descriptors, and a folder with nothing but the source."""
    shared = [_decoded(text, other) for other, text in imported]
    source = compilable(source)
    direct = FileDescriptorProto(dependency=imports(source))
    if all(file.package != "confluent" for file in _visible(direct, with_built_in(shared))):
        source = with_meta_import(source)
    names = (token[1] for token in _TOKEN.finditer(source) if token[1])
    others = with_built_in(shared, names)
    with TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / "source").mkdir()
        (folder / "source" / _MAIN).write_bytes(source.encode(errors="replace"))
        (folder / "in").write_bytes(FileDescriptorSet(file=others).SerializeToString())
        options = [f"--proto_path={folder / 'source'}", f"--descriptor_set_in={folder / 'in'}"]
        _protoc([*options, "--include_source_info", f"-o{folder / 'out'}", _MAIN], folder / "errors")
        if not (folder / "out").exists():
            if re.search(r"(?m)^\s*edition\s*=", source):  # an older `protoc` does not know editions
                raise SchemaError([(1, HAS_EDITION)])
            output = (folder / "errors").read_text(errors="replace")
            faults = _COMPLAINT.findall(output)[:100] or [("", output.strip())]
            raise SchemaError(
                [(int(line or 1), f"not Protobuf: {text.replace(_MAIN, name)}") for line, text in faults]
            )
        (descriptor,) = FileDescriptorSet.FromString((folder / "out").read_bytes()).file
    descriptor.name = name
    return _file(descriptor, dict(imported), source)


def _protoc(arguments: list[str], errors: Path) -> None:
    """Runs the compiler, in this process if grpcio-tools is there. It only reports to standard error."""
    with errors.open("wb") as output:
        try:
            from grpc_tools import protoc
        except ModuleNotFoundError:
            if not shutil.which("protoc"):
                problem = (
                    "cannot be compiled: install `protoc`, or in an application the client's extra [protobuf]"
                )
                raise MissingLibraryError(
                    PROTOBUF, f"the schema is Protobuf source, which {problem}"
                ) from None
            subprocess.run(["protoc", *arguments], stderr=output, check=False)
            return
        with _COMPILER:
            standard_error = os.dup(2)
            try:
                os.dup2(output.fileno(), 2)
                protoc.main(["protoc", *arguments])
            finally:
                os.dup2(standard_error, 2)
                os.close(standard_error)
