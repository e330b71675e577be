"""The paths by which a catalogue names its schema files, and the subjects that follow from them. Pure."""

import re
from collections.abc import Iterator, Mapping
from posixpath import basename

from messaging import languages
from messaging.languages.interface import AVRO, JSON, PROTOBUF
from messaging.streams import schema_history

HERE = r"(/|(\./)*)"
"""What may stand before a path without changing it. With `/`, no file beside an included one can be meant."""
LONGEST_NAME = 200
"""A subject's history is a folder, and file systems allow names of 255 characters."""
_NAME = re.compile(r"[\w.-]+\.json", re.ASCII)
_KEY_AS_BYTES = (
    ". Protobuf and JSON may encode equal keys as different bytes, which choose the partition. To use such "
    "keys anyway, set the key to `string`, send each key as bytes, and read `message.raw_key` (in Node.js, "
    "`rawKey`)"
)
_FROM_IDL = (
    ". Convert Avro IDL with `java -jar avro-tools.jar idl2schemata FILE.avdl schemas/FOLDER`, and name the "
    ".avsc file of the record"
)


def plain(path: str) -> str:
    """The path without `./` or `/` before it."""
    return re.sub(f"^{HERE}", "", path)


def is_json(path: str) -> bool:
    """Whether a file is a JSON Schema."""
    return path.endswith(languages.SUFFIXES[JSON])


def is_avro(path: str) -> bool:
    """Whether a file is an Avro schema."""
    return path.endswith(languages.SUFFIXES[AVRO])


def is_protobuf(path: str) -> bool:
    """Whether a file is a Protobuf schema."""
    return path.endswith(languages.SUFFIXES[PROTOBUF])


def is_in_history(path: str) -> bool:
    """Whether a path leads into the folder of recorded versions, also on macOS."""
    return path.lower().startswith(f"{schema_history.FOLDER}/")


def advice(given: object, *, is_key: bool) -> str:
    """What to add to the refusal of a path, beginning with a full stop; empty if there is nothing."""
    if not isinstance(given, str):
        return ""
    if is_key and (is_json(given) or is_protobuf(given)):
        return _KEY_AS_BYTES
    if given.endswith(".avdl"):
        return _FROM_IDL
    if given.endswith((".yaml", ".yml")) and not is_key:
        converted = f"{given.rpartition('.')[0]}.json"
        return f". If it is a JSON Schema, convert it to JSON, and name that file: {converted}"
    steps = re.split(r"[/\\]", given)
    if steps[1:] and (".." in steps or re.fullmatch(r"|[A-Za-z]:", steps[0])):
        return ". A path begins at the catalogue's folder, and has no `..`. Copy other files into that folder"
    tidy = "/".join(step for step in steps if step not in ("", "."))
    if "\\" in given:
        return f". Separate folders with /, also on Windows: {tidy}"
    return f". Write it as {tidy}" if languages.FILE.fullmatch(tidy) else ""


def json_name(path: str, subject: str, *, is_pinned: bool) -> str:
    """The name of a shared JSON Schema in registered `$ref`s. It is also its subject, unless it is pinned.

    A registry cannot resolve a name with a slash, so `core/v1/common.json` becomes `core.v1.common.json`.
    """
    if is_json_name(subject) and ("/" in path or not is_pinned):
        return subject
    return re.sub(r"[^\w.-]", "_", path.replace("/", "."), flags=re.ASCII) if "/" in path else path


def is_json_name(name: str) -> bool:
    """Whether a name is valid as a subject, in a `$ref`, and as a folder."""
    return len(name) <= LONGEST_NAME and _NAME.fullmatch(name) is not None


def may_have_had(path: str, subject: str) -> bool:
    """Whether a shared file would have this subject in another folder. Avro's do not depend on the path."""
    if is_json(path):
        return f".{subject}".endswith(json_name(f"/{basename(path)}", "", is_pinned=False))
    return is_protobuf(path) and basename(path) == basename(subject)


def case_twins(files: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Pairs of names that differ only in case. `files` has the file of each name.

    Earlier releases took such names for Protobuf, and for files outside folders, so these do not count.
    """
    first: dict[str, str] = {}
    for name, file in files.items():
        other = first.setdefault(name.lower(), name)
        if other != name and "/" in file + files[other] and not is_protobuf(file):
            yield other, name
