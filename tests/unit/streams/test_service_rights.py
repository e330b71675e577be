"""The catalogue's `services`: rights on prefixes, and further consumer groups."""

import pytest
import yaml

from messaging.streams import catalogue, rights
from tests.unit.streams.catalogues import ENTRY, refusal


def write(folder, services):
    entry = ENTRY | {"deadLetters": {"queues": "general"}}
    streams = {"sensor-a": entry, "other": entry | {"access": {"consume": ["reader"]}}}
    (folder / catalogue.FILE).write_text(yaml.safe_dump({"streams": streams, "services": services}))


def granted(folder, name, entry):
    write(folder, {name: entry})
    loaded = catalogue.load(folder)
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


def test_groups_that_differ_in_case_or_repeat_the_own_one_are_one_resource_each(folder):
    rules = granted(folder, "reader", {"groups": ["Old", "old", "old*", "reader"]})

    names = [rule.words.removeprefix("reader-read-group-") for rule in rules if rule.kind == rights.GROUP]
    assert names == ["Old", "old", "old*", "reader", "reader-*"]


@pytest.mark.parametrize(
    ("services", "words"),
    [
        *(({"app": {"produce": [name]}}, "end with `*`") for name in ("*", "_sch*", "sensor-", "a*b*")),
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
    (folder / catalogue.FILE).write_text("services:\n  app:\n    consume: [*]\n")

    assert "streams.yaml:3: cannot be read: column" in refusal(folder)
