"""Tests KafkaCluster with several nodes and protected volumes, which the dev platform lacks."""

from dataclasses import replace

import pulumi
import pytest

from messaging.components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from messaging.components.plan import platform
from messaging.conventions.naming import BUILT_FROM_LABEL
from messaging.streams.model import Catalogue


def cluster(engine, prod, *, roll_first=""):
    """A cluster of three nodes whose volumes are protected."""
    planned = platform.plan(replace(prod, roll_first=roll_first), Catalogue(streams=()))
    args = KafkaClusterArgs(
        settings=planned.settings,
        topology=planned.topology,
        nodes=planned.nodes,
        topics=(),
        depends_on=(),
    )
    engine.run(lambda: KafkaCluster("kafka", args))
    return engine


@pytest.fixture
def three_nodes(engine, prod):
    """The same cluster, with the default order of a rolling restart."""
    return cluster(engine, prod)


def test_each_container_waits_for_its_gate_its_volume_and_the_previous_node(three_nodes):
    containers = [three_nodes.named(f"kafka-{number}-container") for number in (1, 2, 3)]

    assert [container.inputs["name"] for container in containers] == ["kafka-1", "kafka-2", "kafka-3"]
    assert containers[0].depends_on() == {"kafka-identity", "kafka-drain", "kafka-1-gate", "kafka-1-data"}
    assert containers[1].depends_on() >= {"kafka-1-container", "kafka-2-gate", "kafka-2-data"}
    assert containers[2].depends_on() >= {"kafka-2-container", "kafka-3-gate", "kafka-3-data"}


def test_each_gate_waits_for_the_previous_node_and_knows_its_containers_fingerprint(three_nodes):
    gates = [three_nodes.named(f"kafka-{number}-gate") for number in (1, 2, 3)]

    assert gates[0].depends_on() == {"kafka-identity", "kafka-drain"}
    assert gates[1].depends_on() == {"kafka-identity", "kafka-1-container"}
    assert gates[2].inputs["previous"] == ["kafka-2-container-id"]
    assert [node["name"] for node in gates[2].inputs["nodes"]] == ["kafka-1", "kafka-2", "kafka-3"]
    for gate, node in zip(gates, gates[0].inputs["nodes"], strict=True):
        container = three_nodes.named(gate.name.replace("gate", "container"))
        labels = {label["label"]: label["value"] for label in container.inputs["labels"]}
        assert labels[BUILT_FROM_LABEL] == node["wanted"]


def test_roll_first_puts_that_node_first_in_the_rolling_restart(engine, prod):
    declared = cluster(engine, prod, roll_first="kafka-3")

    assert declared.named("kafka-3-gate").depends_on() == {"kafka-identity", "kafka-drain"}
    assert "kafka-3-container" in declared.named("kafka-1-gate").depends_on()
    assert "kafka-1-container" in declared.named("kafka-2-gate").depends_on()
    containers = declared.named("kafka-ready").inputs["containers"]
    assert containers == [f"kafka-{number}-container-id" for number in (1, 2, 3)], (
        "no change for the order's sake"
    )


def test_cluster_ready_waits_for_all_containers_and_has_their_ids_as_inputs(three_nodes):
    ready = three_nodes.named("kafka-ready")

    assert ready.depends_on() == {f"kafka-{number}-container" for number in (1, 2, 3)}
    assert ready.inputs["containers"] == [f"kafka-{number}-container-id" for number in (1, 2, 3)]
    assert [node["port"] for node in ready.inputs["nodes"]] == [9092, 9093, 9094]


def test_production_protects_volumes_but_not_containers(three_nodes):
    protected = {resource.name for resource in three_nodes.registered if resource.options.get("protect")}

    assert protected == {"kafka-1-data", "kafka-2-data", "kafka-3-data", "kafka-kept-volumes"}


def test_a_volume_is_never_replaced_for_its_labels(three_nodes):
    for volume in three_nodes.of_type("volume:Volume"):
        assert volume.options["ignoreChanges"] == ["labels"]


def test_roll_first_takes_a_name_without_the_instance(engine, prod):
    declared = cluster(engine, replace(prod, owner=replace(prod.owner, instance="a")), roll_first="kafka-3")

    assert "kafka-3-container" in declared.named("kafka-1-gate").depends_on()


def test_roll_first_with_an_unknown_node_is_refused(engine, prod):
    with pytest.raises(pulumi.RunError, match="rollFirst is 'kafka-9', but the nodes are kafka-1"):
        cluster(engine, prod, roll_first="kafka-9")


def test_guard_is_deleted_before_its_brokers_container(three_nodes):
    for number in (1, 2, 3):
        guard = three_nodes.named(f"kafka-{number}-guard")
        assert guard.depends_on() == {f"kafka-{number}-container"}
        assert guard.options["deletedWith"].endswith("::kafka-identity")
        assert guard.inputs["broker"] == number


def test_log_level_reaches_each_node_and_changes_no_container(engine, prod):
    debugging = replace(prod, cluster=replace(prod.cluster, log_level="DEBUG"))

    cluster(engine, debugging)

    for number in (1, 2, 3):
        inputs = engine.named(f"kafka-{number}-log-level").inputs
        assert (inputs["level"], inputs["containerId"]) == ("DEBUG", f"kafka-{number}-container-id")
    nodes = [platform.plan(settings, Catalogue(streams=())).nodes for settings in (prod, debugging)]
    assert nodes[0] == nodes[1]
