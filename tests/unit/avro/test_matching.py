"""Compatibility verdicts compared with fastavro: it reads compatible data, and fails on the rest."""

import io
import json
import random
from typing import TYPE_CHECKING, Any

import fastavro
import pytest
from fastavro.utils import generate_one

from messaging.languages.avro import schema
from messaging.languages.avro.compatibility import incompatibilities

if TYPE_CHECKING:
    from random import Random

PLAIN = {"int": 1, "long": 1, "float": 1.5, "double": 1.5, "string": "x", "bytes": "x", "boolean": True}


def type_of(rng: Random, depth: int, named: set[str]) -> Any:
    """A random type; named types are defined where they are first used."""
    kind = rng.choice([*PLAIN, "E", "F", *(["array", "map", "union", "R"] if depth else [])])
    if kind in PLAIN or kind in named:
        return kind
    if kind == "array":
        return {"type": "array", "items": type_of(rng, depth - 1, named)}
    if kind == "map":
        return {"type": "map", "values": type_of(rng, depth - 1, named)}
    if kind == "union":
        return ["null", type_of(rng, 0, named)]
    if kind == "R":  # no record contains itself: its values would be infinite
        return record(rng, depth - 1, named, f"R{len(named)}")
    named.add(kind)
    if kind == "E":
        symbols = rng.sample("ABC", rng.randint(1, 3))
        default = {"default": symbols[0]} if rng.random() < 0.4 else {}
        return {"type": "enum", "name": "E", "symbols": symbols, **default}
    return {"type": "fixed", "name": "F", "size": rng.choice([2, 4])}


def record(rng: Random, depth: int, named: set[str], name: str = "Top") -> dict[str, Any]:
    named.add(name)
    fields = []
    for letter in rng.sample("abc", rng.randint(1, 3)):
        kind = type_of(rng, depth, named)
        default = {"default": PLAIN.get(kind) if isinstance(kind, str) else None}
        has_default = (isinstance(kind, list) or default["default"] is not None) and rng.random() < 0.6
        fields.append({"name": letter, "type": kind, **(default if has_default else {})})
    return {"type": "record", "name": name, "fields": fields}


CHANGES = [
    ('"int"', '"long"'),
    ('"long"', '"int"'),
    ('"string"', '"bytes"'),
    ('"A"', '"D"'),
    ('"size": 2', '"size": 4'),
    ('"a"', '"d"'),
    ('"null", ', ""),
]


def can_read(written: Any, read: Any) -> bool:
    """Whether fastavro reads a dozen random values of one schema with the other."""
    writer = fastavro.parse_schema(written)
    reader = fastavro.parse_schema(read)
    for _ in range(12):
        data = io.BytesIO()
        fastavro.schemaless_writer(data, writer, generate_one(writer))
        data.seek(0)
        try:
            fastavro.schemaless_reader(data, writer, reader)
        except UnicodeDecodeError:
            continue
        except Exception:  # noqa: BLE001 - readers fail in many ways
            return False
    return True


@pytest.mark.parametrize("seed", range(4))
def test_a_random_change_is_compatible_exactly_if_fastavro_reads_the_data(seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311 - the same on each run
    random.seed(seed)
    verdicts = []
    for _ in range(60):
        written = record(rng, 2, set())
        read = json.loads(json.dumps(written).replace(*rng.choice(CHANGES), 1))
        try:
            schemas = [schema.parse(json.dumps(document)) for document in (read, written)]
        except schema.SchemaError:
            continue  # the change broke it
        verdicts.append(not incompatibilities(*schemas))
        assert verdicts[-1] == can_read(written, read), (written, read)

    assert set(verdicts) == {True, False}
