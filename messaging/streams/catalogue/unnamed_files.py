"""Explains the schema files that lie in a catalogue's folder, and that it does not name."""

import os
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from posixpath import commonpath

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.avro import schema as avro
from messaging.languages.interface import JSON, MissingLibraryError
from messaging.languages.tree import Tree, by_address
from messaging.streams.catalogue.schema_paths import is_avro, is_in_history, is_json, is_protobuf
from messaging.texts.text import read_text


def in_folder(folder: Path, named: Collection[str]) -> list[str]:
    """The Avro files directly in the folder that are not `named`.

    A subfolder may hold a whole tree of schemas, of which streams use a few. Files that macOS leaves on other
    systems' disks do not count.
    """
    files = (file.name for file in folder.glob("*.avsc"))  # other files may describe plain topics
    return sorted(name for name in files if name not in named and not name.startswith("._"))


def all_files(folder: Path) -> Iterator[str]:
    """The paths of all files below a folder, except hidden ones and recorded versions."""
    for parent, folders, files in os.walk(folder):
        at = Path(parent).relative_to(folder)
        folders[:] = sorted(
            name for name in folders if name[0] != "." and not is_in_history(f"{(at / name).as_posix()}/")
        )
        yield from ((at / name).as_posix() for name in sorted(files) if name[0] != ".")


def without_leading_folders(folder: Path, path: str) -> str:
    """The file that a path means which begins above the catalogue's folder; empty if there is none."""
    below = f"/{path}".rpartition(f"/{folder.name}/")[2]
    return below if below != f"/{path}" and os.path.isfile(folder / below) else ""  # noqa: PTH113


def needed(folder: Path, named: Mapping[str, str], shared: Collection[str], tree: Tree) -> list[str]:
    """The files that are not `shared`, but have types which the `named` ones use, also through each other.

    `named` has the text of each file that the catalogue names, and `tree` its shared JSON Schemas.
    """
    files = _needed_avro(folder, named, shared) + _needed_protobuf(folder, named, shared)
    with suppress(MissingLibraryError):  # reading the file has reported that
        files += _needed_json(folder, named, tree)
    return sorted(files)


def names_of(folder: Path, files: Collection[str]) -> set[str]:
    """The paths, addresses and type names by which schemas refer to these files."""
    texts = _texts(folder, iter(files))
    addresses = (languages.of_kind(JSON).address(text) for file, text in texts.items() if is_json(file))
    return {*files, *filter(None, addresses), *(schema.name for _, schema in _avro_schemas(texts))}


def import_root(folder: Path, user: str, path: str) -> str:
    """The subfolder, with its slash, from which an import in `user` counts; empty if there is none."""
    files = [file for file in all_files(folder) if f"/{file}".endswith(f"/{path}") and file != user]
    if not files or path in files:
        return ""
    return max(files, key=lambda file: len(commonpath([file, user]))).removesuffix(path)


def rivals(folder: Path, files: Collection[str]) -> dict[str, list[str]]:
    """By the name of each Avro type in these files, all files that define it, if they differ."""
    schemas = dict(_avro_schemas(_texts(folder, filter(is_avro, all_files(folder)))))
    differing = {}
    for own in (schemas[file] for file in files if file in schemas):
        others = {file: schema for file, schema in schemas.items() if schema.name == own.name}
        if any(schema != own for schema in others.values()):
            differing[own.name] = list(others)
    return differing


def _needed_avro(folder: Path, named: Mapping[str, str], shared: Collection[str]) -> list[str]:
    users = [*_avro_schemas(named)]
    defined = {schema.name for file, schema in users if file in shared}
    if all(_meanings(name) & defined for _, schema in users for name in schema.references):
        return []
    defining: dict[str, dict[str, avro.AvroSchema]] = {}
    for file, schema in _avro_schemas(_texts(folder, filter(is_avro, all_files(folder)))):
        if schema.name in schema.types and file not in shared:
            defining.setdefault(schema.name, {})[file] = schema
    files = []
    for user, schema in users:
        for reference in schema.references:
            name = reference if reference in defining else reference.rpartition(".")[2]
            if name in defining and not _meanings(reference) & defined:
                # Folders such as v1/ and v2/ may both define it.
                distances = {file: -len(commonpath([file, user])) for file in defining[name]}
                nearest = min(distances, key=distances.__getitem__)
                defined.add(name)
                files.append(nearest)
                users.append((nearest, defining[name][nearest]))
    return files


def _meanings(name: str) -> set[str]:
    """The types that a name in a namespace can mean."""
    return {name, name.rpartition(".")[2]}


def _needed_protobuf(folder: Path, named: Mapping[str, str], shared: Collection[str]) -> list[str]:
    users = [(file, text) for file, text in named.items() if is_protobuf(file)]
    unshared = {*filter(is_protobuf, all_files(folder))} - {*shared} if users else set()
    files: list[str] = []
    for user, text in users:
        with suppress(MissingLibraryError, SchemaError):  # reading the file reports that
            found = unshared.intersection(languages.of_file(user).used_files(text, user, Tree()))
            unshared -= found
            files += found
            users.extend(_texts(folder, iter(found)).items())
    return files


def _needed_json(folder: Path, named: Mapping[str, str], tree: Tree) -> list[str]:
    users = [file for file in named if is_json(file)]
    if not users:
        return []
    language = languages.of_kind(JSON)
    usable = {*tree.names, *tree.names.values()}
    if all(usable.issuperset(language.used_files(named[file], file, tree)) for file in users):
        return []
    texts = _texts(folder, filter(is_json, all_files(folder))) | {**named}
    addresses = by_address({file: language.address(text) for file, text in texts.items() if is_json(file)})
    whole = Tree(names={file: file for file in texts}, addresses=addresses | {**tree.addresses})
    files = []
    for user in users:
        for file in language.used_files(texts[user], user, whole):
            if file in texts and is_json(file) and file not in usable:
                usable.add(file)
                files.append(file)
                users.append(file)
    return files


def _texts(folder: Path, files: Iterator[str]) -> dict[str, str]:
    texts = {}
    for file in files:
        with suppress(OSError, ValueError):
            texts[file] = read_text(folder / file)
    return texts


def _avro_schemas(texts: Mapping[str, str]) -> Iterator[tuple[str, avro.AvroSchema]]:
    for file, text in texts.items():
        if is_avro(file):
            with suppress(SchemaError):
                yield file, avro.read(text)
