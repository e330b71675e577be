"""Default ports never collide, and none moves where it works."""

from dataclasses import replace

import pytest

from messaging.components import KafkaPlatform
from messaging.components.plan import platform, topology
from messaging.streams.model import Catalogue
from tests.fakes.pulumi_stack import PulumiStack
from tests.support.default_settings import STACKS
from tests.unit.configured import TRUSTED_NETWORK


@pytest.mark.parametrize("mode", ["bootstrap", "proxy"])
@pytest.mark.parametrize("security", [{}, {"profile": "tls", "transition": "prepare"}, {"profile": "tls"}])
def test_the_largest_cluster_publishes_no_port_twice(load, mode, security):
    cluster = {"brokers": 30, "controllers": "dedicated", "quorum": 7}
    settings = load(environment="prod", cluster=cluster, security=security, loadBalancer={"mode": mode})

    containers = platform.plan(settings, Catalogue(streams=())).containers

    published = [
        port for container in containers for _, ports in container.published for port in ports.values()
    ]
    assert sorted(published) == sorted({*published})


@pytest.mark.parametrize(
    ("values", "nodes"),
    [
        pytest.param({"security": {"profile": "tls"}}, {}, id="no plaintext port"),
        pytest.param(
            {"listeners": {"bindAddress": "10.0.0.1", "advertisedHost": "10.0.0.1"}}, {}, id="other address"
        ),
        pytest.param(STACKS["hosts"], {}, id="other host"),
        pytest.param({}, {"1": {"jmxPort": 7000}}, id="other JMX port"),
        pytest.param({}, {"9": {"port": 9101}}, id="chosen"),
    ],
)
def test_the_ninth_broker_keeps_a_port_that_is_free_or_chosen(load, values, nodes):
    settings = load(
        **values | {"environment": "prod", "cluster": {"brokers": 9, "nodes": nodes}},
        overrides=TRUSTED_NETWORK,
    )

    assert topology.plan(settings).brokers[8].external_port == 9101 + settings.port_offset


def test_a_moved_port_stays_when_the_collision_ends(recording_engine, project):
    stack = PulumiStack()

    def ninth_port(**cluster):
        run = stack.up(lambda: KafkaPlatform("shop", environment="dev", cluster={"brokers": 9, **cluster}))
        return run.of_type(":ClusterReady")[0].inputs["nodes"][8]["port"]

    assert ninth_port() == ninth_port(nodes={1: {"jmx_port": 7000}}) == 9501


def test_a_lower_port_offset_is_not_taken_for_a_moved_port(prod):
    settings = replace(prod, cluster=replace(prod.cluster, deployed_ports={"kafka-1": 9492}))

    assert topology.plan(settings).brokers[0].external_port == 9092
