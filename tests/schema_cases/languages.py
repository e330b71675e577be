"""Generates schemas in Protobuf and JSON Schema, a change of each, and values as the clients return them."""

import json
import random
import struct
from copy import deepcopy
from dataclasses import dataclass
from datetime import UTC, datetime

import jsonschema
import yaml
from referencing import Registry
from referencing.jsonschema import DRAFT7

from messaging.streams import schema_history
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY

DRAFT = "http://json-schema.org/draft-07/schema#"
TEXTS = ("", "a", "é€😀", 'q"\\\n', "12345678901234567890")


@dataclass
class Case:
    """`old` and `new` have the texts by file; the last file is the stream's, and the others are shared."""

    name: str
    old: dict[str, str]
    new: dict[str, str]
    change: str
    values: list
    message: str = ""

    def write(self, folder, files, level="BACKWARD"):
        """Writes a catalogue with one stream."""
        *shared, value = files
        entry = (
            ENTRY
            | {"value": value, "compatibility": level}
            | ({"message": self.message} if self.message else {})
        )
        types = {name: {"owner": "tests", "compatibility": "NONE"} for name in shared}
        for name, text in (
            files | {"streams.yaml": yaml.safe_dump({"streams": {self.name: entry}, "types": types})}
        ).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)

    def versions(self, folder, level="BACKWARD"):
        """The catalogue before and after the change; None for the second if it is refused."""
        self.write(folder, self.old, level)
        old = loading.load(folder)
        for subject in old.subjects:
            schema_history.record(folder, subject, 1)
        self.write(folder, self.new, level)
        try:
            return old, loading.load(folder)
        except loading.CatalogueError as error:
            assert "compatible" in str(error), error  # noqa: PT017 - any other refusal is a fault of the case
            return old, None


def cases(language, seed, count, prefix="case"):
    make = {"protobuf": _protobuf, "json": _json}[language]
    return [make(random.Random(f"{seed}-{n}"), f"{prefix}-{language}-{seed}-{n}") for n in range(count)]  # noqa: S311


# --- Protobuf ---

_LONGS = (0, -1, 2**53 + 1, 2**63 - 1, -(2**63))
_SCALARS = {
    **dict.fromkeys(("int32", "sint32", "sfixed32"), (0, -1, 2**31 - 1, -(2**31))),
    **dict.fromkeys(("uint32", "fixed32"), (0, 7, 2**32 - 1)),
    **dict.fromkeys(("int64", "sint64", "sfixed64", "google.protobuf.Int64Value"), _LONGS),
    **dict.fromkeys(("uint64", "fixed64"), (0, 2**53 + 1, 2**64 - 1)),
    "double": (0.0, 21.5, -1e300, float("inf")),
    "float": (0.0, 0.25, struct.unpack("f", struct.pack("f", 21.1))[0]),
    "bool": (False, True),
    "string": TEXTS,
    "bytes": (b"", b"\0\xff\xfe"),
    "Level": ("LOW", "HIGH"),
    "google.protobuf.Timestamp": (
        datetime(2026, 1, 31, 12, 0, 1, 5000, UTC),
        datetime(1969, 1, 1, tzinfo=UTC),
    ),
    "google.protobuf.Duration": ("1.500s", "-3s"),
    "google.protobuf.Struct": ({"a": [1.5, "b", None]}, {}),
    "google.protobuf.Any": ({"type_url": "types/other.Thing", "value": b"\x08\x01"},),
}
_KEYS = {"string": TEXTS, "int64": _LONGS, "uint32": (0, 9), "bool": (False, True)}
_NAMES = ("id", "sensor_id", "value", "from", "class", "camelCase", "a_1", "to_string", "constructor", "type")


def _protobuf(rng, name):
    syntax = rng.choice(("proto3", "proto3", "proto2"))
    model = {"symbols": ["LOW", "HIGH"], "reserved": {}, "messages": {}}
    for message, types in (("Geo", ()), ("Part", ("Geo", "Part")), ("Main", ("Geo", "Part"))):
        names = rng.sample(_NAMES, rng.randint(1, 7))
        model["messages"][message] = [_field(rng, each, n, types, syntax) for n, each in enumerate(names, 1)]
    values = [_message(rng, model, "Main", syntax, 0) for _ in range(4)]
    changed = deepcopy(model)
    change = _change_protobuf(rng, changed, syntax)
    order = rng.sample(("Main", "Part"), 2)
    return Case(
        name, *(_sources(each, name, syntax, order) for each in (model, changed)), change, values, "Main"
    )


def _field(rng, name, number, types, syntax):
    label = rng.choice(("", "", "optional", "repeated", "map", "oneof"))
    kind = rng.choice(types) if types and rng.random() < 0.3 else rng.choice([*_SCALARS])
    if syntax == "proto2" and not label:
        label = "optional" if kind in types else rng.choice(("optional", "required"))
    return {"name": name, "number": number, "type": kind, "label": label, "key": rng.choice([*_KEYS])}


def _message(rng, model, name, syntax, depth):
    fields = model["messages"][name]
    chosen = rng.choice([None, *(field["name"] for field in fields if field["label"] == "oneof")])

    def item(field):
        kind = field["type"]
        return (
            rng.choice(_SCALARS[kind]) if kind in _SCALARS else _message(rng, model, kind, syntax, depth + 1)
        )

    def value(field):
        label = field["label"]
        count = rng.randint(0, 2) if depth < 2 else 0
        if label == "repeated":
            return [item(field) for _ in range(count)]
        if label == "map":
            return {rng.choice(_KEYS[field["key"]]): item(field) for _ in range(count)}
        is_always = label == "required" or (
            not label and field["type"].islower() and "." not in field["type"]
        )
        is_set = field["name"] == chosen and depth < 2 if label == "oneof" else count
        return item(field) if is_always or is_set or (not label and field["type"] == "Level") else None

    return {field["name"]: value(field) for field in fields}


def _change_protobuf(rng, model, syntax):
    owner = rng.choice([*model["messages"]])
    fields = model["messages"][owner]
    field = rng.choice(fields)
    change = rng.choice(
        ("add", "add", "remove", "reserve", "reserve", "symbol", "name", "number", "type", "label")
    )
    if change == "add":
        fields.append(_field(rng, "added", 50, (), syntax))
    elif change in ("remove", "reserve"):
        fields.remove(field)
        model["reserved"][owner] = f'reserved {field["number"]}; reserved "{field["name"]}";' * (
            change == "reserve"
        )
    elif change == "symbol":
        model["symbols"] = rng.choice((["LOW"], ["LOW", "HIGH", "TOP"], ["HIGH", "LOW"]))
    else:
        field[change] = _field(rng, "other", 51, (), syntax)[change]
    return change


def _sources(model, name, syntax, order):
    def line(field):
        kind = f"map<{field['key']}, {field['type']}>" if field["label"] == "map" else field["type"]
        label = "" if field["label"] in ("map", "oneof") else field["label"]
        return f"  {label} {kind} {field['name']} = {field['number']}; // about {field['name']}\n"

    def message(title):
        fields = model["messages"][title]
        inside = "".join(line(field) for field in fields if field["label"] == "oneof")
        plain = "".join(line(field) for field in fields if field["label"] != "oneof")
        oneof = inside and f"oneof choice {{\n{inside}}}"
        return f"message {title} {{\n{plain}{oneof}{model['reserved'].get(title, '')}\n}}\n"

    known = ("any", "duration", "struct", "timestamp", "wrappers")
    head = f'syntax = "{syntax}";\npackage lab;\n' + "".join(
        f'import "google/protobuf/{module}.proto";\n' for module in known
    )
    symbols = "".join(f"{symbol} = {number}; " for number, symbol in enumerate(model["symbols"]))
    return {
        f"{name}/geo.proto": f"{head}enum Level {{ {symbols}}}\n{message('Geo')}",
        f"{name}.proto": f'{head}import "{name}/geo.proto";\n' + "".join(map(message, order)),
    }


# --- JSON Schema ---

_SAMPLES = {
    "string": (*TEXTS, "ab", "abcd"),
    "integer": (0, 1, 4, 10, -3, 2**53 + 1, -(2**63)),
    "number": (0, 2, 2.5, 10, -0.125),
    "boolean": (True, False),
    "null": (None,),
}
_LIMITS = {
    "string": {
        "minLength": (0, 1, 2),
        "maxLength": (2, 4, 30),
        "pattern": ("^a", "b"),
        "format": ("email", "date"),
        "enum": (["a", "ab"], ["a"], ["a", "ab", ""]),
    },
    "integer": {
        "minimum": (-5, 0, 1),
        "maximum": (4, 10),
        "exclusiveMinimum": (-1, 0),
        "multipleOf": (1, 2),
        "enum": ([0, 1], [0, 1, 4]),
        "const": (1, 4),
    },
    "number": {"minimum": (-0.5, 0), "maximum": (2.5, 10), "exclusiveMaximum": (3, 11)},
    "array": {"minItems": (0, 1), "maxItems": (2, 5), "uniqueItems": (True, False)},
    "object": {
        "minProperties": (0, 1),
        "maxProperties": (5, 9),
        "additionalProperties": (False, True, {"type": "string"}),
    },
}


def _json(rng, name):
    shared = f"{name}-geo.json"
    main = _object(rng, 0, ("#/definitions/part", shared)) | {"definitions": {"part": _object(rng, 1, ())}}
    old = {shared: _object(rng, 1, ()) | {"$schema": DRAFT}, f"{name}.json": main | {"$schema": DRAFT}}
    new = deepcopy(old)
    change = _change_json(rng, rng.choice([node for file in new.values() for node in _nodes(file)]))
    texts = [{file: json.dumps(schema, indent=1) for file, schema in files.items()} for files in (old, new)]
    values = [_sample(rng, main, old) for _ in range(60)]
    return Case(name, *texts, change, [value for value in values if is_valid(value, texts[0])][:12])


def is_valid(value, files):
    """Validates with a different library from the one that the clients use."""
    schemas = {name: json.loads(text) for name, text in files.items()}
    registry = Registry().with_resources(
        (name, DRAFT7.create_resource(schema)) for name, schema in schemas.items()
    )
    return jsonschema.Draft7Validator([*schemas.values()][-1], registry=registry).is_valid(value)


def _object(rng, depth, refs):
    properties = {name: _schema(rng, depth + 1, refs) for name in rng.sample(_NAMES, rng.randint(1, 3))}
    node = {
        "type": "object",
        "properties": properties,
        "required": rng.sample([*properties], rng.randint(0, 1)),
    }
    return node | ({"additionalProperties": False} if rng.random() < 0.7 else {})


def _schema(rng, depth, refs=()):
    kind = rng.choice(
        [
            *_SAMPLES,
            "string",
            "integer",
            *(("object", "array", "anyOf", "oneOf", "types") if depth < 3 else ()),
            *refs,
        ]
    )
    if kind in refs:
        return {"$ref": kind}
    if kind == "object":
        return _object(rng, depth, refs)
    if kind in ("anyOf", "oneOf"):
        return {kind: [_schema(rng, depth + 1, refs), {"type": "null"}]}
    node = {"type": ["string", "null"] if kind == "types" else kind}
    node |= {word: rng.choice(values) for word, values in _LIMITS.get(kind, {}).items() if rng.random() < 0.2}
    return node | ({"items": _schema(rng, depth + 1, refs)} if kind == "array" else {})


def _nodes(node):
    yield from () if "$ref" in node else (node,)
    inner = [*node.get("properties", {}).values(), *node.get("definitions", {}).values()]
    for part in (*inner, *node.get("anyOf", ()), *node.get("oneOf", ()), *filter(None, [node.get("items")])):
        yield from _nodes(part)


def _change_json(rng, node):
    limits = _LIMITS.get(str(node.get("type")), {})
    changes = ["description", *["limit"] * 4 * bool(limits), *["unlimit"] * 3 * bool(limits.keys() & node)]
    changes += ["add", "add", "remove", "required"] if "properties" in node else ["type"] * ("type" in node)
    change = rng.choice(changes)
    if change == "limit":
        word = (
            rng.choice(sorted(limits.keys() & node) or [*limits])
            if rng.random() < 0.5
            else rng.choice([*limits])
        )
        node[word] = rng.choice(limits[word])
    elif change == "unlimit":
        del node[word := rng.choice(sorted(limits.keys() & node))]
    elif change == "add":
        node["properties"]["added"] = rng.choice(({}, _schema(rng, 2), _schema(rng, 2)))
    elif change == "remove":
        del node["properties"][rng.choice([*node["properties"]])]
    elif change == "required":
        node["required"] = rng.sample([*node["properties"]], rng.randint(0, 1))
    else:
        node[change] = (
            rng.choice(("number", "string", ["integer", "null"])) if change == "type" else "Reworded."
        )
    return f"{change} {word}" if "limit" in change else change


def _sample(rng, node, files):
    if ref := node.get("$ref"):
        return _sample(rng, files.get(ref) or [*files.values()][-1]["definitions"]["part"], files)
    if branches := node.get("anyOf") or node.get("oneOf"):
        return _sample(rng, rng.choice(branches), files)
    kind = rng.choice(node["type"]) if isinstance(node["type"], list) else node["type"]
    if kind == "array":
        return [_sample(rng, node["items"], files) for _ in range(rng.randint(0, 3))]
    if kind != "object":
        return rng.choice(node.get("enum") or _SAMPLES[kind])
    members = {
        name: _sample(rng, part, files) for name, part in node["properties"].items() if rng.random() < 0.8
    }
    return members | ({"added": [1.5]} if rng.random() < 0.2 else {})
