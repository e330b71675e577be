"""Recorded schema versions: the compatibility check against them, and a damaged history."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from messaging.operations.schema_files import SchemaFiles
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, evolve, refusal, write

if TYPE_CHECKING:
    from pathlib import Path


def record_version(
    folder: Path, number: int, *fields: dict[str, Any], subject: str = "readings-value"
) -> None:
    history = folder / "history" / subject
    history.mkdir(parents=True, exist_ok=True)
    schema = {"type": "record", "name": "Reading", "fields": list(fields)}
    (history / f"{number}.avsc").write_text(json.dumps(schema))


def test_a_schema_that_breaks_a_version_in_git_is_refused_with_field_rule_and_versions(folder: Path) -> None:
    record_version(folder, 1)
    unit = {"name": "unit", "type": "string"}
    (folder / "readings.avsc").write_text(json.dumps({"type": "record", "name": "Reading", "fields": [unit]}))
    write(folder, {"readings": ENTRY})

    message = refusal(folder)

    assert "schemas/readings.avsc:1: readings-value must stay BACKWARD compatible" in message
    assert "cannot read what version 1 wrote: field unit" in message
    assert "READER_FIELD_MISSING_DEFAULT_VALUE" in message


def test_recorded_schema_is_not_checked_again_under_a_stricter_level(folder: Path) -> None:
    record_version(folder, 1, {"name": "unit", "type": "string"})
    record_version(folder, 2)
    write(folder, {"readings": ENTRY | {"compatibility": "FULL"}})

    assert loading.load(folder).streams


@pytest.mark.parametrize(
    ("damage", "words"),
    [
        (
            lambda history: (history / "2.avsc").write_text("{}"),
            "history/readings-value/2.avsc:1: cannot be used",
        ),
        (lambda history: (history / "one.avsc").write_text("{}"), "has 1.avsc, one.avsc"),
        (lambda history: (history / "1.avsc").rename(history / "2.avsc"), "has 2.avsc. It must be 1.avsc"),
        (
            lambda history: history.rename(history.with_name("gone-value")),
            "history/gone-value:1: holds versions",
        ),
    ],
    ids=["no schema", "no number", "a gap", "no subject"],
)
def test_damaged_history_is_refused(folder: Path, damage: Any, words: str) -> None:
    record_version(folder, 1)
    write(folder, {"readings": ENTRY})
    damage(folder / "history" / "readings-value")

    assert words in refusal(folder)


def test_an_incompatible_rollback_is_recorded_with_a_warning(folder, caplog):
    evolve(folder, ["int", ["int", "string"]], "int")

    assert SchemaFiles(folder.parent).record([])

    assert "goes back to version 1" in caplog.text
    assert loading.load(folder).streams


def test_a_rollback_accepts_no_break(folder):
    recorded = ["int", ["int", "string"], "int"]
    evolve(folder, recorded, "long")
    assert "cannot read what version 2 wrote" in refusal(folder)

    evolve(folder, recorded, ["long", "string"])
    assert loading.load(folder).streams
    evolve(folder, recorded, "long", "NONE")
    assert SchemaFiles(folder.parent).record([])
    evolve(folder, [*recorded, "long"], "double")
    assert loading.load(folder).streams
