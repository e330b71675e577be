"""Mistakes in a catalogue of several files: each is refused briefly, at its own file, with working advice."""

import json
import re

import pytest
import yaml

from messaging.errors import MessagingError
from messaging.streams import stream_docs, topics
from messaging.streams.catalogue import loading
from messaging.texts.documents import DocumentError, read_yaml_with_lines
from tests.unit.streams.catalogues import ENTRY, TOPIC, refusal, save

ROOT = {"include": ["teams/*.yaml"], "streams": {"readings": ENTRY}}
OWN = json.dumps({"type": "record", "name": "Own", "fields": []})
SHARED = {"owner": "a", "compatibility": "FULL"}


@pytest.mark.parametrize("path", ["readings.avsc", "./readings.avsc"])
@pytest.mark.parametrize("part", ["key", "value", "types"])
def test_path_that_fits_two_files_is_refused_with_a_spelling_for_each(folder, part, path):
    def write(written):
        entry = ENTRY | {"value": "/readings.avsc", part: written}
        team = {"types": {written: SHARED}} if part == "types" else {"streams": {"own": entry}}
        save(folder, {"streams.yaml": ROOT, "teams/a.yaml": team, "teams/readings.avsc": OWN})

    write(path)
    advice = re.findall(r"(/\S+) for schemas/([\w/.]+avsc)", refusal(folder))

    assert [file for _, file in advice] == ["teams/readings.avsc", "readings.avsc"]
    for written, file in advice:
        write(written)
        loaded = loading.load(folder)
        subjects = loaded.types or [subject for subject in loaded.subjects if subject.name == f"own-{part}"]
        assert subjects[0].file == file


@pytest.mark.parametrize("pattern", ["schemas/teams/a.yaml", "./schemas/teams/*.yaml", "a.yaml", "teams/a"])
def test_include_from_another_folder_is_one_fault_with_the_right_spelling(folder, pattern):
    save(folder, {"streams.yaml": ROOT | {"include": [pattern]}, "teams/a.yaml": {"topics": {"a": TOPIC}}})
    _, fault = refusal(folder).splitlines()

    save(folder, {"streams.yaml": ROOT | {"include": re.findall(r"[ '](teams/\S+yaml)", fault)}})
    assert loading.load(folder).topics


@pytest.mark.parametrize(
    "line",
    [
        *(f"a: {start}x y/*.yaml" for start in "*@`%|>"),
        "a: [**/*.yaml]",
        "a:\n  - *.yaml",
        "a: *-events",
        "a: & more",
        "a: !important",
        "a: Doors: all of them",
        "a: {id}/readings",
        "a: { topic: devices/{id}/readings }",
    ],
)
def test_value_that_yaml_misreads_is_told_to_quote(line):
    with pytest.raises(DocumentError, match="quotes"):
        read_yaml_with_lines(line)


@pytest.mark.parametrize("text", ["a: [b\nc: d", "a: { b: 1 }}", "a: &x 1\nb: &x 2", "a: 1\n  b: 2"])
def test_other_errors_of_yaml_are_not_told_to_quote(text):
    with pytest.raises(DocumentError) as refused:
        read_yaml_with_lines(text)

    assert "quotes" not in str(refused.value)


def test_advice_on_defaults_in_a_teams_file_works(folder):
    shared = yaml.safe_dump(TOPIC, default_flow_style=True, width=1000)
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": f"defaults: {shared}topics:\n  a:\n"})
    key, merge = re.findall(r"`([^`]*[&*]defaults)`", refusal(folder))

    save(folder, {"teams/a.yaml": f"{key} {shared}topics:\n  a:\n    {merge}\n"})
    assert loading.load(folder).topics[0].owner == TOPIC["owner"]


@pytest.mark.parametrize(
    ("team", "place"),
    [
        ({"doors": TOPIC}, "below `topics:`"),
        ({"Topics": {"doors": TOPIC}}, "Did you mean topics?"),
        ({"owner": "a"}, "streams.NAME.owner or defaults.owner"),
        ({"common": {"a": 1}}, "x-common"),
        ({"streams": {"topics": {"doors": TOPIC}}}, "`topics:` without indent"),
        ({"topics": {"doors": TOPIC | {"deleted": ["a"]}}}, "`deleted:` without indent"),
        ({"topics": {"doors": TOPIC | {"dev": {}}}}, "topics.doors.environments.dev"),
    ],
)
def test_key_at_another_level_is_one_fault_with_its_place(folder, team, place):
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": team})
    _, fault = refusal(folder).splitlines()

    assert fault.startswith("  schemas/teams/a.yaml:")
    assert place in fault


@pytest.mark.parametrize(
    "slip",
    [
        lambda n: {
            "environments": {name: {"partitions": 1, "retention": n * 1000} for name in ("dev", "prod")}
        },
        lambda n: {"owner": f"Team {n}"},
        lambda n: {"value": f"missing{n}.avsc"},
        lambda _: {"setings": {}},
        lambda _: {"environments": None},
    ],
)
def test_slip_in_every_entry_prints_one_screen_and_hides_no_other_fault(folder, slip):
    teams = {f"teams/{n}.yaml": {"streams": {f"s{n}.a": ENTRY | slip(n)}} for n in range(30)}
    save(folder, {"streams.yaml": ROOT | {"deleted": ["readings"]}, **teams})
    lines = refusal(folder).splitlines()

    assert len(lines) <= 8
    assert "deleted has readings" in lines[1]


def test_topic_that_the_cluster_cannot_have_is_refused_with_its_own_file(folder):
    wide = TOPIC | {
        "environments": {name: size | {"replicas": 3} for name, size in TOPIC["environments"].items()}
    }
    save(folder, {"streams.yaml": ROOT, "teams/a.yaml": {"topics": {"a": wide}}})
    cluster = topics.TopicConstraints(brokers=1, replication_factor=1, min_insync_replicas=1)

    with pytest.raises(MessagingError, match=r"fewer in schemas/teams/a\.yaml$"):
        topics.plan(loading.load(folder).entries, "dev", cluster)


def test_generated_pages_link_only_to_files_that_every_project_has(folder):
    save(folder, {"streams.yaml": {"streams": {"readings": ENTRY}}})
    generated = stream_docs.generate(loading.load(folder))
    save(folder.parent, generated)
    pages = (text for name, text in generated.items() if name.endswith(".md"))
    links = {link for text in pages for link in re.findall(r"\]\(([^)#]+)", text)}

    assert links
    assert [link for link in links if not (folder.parent / stream_docs.FOLDER / link).is_file()] == []
