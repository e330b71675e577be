"""What stands in front of each page: a proxy without users, and a load balancer with them."""

import pytest

from messaging.components.plan import client, page_proxy, platform, service_logins
from messaging.conventions import ports
from messaging.streams.model import Catalogue

PUBLIC = {
    "monitoring": {"enabled": True},
    "images": {"grafana": "i/grafana:1.0", "kafkaExporter": "i/exporter:1.0"},
}
"""With these, a stack has every server that checks no host name."""


def planned(load, **values):
    return platform.plan(load(**PUBLIC | values), Catalogue(streams=()))


@pytest.mark.parametrize("environment", ["dev", "prod"])
def test_without_users_only_proxies_and_load_balancers_publish_pages(load, environment):
    plan = planned(load, environment=environment)
    services = {container.name: container for container in plan.containers if container not in plan.nodes}

    assert {each.image for each in services.values() if each.ports} == {plan.settings.images.load_balancer}
    for page in plan.pages:
        servers = [each for each in services.values() if each.proxy == page.container]
        assert len(servers) == (page.port != ports.STATISTICS)
    assert page_proxy.SERVER_PORT in ports.REFUSED_BY_BROWSERS


@pytest.mark.parametrize("profile", ["tls+scram", "mtls"])
def test_a_development_platform_with_users_has_its_pages_behind_a_load_balancer(load, profile):
    plan = planned(load, security={"profile": profile})

    assert [each.name for each in plan.containers if each.ports] == ["kafka-lb-dev", "kafka-dev"]
    assert all(url.startswith("https:") for url in plan.service_outputs.values())
    assert client.network_outputs(plan)["networkSchemaRegistryUrl"] == "https://kafka-lb-dev:8181"
    assert client.network_outputs(plan)["networkBootstrapServers"] == "kafka-dev:9192"
    assert plan.outputs["bootstrapServers"] == "localhost:9192"


@pytest.mark.parametrize(("transition", "is_open"), [("prepare", True), ("switch", True), ("done", False)])
def test_the_registrys_plain_port_stays_open_until_a_transition_is_done(load, transition, is_open):
    security = {"profile": "tls+scram"} | ({"transition": transition} if is_open else {})
    plan = planned(load, environment="prod", security=security)
    config = plan.haproxy_configs["kafka-lb"].text

    plain = config.partition("frontend registry\n")[2].partition("\n\n")[0]
    assert (service_logins.HAPROXY_DEMAND not in plain) == is_open
    assert client.network_outputs(plan)["networkSchemaRegistryUrl"] == "https://kafka-lb:8181"
