"""Reads the schema files that a catalogue names, and its shared types."""

import json
import os
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.interface import (
    Language,
    MissingLibraryError,
    Schema,
    UnknownImportError,
)
from messaging.languages.references import referenced
from messaging.languages.tree import Tree, by_address
from messaging.registry.subject import Pin, Subject
from messaging.streams.catalogue import repeated_faults, schema_paths, unnamed_files
from messaging.streams.catalogue.files import FILE, CatalogueFiles
from messaging.texts.documents import line_and_problem
from messaging.texts.text import read_text


class SchemaReader:
    """The part of the catalogue's reader that reads schemas. It holds the faults of all parts."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.faults: set[tuple[str, int, str]] = set()
        self.paths: dict[tuple[str, int, str], tuple[str, ...]] = {}
        """The key of each fault that is about one."""
        self._files = CatalogueFiles()
        self._origins: dict[tuple[str, ...], tuple[str, ...]] = {}
        """Where each value of an entry is written."""
        self._fallbacks: dict[tuple[str, ...], tuple[str, ...]] = {}
        """The sizes of stacks that only repeat their environment's, and so would repeat its faults."""
        self._unused_sizes: set[tuple[str, ...]] = set()
        self._invalid_paths: set[tuple[str, ...]] = set()
        """Keys that break their rule."""
        self._texts: dict[str, str] = {}
        """The contents of the files that the catalogue names."""
        self._types: dict[str, Subject] = {}
        self._tree = Tree()
        """The shared JSON Schemas."""
        self._has_unread_schema = False
        self._import_roots: set[str] = set()
        """The subfolders that a fault already says to move."""
        self._lacking: set[str] = set()
        """The names of what a fault already says to add to `types`."""
        self._pins: dict[str, Pin] = {}
        self._unjudged: dict[str, tuple[str, ...]] = {}

    def _read_types(self, entries: Mapping[str, Mapping[str, Any]]) -> bool:
        """Reads the shared types in the order of their references; returns whether all are valid."""
        usable = [file for file in entries if languages.FILE.fullmatch(file)]
        self._index_json_types({file: entries[file] for file in usable if schema_paths.is_json(file)})
        files: dict[str, str] = {}
        for file in usable:
            if outline := self._from_file(
                file, ("types", file), lambda language, text, name: language.outline(text, name)
            ):
                name = outline[0]
                if name in files:
                    advice = ". Give one of them another `subject`" if schema_paths.is_json(file) else ""
                    self.faults.add((file, 1, f"defines {name}, which {files[name]} does already{advice}"))
                files[name] = file
        for first, second in schema_paths.case_twins(files):
            problem = (
                f"has the subject {second}, which differs from {first} only in case, so they would share "
                "their folder in schemas/history on macOS and Windows. Rename one"
            )
            self._fault(("types", files[second]), problem)
        needs = {
            name: languages.of_file(file).outline(*self._linked(file, is_shared=True), files.__contains__)[1]
            for name, file in files.items()
        }
        try:
            order = tuple(TopologicalSorter(needs).static_order())
        except CycleError as error:
            self._fault(("types",), f"name each other in a circle: {', '.join(error.args[1])}")
            return False
        unread = {Path(file).suffix for file in entries.keys() - files.values()}
        for name in filter(files.get, order):
            absent = {*needs[name]} - self._types.keys()
            if absent & files.keys() or (absent and Path(files[name]).suffix in unread):
                continue  # it uses a type whose fault is reported, or one that an unread file may define
            if schema := self._schema(files[name], ("types", files[name])):
                entry = entries[files[name]]
                self._types[name] = self._subject_of(name, files[name], schema, entry["compatibility"])
                if entry["version"]:
                    self._pins[name] = Pin(subject=entry["subject"] or name, version=entry["version"])
                elif entry["subject"] and not schema_paths.is_json(files[name]):
                    problem = (
                        "needs `version`, too. A type that the stack registers has its own name as subject"
                    )
                    self._fault(("types", files[name], "subject"), problem)
        return len(self._types) == len(entries)

    def _index_json_types(self, entries: Mapping[str, Mapping[str, Any]]) -> None:
        """Finds the name and the address of each shared JSON Schema, before any `$ref` is followed."""
        names = {}
        addresses = {}
        pinned = set()
        for file, entry in entries.items():
            subject = entry["subject"]
            names[file] = schema_paths.json_name(file, subject, is_pinned=bool(entry["version"]))
            rule = f"up to {schema_paths.LONGEST_NAME} of a-z, A-Z, 0-9, `.`, `_` and -, ending with .json"
            if entry["version"]:
                pinned.add(file)
            elif subject and subject != names[file]:
                self._fault(("types", file, "subject"), f"is {subject}. Without `version`, it must be {rule}")
            elif "/" in file and not schema_paths.is_json_name(names[file]):
                self._fault(("types", file), f"is too long for a subject. Give it a `subject` of {rule}")
            with suppress(MissingLibraryError):  # reading the file reports that
                addresses[file] = languages.of_file(file).address(self._text(file, ("types", file)) or "")
        self._tree = Tree(names=names, addresses=by_address(addresses), pinned=frozenset(pinned))

    def _linked(self, file: str, *, is_shared: bool) -> tuple[str, str]:
        """The text of a file that was read, and its name, as its language takes them."""
        text = self._texts[file]
        if is_shared and file in self._tree.pinned and "/" not in file:
            return text, file  # it is the registered text, whatever it refers to
        linked = languages.of_file(file).linked(text, file, self._tree, is_shared=is_shared)
        return linked, self._tree.names.get(file, file) if is_shared else file

    def _name_missing_types(self, values: Mapping[str, Any]) -> list[str]:
        """Reports the files that `types` lacks, and returns the other files that nothing names."""
        if needed := unnamed_files.needed(self._folder, self._texts, values["types"], self._tree):
            self._lacking = unnamed_files.names_of(self._folder, needed)
            faulty = {file for file, _, _ in self.faults}
            streams = sorted(values["streams"].values(), key=lambda entry: entry["value"] not in faulty)
            users = (*streams, *values["types"].values())
            owner = next((entry["owner"] for entry in users if entry["owner"]), "TEAM")
            entry = f"{{owner: {owner}, compatibility: BACKWARD}}"
            lines = "".join(f"\n    {_as_yaml(file)}: {entry}" for file in needed)
            problem = f"lacks files whose types your schemas use. Add under `types:`{lines}"
            for name, files in unnamed_files.rivals(self._folder, needed).items():
                problem += (
                    f"\n  {' and '.join(files)} define {name} differently, and all streams get the one that "
                    "`types` names. If they need both, give one another namespace."
                )
            self._fault(("types",), f"{problem}\n  See docs/streams.md#shared-types")
        return unnamed_files.in_folder(self._folder, {*self._texts, *needed})

    def _drop_repeated_faults(self) -> None:
        self.faults -= {*repeated_faults.among(self.faults, self._lacking)}

    def _refuse_case_twins(self) -> None:
        for first, second in schema_paths.case_twins({file: file for file in self._texts}):
            problem = f"differs from {first} only in case, so they are one file on macOS and Windows"
            self.faults.add((second, 1, f"{problem}. Rename one"))

    def _subject_of(self, name: str, file: str, schema: Schema, level: str) -> Subject:
        references = referenced(schema, self._known(schema.kind))
        pins = {type_: pin for type_, pin in self._pins.items() if type_ in references}
        return Subject(
            name=name, schema=schema, compatibility=level, file=file, references=references, pins=pins
        )

    def _known(self, kind: str) -> dict[str, Schema]:
        return {name: type_.schema for name, type_ in self._types.items() if type_.schema.kind == kind}

    def _schema(self, file: str, at: tuple[str, ...]) -> Schema | None:
        """The schema of an entry; None if it is invalid."""
        return self._from_file(
            file, at, lambda language, text, name: language.read(text, self._known(language.kind), name)
        )

    def _from_file[Result](
        self, file: str, at: tuple[str, ...], read: Callable[[Language[Any], str, str], Result]
    ) -> Result | None:
        """Calls `read` with a file's language, text and name. On failure, adds a fault and returns None."""
        if self._text(file, at) is None:
            return None
        try:
            return read(languages.of_file(file), *self._linked(file, is_shared=at[0] == "types"))
        except UnknownImportError as error:
            self._refuse_imports(file, error)
        except SchemaError as error:
            self.faults |= {(file, *line_and_problem(*fault)) for fault in error.faults}
        except MissingLibraryError as error:
            self.faults.add((file, 1, str(error)))
        return None

    def _refuse_imports(self, file: str, error: UnknownImportError) -> None:
        """Reports unknown imports. All that count from the same subfolder are one fault."""
        top = f"{self._folder.name}/"
        for path, fault in zip(error.paths, error.faults, strict=True):
            root = unnamed_files.import_root(self._folder, file, path)
            if not root:
                self.faults.add((file, *fault))
            elif root not in self._import_roots:
                self._import_roots.add(root)
                problem = (
                    f"imports {path}, but imports are paths from {top}, and that file is {root}{path}. "
                    f"Move the contents of {top}{root} into {top}, and remove {root} from the paths in "
                    f"the catalogue; or begin each such import with {root}. Imported files need an entry in "
                    "`types`"
                )
                self.faults.add((file, fault[0], problem))

    def _text(self, file: str, at: tuple[str, ...]) -> str | None:
        folder = self._folder
        if not os.path.isfile(folder / file):  # noqa: PTH113 - Path raises an error for a long name
            twins = (other for other in unnamed_files.all_files(folder) if other.lower() == file.lower())
            hint = next((f". Did you mean {twin}? Case matters" for twin in twins), "")
            beside = (Path(self._files.place(at)[0]).parent / file).as_posix()
            if os.path.isfile(folder / beside):  # noqa: PTH113
                hint = f". Paths count from {folder.name}/ in every file, so write {beside}"
            elif below := unnamed_files.without_leading_folders(folder, file):
                hint = f". Paths count from {folder.name}/, so write {below}"
            self._fault(at, f"is {file}, but there is no {folder.name}/{file}{hint}")
            return None
        if schema_paths.is_in_history(file) and not schema_paths.is_protobuf(file):
            self._fault(at, f"is {file}, but that folder is for recorded versions. Put the file into another")
            return None
        # Earlier releases followed the links of Avro files, which had no folders.
        may_leave = schema_paths.is_avro(file) and "/" not in file
        if not (may_leave or (folder / file).resolve().is_relative_to(folder.resolve())):
            self._fault(at, f"is {file}, a link that leaves {folder.name}/. Copy the file there")
            return None
        try:
            self._texts[file] = self._texts.get(file) or read_text(self._folder / file)
        except (OSError, ValueError) as error:
            self._texts[file] = ""
            self.faults.add((file, 1, f"cannot be read: {error}"))
            return None
        return self._texts[file]

    def _fault(self, path: tuple[str, ...], problem: str) -> None:
        for length in (4, 5):
            path = (*self._fallbacks.get(path[:length], path[:length]), *path[length:])
        if (origin := self._origins.get(path, ()))[:1] == ("defaults",):
            file, line = self._files.place(origin)
            problem += (
                f". The value comes from `defaults` ({self._folder.name}/{file}:{line}): change it there, or "
                "give the entry its own"
            )
        fault = (*self._files.place(path), f"{'.'.join(path) or 'the file'} {problem}")
        self.faults.add(fault)
        self.paths[fault] = path

    def _included_file(self, at: tuple[str, ...]) -> str:
        """The file of an entry as messages name it; empty for the main file."""
        file = self._files.place(at)[0]
        return "" if file == FILE else f"{self._folder.name}/{file}"


def _as_yaml(file: str) -> str:
    return file if re.fullmatch(r"\w[\w./-]*", file) else json.dumps(file, ensure_ascii=False)
