"""Topic settings that differ by environment or stack."""

import json

import pytest
from jsonschema import Draft7Validator

from messaging.errors import MessagingError
from messaging.streams import model, stream_docs, topics
from messaging.streams.arguments import read_stream
from messaging.streams.catalogue import loading, stacks
from messaging.streams.devices.route import Route
from tests.unit.streams.catalogues import ENTRY, TOPIC, refusal, save

SIZES = ENTRY["environments"]
LIMIT = "max.message.bytes"


def write(folder, own=None, *, base=ENTRY, defaults=None, **by_stack):
    sizes = SIZES | {name: SIZES.get(name, {}) | {"settings": given} for name, given in by_stack.items()}
    entry = base | {"settings": own or {}, "environments": sizes}
    section = "streams" if "value" in base else "topics"
    if section == "topics":
        (folder / "readings.avsc").unlink()
    document = {"stacks": {"staging": "prod"}, "defaults": defaults or {}, section: {"readings": entry}}
    save(folder, {"streams.yaml": document})
    return document


def entry_in(folder, stack):
    environment = "dev" if stack == "dev" else "prod"
    return stacks.for_stack(loading.load(folder), stack, environment).entries[0], environment


def configs(folder, stack):
    planned = model.topics(*entry_in(folder, stack), min_insync_replicas=1, replication_factor=1)
    return [topic.config for topic in planned]


def values(folder, name):
    return [configs(folder, stack)[0].get(name) for stack in ("dev", "staging", "prod")]


@pytest.mark.parametrize("base", [ENTRY, TOPIC])
def test_settings_of_a_stack_replace_those_of_the_entry_key_by_key(folder, base):
    own = {LIMIT: 2000, "compression.type": "zstd"}
    dev = {"retention.bytes": 5000, "compression.type": "unset"}
    write(folder, own, base=base, dev=dev, prod={LIMIT: 8000, "flush.ms": 0}, staging={LIMIT: "unset"})

    assert values(folder, LIMIT) == ["2000", None, "8000"]
    assert values(folder, "retention.bytes") == ["5000", None, None]
    assert values(folder, "compression.type") == ["snappy", "zstd", "zstd"]
    assert values(folder, "flush.ms") == [None, "0", "0"]


def test_queues_and_the_bridge_follow_the_size_limit_of_the_stack(folder):
    write(folder, {LIMIT: 2000}, base=ENTRY | {"mqtt": {"topic": "a/+"}}, prod={LIMIT: 8000})

    for stack, limit in (("dev", 2000), ("prod", 8000)):
        assert {queue[LIMIT] for queue in configs(folder, stack)[1:]} == {str(limit + model.HEADERS_BYTES)}
        assert Route.of_stream(entry_in(folder, stack)[0], 1).limit == limit


def test_settings_of_an_entry_win_over_the_defaults_of_a_stack(folder):
    dev = {"settings": {LIMIT: 3000, "flush.ms": 3, "flush.messages": 3, "compression.type": "lz4"}}
    defaults = {"settings": {"flush.ms": 1, "flush.messages": 1}, "environments": {"dev": dev}}
    entry = ENTRY | {"inherit": ["compression.type"]}
    write(folder, {LIMIT: 2000, "flush.messages": "unset"}, base=entry, defaults=defaults)

    assert values(folder, LIMIT) == ["2000"] * 3
    assert values(folder, "flush.ms") == ["3", "1", "1"]
    assert values(folder, "flush.messages") == values(folder, "compression.type") == [None] * 3


def test_retention_setting_of_a_stack_replaces_the_retention_of_its_environment(folder):
    defaults = {"environments": {"dev": {"settings": {"retention.ms": 5}}}}
    write(folder, staging={"retention.ms": 1500}, defaults=defaults)

    assert values(folder, "retention.ms") == ["604800000", "1500", "2592000000"]


@pytest.mark.parametrize("wrong", [{LIMIT: 5}, {"max.mesage.bytes": "unset"}, {"retention.ms": 5}])
def test_wrong_setting_of_an_environment_is_one_fault(folder, wrong):
    write(folder, prod=wrong)

    assert "has 1 fault" in refusal(folder)
    assert "readings.environments.prod." in refusal(folder)


def test_generated_files_know_the_settings_of_stacks(folder):
    document = write(folder, {"flush.ms": 1}, dev={LIMIT: 2000}, staging={LIMIT: "unset"})
    generated = stream_docs.generate(loading.load(folder))
    editor = Draft7Validator(json.loads(generated["schemas/streams.schema.json"]))

    assert f"| `{LIMIT}` | 2000 | not set | not set |" in generated[stream_docs.STREAMS_PAGE]
    assert editor.is_valid(document)
    assert not editor.is_valid(write(folder, dev={LIMIT: 5}))


def test_stream_leaves_out_a_setting_that_is_none():
    declared, faults = read_stream("a", {"owner": "a", "purpose": "A.", "settings": {"retention.ms": None}})

    assert (faults, declared.topics[0].settings) == ([], {})


def test_tiered_storage_is_refused_only_where_the_brokers_lack_it(folder):
    def plan(stack, *, lacks):
        entry, environment = entry_in(folder, stack)
        cluster = topics.TopicConstraints(
            brokers=1, replication_factor=1, min_insync_replicas=1, lacks_tiered_storage=lacks
        )
        return topics.plan([entry], environment, cluster)

    write(folder, prod={"remote.storage.enable": True})

    assert plan("dev", lacks=True)
    assert plan("prod", lacks=False)
    with pytest.raises(MessagingError, match=r"remote\.storage\.enable: readings"):
        plan("prod", lacks=True)
