"""Generated schemas, changes and values, with what Java's Avro makes of them.

All code that reads or writes messages is tested on these cases, so that it all behaves alike.
"""

import random
from dataclasses import dataclass
from functools import cache
from itertools import islice

from messaging.languages.avro import schema
from messaging.languages.avro.compatibility import incompatibilities
from tests.schema_cases import binary
from tests.schema_cases.referee import NEEDS_JAVA, Verdict, verdicts
from tests.schema_cases.schemas import Drawer

__all__ = ["NEEDS_JAVA", "Case", "Change", "Value", "cases", "changes"]

VALUES = 6
"""How many values are drawn for each schema."""


@dataclass(frozen=True)
class Change:
    """A schema and a change of it, which may be incompatible or no Avro at all."""

    name: str
    writer: str
    reader: str
    shared: tuple[str, ...]
    verdict: Verdict


@dataclass(frozen=True)
class Value:
    data: bytes
    """Avro data of the writer's schema, as Java writes it."""
    resolved: bytes
    """What Java reads from it with the reader's schema, as Avro data of that schema."""


@dataclass(frozen=True)
class Case:
    name: str
    """The seed and the number of the case."""
    writer: str
    reader: str
    """The schema after a backward compatible change."""
    shared: tuple[str, ...]
    """The writer's schema as files: shared types, each after those that it uses, then the schema itself."""
    values: tuple[Value, ...]


@cache
def changes(seed, count):
    drawn = []
    questions = []
    for number in range(count):
        generator = random.Random(f"{seed}-{number}")  # noqa: S311 - a test must be repeatable
        drawer = Drawer(generator)
        model = drawer.model()
        writer = model.text()
        reader = drawer.changed().text()
        values = [binary.drawn(generator, binary.parsed(writer)) for _ in range(VALUES)]
        drawn.append((f"{seed}-{number}", writer, reader, model.files()))
        questions.append((writer, reader, list(dict.fromkeys(values))))
    return tuple(Change(*parts, verdict) for parts, verdict in zip(drawn, verdicts(questions), strict=True))


@cache
def cases(seed, count):
    """The first `count` changes that the catalogue takes, and after which Java reads the earlier values."""
    readable = (
        Case(
            change.name,
            change.writer,
            change.reader,
            change.shared,
            tuple(map(Value, change.verdict.written, change.verdict.resolved, strict=True)),
        )
        for change in changes(seed, count * 3 // 2 + 10)
        if change.verdict.is_compatible
        and not change.verdict.error
        and not incompatibilities(schema.read(change.reader), schema.read(change.writer))
    )
    taken = tuple(islice(readable, count))
    assert len(taken) == count, "too many of the drawn changes are incompatible"
    return taken
