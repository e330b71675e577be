"""Avro and JSON Schema files in folders: what they become, and what is refused."""

import json
import re
import shutil

import pytest
import yaml

from messaging.client import InvalidMessage
from messaging.client.testing import FakeProducer
from messaging.operations.schema_files import SchemaFiles
from messaging.registry.check import subject_from_inputs, subject_to_inputs
from messaging.streams import schema_history
from messaging.streams.arguments import read_stream
from messaging.streams.catalogue import loading
from tests.schema_cases.folders import CASES, FOLDER
from tests.support.device_payloads import ARRIVED, Routed
from tests.unit.streams.catalogues import ENTRY, refusal

TYPE = {"owner": "lab", "compatibility": "BACKWARD"}
GEO = {"$id": "https://schemas.invalid/geo.json", "type": "number"}
RECORD = {"type": "record", "name": "R", "fields": []}


def using(*refs):
    return {"type": "object", "properties": {f"p{number}": {"$ref": ref} for number, ref in enumerate(refs)}}


@pytest.fixture
def write(tmp_path):
    """Writes a catalogue whose stream has the first file. The others are shared, unless `types` is given."""
    folder = tmp_path / "schemas"

    def write(files, types=None, **entry):
        value, *shared = files
        types = {name: {} for name in shared} if types is None else types
        document = {
            "streams": {"s": ENTRY | {"value": value} | entry},
            "types": {name: TYPE | more for name, more in types.items()},
        }
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(content if isinstance(content, str) else json.dumps(content, indent=1))
        (folder / loading.FILE).write_text(yaml.safe_dump(document))
        return folder

    return write


@pytest.fixture
def tree(tmp_path):
    return shutil.copytree(FOLDER, tmp_path / "schemas")


def record(folder):
    return SchemaFiles(folder.parent).record([])


@pytest.mark.parametrize("topic", CASES)
def test_a_value_is_checked_against_the_shared_files_in_other_folders(topic):
    producer = FakeProducer(FOLDER)
    case = CASES[topic]

    producer.send(topic, case["valid"], key=case["key"]).result()
    for value in case["invalid"]:
        with pytest.raises(InvalidMessage):
            producer.send(topic, value, key=case["key"])


def test_no_reference_has_a_slash_and_no_file_an_id_because_confluent_would_resolve_them_elsewhere():
    loaded = loading.load(FOLDER)

    assert {type_.name for type_ in loaded.types} == {
        *("core.v1.iso_codes.json", "core.v1.money.json", "core.v1.note.json", "level.json"),
        *("shop.v1.order.json", "shop.v2.order.json", "lab.geo.Place"),
        *("people.runner.json", "runs.lap.json", "runs.time.json"),
    }
    for subject in loaded.subjects:
        assert "$id" not in json.loads(subject.schema.text)
        assert set(subject.schema.references) <= set(subject.references)


def test_files_outside_folders_keep_their_ids_with_a_remark(write):
    folder = write(
        {"v.json": using("./geo.json") | {"$id": "https://schemas.invalid/v.json"}, "geo.json": GEO}
    )

    type_, value = loading.load(folder).subjects

    assert all("$id" in json.loads(subject.schema.text) for subject in (type_, value))
    assert any("`$id`" in remark for remark in value.language.remarks(value.schema))


def test_git_and_the_state_give_the_same_schemas_back(tree):
    assert record(tree)

    assert not record(tree)
    for subject in loading.load(tree).subjects:
        assert subject_from_inputs(subject_to_inputs(subject)).resolved_schema() == subject.resolved_schema()


def test_a_breaking_change_two_folders_away_is_refused_for_the_stream(tree):
    record(tree)
    file = tree / "core" / "v1" / "iso codes.json"
    file.write_text(file.read_text().replace("USD", "CHF"))

    assert "sales-value must stay BACKWARD" in refusal(tree)


def test_the_advised_lines_name_all_files_that_a_tree_needs(tree):
    expected = loading.load(tree).types
    file = tree / loading.FILE
    streams = "streams:" + file.read_text().partition("streams:")[2]
    file.write_text(streams)
    for name in ("geo/v1/._Place.avsc", "core/.DS_Store", "core/v1/._money.json"):
        (tree / name).write_bytes(b"\0\5\26\7\xff")

    lines = re.findall(r"(?m)^    .*$", refusal(tree))

    file.write_text("\n".join((streams, "types:", *lines)))
    assert {type_.name: type_ for type_ in loading.load(tree).types} == {t.name: t for t in expected}


def test_of_two_files_that_define_a_type_the_nearer_one_is_advised(write):
    user = RECORD | {"name": "User", "fields": [{"name": "r", "type": "R"}]}
    files = {"v2/user.avsc": user, "v1/r.avsc": RECORD, "v2/r.avsc": RECORD}

    assert re.findall(r"(?m)^    (\S+):", refusal(write(files, {}))) == ["v2/r.avsc"]
    assert loading.load(write(files, {"v1/r.avsc": {}}))


def test_the_advice_names_both_files_that_define_a_type_differently(write):
    user = RECORD | {"name": "User", "fields": [{"name": "r", "type": "R"}]}
    files = {"v2/user.avsc": user, "v1/r.avsc": RECORD, "v2/r.avsc": RECORD}
    assert "v1/r.avsc" not in refusal(write(files, {}))

    files["v1/r.avsc"] = RECORD | {"fields": [{"name": "n", "type": "int"}]}

    assert "v1/r.avsc and v2/r.avsc" in refusal(write(files, {}))


def test_a_stream_with_mqtt_gets_the_lines_for_types_too(write):
    files = {"a/v.json": using("geo.json"), "a/geo.json": GEO}

    assert re.findall(r"(?m)^    (\S+):", refusal(write(files, {}, mqtt={"topic": "v/+"}))) == ["a/geo.json"]


def test_the_bridge_fills_fields_that_come_from_all_of(write):
    envelope = {"properties": {"device": {"type": "string"}, "at": {"type": "integer"}}, "required": ["at"]}
    body = {"properties": {"n": {"type": "number"}, "at": {"minimum": 0}}}
    files = {"a/v.json": {"allOf": [{"$ref": "envelope.json"}, body]}, "a/envelope.json": envelope}
    mqtt = {"topic": "d/{device}", "field": "n", "arrivalTime": "at"}

    (stream,) = loading.load(write(files, mqtt=mqtt)).streams

    assert Routed.of(stream).values("1.5") == [{"device": "a", "at": ARRIVED, "n": 1.5}]


def test_a_sibling_that_is_not_shared_is_not_confused_with_a_file_of_its_name_above(write):
    files = {"a/v.json": using("geo.json"), "geo.json": GEO, "a/geo.json": GEO}

    assert re.findall(r"(?m)^    (\S+):", refusal(write(files, {"geo.json": {}}))) == ["a/geo.json"]


def test_moving_a_streams_file_and_an_avro_type_records_nothing(write):
    user = RECORD | {"name": "User", "fields": [{"name": "r", "type": "R"}]}
    schema = {"$id": "https://schemas.invalid/v.json"}
    files = {"v.json": schema | using("geo.json"), "geo.json": GEO, "r.avsc": RECORD, "k.avsc": user}
    folder = write(files, {"geo.json": {}, "r.avsc": {}}, key="k.avsc")
    record(folder)
    for name in ("v.json", "r.avsc", "k.avsc"):
        (folder / name).unlink()

    files = {"a/v.json": schema | using("../geo.json"), "b/r.avsc": RECORD, "c/k.avsc": user}

    assert not record(write(files, {"geo.json": {}, "b/r.avsc": {}}, key="c/k.avsc"))


@pytest.mark.parametrize(
    ("old", "new"), [("geo.json", "a/geo.json"), ("a/geo.json", "b/geo.json"), ("a/geo.json", "geo.json")]
)
def test_moving_a_shared_json_schema_is_refused_until_it_keeps_its_subject(write, old, new):
    folder = write({"v.json": using(old), old: GEO})
    record(folder)
    before = schema_history.subjects(folder)
    (folder / old).unlink()
    files = {"v.json": using(new), new: GEO}

    (advised,) = re.findall(r"`(subject: \S+)`", refusal(write(files)))

    recorded = record(write(files, {new: yaml.safe_load(advised)}))
    assert schema_history.subjects(folder) == before
    assert "/" in old or not recorded


def test_moving_a_shared_protobuf_file_is_refused_until_its_old_history_is_removed(write):
    def files(path):
        head = 'syntax = "proto3";'
        return {
            "m.proto": f'{head} import "{path}"; message M {{ G g = 1; }}',
            path: f"{head} message G {{}}",
        }

    record(write(files("g.proto")))
    folder = write(files("a/g.proto"))

    assert "schemas/history/g.proto" in refusal(folder)
    shutil.rmtree(folder / "history" / "g.proto")
    assert "a/g.proto" in record(folder)


@pytest.mark.parametrize(
    ("ref", "word"),
    [
        ("../../geo.json", "outside"),
        ("%2E%2E/%2E%2E/geo.json", "outside"),
        ("..\\b\\geo.json", "Windows"),
        ("/b/geo.json", "fetched"),
        ("https://schemas.invalid/other.json", "fetched"),
        ("https://[/other.json", "fetched"),
        ("../b/Geo.json", "b/Geo.json"),
        ("../b/geo.json#/definitions/none", "not a schema"),
    ],
)
def test_a_ref_that_means_no_shared_file_is_refused_at_its_line(write, ref, word):
    message = refusal(write({"a/v.json": using("../b/geo.json", ref), "b/geo.json": GEO}))

    assert re.search(rf"a/v\.json:8: .*{word}", message)


def test_a_file_outside_folders_whose_name_is_no_url_needs_a_subject(write):
    files = {"v.json": using("my%20geo.json"), "my geo.json": GEO}

    assert "`subject:" in refusal(write(files))
    assert loading.load(write(files, {"my geo.json": {"subject": "geo.json"}}))


def test_a_ref_to_an_id_that_two_files_have_is_refused(write):
    assert "several" in refusal(write({"v.json": using(GEO["$id"]), "a/geo.json": GEO, "b/geo.json": GEO}))


def test_a_shared_file_in_a_folder_may_refer_to_its_own_id(write):
    nested = {"$id": "Tree", "type": "array", "items": {"$ref": "Tree"}}
    producer = FakeProducer(write({"v.json": using("a/tree.json"), "a/tree.json": nested}))

    producer.send("s", {"p0": [[]]}).result()
    with pytest.raises(InvalidMessage):
        producer.send("s", {"p0": [[1]]})


@pytest.mark.parametrize(
    ("path", "word"),
    [
        ("a\\r.avsc", ": a/r.avsc"),
        ("a//r.avsc", "as a/r.avsc"),
        ("A/r.avsc", "a/r.avsc?"),
        ("../schemas/a/r.avsc", "`..`"),
        ("//a/r.avsc", "`..`"),
        ("history/r.avsc", "recorded versions"),
        ("link/r.avsc", "a link"),
        ("x" * 300 + "/r.avsc", "there is no"),
    ],
)
@pytest.mark.parametrize("is_shared", [False, True])
def test_an_unusable_path_is_refused_with_the_reason(write, tmp_path, path, word, is_shared):
    files = {"a/r.avsc": RECORD, "history/r.avsc": RECORD, "../other/r.avsc": RECORD}
    folder = write(files, {path: {}}) if is_shared else write(files, {}, value=path)
    (folder / "link").symlink_to(tmp_path / "other")

    assert word in refusal(folder)


@pytest.mark.parametrize(
    ("types", "word"),
    [
        ({"a/geo.json": {}, "A/Geo.json": {}}, "case"),
        ({"a/geo.json": {}, "A.geo.json": {}}, "case"),
        ({"a/geo.json": {}, "a.geo.json": {}}, "`subject`"),
        ({"a/geo.json": {}, "./a/geo.json": {}}, "second time"),
        ({"a/geo.json": {"subject": "a/geo.json"}}, "ending with .json"),
        ({f"{'a' * 150}/{'b' * 150}/geo.json": {}}, "too long"),
    ],
)
def test_shared_files_that_get_no_subject_of_their_own_are_refused(write, types, word):
    assert word in refusal(write({"v.json": using()} | dict.fromkeys(types, GEO), types))


@pytest.mark.parametrize("file", ["k.proto", "a/k.json"])
def test_the_refusal_of_a_key_in_another_language_names_the_raw_key(write, file):
    message = refusal(write({"r.avsc": RECORD}, key=file))

    assert "raw_key" in message
    assert "rawKey" in message


def test_a_pinned_file_in_a_folder_keeps_its_id(write):
    files = {"v.json": using("a/geo.json"), "a/geo.json": GEO}

    ((type_, pin),) = loading.load(write(files, {"a/geo.json": {"subject": "geo", "version": 2}})).pinned

    assert (pin.subject, json.loads(type_.schema.text)["$id"]) == ("geo", GEO["$id"])


def test_a_program_gets_the_catalogues_subjects_if_it_names_the_types_by_their_paths():
    loaded = loading.load(FOLDER)
    files = [type_.file for type_ in loaded.types if type_.file.endswith(".json")]
    types = [{"schema": FOLDER / file, "name": file} for file in files]
    args = {"owner": "lab", "purpose": "Sales.", "value": FOLDER / "events/v1/sale.json", "types": types}

    declared, problems = read_stream("sales", args)

    assert not problems
    assert declared.streams[0].subjects == loaded.streams[0].subjects


def test_docs_link_to_the_files_and_ignore_what_macos_leaves(tree):
    files = SchemaFiles(tree.parent)
    files.update_docs(dry_run=False)
    pages = tree.parent / "docs" / "streams"
    (pages / ".DS_Store").touch()

    assert files.update_docs(dry_run=True) == ([], [])
    links = re.findall(r"\((\.\./\.\./schemas/[^)]+)\)", (pages / "README.md").read_text())
    assert (pages / next(link for link in links if link.endswith("sale.json"))).is_file()
