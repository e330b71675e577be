"""Which folder a node gets, and how its resources keep the data."""

from dataclasses import replace

import pulumi
import pytest

from messaging.components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from messaging.components.plan import platform
from messaging.streams.model import Catalogue
from tests.unit.configured import TRUSTED_NETWORK, refusal


def test_data_folder_of_a_node_overrides_the_hosts_which_overrides_the_clusters(load):
    hosts = {"a": {"docker": "ssh://10.0.0.1"}, "b": {"docker": "ssh://10.0.0.2", "dataFolder": "/b/"}}
    nodes = {"4": {"dataFolder": "/four"}, "101": {"dataFolder": "/quorum"}}
    cluster = {"brokers": 4, "controllers": "dedicated", "dataFolder": "/all", "nodes": nodes}

    plan = platform.plan(load(hosts=hosts, cluster=cluster, overrides=TRUSTED_NETWORK), Catalogue(streams=()))

    folders = [node.data_path.removesuffix(f"/{node.data_volume}") for node in plan.nodes]
    assert folders == ["/quorum", "/all", "/b", "/all", "/four"]


@pytest.mark.parametrize("folder", ["/", "data", "/mnt/../etc", "/mnt/my disk", "/mnt/a:b"])
def test_a_folder_that_is_not_a_plain_absolute_path_is_refused(load, folder):
    assert "cluster.dataFolder" in refusal(load, cluster={"dataFolder": folder})


def test_broker_key_on_a_dedicated_controller_is_refused(load):
    assert "only dataFolder" in refusal(
        load, cluster={"controllers": "dedicated", "nodes": {"101": {"rack": "a"}}}
    )


def declare(engine, settings, opts=None):
    settings = replace(settings, cluster=replace(settings.cluster, data_folder="/mnt/kafka"))
    plan = platform.plan(settings, Catalogue(streams=()))
    args = KafkaClusterArgs(
        settings=settings, topology=plan.topology, nodes=plan.nodes, topics=(), depends_on=()
    )
    engine.run(lambda: KafkaCluster("kafka", args, opts))


def test_production_protects_a_folder_and_never_replaces_its_volume(engine, prod):
    declare(engine, prod)

    assert engine.named("kafka-1-data-folder").options["protect"]
    assert engine.named("kafka-1-data").depends_on() == {"kafka-1-data-folder"}
    assert "driverOpts" in engine.named("kafka-1-data").options["ignoreChanges"]


def test_the_option_protect_reaches_a_folder(engine, dev):
    declare(engine, dev, pulumi.ResourceOptions(protect=True))

    assert engine.named("kafka-1-data-folder").options["protect"]
