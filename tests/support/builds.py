"""A stream's versions in any schema language, drawn as compatible changes, and the builds written for them.

A version is a dict of fields. A field is `(number, kind)`, and holds text unless it has fields of its own:
`(number, "record" | "list" | "map", fields)`. All but the first field, `id`, are optional.
"""

import json
from copy import deepcopy
from itertools import count

from messaging import languages
from messaging.client import StreamHandle
from messaging.languages import compatibility
from messaging.streams import definitions
from tests.unit.streams.catalogues import ENTRY

KINDS = ("AVRO", "PROTOBUF", "JSON")
_NESTED = ("record", "list", "map")


def flat(*names):
    """A version with text fields. A name's first letter gives its number, so that it has one in all."""
    return {"id": (1, "text")} | {name: (ord(name[0]), "text") for name in names}


def drawn(random, changes):
    """A first version, and one more for each change, which adds or removes a field at any depth."""
    numbers = count(2)

    def add(fields, kind):
        number = next(numbers)
        fields[f"f{number}"] = (number, kind) if kind == "text" else (number, kind, {})
        if kind != "text":
            add(fields[f"f{number}"][2], "text")
            add(fields[f"f{number}"][2], "text")

    versions = [flat()]
    for kind in ("text", *_NESTED):
        add(versions[0], kind)
    for change in range(changes):
        versions.append(deepcopy(versions[-1]))
        fields = random.choice([*_records(versions[-1])])
        removable = [name for name in fields if name != "id"]
        if change % 2 or not removable:
            add(fields, random.choice(("text", "text", *_NESTED)))
        else:
            del fields[random.choice(removable)]
    return versions


def _records(fields):
    yield fields
    for _, _, *inner in fields.values():
        for each in inner:
            yield from _records(each)


def text_of(kind, fields, earlier=()):
    """A version's schema. Protobuf reserves the fields that only `earlier` versions have."""
    if kind == "PROTOBUF":
        messages = {}
        for version in earlier:
            _declare(messages, "Reading", version)
        return _protobuf(messages, fields)
    return json.dumps(_avro("Reading", fields) if kind == "AVRO" else _json(fields))


def _avro(record, fields):
    declared = []
    for name, (_, kind, *inner) in fields.items():
        type_ = _avro(name.upper(), *inner) if inner else "string"
        field = {
            "text": {"type": type_, "default": ""},
            "record": {"type": ["null", type_], "default": None},
            "list": {"type": {"type": "array", "items": type_}, "default": []},
            "map": {"type": {"type": "map", "values": type_}, "default": {}},
        }[kind]
        declared.append({"name": name} | ({"type": "string"} if name == "id" else field))
    return {"type": "record", "name": record, "fields": declared}


def _json(fields):
    properties = {}
    for name, (_, kind, *inner) in fields.items():
        type_ = _json(*inner) if inner else {"type": "string"}
        properties[name] = {
            "list": {"type": "array", "items": type_},
            "map": {"type": "object", "additionalProperties": type_},
        }.get(kind, type_)
    return {"type": "object", "properties": properties, "additionalProperties": False}


def _declare(messages, message, fields):
    messages.setdefault(message, {}).update(fields)
    for name, (_, _, *inner) in fields.items():
        for each in inner:
            _declare(messages, name.upper(), each)


def _protobuf(earlier, fields):
    present = {}
    _declare(present, "Reading", fields)
    lines = ['syntax = "proto3";']
    for message, own in (dict.fromkeys(earlier, {}) | present).items():  # noqa: RUF024 - never changed
        lines.append(f"message {message} {{")
        for name, (number, kind, *inner) in own.items():
            type_ = name.upper() if inner else "string"
            type_ = {"list": f"repeated {type_}", "map": f"map<string, {type_}>"}.get(kind, type_)
            lines.append(f"{type_} {name} = {number};")
        for name, (number, *_) in earlier.get(message, {}).items():
            lines += [] if name in own else [f'reserved {number}; reserved "{name}";']
        lines.append("}")
    return "\n".join(lines)


def schemas_of(kind, versions):
    """The parsed schemas. Each change is one that the catalogue calls compatible, at some level."""
    language = languages.of_kind(kind)
    schemas = []
    for at, fields in enumerate(versions):
        schemas.append(language.resolve_references(language.read(text_of(kind, fields, versions[:at])), {}))
        before = [compatibility.Version(at, schema) for schema in schemas[-2:-1]]
        assert not all(
            compatibility.violations(level, schemas[-1], before) for level in ("BACKWARD", "FORWARD")
        )
    return schemas


def handle_of(name, schema, version=1, key=None, **more):
    """The handle that `messaging generate` writes for a schema without shared types."""

    def defined(part):
        message = getattr(part, "message", "")
        return part and {"type": part.kind, "schema": part.text, "message": message, "references": []}

    definition = {"name": name, "version": version, "value": defined(schema), "key": defined(key)}
    return StreamHandle(definition | {"queues": [f"{name}.dlq"], "partitions": 1, "settings": {}} | more)


def handle_of_subject(subject, version=1):
    """The handle of a stream with a subject for values, which may have shared types."""
    definition = handle_of(subject.name.removesuffix("-value"), None, version).definition
    return StreamHandle(definition | {"value": definitions._of_subject(subject)})


def write_catalogue(folder, kind, versions):
    """A catalogue with the stream `t`, whose history has all versions."""
    suffix = languages.SUFFIXES[kind]
    (folder / "history/t-value").mkdir(parents=True)
    for number, fields in enumerate(versions, 1):
        for file in (f"history/t-value/{number}{suffix}", f"reading{suffix}"):
            (folder / file).write_text(text_of(kind, fields, versions[: number - 1]))
    entry = ENTRY | {"value": f"reading{suffix}", "key": "string", "compatibility": "NONE"}
    (folder / "streams.yaml").write_text(json.dumps({"streams": {"t": entry}}))


def value_of(fields):
    """A value that sets each field."""
    value = {}
    for name, (_, kind, *inner) in fields.items():
        part = value_of(*inner) if inner else f"of {name}"
        value[name] = {"list": [part, deepcopy(part)], "map": {"a": part}}.get(kind, part)
    return value


def as_read(kind, written, reader, *, is_whole):
    """What a reader of one version must get of `value_of(written)`; with `is_whole`, a handler by name."""
    value = value_of({name: field for name, field in written.items() if is_whole and name not in reader})
    for name, (_, field_kind, *inner) in reader.items():
        if name in written:
            part = as_read(kind, written[name][2], *inner, is_whole=is_whole) if inner else f"of {name}"
            value[name] = {"list": [part, part], "map": {"a": part}}.get(field_kind, part)
        elif kind != "JSON":  # its defaults are only annotations
            value[name] = {"text": "", "record": None, "list": [], "map": {}}[field_kind]
    return value
