"""Explains the Avro files that lie beside a catalogue, and that it does not name."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from messaging.avro import schema as avro
from messaging.errors import SchemaError
from messaging.text import read_text


def in_folder(folder: Path, named: Mapping[str, str]) -> list[str]:
    """The Avro files that are not `named`. Those that macOS leaves on other systems' disks do not count."""
    files = (file.name for file in folder.glob("*.avsc"))  # other files may describe plain topics
    return sorted(name for name in files if name not in named and not name.startswith("._"))


def needed(folder: Path, unnamed: list[str], named: Mapping[str, str]) -> list[str]:
    """The unnamed files that define types which the `named` ones use, also through each other.

    `named` has the text of each file that the catalogue names.
    """
    if not unnamed:
        return []
    texts = {}
    for file in unnamed:
        with suppress(OSError, ValueError):
            texts[file] = read_text(folder / file)
    defining = {schema.name: (file, schema) for file, schema in _schemas(texts)}
    users = [schema for _, schema in _schemas(named)]
    files = []
    for user in users:
        for name in user.references:
            if name in defining:
                file, schema = defining.pop(name)
                files.append(file)
                users.append(schema)
    return sorted(files)


def _schemas(texts: Mapping[str, str]) -> Iterator[tuple[str, avro.AvroSchema]]:
    for file, text in texts.items():
        if file.endswith(".avsc"):
            with suppress(SchemaError):
                yield file, avro.read(text)
