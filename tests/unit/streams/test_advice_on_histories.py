"""Follows the advice of the refusals that come from the versions in git, until the change is recorded."""

import json
import re
import shutil

import pytest
import yaml

from messaging import languages
from messaging.operations.schema_files import SchemaFiles
from messaging.report import base_schemas
from messaging.streams.catalogue import loading
from tests.schema_cases.refused_changes import TEXT, closed
from tests.unit.registry.test_advice_on_refusals import each_language, each_level, text_of
from tests.unit.streams.catalogues import ENTRY, refusal


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "schemas").mkdir()
    return tmp_path / "schemas"


def declare(folder, level, streams, types=None):
    """Replaces the catalogue and its files. Streams and shared types are texts by the name of their file."""
    for file in folder.glob("*.*"):
        file.unlink()
    for name, text in (streams | (types or {})).items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    document = {
        "streams": {name.split(".")[0]: ENTRY | {"value": name, "compatibility": level} for name in streams},
        "types": {name: {"owner": "lab", "compatibility": level} for name in types or ()},
    }
    (folder / loading.FILE).write_text(yaml.safe_dump(json.loads(json.dumps(document))))


def stream(kind, name="doors", **fields):
    return {
        name + languages.SUFFIXES[kind]: text_of(kind, **fields)
        .replace("Reading", name)
        .replace("Door", name)
    }


def record(folder, *declared):
    declare(folder, *declared)
    return SchemaFiles(folder.parent).record(())


def refused(folder, *declared):
    declare(folder, *declared)
    return refusal(folder)


def record_unchecked(folder, level, *files):
    """Records at the level NONE, and puts the level back."""
    assert "doors-value" in record(folder, "NONE", *files)
    assert not record(folder, level, *files)


@each_level
@pytest.mark.parametrize(("old", "new"), [("AVRO", "JSON"), ("JSON", "PROTOBUF"), ("PROTOBUF", "AVRO")])
def test_another_language_is_recorded_in_a_new_stream(folder, old, new, level):
    record(folder, level, stream(old))

    assert re.search("cannot become.*use a new stream", refused(folder, level, stream(new)))
    assert [*record(folder, level, stream(old) | stream(new, "gates"))] == ["gates-value"]


@pytest.mark.parametrize("level", ["BACKWARD_TRANSITIVE", "FULL_TRANSITIVE"])
@each_language
def test_a_schema_that_cannot_read_what_a_rollback_left_is_recorded_at_the_level_none(folder, kind, level):
    record(folder, level, stream(kind, a="string"))
    record(folder, "NONE", stream(kind, a="number"))
    record(folder, level, stream(kind, a="string"))
    ((name, text),) = stream(kind, a="string").items()
    if kind == "PROTOBUF":
        new = {name: f'{text} option java_package = "lab";'}
    else:
        new = {name: json.dumps(json.loads(text) | {"doc" if kind == "AVRO" else "title": "A door."})}

    assert re.search("left such messages.*at the level NONE", refused(folder, level, new))
    record_unchecked(folder, level, new)


def with_place(path, format_="uuid", **notes):
    door = closed(a=TEXT | {"format": format_}, place={"$ref": path})
    return {"doors.json": json.dumps(door)}, {path: json.dumps(TEXT | notes)}


@each_level
def test_a_change_that_nobody_can_judge_is_recorded_at_the_level_none(folder, level):
    record(folder, level, *with_place("place.json"))
    new = with_place("place.json", "email", title="Place")

    assert re.search("cannot be judged.*at the level NONE", refused(folder, level, *new))
    record_unchecked(folder, level, *new)


def test_a_new_shared_type_is_recorded_before_a_stream_uses_it(folder):
    assert "place.json" in record(folder, "FULL", stream("JSON"), with_place("place.json")[1])


@each_level
def test_a_moved_shared_type_starts_a_new_subject_once_the_named_history_is_removed(folder, level):
    record(folder, level, *with_place("place.json"))
    moved = with_place("lab/place.json")

    (history,) = re.findall(r"To start a new subject, remove (\S+json)", refused(folder, level, *moved))
    shutil.rmtree(folder.parent / history)

    assert "lab.place.json" in record(folder, level, *moved)


@each_language
def test_a_history_without_a_stream_passes_with_its_stream_or_once_it_is_removed(folder, kind):
    both = stream(kind) | stream(kind, "gates")
    record(folder, "FULL", both)

    (history,) = re.findall(r"(\S+):1: .*remove this folder", refused(folder, "FULL", stream(kind)))

    assert not record(folder, "FULL", both)
    shutil.rmtree(folder.parent / history)
    assert not record(folder, "FULL", stream(kind))


@each_level
@each_language
def test_a_break_with_the_base_passes_the_report_at_the_level_none(folder, tmp_path, kind, level):
    record(folder, level, stream(kind, a="string"))
    base = shutil.copytree(folder, tmp_path / "base")
    shutil.rmtree(folder / "history")
    new = stream(kind, a="number")
    record(folder, level, new)

    assert "set `compatibility: NONE`" in next(base_schemas.findings(base, folder)).text
    declare(folder, "NONE", new)
    assert [*base_schemas.findings(base, folder)] == []

    merged = shutil.copytree(folder, tmp_path / "merged")
    declare(folder, level, new)
    assert [*base_schemas.findings(merged, folder)] == []


def test_a_refused_shared_type_is_recorded_under_a_new_name(folder):
    def place(name, type_):
        return json.dumps({"type": "record", "name": name, "fields": [{"name": "room", "type": type_}]})

    before = {"place.avsc": place("Place", "int")}
    record(folder, "FULL", stream("AVRO"), before)

    assert "under a new name" in refused(
        folder, "FULL", stream("AVRO"), {"place.avsc": place("Place", "string")}
    )
    assert record(folder, "FULL", stream("AVRO"), before | {"site.avsc": place("Site", "string")})
