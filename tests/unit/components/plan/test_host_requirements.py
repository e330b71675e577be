"""Tests the preflight check's decisions: which claims and host facts give which message."""

from dataclasses import replace

import pytest

from messaging.components.plan import platform
from messaging.components.plan.host_requirements import (
    HostFacts,
    Port,
    claim,
    faults,
    held_claim,
    reassigned,
    was_replaced,
)
from messaging.components.plan.hosts_together import clocks_apart, unreached
from messaging.conventions.naming import Owner
from messaging.streams.model import Catalogue
from tests.unit.configured import SITE, TRUSTED_NETWORK

OURS = Owner(project="messaging", stack="dev", instance="").labels()
THEIRS = Owner(project="messaging", stack="dev", instance="other").labels()
ROOMY = HostFacts(memory_mib=16_384, data_root="/var/lib/docker", free_disk_mib=50_000)
REGISTRY_PORT = Port("127.0.0.1", 8081)
NO_STREAMS = Catalogue(streams=())


@pytest.fixture
def wanted(dev):
    return claim(platform.plan(dev, NO_STREAMS))


def only(messages):
    assert len(messages) == 1, messages
    return messages[0]


def holding(name, labels, port=REGISTRY_PORT):
    """A host with one container that publishes a port."""
    return replace(ROOMY, labels={("container", name): labels}, published={name: (port,)})


def test_empty_host_with_enough_resources_has_no_faults(wanted):
    assert faults(wanted, None, ROOMY) == []


def test_another_engine_without_the_stacks_resources_is_refused_with_advice(wanted, monkeypatch):
    monkeypatch.setenv("DOCKER_HOST", "tcp://other:2375")
    elsewhere = replace(ROOMY, engine="theirs")

    message = only(faults(wanted, wanted | {"engine": "ours"}, elsewhere))

    for words in ("tcp://other:2375", "messaging:docker.host", "docs/production.md"):
        assert words in message
    assert "stack rm" not in message, "the state may be a colleague's, too"


@pytest.mark.parametrize(
    ("known", "facts"),
    [
        ("ours", replace(ROOMY, engine="ours")),
        ("", replace(ROOMY, engine="theirs")),
        ("ours", replace(ROOMY, engine="anew", labels={("volume", "kafka-dev-data"): OURS})),
    ],
    ids=["the same", "never looked", "set up anew on the old data"],
)
def test_engine_passes_if_its_id_matches_or_is_unknown_or_it_has_the_stacks_data(wanted, known, facts):
    assert faults(wanted, wanted | {"engine": known}, facts) == []


@pytest.mark.parametrize("labels", [{}, THEIRS], ids=["unlabelled", "of another instance"])
@pytest.mark.parametrize("held", [True, False], ids=["known stack", "new stack"])
def test_name_used_by_another_owner_is_refused_with_the_fix(wanted, labels, held):
    names = [("container", "kafka-dev"), ("network", "iot-platform-dev"), ("volume", "kafka-dev-data")]

    messages = faults(wanted, wanted if held else None, replace(ROOMY, labels=dict.fromkeys(names, labels)))

    ways_out = [
        "docker rm -f kafka-dev",
        "docker network rm iot-platform-dev",
        "docker volume rm kafka-dev-data",
    ]
    offered = [way in fault for way, fault in zip(ways_out, messages, strict=True)]
    assert offered == [True, True, not labels]  # a labelled volume has the data of a stack
    assert all("messaging:instance" in fault for fault in messages)


def test_stacks_own_resources_pass_with_a_state_and_are_refused_without_one(wanted):
    facts = holding("schema-registry-dev", OURS)
    facts = replace(facts, labels={**facts.labels, ("volume", "kafka-dev-data"): OURS})

    assert faults(wanted, wanted, facts) == []
    message = only(faults(wanted, None, facts))
    for words in (
        "container schema-registry-dev, volume kafka-dev-data",
        "messaging reclaim --stack dev --volumes",
    ):
        assert words in message
    assert message.index("docs/runbooks/state.md#the-state-was-lost") < message.index("messaging reclaim")


@pytest.mark.parametrize("address", ["127.0.0.1", "0.0.0.0", "::"])  # noqa: S104 - compared, not bound
def test_port_of_another_container_is_refused_with_that_containers_name(wanted, address):
    message = only(faults(wanted, None, holding("web", {}, Port(address, 8081))))

    for words in ("port 8081 on 127.0.0.1", "docker stop web", "messaging:portOffset"):
        assert words in message


def test_a_port_that_two_containers_are_to_publish_is_refused(prod):
    nodes = [replace(address, jmx_port=8404) for address in prod.cluster.addresses[:1]]
    cluster = replace(prod.cluster, addresses=(*nodes, *prod.cluster.addresses[1:]))

    wanted = claim(platform.plan(replace(prod, cluster=cluster), NO_STREAMS))

    assert "8404 on 127.0.0.1 is taken by both kafka-lb and kafka-1" in only(faults(wanted, None, ROOMY))


def test_port_passes_on_another_address_or_in_a_container_of_the_renamed_stack(wanted):
    assert faults(wanted, None, holding("web", {}, Port("192.168.7.7", 8081))) == []
    held = wanted | {"instance": "other"}
    assert faults(wanted, held, holding("other-schema-registry-dev", THEIRS)) == []


def test_a_port_that_a_process_holds_is_refused_with_the_way_to_find_it(wanted):
    message = only(faults(wanted, wanted, replace(ROOMY, held=frozenset({REGISTRY_PORT}))))

    assert "8081 on 127.0.0.1 is taken by another process: `ss -ltnp`" in message


@pytest.mark.parametrize(
    ("lacking", "words"),
    [
        ({"memory_mib": 1024}, ("1.6 GiB", "kafka-dev 1.0 GiB", "host has 1.0 GiB")),
        ({"free_disk_mib": 100}, ("/var/lib/docker has 0.1 GiB", "2.0 GiB")),
    ],
    ids=["memory", "disk"],
)
def test_lack_of_memory_or_disk_is_refused_with_the_details(wanted, lacking, words):
    message = only(faults(wanted, None, replace(ROOMY, **lacking)))

    assert all(word in message for word in words)


def test_exact_memory_unknown_disk_and_a_full_disk_without_new_volumes_pass(wanted):
    assert faults(wanted, None, replace(ROOMY, memory_mib=sum(wanted["memoryMib"].values()))) == []
    assert faults(wanted, None, replace(ROOMY, free_disk_mib=None)) == []
    assert faults(wanted, wanted, replace(ROOMY, free_disk_mib=100)) == []


@pytest.mark.parametrize(
    ("image", "command"),
    [
        ("iot-platform/kafka:1", "messaging ready"),
        ("confluentinc/cp-schema-registry:8.1.2", "docker pull confluentinc/cp-schema-registry:8.1.2"),
        ("mirror.example/kafka-ui:v1", "docker pull mirror.example/kafka-ui:v1"),
    ],
)
def test_a_missing_image_among_built_ones_is_refused_with_the_command_that_gets_it(wanted, image, command):
    facts = replace(ROOMY, missing_images=frozenset({image}))

    assert command in only(faults(wanted | {"localImages": [image]}, None, facts))


def test_all_faults_are_reported_at_once(wanted):
    facts = HostFacts(
        labels={("volume", "kafka-dev-data"): {}},
        held=frozenset({REGISTRY_PORT}),
        missing_images=frozenset({"i/kafka:1"}),
        memory_mib=1,
        free_disk_mib=1,
    )

    assert len(faults(wanted, None, facts)) == 5


def on_several(load):
    """Returns the claim of the first of three hosts, with the other claims in ``others``."""
    addresses = {name: {"docker": f"ssh://ops@10.0.0.{number}"} for number, name in enumerate("abc", 1)}
    settings = load(site=SITE, hosts=addresses, cluster={"brokers": 3}, overrides=TRUSTED_NETWORK)
    planned = platform.plan(settings, NO_STREAMS)
    first, *others = (claim(planned, host) for host in settings.hosts)
    return first | {"others": others}


def test_claim_has_address_nodes_and_reached_ports_only_on_several_hosts(wanted, load):
    assert not {"host", "address", "nodes", "reached"} & wanted.keys()

    second = on_several(load)["others"][0]

    assert (second["host"], second["address"], second["nodes"]) == ("b", "10.0.0.2", ["kafka-dev-2"])
    assert second["reached"] == [9093, 29093], "clients' port, and that of the other brokers"


def test_each_host_has_its_own_claim_in_the_state(wanted, load):
    several = on_several(load)
    second = several["others"][0]

    assert held_claim(several, {}) is None
    assert held_claim(second, several) == second
    assert held_claim(second | {"host": "new"}, several) == {}
    assert held_claim(several, wanted) == wanted, "what ran on one host is on the first one now"
    assert held_claim(second, wanted) == {}
    assert held_claim(wanted, several) == several, "and the other way round"


@pytest.mark.parametrize(
    ("machines", "first", "refused"),
    [
        ({"b": "1", "c": "2", "d": "3"}, "", []),
        ({"b": "1:22", "c": "2"}, "", []),
        ({"b": "1", "d": "3"}, "", []),
        ({"b": "1"}, "", []),
        ({"a": "3", "b": "1", "c": "2"}, "1", []),
        ({"a": "3", "b": "1", "c": "2"}, "", ["1"]),
        ({"c": "2", "d": "3"}, "", ["2"]),
        ({"b": "1", "z": "2:22"}, "", ["2:22"]),
        ({"b": "2", "c": "1"}, "", ["1", "2"]),
    ],
    ids=str,
)
def test_renaming_a_machine_or_changing_the_first_host_is_refused(load, machines, first, refused):
    network = "ssh://ops@10.0.0."

    def claims(machines, first=""):
        hosts = {name: {"docker": network + end} for name, end in machines.items()}
        settings = load(
            site=SITE,
            hosts=hosts,
            overrides=TRUSTED_NETWORK,
            docker={"host": network + first} if first else {},
        )
        own, *others = (claim(platform.plan(settings, NO_STREAMS), host) for host in settings.hosts)
        return own | {"others": others}

    messages = reassigned(claims({"b": "1", "c": "2"}), claims(machines, first))

    assert [message.split()[0] for message in messages] == [network + end for end in refused]


def test_stale_volume_of_a_returning_node_is_refused(load):
    several = on_several(load)
    second = several["others"][0]
    left = replace(ROOMY, labels={("volume", "kafka-dev-2-data"): OURS})

    for held in ({}, second | {"volumes": ["kafka-dev-3-data"]}):
        message = only(faults(second, held, left))
        assert "kafka-dev-2-data" in message
        assert "messaging reclaim --volumes" in message

    assert faults(second, second, left) == []


def test_volume_of_a_node_that_never_left_is_not_stale(load):
    second = on_several(load)["others"][0]
    moved = second | {"volumes": []}
    node = replace(ROOMY, labels={("volume", "kafka-dev-2-data"): OURS, ("container", "kafka-dev-2"): OURS})

    assert faults(second, moved, node, others=[ROOMY]) == []
    assert "kafka-dev-2-data" in only(faults(second, moved, node, others=[node])), "it has moved"
    assert "kafka-dev-2-data" in only(faults(second, {}, node)), "a lost host has returned"


def test_a_machine_that_was_replaced_is_no_fault_on_several_hosts(wanted, load):
    second = on_several(load)["others"][0]
    held = second | {"engine": "lost"}
    empty = replace(ROOMY, engine="new")

    assert faults(second, held, empty) == []
    assert was_replaced(second, held, empty)
    assert not was_replaced(second, held, replace(empty, engine="lost"))
    assert not was_replaced(wanted, wanted | {"engine": "lost"}, empty)


@pytest.mark.parametrize(
    ("clocks", "refused", "warned"),
    [
        ({"a": (0.0, 0.2), "b": (-0.5, 0.3), "c": (1.1, 1.2)}, "", ""),
        ({"a": (5.0, 5.1), "b": (5.0, 5.2), "c": (7.2, 7.3)}, "", "host c is 2 s ahead of"),
        ({"a": (0.0, 0.1), "b": (-60.2, -60.0), "c": (0.0, 0.2)}, "host b is 60 s behind", ""),
        ({"a": (0.0, 9.0), "b": (8.0, 8.1)}, "", ""),
        ({"a": (3600.0, 3600.1)}, "", ""),
    ],
    ids=["usual", "a little apart", "far apart", "a slow answer", "only one is known"],
)
def test_clock_skew_gives_a_warning_or_an_error_by_its_size(clocks, refused, warned):
    for messages, words in zip(clocks_apart(clocks), (refused, warned), strict=True):
        assert words in only(messages) if words else not messages


def test_blocked_route_is_reported_with_both_hosts_and_the_ports(load):
    several = on_several(load)

    message = unreached(
        [several, *several["others"]], {"a": [("10.0.0.2", 29093), ("10.0.0.2", 9093)], "b": []}
    )

    assert "host a gets no answer from host b at 10.0.0.2, TCP ports 9093, 29093" in only(message)
