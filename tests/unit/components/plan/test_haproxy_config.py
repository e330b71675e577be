"""Tests HAProxy's configuration. The production tests run it on a real HAProxy."""

import re
from dataclasses import replace
from itertools import permutations

import pytest

from messaging.components.plan import haproxy_config, platform
from messaging.streams.model import Catalogue


def render(settings):
    planned = platform.plan(settings, Catalogue(streams=()))
    return haproxy_config.render(settings, planned.topology, planned.services, settings.host)


@pytest.fixture
def text(prod):
    return render(prod).text


def section(text, name):
    """Returns one section of the configuration, with its first line."""
    match = re.search(rf"^(?:frontend|backend|listen) {name}\n(?:^ .*\n)*", text, re.MULTILINE)
    assert match, f"there is no section {name}"
    return match[0]


def test_inside_and_outside_bootstrap_ports_lead_to_the_matching_listeners(text):
    assert "bind :9095\n" in section(text, "bootstrap-inside")
    assert re.findall(r"server (\S+) (\S+)", section(text, "brokers-inside"))[0] == (
        "kafka-1",
        "kafka-1:9092",
    )
    assert "bind :19095\n" in section(text, "bootstrap-outside")
    assert len(re.findall(r"server kafka-\d kafka-\d:19092 check", section(text, "brokers-outside"))) == 3


def test_second_registry_is_a_backup_server(text):
    servers = re.findall(r"^  server .*", section(text, "registries"), re.MULTILINE)

    assert [server.endswith(" backup") for server in servers] == [False, True]


def test_without_the_proxy_mode_no_broker_has_a_port_of_its_own(text):
    assert "listen " not in text


def test_in_proxy_mode_each_broker_has_a_port_that_leads_to_it_alone(prod):
    text = render(replace(prod, load_balancer=replace(prod.load_balancer, mode="proxy"), port_offset=7)).text

    for number in (1, 2, 3):
        own = section(text, f"kafka-{number}")
        assert f"bind :920{number}\n" in own
        assert re.findall(r"server \S+ (\S+)", own) == [f"kafka-{number}:19092"]


def test_version_is_served_and_changes_only_with_the_configuration(prod):
    config = render(prod)
    other = render(replace(prod, load_balancer=replace(prod.load_balancer, drain_seconds=46)))

    assert f'string "{config.version}" if {{ path {haproxy_config.VERSION_PATH} }}' in config.text
    assert render(prod) == config
    assert other.version != config.version


def test_connections_fit_into_the_limit_of_open_files(prod):
    cluster = replace(prod.cluster, deployment=replace(prod.deployment, open_files=4_096))
    text = render(replace(prod, cluster=cluster)).text

    connections = re.search(r"maxconn (\d+)", text)
    assert connections
    assert int(connections[1]) * 2 < 4_096


@pytest.mark.parametrize("addresses", [(1, 2, 3), (9, 10, 11), (3, 2, 1)], ids=str)
@pytest.mark.parametrize("security", [{}, {"profile": "tls+scram"}], ids=["plain", "tls"])
def test_on_several_hosts_each_registry_reaches_the_other_at_the_address_that_it_advertises(
    load, addresses, security
):
    """Whichever of Confluent's registries is elected, the other forwards writes to it."""
    hosts = {f"h{place}": {"docker": f"ssh://ops@10.0.0.{last}"} for place, last in enumerate(addresses)}
    overrides = {"plain between hosts": {"reason": "a VPN", "approvedBy": "Operations"}}
    settings = load(environment="prod", hosts=hosts, security=security, overrides=overrides)
    planned = platform.plan(settings, Catalogue(streams=()))
    balancers = {balancer.host.name: balancer for balancer in planned.containers_of("load-balancer")}

    containers = planned.containers_of("schema-registry")

    for follower, leader in permutations(container for container in containers if container.environment):
        near = balancers[follower.host.name]
        far = balancers[leader.host.name]
        route = section(
            haproxy_config.render(planned.settings, planned.topology, planned.services, near.host).text,
            "other-registry",
        )
        there = haproxy_config.render(planned.settings, planned.topology, planned.services, far.host).text
        assert leader.environment["SCHEMA_REGISTRY_HOST_NAME"] == near.name
        assert f"bind :{leader.environment['SCHEMA_REGISTRY_HOST_PORT']}\n" in route
        assert int(leader.environment["SCHEMA_REGISTRY_HOST_PORT"]) not in near.ports
        ((address, port),) = re.findall(r"(?m)^  server \S+ (\S+):(\d+)", route)
        (inside,) = (inside for inside, published in far.ports.items() if published == int(port))
        assert address == far.host.address
        assert f"bind :{inside}" in section(there, "between-hosts")
        assert (" ssl " in route) == (" ssl " in section(there, "between-hosts")) == bool(security)
        assert re.findall(r"(?m)^  server (\S+)", section(there, "registries-here")) == [
            leader.proxy or leader.name
        ]


def test_a_new_haproxy_does_not_require_a_requests_host_in_a_servers_certificate(text):
    """Debian's HAProxy 3.0 neither does that nor knows the options, so no test on built images shows it."""
    defaults = text.partition("\ndefaults\n")[2].partition("\n\n")[0]

    assert re.search(r"\.if version_atleast\(3\.3\)\s+default-server no-sni-auto no-check-sni-auto", defaults)
