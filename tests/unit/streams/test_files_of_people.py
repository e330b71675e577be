"""Files with unusual names, encodings and schemas are accepted, or refused once with the real cause."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from messaging.streams import schema_history, stream_docs
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, refusal, write

if TYPE_CHECKING:
    from pathlib import Path


def reading(*fields: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"type": "record", "name": "Reading", "namespace": "lab", "fields": list(fields), **more}


@pytest.mark.parametrize(
    ("file", "schema"),
    [
        ("sky.avsc", reading({"name": "seeing", "type": ["float", "null"], "default": None})),
        ("BatteryLevel.avsc", reading()),
        ("phone_battery_level.avsc", reading()),
        ("meter id (2).avsc", reading()),
        ("number.avsc", {"type": "long"}),
        ("events.avsc", [reading(), reading(name="Opened")]),
    ],
)
def test_unusual_valid_schema_is_loaded_recorded_and_documented(
    folder: Path, file: str, schema: object
) -> None:
    (folder / file).write_text(json.dumps(schema))
    write(folder, {"case": ENTRY | {"key": file, "value": file}, "others": ENTRY})

    loaded = loading.load(folder)

    key, value = loaded.streams[0].subjects
    assert json.loads(value.schema.text) == schema == json.loads(key.schema.text)
    schema_history.record(folder, value, 1)
    assert loading.load(folder) == loaded
    assert f"`{value.name}`" in stream_docs.generate(loaded)["docs/streams/README.md"]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_with_a_byte_order_mark_are_accepted(folder: Path, encoding: str) -> None:
    write(folder, {"readings": ENTRY})
    for file in ("readings.avsc", loading.FILE):
        (folder / file).write_bytes((folder / file).read_text().encode(encoding))

    (stream,) = loading.load(folder).streams

    assert json.loads(stream.subjects[0].schema.text)["name"] == "Reading"
    recorded = schema_history.record(folder, stream.subjects[0], 1)
    assert json.loads(recorded.read_bytes())["name"] == "Reading"


def test_file_in_a_legacy_encoding_is_refused_with_advice_to_use_utf_8(folder: Path) -> None:
    (folder / "readings.avsc").write_bytes(
        json.dumps(reading(doc="Kühlraum"), ensure_ascii=False).encode("cp1252")
    )
    write(folder, {"readings": ENTRY, "others": ENTRY})

    message = refusal(folder)

    assert "has 1 fault" in message
    assert "UTF-8" in message


@pytest.mark.parametrize(
    ("name", "schema", "words"),
    [
        ("case", reading({"name": "source", "type": ["null", "Device"], "default": None}), "lab.Device"),
        ("case", reading(namespace="plant-a.stock"), "plant-a.stock"),
        ("3d scans", reading(), "name for a stream"),
    ],
    ids=["an unknown type in a union", "a hyphen in a namespace", "a blank in a name"],
)
def test_invalid_schema_or_name_is_reported_once_with_its_cause(
    folder: Path, name: str, schema: object, words: str
) -> None:
    (folder / "readings.avsc").write_text(json.dumps(schema))
    write(folder, {name: ENTRY})

    message = refusal(folder)

    assert "has 1 fault" in message
    assert words in message


def test_a_shared_type_that_cannot_be_read_is_the_only_fault(folder: Path) -> None:
    (folder / "unit.avsc").write_text("{")
    (folder / "readings.avsc").write_text(json.dumps(reading({"name": "unit", "type": "Unit"})))
    text = json.dumps(
        {"types": {"unit.avsc": {"owner": "a", "compatibility": "FULL"}}, "streams": {"readings": ENTRY}}
    )
    (folder / loading.FILE).write_text(text)

    message = refusal(folder)

    assert "has 1 fault" in message
    assert "unit.avsc" in message


def test_a_repeated_key_of_a_schema_is_reported_with_its_line_and_path(folder):
    fields = '{"name": "a", "doc": "\\"{[,", "type": "int"},\n{"name": "b", "type": "int",\n"type": "long"}'
    (folder / "readings.avsc").write_text(f'{{"type": "record", "name": "R", "fields": [\n{fields}]}}')
    write(folder, {"readings": ENTRY})

    message = refusal(folder)

    assert "readings.avsc:4:" in message
    assert "'type' is given twice in the object at /fields/1" in message
