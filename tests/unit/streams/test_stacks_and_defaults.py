"""Sizes and entries by stack, and the defaults that entries share."""

import json

import pytest
from jsonschema import Draft7Validator

from messaging.errors import MessagingError
from messaging.streams import stream_docs
from messaging.streams.catalogue import loading, stacks, warnings
from tests.unit.streams.catalogues import ENTRY, TOPIC, refusal, save

DAY = 86_400_000
SHORT = {"purpose": ENTRY["purpose"], "value": ENTRY["value"]}
DEFAULTS = {key: value for key, value in ENTRY.items() if key not in SHORT}
SIZES = ENTRY["environments"]


def write(folder, entry=ENTRY, **more):
    document = {"stacks": {"staging": "prod"}, "streams": {"readings": entry}, **more}
    save(folder, {"streams.yaml": document})
    return document


def of_stack(folder, stack, environment="prod"):
    return stacks.for_stack(loading.load(folder), stack, environment)


def size(folder, stack):
    found = of_stack(folder, stack).streams[0].sizes["prod"]
    return found.partitions, found.retention_ms // DAY, found.dead_letter_retention_ms // DAY


def test_a_stack_takes_what_it_does_not_state_from_its_environment(folder):
    write(folder, ENTRY | {"environments": SIZES | {"staging": {"partitions": 2}}})

    assert size(folder, "staging") == (2, 30, 60)
    assert size(folder, "prod") == size(folder, "unnamed") == size(folder, "dev") == (6, 30, 60)


def test_an_entry_for_some_stacks_needs_only_their_sizes(folder):
    trial = TOPIC | {"stacks": ["dev"], "environments": {"dev": SIZES["dev"]}}
    load = TOPIC | {"stacks": ["staging"], "environments": {"staging": SIZES["prod"]}}
    write(folder, topics={"trial": trial, "load": load})

    for stack, environment, expected in (
        ("alice", "dev", ["trial"]),
        ("staging", "prod", ["load"]),
        ("prod", "prod", []),
    ):
        assert [topic.name for topic in of_stack(folder, stack, environment).topics] == expected


@pytest.mark.parametrize(
    ("entry", "more", "named"),
    [
        (ENTRY | {"environments": SIZES | {"stagin": {"partitions": 2}}}, {}, "stagin"),
        (ENTRY | {"deadLetters": {"retention": {"prdo": "90d"}}}, {}, "prdo"),
        (ENTRY | {"stacks": ["dev", "prdo"]}, {}, "prdo"),
        (ENTRY | {"stacks": []}, {}, "stacks"),
        (ENTRY | {"stacks": 7}, {}, "stacks"),
        (ENTRY, {"defaults": {"environments": {"prdo": {}}}}, "prdo"),
        (ENTRY, {"defaults": {"purpose": "All."}}, "defaults.purpose"),
        (ENTRY, {"defaults": [1]}, "defaults"),
        (ENTRY, {"deleted": ["old@stagin"]}, "stagin"),
        (ENTRY, {"deleted": ["readings@staging"]}, "readings@staging"),
        (ENTRY | {"stacks": ["prod", "dev"]}, {"deleted": ["readings"]}, "readings@staging"),
        (ENTRY, {"stacks": {"prod": "dev"}}, "stacks.prod"),
        (ENTRY, {"stacks": {"staging": "test"}}, "stacks.staging"),
        (ENTRY | {"environments": SIZES | {"prod": {"partitions": 1}}}, {}, "prod.retention"),
        (ENTRY | {"environments": SIZES | {"staging": {"retention": "90d"}}}, {}, "deadLetters.retention"),
    ],
)
def test_a_mistake_is_one_fault(folder, entry, more, named):
    write(folder, entry, **more)

    _, fault = refusal(folder).splitlines()

    assert named in fault


def test_a_stack_of_another_environment_than_the_catalogue_says_is_refused(folder):
    write(folder)

    with pytest.raises(MessagingError, match="staging"):
        of_stack(folder, "staging", "dev")


def test_a_misspelled_stack_gets_a_warning_and_the_meant_one_is_refused(folder):
    write(folder, stacks={"stagin": "prod"})
    save(folder.parent, {"Pulumi.dev.yaml": "", "Pulumi.staging.yaml": ""})
    loaded = loading.load(folder)

    assert len(warnings.find(loaded, folder, folder.parent)) == 1
    stacks.refuse_misspelled(loaded, "staging", "prod", {"staging", "stagin"})
    with pytest.raises(MessagingError, match="stagin"):
        stacks.refuse_misspelled(loaded, "staging", "prod", {"staging"})


def test_a_short_entry_with_defaults_equals_the_long_one(folder):
    write(folder, topics={"plain": TOPIC})
    long = loading.load(folder).entries

    write(folder, SHORT, defaults=DEFAULTS, topics={"plain": {"purpose": TOPIC["purpose"]}})

    assert loading.load(folder).entries == long


def test_what_an_entry_says_wins_over_every_default(folder):
    defaults = DEFAULTS | {"environments": SIZES | {"staging": {"partitions": 2, "retention": "1d"}}}
    write(folder, SHORT | {"environments": {"prod": {"retention": "45d"}}}, defaults=defaults)

    assert size(folder, "prod") == (6, 45, 60)
    assert size(folder, "staging") == (2, 45, 60)


@pytest.mark.parametrize("own", [{"inherit": ["retention.ms"]}, {"settings": {"retention.ms": 1500}}])
def test_an_entry_with_another_kind_of_retention_takes_no_default_one(folder, own):
    write(folder, SHORT | own, defaults=DEFAULTS)

    assert of_stack(folder, "prod").streams[0].sizes["prod"].retention_ms is None


def test_a_wrong_default_is_one_fault_at_its_own_line(folder):
    defaults = DEFAULTS | {"environments": SIZES | {"prod": {"partitions": 0, "retention": "30d"}}}
    save(folder, {"a.yaml": {"streams": {"a": SHORT, "b": SHORT}}})
    write(folder, SHORT, defaults=defaults, include=["a.yaml"])
    line = (folder / "streams.yaml").read_text().splitlines().index("      partitions: 0") + 1

    _, fault = refusal(folder).splitlines()

    assert f"streams.yaml:{line}: defaults.environments.prod.partitions" in fault


@pytest.mark.parametrize(
    ("entry", "more", "is_valid"),
    [
        (SHORT, {"defaults": DEFAULTS}, True),
        (SHORT, {}, False),
        (ENTRY | {"stacks": ["staging"], "environments": {"staging": SIZES["dev"]}}, {}, True),
        (ENTRY | {"environments": {"dev": SIZES["dev"]}}, {}, False),
        (ENTRY | {"environments": SIZES | {"stagin": {}}}, {}, False),
        (ENTRY | {"stacks": ["stagin"]}, {}, False),
        (ENTRY, {"include": ["teams/**/*.yaml"], "deleted": ["old@staging"]}, True),
    ],
)
def test_the_editors_schema_follows_the_stacks_and_defaults(folder, entry, more, is_valid):
    write(folder, **more)
    schema = json.loads(stream_docs.generate(loading.load(folder))["schemas/streams.schema.json"])

    assert Draft7Validator(schema).is_valid(write(folder, entry, **more)) == is_valid


def test_the_page_of_streams_has_a_column_for_each_stack(folder):
    write(folder, ENTRY | {"stacks": ["staging"]})

    page = stream_docs.generate(loading.load(folder))[stream_docs.STREAMS_PAGE]

    assert "| readings | telemetry | not deployed | not deployed | 6 partitions, 30d |" in page


def test_a_fault_that_a_default_causes_names_its_line(folder):
    entry = SHORT | {"environments": {"prod": {"retention": "90d"}}}
    write(folder, entry, defaults=DEFAULTS)
    line = (folder / "streams.yaml").read_text().splitlines().index("      prod: 60d") + 1

    _, fault = refusal(folder).splitlines()
    write(folder, entry | {"deadLetters": {"retention": {"prod": "90d"}}}, defaults=DEFAULTS)

    assert f"`defaults` (schemas/streams.yaml:{line})" in fault
    assert size(folder, "prod") == (6, 90, 90)


def test_a_stream_without_queues_takes_no_default_retention_for_them(folder):
    own = {"environments": {"prod": {"retention": "90d"}}, "deadLetters": {"queues": "none"}}
    write(folder, SHORT | own, defaults=DEFAULTS)

    assert size(folder, "prod")[:2] == (6, 90)


def test_the_retention_of_an_entry_wins_over_a_default_setting(folder):
    write(folder, defaults={"settings": {"retention.ms": 1500, "retention.bytes": 1_000_000}})

    assert size(folder, "prod") == (6, 30, 60)
    assert of_stack(folder, "prod").streams[0].settings == {"retention.bytes": "1000000"}


def test_deleting_an_entry_that_some_stacks_keep_first_advises_the_stack(folder):
    entry = ENTRY | {"stacks": ["dev", "prod"]}
    write(folder, entry, deleted=["readings"])

    _, advice, *_ = refusal(folder).split(". ")
    write(folder, entry, deleted=[advice.split()[-1]])

    assert of_stack(folder, "staging").deleted == ("readings",)


def test_a_stack_without_a_file_is_not_told_to_take_the_name_of_an_environment(folder):
    write(folder, stacks={"dev-eu": "dev"})

    (warning,) = stacks.unknown_stacks(loading.load(folder), {"dev", "prod"})

    assert "Did you mean" not in warning
