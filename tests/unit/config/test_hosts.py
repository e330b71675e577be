"""Several Docker hosts: who is where, and what must not be said together."""

import pytest

from components.plan import broker_properties, hosts_file, platform, topology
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


def test_brokers_and_their_copies_are_spread_over_the_hosts(production):
    brokers = topology.plan(production()).brokers

    assert [broker.host.name for broker in brokers] == ["a", "b", "c"]
    assert [broker.rack for broker in brokers] == ["a", "b", "c"]
    assert [broker.advertised_host for broker in brokers] == ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
    assert {broker.host.bind_address for broker in brokers} == {"10.0.0.1", "10.0.0.2", "10.0.0.3"}


def test_a_node_that_moves_changes_nothing_for_the_others(production):
    before = topology.plan(production())
    four = {**THREE, "d": {"docker": "ssh://ops@10.0.0.4"}}
    after = topology.plan(production(four, cluster={"nodes": {"2": {"host": "d"}}}))

    assert after.voters == before.voters
    assert [node.host.name for node in after.nodes] == ["a", "d", "c"]


@pytest.mark.parametrize(("security", "listener"), [(TLS, "PEERS"), ({}, "INTERNAL")])
def test_a_broker_tells_the_others_on_which_host_it_is(production, security, listener):
    cluster = topology.plan(production(security=security, overrides=PLAIN_NETWORK))
    advertised = broker_properties.listener_properties(cluster.nodes[1], cluster)[
        "advertised.listeners"
    ].split(",")

    (address,) = (one.partition("://")[2] for one in advertised if one.startswith(f"{listener}://"))
    assert address.startswith("10.0.0.2:")


def test_each_container_is_made_once_and_each_host_has_its_way_in(production):
    planned = platform.plan(production(), Catalogue(streams=()))
    names = [container.name for container in planned.containers]
    by_host = {name: {one.role for one in planned.containers if one.host.name == name} for name in "abc"}

    assert len(set(names)) == len(names)
    assert all({"broker", "load-balancer"} <= roles for roles in by_host.values())
    assert "schema-registry" in by_host["a"]
    assert "schema-registry" in by_host["b"]
    assert planned.outputs["bootstrapServers"] == "10.0.0.1:9195,10.0.0.2:9195,10.0.0.3:9195"


def test_a_node_finds_itself_at_home_and_the_others_on_their_hosts_first(production):
    settings = production()
    cluster = topology.plan(settings)

    lines = hosts_file.files(cluster, settings.hosts)["kafka-2"].splitlines()

    assert lines[0].split() == ["127.0.0.1", "kafka-2", "localhost"]
    assert [line.split()[0] for line in lines if line.endswith(" kafka-3")] == [
        "10.0.0.3",
        "10.0.0.1",
        "10.0.0.2",
    ]


def test_once_all_have_moved_a_node_looks_for_each_other_only_where_it_is(production):
    lines = hosts_file.files(topology.plan(production()))["kafka-2"].splitlines()

    assert [line.split()[0] for line in lines if line.endswith(" kafka-3")] == ["10.0.0.3"]


@pytest.mark.parametrize("step", ["prepare", "switch"])
def test_on_the_way_to_several_hosts_all_nodes_stay_on_the_first(production, step):
    settings = production(listeners={"transition": step})

    assert {node.host.name for node in topology.plan(settings).nodes} == {"a"}


def test_the_stacks_first_host_is_the_one_that_it_was_made_on(production):
    settings = production(docker={"host": "ssh://ops@10.0.0.2"})

    assert [host.name for host in settings.hosts] == ["b", "a", "c"]
    assert [host.suffix for host in settings.hosts] == ["", "-a", "-c"]


def test_a_single_host_needs_no_name(load):
    settings = load(hosts={"a": {"docker": "ssh://ops@10.0.0.1"}})

    assert settings.hosts == (settings.host,)
    assert (settings.host.name, settings.host.engine) == ("", "ssh://ops@10.0.0.1")
    assert (settings.host.address, settings.host.bind_address) == ("10.0.0.1", "10.0.0.1")


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ({"hosts": {name: THREE[name] for name in "ab"}}, "2 of the 3 controllers on host a"),
        ({"security": {}}, "anybody on the network between the hosts"),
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
def test_what_no_several_hosts_can_do_is_refused_by_name(production, values, reason):
    assert reason in refusal(production, **values)


def test_a_closed_network_between_hosts_may_be_plain_if_somebody_says_so(production):
    assert production(security={}, overrides=PLAIN_NETWORK).security.profile == "none"


def test_the_platforms_own_programs_get_in_on_any_host(production):
    planned = platform.plan(production(), Catalogue(streams=()))

    assert planned.login.inputs == {
        "dockerHost": "ssh://ops@10.0.0.1,ssh://ops@10.0.0.2,ssh://ops@10.0.0.3",
        "container": "kafka-1,kafka-2,kafka-3",
    }
    registries = planned.own_urls["schemaRegistryUrl"].split(",")
    assert registries == [f"https://10.0.0.{number}:8381" for number in (1, 2, 3)]


def test_on_a_single_host_one_broker_is_asked_for_the_way_in(load):
    planned = platform.plan(load(environment="prod", security=TLS), Catalogue(streams=()))

    assert planned.login.inputs == {"dockerHost": "", "container": "kafka-1"}
    assert "," not in planned.own_urls["schemaRegistryUrl"]
