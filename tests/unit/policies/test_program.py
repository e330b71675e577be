"""The project's own program under the pack, with the levels of each environment."""

import json
from typing import TYPE_CHECKING, Any

from messaging.guardrails.reading import EXISTING_CLUSTER, STREAM_CHECK
from messaging.guardrails.rule import RULES
from tests.support.default_settings import PRODUCTION_IMAGES
from tests.support.harness import ROOT
from tests.unit.configured import TRUSTED_NETWORK
from tests.unit.policies.judging import resource, said

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from tests.fakes.pulumi_engine import PulumiEngine, Registered


def violated(environment: str, registered: Iterable[Registered], level: str = "mandatory") -> set[str]:
    """The policies of a level that the registered resources violate."""
    by_urn: dict[str, Any] = {}
    for item in registered:  # each after what it depends on
        after = [by_urn[urn] for urn in item.options.get("dependencies", []) if urn in by_urn]
        protect = item.options.get("protect", False)
        ignoring = item.options.get("ignoreChanges", [])
        judged = resource(item.type, item.name, item.inputs, protect=protect, ignoring=ignoring, after=after)
        judged.urn = f"urn:pulumi:{environment}::messaging::{item.parent_type}${item.type}::{item.name}"
        by_urn[judged.urn] = judged
    levels = json.loads((ROOT / "policies" / f"{environment}.json").read_text())
    policies = [name for name in RULES if levels.get(name, levels["all"]) == level]
    return {name for name in policies if said(name, by_urn.values())}


def test_the_production_program_breaks_no_mandatory_policy(production_program: PulumiEngine) -> None:
    assert violated("prod", production_program.registered) == set()
    # A policy would never run if its resource type had been renamed.
    judged = {kind for rule in RULES.values() for kind in rule.types}
    assert judged - {EXISTING_CLUSTER, STREAM_CHECK} <= {item.type for item in production_program.registered}


def test_development_program_violates_no_advisory_policy(program: PulumiEngine) -> None:
    assert violated("dev", program.registered, "advisory") == set()


def test_public_plaintext_ports_and_retention_by_size_violate_policies(
    configure: Callable[[dict[str, str]], None], recording_engine: Callable[[str], PulumiEngine]
) -> None:
    images = {"source": "local", "kafka": "i/kafka:1", "schemaRegistry": "i/registry:1", "console": "i/ui:1"}
    values: dict[str, Any] = {
        "images": images | PRODUCTION_IMAGES,
        "listeners": {"advertisedHost": "kafka.example.org", "bindAddress": "192.0.2.1"},
        "overrides": TRUSTED_NETWORK,
        "cluster": {"settings": {"log.retention.bytes": "1000000000"}},
    }
    configure({"environment": "prod"} | {key: json.dumps(value) for key, value in values.items()})
    engine = recording_engine("prod")
    engine.run_project()

    assert violated("prod", engine.registered) == {"ports-on-loopback", "topic-retention"}


def test_cluster_identity_inputs_match_the_declared_topics_and_nodes(
    production_program: PulumiEngine,
) -> None:
    """The identity refuses changes by these inputs, so they must match the real resources."""
    facts = production_program.named("kafka-identity").inputs
    nodes = {item.inputs["name"]: item.inputs for item in production_program.of_type("container:Container")}

    assert facts["topics"] == {
        item.inputs["name"]: {key: item.inputs[key] for key in ("partitions", "replicationFactor")}
        for item in production_program.of_type("topic:Topic")
    }
    assert facts["data"] == {
        name: {item["containerPath"]: item["volumeName"] for item in nodes[name]["volumes"]}
        for name in ("kafka-1", "kafka-2", "kafka-3")
    }
    for name in facts["brokers"].values():
        variables = dict(entry.split("=", 1) for entry in nodes[name]["envs"])
        assert variables["CLUSTER_ID"] == facts["clusterId"]
        assert variables["KAFKA_CONTROLLER_QUORUM_VOTERS"] == ",".join(facts["voters"])


def test_stack_on_an_existing_cluster_passes_without_a_setting_that_the_cluster_controls(
    configure: Callable[[dict[str, str]], None], recording_engine: Callable[[str], PulumiEngine]
) -> None:
    values = {
        "kafka": json.dumps({"brokers": "b-1.example.org:9092", "without": ["min.insync.replicas"]}),
        "schemaRegistry": json.dumps({"url": "https://registry.example.org"}),
    }
    configure({"environment": "prod"} | values)
    engine = recording_engine("prod")
    engine.run_project()

    assert EXISTING_CLUSTER in {item.type for item in engine.registered}
    assert violated("prod", engine.registered) == set()
