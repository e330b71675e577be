"""Tests Standalone in a program without this project's settings."""

import runpy

from tests.support import harness


def test_the_released_example_makes_a_cluster_a_registry_and_a_stream(
    engine, configure, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    program = harness.ROOT / "tests" / "data" / "programs" / "standalone.py"

    engine.run(lambda: runpy.run_path(str(program)))

    containers = {
        resource.inputs["name"]: resource.inputs["image"]
        for resource in engine.of_type("container:Container")
    }
    assert containers.keys() == {"shop-kafka", "shop-schema-registry", "shop-schema-registry-server"}
    assert all(containers.values())
    topics = [resource.inputs["name"] for resource in engine.of_type("topic:Topic")]
    assert len(topics) == 5
    assert "orders" in topics
    assert engine.named("orders-check").inputs["partitions"] == dict.fromkeys(topics, 3)
    assert engine.named("orders-value-subject").inputs["subject"] == "orders-value"
