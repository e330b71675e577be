"""A catalogue in several files: what is read, where faults are, and what commands do with it."""

import pytest
import yaml

from messaging.client.testing import FakeProducer
from messaging.operations import stream_removal
from messaging.operations.importing import project_files
from messaging.operations.importing.topics import Import
from messaging.operations.schema_files import SchemaFiles
from messaging.report import base_schemas
from messaging.streams.catalogue import loading
from messaging.streams.catalogue import warnings as catalogue_warnings
from tests.unit.streams.catalogues import ENTRY, TOPIC, evolve, refusal, save

ROOT = {"include": ["teams/*.yaml"], "streams": {"readings": ENTRY}}


def names(folder):
    return [entry.name for entry in loading.load(folder).entries]


def warnings(folder):
    return catalogue_warnings.find(loading.load(folder), folder, folder.parent)


def test_an_entry_is_the_same_in_every_file(folder):
    parts = {
        "streams": {"readings": ENTRY},
        "services": {"audit": {"consume": ["read*"]}},
        "deleted": ["old"],
    }
    root = {"include": ["**/*.yaml"], "defaults": {"settings": {"segment.ms": 60_000}}}
    save(folder, {"streams.yaml": root | parts})
    before = loading.load(folder)

    save(folder, {"streams.yaml": root, "teams/a/b.yaml": parts, "teams/empty.yaml": "# nothing yet\n"})

    assert loading.load(folder) == before


@pytest.mark.parametrize(
    ("patterns", "expected"),
    [
        (["*.yaml"], "a"),
        (["./teams/*.yaml", "teams/b.yaml"], "b"),
        (["teams/*"], "bc"),
        (["teams/**"], "bcd"),
        (["teams/**.yaml"], "bd"),  # `PurePath.full_match` would lose the topics in subfolders
        (["**/?.yaml"], "abd"),
        (["Teams/*.yaml"], ""),
    ],
)
def test_patterns_choose_the_files_and_the_others_get_a_warning(folder, patterns, expected):
    files = {"a.yaml": "a", "teams/b.yaml": "b", "teams/c.yml": "c", "teams/x/d.yaml": "d"}
    save(folder, {file: {"topics": {name: TOPIC}} for file, name in files.items()})
    save(folder, {"streams.yaml": ROOT | {"include": patterns}, "teams/._b.yaml": "\0"})

    assert names(folder) == ["readings", *expected]
    warned = {name for file, name in files.items() for text in warnings(folder) if f"schemas/{file} " in text}
    assert warned == {*"abcd"} - {*expected}


def test_a_pattern_without_a_file_gets_a_warning_and_other_yaml_gets_none(folder):
    save(folder, {"streams.yaml": ROOT, "buf.yaml": "version: v2\n", "c.yml": "name: c\nservices: {a: {}}\n"})

    (warning,) = warnings(folder)

    assert "teams/*.yaml" in warning


def test_a_file_that_is_not_read_is_named_beside_the_faults_that_it_causes(folder):
    root = {"include": ["teams/*.yaml"], "topics": {"a": TOPIC}}
    save(folder, {"streams.yaml": root, "teams/b.yml": {"streams": {"readings": ENTRY}}})

    assert "teams/b.yml" in refusal(folder)


@pytest.mark.parametrize(
    "include",
    ["../a.yaml", ["../a.yaml"], ["x/../../a.yaml"], ["/a.yaml"], ["x\\a.yaml"], ["A.yaml"], ["b.yaml"], [7]],
)
def test_an_include_outside_of_the_folder_or_without_its_file_is_refused(folder, include):
    save(folder, {"streams.yaml": ROOT | {"include": include}, "a.yaml": "", "../a.yaml": ""})

    assert "1 fault:\n  schemas/streams.yaml:" in refusal(folder)


def test_a_link_that_leaves_the_folder_is_refused(folder):
    save(folder, {"streams.yaml": ROOT | {"include": ["*.yaml"]}, "../a.yaml": {"topics": {"a": TOPIC}}})
    (folder / "a.yaml").symlink_to(folder.parent / "a.yaml")

    assert "schemas/a.yaml:1" in refusal(folder)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_an_included_file_may_be_saved_on_windows(folder, encoding):
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": ""})
    (folder / "teams/a.yaml").write_text(yaml.safe_dump({"topics": {"a": TOPIC}}), encoding, newline="\r\n")

    assert names(folder) == ["readings", "a"]


@pytest.mark.parametrize("second", [{"streams": {"readings": ENTRY}}, {"topics": {"readings": TOPIC}}])
def test_a_name_that_stands_twice_is_refused_with_both_places(folder, second):
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": second})

    text = refusal(folder)

    assert "schemas/teams/a.yaml:2" in text
    assert "schemas/streams.yaml:4" in text


def test_the_faults_of_all_files_are_reported_at_once_each_at_its_line(folder):
    save(
        folder,
        {
            "streams.yaml": ROOT,
            "teams/a.yaml": {"topics": {"a": TOPIC | {"purpose": 7}}},
            "teams/b.yaml": "topics:\n\ta: 1\n",
            "teams/c.yaml": "#\ndefaults: {}\ntopic: {}\nstreams: []\ndeleted: [readings]\n",
            "teams/d.yaml": "- a\n",
        },
    )

    places = [line.split(": ")[0].strip() for line in refusal(folder).splitlines()[1:]]

    expected = ["a.yaml:4", "b.yaml:2", "c.yaml:2", "c.yaml:3", "c.yaml:4", "c.yaml:5", "d.yaml:1"]
    assert places == [f"schemas/teams/{place}" for place in expected]


def test_a_path_from_the_teams_folder_is_refused_with_the_right_one(folder):
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": {"streams": {"a": ENTRY | {"value": "a.avsc"}}}})
    (folder / "teams/a.avsc").write_text((folder / "readings.avsc").read_text())

    assert "teams/a.avsc" in refusal(folder)


def test_remove_streams_changes_the_teams_file_and_keeps_the_default_key(folder):
    schema = (folder / "readings.avsc").read_text()
    keyless = {key: value for key, value in ENTRY.items() if key != "key"}
    root = ROOT | {"defaults": {"key": "id.avsc"}, "streams": {"readings": keyless}}
    team = {"streams": {"a": ENTRY | {"key": "id.avsc", "value": "teams/a.avsc"}}}
    save(folder, {"streams.yaml": root, "teams/a.yaml": team, "id.avsc": schema, "teams/a.avsc": schema})
    SchemaFiles(folder.parent).record([])

    removal = stream_removal.plan(folder, ["a"])
    removal.apply(folder)

    assert names(folder) == ["readings"]
    assert [*removal.texts] == ["teams/a.yaml"]
    assert removal.paths == ("teams/a.avsc", "history/a-key", "history/a-value")


def test_an_import_knows_included_entries_and_takes_no_defaults(folder):
    root = {"include": ["teams/*.yaml"], "defaults": {"settings": {"retention.bytes": 1}}}
    save(folder, {"streams.yaml": root, "teams/a.yaml": {"streams": {"readings": ENTRY}}})
    assert project_files.load_catalogue(folder).streams

    project_files.write(folder, Import(topics={"found": TOPIC}), "shop")

    assert loading.load(folder).topics[0].settings == {}


def test_a_pull_request_cannot_hide_a_breaking_change_by_moving_the_stream(tmp_path):
    before = tmp_path / "before"
    after = tmp_path / "after"
    evolve(before, ["int"], "int")
    evolve(after, ["string"], "string")
    save(after, {"streams.yaml": {"include": ["a.yaml"]}, "a.yaml": {"streams": {"readings": ENTRY}}})

    assert [finding.severity for finding in base_schemas.findings(before, after)] == ["error"]


def test_the_fake_producer_has_the_entries_of_all_files_and_stacks(folder):
    team = {"topics": {"a": TOPIC | {"stacks": ["prod"]}}}
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": team})

    with FakeProducer(folder) as producer:
        producer.send_bytes("a", b"1", partition=5).result()

    assert len(producer.sent) == 1


def test_the_faults_after_a_lost_file_first_advise_to_put_it_back(folder):
    evolve(folder, ["int"], "int")
    save(folder, {"streams.yaml": {"include": ["teams/*.yaml"]}, "teams/a.yaml": {"topics": {"a": TOPIC}}})

    _, *faults = refusal(folder).splitlines()
    save(folder, {"teams/b.yaml": {"streams": {"readings": ENTRY}}})

    assert [fault.split(". ")[1] for fault in faults] == ["If an included file is missing, put it back"] * 2
    assert "readings" in names(folder)


def test_an_import_of_an_entry_of_other_stacks_says_how_this_stack_gets_it(folder):
    root = {"stacks": {"staging": "prod"}, "streams": {"readings": ENTRY}}
    save(folder, {"streams.yaml": root | {"topics": {"orders": TOPIC | {"stacks": ["prod"]}}}})

    (remark,) = project_files.left_out(loading.load(folder), "", "staging", "prod")
    save(folder, {"streams.yaml": root | {"topics": {"orders": TOPIC | {"stacks": ["prod", "staging"]}}}})

    assert remark.startswith("orders ")
    assert "add staging to that list" in remark
    assert not project_files.left_out(loading.load(folder), "", "staging", "prod")
