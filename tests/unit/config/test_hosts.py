"""Several Docker hosts: the placement of containers, and the settings that are refused."""

import pytest

from messaging.components.plan import broker_properties, hosts_file, platform, topology
from messaging.streams.model import Catalogue
from tests.unit.configured import refusal

THREE = {name: {"docker": f"ssh://ops@10.0.0.{number}"} for number, name in enumerate("abc", 1)}
TLS = {"profile": "tls+scram"}
PLAIN_NETWORK = {"plain between hosts": {"reason": "a VPN", "approvedBy": "Operations"}}


@pytest.fixture
def production(load):
    """Loads a production stack on several hosts."""

    def make(hosts=THREE, security=TLS, **more):
        return load(environment="prod", hosts=hosts, security=security, **more)

    return make


def test_each_broker_gets_its_own_host_rack_and_address(production):
    brokers = topology.plan(production()).brokers

    assert [broker.host.name for broker in brokers] == ["a", "b", "c"]
    assert [broker.rack for broker in brokers] == ["a", "b", "c"]
    assert [broker.advertised_host for broker in brokers] == ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
    assert {broker.host.bind_address for broker in brokers} == {"10.0.0.1", "10.0.0.2", "10.0.0.3"}


def test_moving_a_node_keeps_the_voters_and_the_other_nodes_hosts(production):
    before = topology.plan(production())
    four = {**THREE, "d": {"docker": "ssh://ops@10.0.0.4"}}
    after = topology.plan(production(four, cluster={"nodes": {"2": {"host": "d"}}}))

    assert after.voters == before.voters
    assert [node.host.name for node in after.nodes] == ["a", "d", "c"]


@pytest.mark.parametrize(("security", "listener"), [(TLS, "PEERS"), ({}, "INTERNAL")])
def test_inter_broker_listener_advertises_the_hosts_address(production, security, listener):
    cluster = topology.plan(production(security=security, overrides=PLAIN_NETWORK))
    advertised = broker_properties.listener_properties(cluster.nodes[1], cluster)[
        "advertised.listeners"
    ].split(",")

    (address,) = (entry.partition("://")[2] for entry in advertised if entry.startswith(f"{listener}://"))
    assert address.startswith("10.0.0.2:")


def test_containers_are_unique_and_each_host_has_a_broker_and_a_load_balancer(production):
    planned = platform.plan(production(), Catalogue(streams=()))
    names = [container.name for container in planned.containers]
    by_host = {
        name: {container.role for container in planned.containers if container.host.name == name}
        for name in "abc"
    }

    assert len(set(names)) == len(names)
    assert all({"broker", "load-balancer"} <= roles for roles in by_host.values())
    assert "schema-registry" in by_host["a"]
    assert "schema-registry" in by_host["b"]
    assert planned.outputs["bootstrapServers"] == "10.0.0.1:9195,10.0.0.2:9195,10.0.0.3:9195"


def test_hosts_file_maps_the_node_to_loopback_and_lists_each_peers_own_host_first(production):
    settings = production()
    cluster = topology.plan(settings)

    lines = hosts_file.files(cluster, settings.hosts)["kafka-2"].splitlines()

    assert lines[0].split() == ["127.0.0.1", "kafka-2", "localhost"]
    assert [line.split()[0] for line in lines if line.endswith(" kafka-3")] == [
        "10.0.0.3",
        "10.0.0.1",
        "10.0.0.2",
    ]


def test_hosts_file_lists_only_each_peers_own_host_after_a_move(production):
    lines = hosts_file.files(topology.plan(production()))["kafka-2"].splitlines()

    assert [line.split()[0] for line in lines if line.endswith(" kafka-3")] == ["10.0.0.3"]


@pytest.mark.parametrize("step", ["prepare", "switch"])
def test_nodes_stay_on_the_first_host_during_the_listener_transition(production, step):
    settings = production(listeners={"transition": step})

    assert {node.host.name for node in topology.plan(settings).nodes} == {"a"}


def test_docker_host_selects_the_first_host(production):
    settings = production(docker={"host": "ssh://ops@10.0.0.2"})

    assert [host.name for host in settings.hosts] == ["b", "a", "c"]
    assert [host.suffix for host in settings.hosts] == ["", "-a", "-c"]


def test_a_single_host_needs_no_name(load):
    settings = load(hosts={"a": {"docker": "ssh://ops@10.0.0.1"}}, security=TLS)

    assert settings.hosts == (settings.host,)
    assert (settings.host.name, settings.host.engine) == ("", "ssh://ops@10.0.0.1")
    assert (settings.host.address, settings.host.bind_address) == ("10.0.0.1", "10.0.0.1")


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ({"hosts": {name: THREE[name] for name in "ab"}}, "2 of the 3 controllers on host a"),
        ({"hosts": {**THREE, "c": {"docker": "ssh://ops@kafka-c"}}}, "hosts.c.address"),
        ({"hosts": {**THREE, "c": THREE["a"]}}, "two hosts with docker: ssh://ops@10.0.0.1"),
        ({"docker": {"host": "ssh://ops@10.0.0.9"}}, "none of messaging:hosts"),
        ({"cluster": {"nodes": {"1": {"host": "z"}}}}, "not in messaging:hosts (a, b, c)"),
        ({"ui": {"host": "z"}}, "ui.host"),
        ({"loadBalancer": {"mode": "proxy"}}, "needs all brokers on one host"),
        ({"portOffset": 40_000}, "at most 36000"),
        ({"listeners": {"advertisedHost": "kafka.example.org"}}, "hosts.N.address"),
    ],
)
def test_setting_that_cannot_work_on_several_hosts_is_refused(production, values, reason):
    assert reason in refusal(production, **values)


def test_plaintext_between_hosts_is_accepted_with_its_override(production):
    assert production(security={}, overrides=PLAIN_NETWORK).security.profile == "none"


def test_platform_login_and_registry_urls_list_every_host(production):
    planned = platform.plan(production(), Catalogue(streams=()))

    assert planned.login.inputs == {
        "dockerHost": "ssh://ops@10.0.0.1,ssh://ops@10.0.0.2,ssh://ops@10.0.0.3",
        "container": "kafka-1,kafka-2,kafka-3",
    }
    registries = planned.own_urls["schemaRegistryUrl"].split(",")
    assert registries == [f"https://10.0.0.{number}:8381" for number in (1, 2, 3)]


@pytest.mark.parametrize("step", ["prepare", "switch"])
def test_addresses_that_applications_get_during_a_transition_stay_valid(production, step):
    during, after = (
        platform.plan(production(security=security, overrides=PLAIN_NETWORK), Catalogue(streams=()))
        for security in (TLS | {"transition": step}, TLS)
    )

    for name in ("bootstrapServers", "schemaRegistryUrl", "schemaRegistryUrls"):
        assert set(during.outputs[name].split(",")) <= set(after.outputs[name].split(","))
    assert during.registry_access.url.startswith("http://"), "Pulumi keeps the plain port until it is closed"


def test_platform_login_uses_one_broker_on_a_single_host(load):
    planned = platform.plan(load(environment="prod", security=TLS), Catalogue(streams=()))

    assert planned.login.inputs == {"dockerHost": "", "container": "kafka-1"}
    assert "," not in planned.own_urls["schemaRegistryUrl"]
