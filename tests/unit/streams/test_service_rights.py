"""The catalogue's `services`: rights on foreign topics and prefixes, `inspect`, and further groups."""

import pytest
import yaml

from messaging.streams import rights
from messaging.streams.catalogue import loading
from messaging.streams.catalogue import warnings as catalogue_warnings
from tests.unit.streams.catalogues import ENTRY, refusal


def write(folder, services):
    entry = ENTRY | {"deadLetters": {"queues": "general"}}
    streams = {"sensor-a": entry, "other": entry | {"access": {"consume": ["reader"]}}}
    (folder / loading.FILE).write_text(yaml.safe_dump({"streams": streams, "services": services}))


def granted(folder, name, entry):
    write(folder, {name: entry})
    loaded = loading.load(folder)
    return rights.rules(loaded.entries, {name: name}, loaded.services)


@pytest.mark.parametrize(
    ("right", "expected"),
    [
        ("produce", {"Write sensor- Prefixed"}),
        ("consume", {"Read sensor- Prefixed", "Write sensor-a.dlq Literal"}),
        ("repair", {"Write sensor-a Literal", "Read sensor-a.dlq Literal", "Write sensor-a.dlq Literal"}),
    ],
)
def test_a_right_on_a_prefix_gives_these_topics_and_no_others(folder, right, expected):
    rules = [rule for rule in granted(folder, "app", {right: ["sensor-*"]}) if rule.kind == rights.TOPIC]

    assert {f"{rule.operation} {rule.name} {rule.pattern}" for rule in rules} == expected


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ({"produce": ["sensor"]}, {"Write sensor"}),
        ({"consume": ["sensor", "PAGE_VIEWS"]}, {"Read sensor", "Read PAGE_VIEWS"}),
        ({"consume": ["sensor-a"]}, {"Read sensor-a", "Write sensor-a.dlq"}),
        ({"inspect": "metadata"}, {"Describe *", "DescribeConfigs *"}),
        ({"inspect": "messages"}, {"Read *", "DescribeConfigs *"}),
    ],
)
def test_a_name_or_inspect_gives_these_topics_and_no_others(folder, entry, expected):
    rules = [rule for rule in granted(folder, "app", entry) if rule.kind == rights.TOPIC]

    assert {f"{rule.operation} {rule.name}" for rule in rules} == expected
    assert {rule.pattern for rule in rules} == {rights.LITERAL}


@pytest.mark.parametrize(("depth", "groups"), [("metadata", set()), ("messages", {"akhq", "akhq-"})])
def test_an_inspector_can_commit_offsets_only_in_its_own_groups(folder, depth, groups):
    rules = granted(folder, "akhq", {"inspect": depth})

    assert {rule.name for rule in rules if (rule.kind, rule.operation) == (rights.GROUP, "Read")} == groups
    assert {rule.operation for rule in rules} <= {"Describe", "DescribeConfigs", "Read"}


def test_a_catalogue_may_have_only_services(tmp_path):
    (tmp_path / loading.FILE).write_text("services: { app: { consume: [from-flink] } }")

    assert rights.services_in(loading.load(tmp_path)) == ["app"]


def test_a_foreign_name_that_is_nearly_a_declared_one_gets_a_warning(folder):
    write(folder, {"app": {"consume": ["Sensor-a", "sensr-a", "sensor-a", "from-flink", "sensor-a*"]}})

    warnings = catalogue_warnings.find(loading.load(folder), folder, folder)

    assert [text.split()[4] for text in warnings if "sensor-a?" in text] == ["Sensor-a,", "sensr-a,"]
    assert len(warnings) == 2


@pytest.mark.parametrize(("name", "is_refused"), [("count", False), ("counter-totals", True)])
def test_a_managed_prefix_may_not_cover_a_topic_that_another_service_writes(folder, name, is_refused):
    write(folder, {"counter": {"manage": ["counter-*"]}, "app": {"produce": [name]}})
    reader = loading.CatalogueReader(folder)

    reader.catalogue()

    assert bool(reader.faults) == is_refused


def test_groups_that_differ_in_case_or_repeat_the_own_one_are_one_resource_each(folder):
    rules = granted(folder, "reader", {"groups": ["Old", "old", "old*", "reader"]})

    names = [rule.words.removeprefix("reader-read-group-") for rule in rules if rule.kind == rights.GROUP]
    assert names == ["Old", "old", "old*", "reader", "reader-*"]


@pytest.mark.parametrize(
    ("services", "words"),
    [
        *(({"app": {"produce": [name]}}, "end with `*`") for name in ("_schemas", "_sch*", "a*b*")),
        ({"app": {"consume": ["*"]}}, "inspect: messages"),
        ({"app": {"consume": ["metrics-"]}}, "write metrics-*"),
        ({"app": {"repair": ["sensor-a"]}}, "end with `*`"),
        ({"reader": {"groups": ["*"]}}, "services.reader.groups"),
        ({"raeder": {"groups": ["old"]}}, "reads no stream"),
        ({"kafka-node": {"consume": ["sensor-*"]}}, "the platform's own"),
        ({"app": {}}, "gives no right"),
    ],
)
def test_loading_a_wrong_service_names_one_fault(folder, services, words):
    write(folder, services)

    message = refusal(folder)

    assert words in message
    assert "1 fault" in message


def test_loading_broken_yaml_names_only_the_line_of_the_mistake(folder):
    (folder / loading.FILE).write_text("services:\n  app:\n    consume: [*]\n")

    assert "streams.yaml:3: cannot be read: column" in refusal(folder)
