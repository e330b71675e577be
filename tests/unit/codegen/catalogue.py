"""A catalogue with every kind of type, hostile names and drawn schemas, and messages of each stream."""

import json
import random
import shutil
from datetime import UTC, datetime
from pathlib import Path

from messaging.languages.avro import logical
from messaging.streams import schema_history
from messaging.streams.catalogue import loading
from tests.schema_cases import binary, languages
from tests.schema_cases.schemas import Drawer
from tests.support import seeds
from tests.unit.streams.catalogues import ENTRY, TOPIC, save

HEADER = b"\0\0\0\0\1"
ESCAPES = (
    '"""; raise SystemExit(3); """',
    "'''; raise SystemExit(3) #",
    "*/ process.exit(3); /*",
    "`${process.exit(3)}`",
    "a\u2028process.exit(3)\u2029\rraise SystemExit(3)\x0c\x85\0\u202e",
    "x" * 80 + " # mypy: ignore-errors",
    "@ts-expect-error",
    '\\N{bad} \\x "',
    "ends with \\",
)
"""Texts that would end a comment or a string, or that a checker would obey."""
WORDS = (
    "__proto__",
    "__class__",
    "class",
    "None",
    "str",
    "list",
    "datetime",
    "TypedDict",
    "new",
    "Date",
    "_",
)
STREAMS = ("1st.a-b", "a-b", "a.b", "uuid", "class")
_SHARED = {"owner": "tests", "compatibility": "NONE"}


def write(folder, count):
    """Writes the catalogue with `count` drawn schemas of each language; returns values or bytes by stream."""
    shutil.copytree(Path(__file__).with_name("schemas"), folder)
    streams = {
        "readings": {"value": "readings.avsc", "key": "readings-key.avsc"},
        "visits": {"value": "visits.avsc"},
        "commands": {"value": "commands.proto", "message": "Command"},
        "doors": {"value": "doors.json"},
    }
    values = {
        "commands": [
            {},
            {"id": 2**63, "priority": 7, "sleep": "1s", "until": datetime.now(UTC), "retries": 1, "from": ""},
            {"reboot": {}, "options": {"a": [1]}, "extra": {}, "registers": {1: b""}, "then": [{}]},
        ],
        "doors": [
            {"door": "", "event": {"kind": "opened", "by": ""}, "parts": [[True]], "labels": {"a": ""}}
        ],
        "visits": _drawn_messages(random.Random(0), _whole_visits(folder), 40),  # noqa: S311
    }
    types = {"place.avsc": _SHARED}
    for name, files, its_values in (*_hostile(), *_drawn(count)):
        *shared, file = files
        save(folder, files)
        is_drawn_protobuf = bool(shared) and file.endswith(".proto")
        streams[name] = {"value": file, "purpose": ESCAPES[0] + ESCAPES[2]}
        streams[name] |= {"message": "Main"} if is_drawn_protobuf else {}
        types |= dict.fromkeys(shared, _SHARED)
        values[name] = its_values
    entries = {name: ENTRY | entry for name, entry in streams.items()}
    document = json.loads(json.dumps({"types": types, "streams": entries, "topics": {"raw": TOPIC}}))
    save(folder, {loading.FILE: document})
    record(folder)
    return {name: values.get(name, []) for name in streams}


def record(folder):
    for subject in loading.load(folder).subjects:
        versions = schema_history.versions(folder, subject.name)
        if not schema_history.is_recorded(subject, versions):
            schema_history.record(folder, subject, len(versions) + 1)


def _whole_visits(folder):
    return (folder / "visits.avsc").read_text().replace('"shared.Place"', (folder / "place.avsc").read_text())


def _hostile():
    def named(name, fields, doc=""):
        return {"type": "record", "name": name, "doc": doc, "fields": fields}

    documented = [
        {"name": f"f{n}", "doc": text, "type": named(f"T{n}", [], text), "default": {}}
        for n, text in enumerate(ESCAPES)
    ]
    words = [
        {"name": word, "doc": ESCAPES[5], "type": {"type": "enum", "name": word, "symbols": list(WORDS)}}
        for word in WORDS
    ]
    fields = [
        {"name": "docs", "type": named("StreamHandle", documented)},
        {"name": "words", "type": named("StreamHandleInput", words)},
        {"name": "str", "type": "string"},
    ]
    value = {"docs": {}, "words": dict(zip(WORDS, WORDS, strict=True)), "str": ""}
    yield STREAMS[0], {"hostile.avsc": json.dumps(named("CLASS", fields))}, [value]
    properties = {
        text: {"description": text, "properties": {"a": {"enum": [text, -1]}}, "type": "object"}
        for text in (*ESCAPES, *WORDS, "", "é", "ﬁ", "😀")
    }
    schema = {"title": ESCAPES[2], "description": ESCAPES[0], "type": "object", "properties": properties}
    for stream in STREAMS[1:3]:
        yield stream, {"hostile.json": json.dumps(schema)}, [{text: {"a": text} for text in properties}]
    comments = "".join(f"// {text}\n" for text in ESCAPES if "\0" not in text)
    members = "".join(f"{comments} string {word} = {n};" for n, word in enumerate(WORDS[2:-1], 1))
    yield STREAMS[3], {"hostile.proto": f'syntax = "proto3";\n{comments}message Any {{ {members} }}'}, [{}]
    yield STREAMS[4], {"text.avsc": '["string", "bytes"]'}, ["", b""]


def _drawn(count):
    for seed in seeds.chosen(1):
        for number in range(count):
            generator = random.Random(f"{seed}-{number}")  # noqa: S311 - a test must be repeatable
            text = Drawer(generator).model().text()
            name = f"avro-{seed}-{number}"
            yield name, {f"{name}.avsc": text}, _drawn_messages(generator, text, 8)
        for language in ("protobuf", "json"):
            for case in languages.cases(language, seed, count):
                # Types have only the properties that a JSON Schema declares.
                yield case.name, case.old, [value for value in case.values if "'added'" not in repr(value)]


class Encoded(bytes):
    """A whole message, and not a value."""


def _drawn_messages(generator, text, count):
    """Leaves out times that Python cannot hold and texts that are no UUID: they keep their stored type."""

    def is_in_range(data):
        fits = []

        def leaf(type_, value):
            if logical.family(type_) and (convert := logical.to_python(type_)):
                fits.append(isinstance(convert(value), logical.PYTHON[logical.family(type_)]))

        binary.plain(text, data, leaf)
        return all(fits)

    drawn = (binary.drawn(generator, binary.parsed(text)) for _ in range(count))
    return [Encoded(HEADER + data) for data in drawn if is_in_range(data)]
