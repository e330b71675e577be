"""Production's policies on Pulumi's real engine, with and without the pack. No run has a Docker engine."""

import json
import re
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest

from messaging.operations.importing.entries import FoundTopic, stream_entry, topic_entry
from messaging.streams.catalogue import loading
from tests.support import manual

DEFAULTS = {
    "cleanup.policy": "delete",
    "compression.type": "producer",
    "min.insync.replicas": "2",
    "retention.ms": "604800000",
}


def imported(**stated):
    """What `messaging import` writes for a topic with these settings of its own."""
    own = {name.replace("_", "."): value for name, value in stated.items()}
    topic = FoundTopic(name="found", partitions=3, replicas=3, stated=own, in_force=DEFAULTS | own)
    return topic_entry(topic, "shop", "prod")


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """All that the manual shows for one host, and each kind of entry that `messaging import` writes."""
    workspace = manual.production(tmp_path_factory.mktemp("policies"))
    manual.apply(
        workspace,
        [example for example in manual.examples() if not example.is_existing and not example.is_remote],
    )
    schemas = workspace.root / "schemas"
    value = next(subject for subject in loading.load(schemas).subjects if subject.name == "door-events-value")
    stream = stream_entry(imported(), None, value)
    entries = {
        "topics": {
            "Bare": imported(),
            "Compacted": imported(cleanup_policy="compact"),
            "Own": imported(retention_ms="-1", min_insync_replicas="2", compression_type="zstd"),
        },
        "streams": {"bare": stream, "one-queue": stream | {"deadLetters": {"queues": "general"}}},
    }
    manual.apply(workspace, [manual.Example("import", {}, entries)])
    return workspace


def test_what_the_manual_shows_and_import_writes_violates_nothing(project):
    assert manual.violations(project) == {}


def test_the_plain_pulumi_cli_refuses_the_same_as_the_pack_with_its_levels_and_exceptions(project):
    stack = project.root / "Pulumi.prod.yaml"
    policies = project.root / "policies"
    manual.edit(stack, {"config": {"messaging:cluster": {"settings": {"log.retention.ms": 3_600_000}}}})
    with (project.root / "__main__.py").open("a") as program:
        program.write(
            "import pulumi\npulumi.ComponentResource('messaging:index:EventStream', 'lost', {'queues': []})\n"
        )
    levels = json.loads((policies / "prod.json").read_text())
    (policies / "prod.json").write_text(json.dumps(levels | {"grace-period": {"seconds": 9000}}))
    granted = {"policy": "topic-retention", "stack": "prod", "resource": "Bare-topic", "reason": "Scratch."}
    granted |= {"approvedBy": "the test", "until": str(datetime.now(UTC).date() + timedelta(days=2))}
    (policies / "exceptions.json").write_text(json.dumps([granted]))

    by_pack = manual.violations(project)
    plain = manual.plain_pulumi(project, "up", "--yes")

    assert by_pack.keys() == {"topic-retention", "stream-dead-letters", "grace-period"}
    inheriting = " ".join(by_pack["topic-retention"])
    assert [name for name in ("bare", "Bare", "Own", "Compacted") if f"topic {name} " in inheriting] == [
        "bare"
    ]
    assert plain.code == 1
    assert "Traceback" not in plain.text
    refused = re.findall(r"(?m)^ +([a-z-]+) \(\S+\): ", plain.text)
    assert Counter(refused) == {name: len(messages) for name, messages in by_pack.items()}, plain.text
    assert "Updating" not in plain.text


def test_production_refuses_a_violation_if_the_cli_has_loaded_the_levels_of_dev(tmp_path):
    project = manual.production(tmp_path)
    unsafe = {"sensor-data": {"environments": {"prod": {"minInsyncReplicas": 1}}}}
    manual.edit(project.root / "schemas/streams.yaml", {"streams": unsafe})
    levels = {"PULUMI_OPTION_POLICY_PACK_CONFIG": str(project.root / "policies/dev.json")}

    preview = project.pulumi("preview", check=False, environment=levels)

    assert preview.code != 0
    assert "topic-min-isr" in preview.text
