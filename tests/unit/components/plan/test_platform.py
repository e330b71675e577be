"""The whole platform as plain values."""

from dataclasses import replace

import pytest

from messaging.components.plan import platform
from messaging.config.hosts import Host
from messaging.config.keys import KAFKA_UI, LOCAL, REGISTRY
from messaging.conventions.naming import Owner
from messaging.errors import MessagingError
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue
from tests.support.harness import ROOT
from tests.unit.configured import TRUSTED_NETWORK

NO_STREAMS = Catalogue(streams=())


def by_role(settings):
    return {blueprint.role: blueprint for blueprint in platform.plan(settings, NO_STREAMS).containers}


def test_development_has_three_containers_on_the_default_ports(dev):
    containers = platform.plan(dev, NO_STREAMS).containers

    assert {blueprint.name: list(blueprint.ports.values()) for blueprint in containers} == {
        "kafka-dev": [9092, 9101],
        "schema-registry-dev": [8081],
        "kafka-ui-dev": [8080],
    }
    assert {blueprint.network for blueprint in containers} == {"iot-platform-dev"}
    assert {blueprint.host.bind_address for blueprint in containers} == {"127.0.0.1"}


def test_an_instance_with_an_offset_shares_no_name_and_no_port(dev):
    other = replace(dev, owner=Owner(project="messaging", stack="dev", instance="a"), port_offset=100)

    def claimed(settings):
        planned = platform.plan(settings, NO_STREAMS)
        names = {
            name
            for blueprint in planned.containers
            for name in (blueprint.name, blueprint.data_volume)
            if name
        }
        return {
            planned.topology.network,
            *names,
            *(port for blueprint in planned.containers for port in blueprint.ports.values()),
        }

    assert not claimed(dev) & claimed(other)


def test_registry_and_ui_use_the_listener_for_applications(dev):
    roles = by_role(dev)

    assert (
        roles["schema-registry"].environment["SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS"]
        == "PLAINTEXT://kafka-dev:9092"
    )
    assert roles["ui"].environment["KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS"] == "kafka-dev:9092"
    assert roles["ui"].environment["KAFKA_CLUSTERS_0_SCHEMAREGISTRY"] == "http://schema-registry-dev:8081"


def test_kafka_ui_is_read_only_where_data_is_protected(dev, prod):
    def read_only(settings):
        ui = by_role(replace(settings, ui_product=KAFKA_UI))["ui"]
        return ui.environment.get("KAFKA_CLUSTERS_0_READONLY")

    assert read_only(prod) == "true"
    assert read_only(dev) is None


def test_kafka_ui_does_not_look_for_releases_on_github(dev):
    ui = by_role(replace(dev, ui_product=KAFKA_UI))["ui"]

    assert ui.environment["GITHUB_RELEASE_INFO_ENABLED"] == "false"


def test_the_urls_name_the_advertised_host_and_the_published_port(dev):
    planned = platform.plan(replace(dev, host=Host(address="kafka.example.org"), port_offset=1), NO_STREAMS)

    assert planned.outputs["schemaRegistryUrl"] == "http://kafka.example.org:8082"
    assert planned.outputs["uiUrl"] == "http://kafka.example.org:8081"


def test_production_publishes_the_default_ports(prod):
    containers = platform.plan(prod, NO_STREAMS).containers

    assert {blueprint.name: list(blueprint.ports.values()) for blueprint in containers} == {
        "kafka-lb": [9095, 8081, 8404],
        "kafka-1": [9092, 9101],
        "kafka-2": [9093, 9102],
        "kafka-3": [9094, 9103],
        "schema-registry-1": [],
        "schema-registry-2": [],
        "kafka-ui": [8080],
        "kafka-canary": [],
        "kafka-disk-guard": [],
        "prometheus": [],
        "prometheus-proxy": [9090],
        "alertmanager": [],
        "node-exporter": [],
    }
    assert {blueprint.network for blueprint in containers} == {"iot-platform-prod"}


def test_several_confluent_registries_get_the_shortest_session_timeout_that_brokers_allow(dev, prod):
    def session(settings, source):
        planned = platform.plan(replace(settings, images=replace(settings.images, source=source)), NO_STREAMS)
        return planned.containers_of("schema-registry")[-1].environment.get(
            "SCHEMA_REGISTRY_KAFKAGROUP_SESSION_TIMEOUT_MS"
        )

    assert session(prod, REGISTRY) == "6000"
    assert session(prod, LOCAL) is None
    assert session(dev, REGISTRY) is None
    patient = replace(
        prod, cluster=replace(prod.cluster, kafka_settings={"group.min.session.timeout.ms": "9000"})
    )
    assert session(patient, REGISTRY) == "9000", "brokers would refuse a shorter one"


def test_production_refuses_every_stream_without_a_spare_replica(dev, prod):
    ours = loading.load(ROOT / "schemas")
    first, second, *others = ours.streams
    few = {name: replace(size, replicas=2) for name, size in first.sizes.items()}
    weak = Catalogue(streams=(replace(first, sizes=few), replace(second, sizes=few), *others))

    platform.plan(prod, ours)
    with pytest.raises(MessagingError, match="than there are brokers, 1"):
        platform.plan(dev, weak)
    with pytest.raises(MessagingError) as refused:
        platform.plan(prod, weak)

    assert {stream.name for stream in ours.streams if stream.name in str(refused.value)} == {
        first.name,
        second.name,
    }


def test_outputs_and_ui_use_the_load_balancer_if_there_is_one(prod):
    planned = platform.plan(replace(prod, port_offset=1), NO_STREAMS)

    assert planned.outputs["bootstrapServers"] == "localhost:9096"
    assert planned.outputs["loadBalancerUrl"] == "http://localhost:8405/stats"
    assert planned.outputs["brokers"] == "localhost:9093,localhost:9094,localhost:9095"
    assert planned.outputs["jmx"] == "localhost:9102,localhost:9103,localhost:9104"
    assert (
        planned.containers_of("ui")[0].environment["KAFKA_CLUSTERS_0_SCHEMAREGISTRY"]
        == "http://kafka-lb:8081"
    )


def test_in_proxy_mode_brokers_publish_no_port_for_clients(prod):
    assert prod.load_balancer is not None
    planned = platform.plan(
        replace(prod, load_balancer=replace(prod.load_balancer, mode="proxy")), NO_STREAMS
    )

    ports = {blueprint.name: blueprint.ports for blueprint in planned.containers}
    assert ports["kafka-2"] == {9102: 9102}
    assert ports["kafka-lb"].items() >= {9201: 9201, 9202: 9202, 9203: 9203}.items()
    assert "EXTERNAL://localhost:9202" in planned.nodes[1].environment["KAFKA_ADVERTISED_LISTENERS"]


def test_development_and_production_with_an_offset_share_no_name_or_port(dev, prod):
    first = platform.plan(dev, NO_STREAMS)
    second = platform.plan(replace(prod, port_offset=1000), NO_STREAMS)

    names = [{blueprint.name for blueprint in planned.containers} for planned in (first, second)]
    ports = [
        {port for blueprint in planned.containers for port in blueprint.ports.values()}
        for planned in (first, second)
    ]
    assert not names[0] & names[1]
    assert not ports[0] & ports[1]


def test_dedicated_controller_has_its_own_memory_limit_and_no_client_port(prod):
    planned = platform.plan(replace(prod, cluster=replace(prod.cluster, dedicated=True)), NO_STREAMS)

    controller = planned.nodes[0]
    assert (controller.name, controller.role) == ("kafka-controller-1", "controller")
    assert list(controller.ports.values()) == [9111]
    assert controller.memory_mib == prod.cluster.controller.memory_mib
    assert "9093" in controller.health[-1]


def test_secured_pages_without_a_load_balancer_are_named_by_the_loopback_address_that_they_bind_to(load):
    listeners = {"advertisedHost": "10.0.0.7", "bindAddress": "10.0.0.7"}
    settings = load(security={"profile": "tls"}, listeners=listeners, overrides=TRUSTED_NETWORK)

    outputs = platform.plan(settings, NO_STREAMS).outputs

    assert (outputs["schemaRegistryUrl"], outputs["uiUrl"]) == (
        "http://localhost:8081",
        "http://localhost:8080",
    )
    assert outputs["bootstrapServers"].startswith("10.0.0.7:")
