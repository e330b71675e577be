"""Shared types: references to them, their recorded versions, and the compatibility of their changes."""

import json
import shutil
from contextlib import closing
from copy import deepcopy
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.registry import check
from messaging.registry.check import subject_to_inputs
from messaging.registry.client import RegistryClient, SchemaReference
from messaging.registry.subject import Pin
from messaging.streams import schema_history
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, refusal, write

if TYPE_CHECKING:
    from pathlib import Path

    from tests.fakes.registry import FakeRegistry

SHARED: dict[str, dict[str, Any]] = {
    "unit.avsc": {"type": "enum", "name": "com.example.Unit", "symbols": ["K"]},
    "range.avsc": {
        "type": "record",
        "name": "com.example.Range",
        "fields": [{"name": "unit", "type": "Unit"}, {"name": "least", "type": "double"}],
    },
}


def write_shared(folder: Path, **changes: Any) -> None:
    for file, schema in SHARED.items():
        (folder / file).write_text(json.dumps(schema))
    field = {"name": "range", "type": "com.example.Range"}
    (folder / "readings.avsc").write_text(
        json.dumps({"type": "record", "name": "Reading", "fields": [field]})
    )
    entry = {"owner": "telemetry", "compatibility": "FULL"}
    document = {"types": dict.fromkeys(["range.avsc", "unit.avsc"], entry), "streams": {"readings": ENTRY}}
    (folder / loading.FILE).write_text(yaml.safe_dump(document | changes))


def test_subjects_are_sorted_after_the_types_that_they_reference(
    folder: Path,
) -> None:
    write_shared(folder)

    loaded = loading.load(folder)

    assert [subject.name for subject in loaded.subjects] == [
        "com.example.Unit",
        "com.example.Range",
        "readings-value",
    ]
    assert list(loaded.subjects[-1].references) == ["com.example.Unit", "com.example.Range"]
    assert loaded.subjects[-1].schema.references == ("com.example.Range",)


def test_reference_to_an_undefined_type_is_refused(folder: Path) -> None:
    write_shared(folder, types={"range.avsc": {"owner": "telemetry", "compatibility": "FULL"}})
    (folder / "unit.avsc").unlink()

    message = refusal(folder)

    assert "schemas/range.avsc:1: not Avro: field unit has the type 'com.example.Unit'" in message


@pytest.mark.parametrize("file", ["a.avsc", "z.avsc"])
def test_a_shared_type_without_a_namespace_can_be_used_inside_a_namespace(folder: Path, file: str) -> None:
    entry = {"owner": "telemetry", "compatibility": "FULL"}
    write_shared(folder, types=dict.fromkeys(["range.avsc", file], entry))
    (folder / "unit.avsc").rename(folder / file)
    (folder / file).write_text(json.dumps(SHARED["unit.avsc"] | {"name": "Unit"}))

    record_all(folder)
    loaded = loading.load(folder)

    assert [subject.name for subject in loaded.subjects] == ["Unit", "com.example.Range", "readings-value"]
    assert set(loaded.subjects[-1].resolved_schema().types) == {"Unit", "com.example.Range", "Reading"}


def write_version(folder: Path, subject: str, number: int, schema: object) -> None:
    """Writes a version into the history by hand."""
    history = folder / "history" / subject
    history.mkdir(parents=True, exist_ok=True)
    (history / f"{number}.avsc").write_text(json.dumps(schema))


def reading(type_: object) -> dict[str, Any]:
    return {"type": "record", "name": "Reading", "fields": [{"name": "range", "type": type_}]}


def change_range(folder: Path, *, stream: str) -> None:
    """Removes a field without a default from a shared type, which the type's own level allows."""
    schema = deepcopy(SHARED["range.avsc"])
    schema["fields"].pop()
    types = {
        "range.avsc": {"owner": "telemetry", "compatibility": "BACKWARD"},
        "unit.avsc": {"owner": "telemetry", "compatibility": "FULL"},
    }
    write_shared(folder, types=types, streams={"readings": ENTRY | {"compatibility": stream}})
    (folder / "range.avsc").write_text(json.dumps(schema))


def record_all(folder: Path) -> None:
    """Records each schema that is not recorded yet, as `messaging schema record` does."""
    loaded = loading.load(folder)
    for subject in loaded.subjects:
        recorded = schema_history.versions(folder, subject.name)
        if not schema_history.is_recorded(subject, recorded):
            schema_history.record(folder, subject, len(recorded) + 1)


def versions_of(folder: Path, subject: str) -> list[str]:
    return sorted(file.name for file in (folder / "history" / subject).iterdir())


def test_recording_twice_writes_each_subject_once(folder: Path) -> None:
    write_shared(folder)

    record_all(folder)
    record_all(folder)

    for subject in ("com.example.Unit", "com.example.Range", "readings-value"):
        assert versions_of(folder, subject) == ["1.avsc"]


def test_a_type_that_was_inside_a_schema_may_become_a_shared_one(folder: Path) -> None:
    write_shared(folder)
    inside = deepcopy(SHARED["range.avsc"])
    inside["fields"][0]["type"] = SHARED["unit.avsc"]
    write_version(folder, "readings-value", 1, reading(inside))

    record_all(folder)

    assert versions_of(folder, "readings-value") == ["1.avsc"], "readers see the same"
    assert versions_of(folder, "com.example.Range") == ["1.avsc"]


def stop_sharing(folder: Path) -> None:
    write(folder, {"readings": ENTRY | {"compatibility": "NONE"}})
    (folder / "readings.avsc").write_text(json.dumps(reading("double")))
    for file in SHARED:
        (folder / file).unlink()


def test_unreadable_version_does_not_make_its_types_count_as_unused(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    stop_sharing(folder)
    (folder / "history" / "readings-value" / "1.avsc").write_text("{")

    message = refusal(folder)

    assert "readings-value/1.avsc:1: cannot be used" in message
    assert "has 1 fault" in message


def test_recorded_version_loads_without_the_history_of_its_types(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    stop_sharing(folder)
    for name in ("com.example.Range", "com.example.Unit"):
        shutil.rmtree(folder / "history" / name)

    record_all(folder)

    assert versions_of(folder, "readings-value") == ["1.avsc", "2.avsc"]


def test_history_of_a_type_that_no_schema_ever_used_is_refused(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    write_version(
        folder, "com.example.Renge", 1, {"type": "record", "name": "com.example.Renge", "fields": []}
    )

    assert "history/com.example.Renge:1: holds versions of a subject that no stream has" in refusal(folder)


def test_a_typo_in_a_recorded_schema_brings_no_advice_to_remove_its_history(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    (folder / "readings.avsc").write_text(json.dumps(reading("itn")))

    message = refusal(folder)

    assert "'itn'" in message
    assert "history" not in message


def test_change_of_a_shared_type_is_checked_at_the_level_of_each_stream(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    change_range(folder, stream="FULL")

    message = refusal(folder)

    assert "has 1 fault" in message, "the type itself may change so"
    assert "schemas/readings.avsc:1: readings-value must stay FULL compatible" in message
    assert "version 1 cannot read what the new schema wrote: field range.least is gone" in message


def test_change_of_a_shared_type_records_a_new_version_of_each_stream(folder: Path) -> None:
    write_shared(folder)
    record_all(folder)
    change_range(folder, stream="BACKWARD")

    record_all(folder)
    record_all(folder)

    assert versions_of(folder, "readings-value") == ["1.avsc", "2.avsc"]
    assert '"least"' in (folder / "history" / "readings-value" / "1.avsc").read_text()
    assert '"least"' not in (folder / "history" / "readings-value" / "2.avsc").read_text()


def test_incompatible_change_of_an_indirectly_referenced_type_is_refused(folder: Path) -> None:
    types = {file: {"owner": "telemetry", "compatibility": "BACKWARD"} for file in SHARED}
    write_shared(folder, types=types, streams={"readings": ENTRY | {"compatibility": "FULL"}})
    record_all(folder)
    unit = deepcopy(SHARED["unit.avsc"])
    unit["symbols"].append("C")
    (folder / "unit.avsc").write_text(json.dumps(unit))

    message = refusal(folder)

    assert "has 1 fault" in message
    assert "field range.unit has the new C" in message


def test_pinned_type_is_referenced_at_its_version_and_must_match_the_registry(
    folder: Path, registry: FakeRegistry
) -> None:
    own = {"owner": "telemetry", "compatibility": "FULL"}
    write_shared(
        folder, types={"range.avsc": own, "unit.avsc": own | {"subject": "units-value", "version": 1}}
    )
    range_, _ = loading.load(folder).subjects
    wanted = check.subject_from_inputs(subject_to_inputs(range_))

    with closing(RegistryClient(registry.url)) as client:
        assert "version 1 of units-value" in (check.refusal(client, wanted) or "")
        for symbols in (["K"], ["K", "C"]):
            client.register("units-value", json.dumps(SHARED["unit.avsc"] | {"symbols": symbols}))

        assert check.refusal(client, wanted) is None
        assert check.registered_references(client, wanted) == (
            SchemaReference(name="com.example.Unit", subject="units-value", version=1),
        )
        edited = replace(wanted, pins={"com.example.Unit": Pin(subject="units-value", version=2)})
        assert "version 2 of units-value" in (check.refusal(client, edited) or "")
