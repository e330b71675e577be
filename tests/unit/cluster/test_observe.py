"""At which addresses nodes are asked, which answers count, and how far replicas are behind."""

import pytest

from messaging.cluster import observe
from messaging.cluster.roll import NodeContainer
from messaging.kafka import cluster
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address, NodeError

SIZES = {
    9091: {("orders", 0): 1000, ("orders", 1): 500},
    9092: {("orders", 0): 400, ("orders", 1): 500},
}


@pytest.fixture(autouse=True)
def logs(monkeypatch):
    def log_sizes(address):
        if address.port not in SIZES:
            raise NodeError("silence")
        return SIZES[address.port]

    monkeypatch.setattr(cluster, "log_sizes", log_sizes)


def view(*in_sync):
    partitions = tuple(
        Partition(topic="orders", number=number, leader=1, replicas=(1, 2, 3), in_sync=isr, min_in_sync=2)
        for number, isr in enumerate(in_sync)
    )
    return View(cluster_id="c", brokers=(Broker(id=1, rack=None),), partitions=partitions)


ADDRESSES = {number: Address(host="h", port=9090 + number) for number in (1, 2, 3)}


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        (view((1, 2, 3), (1, 2, 3)), 0),
        (view((1, 3), (1, 2, 3)), 600),
        (view((1, 3), (1, 3)), 600),
        (view((1, 2), (1, 2, 3)), 1000),
        (view((1,), (1,)), 600 + 1000 + 500),
    ],
    ids=[
        "none behind",
        "one behind",
        "one as long as its leader",
        "a silent one has all to fetch",
        "two behind",
    ],
)
def test_bytes_behind_sums_what_out_of_sync_replicas_lack_of_their_leaders_logs(seen, expected):
    assert observe.bytes_behind(ADDRESSES, [seen]) == expected


def test_bytes_behind_is_zero_without_a_view():
    assert observe.bytes_behind(ADDRESSES, []) == 0


def at(port):
    return Address(host="localhost", port=port)


def container(port, *, state="running", inside=""):
    """A container that advertises this port."""
    return NodeContainer(
        state=state,
        built_from="old",
        advertised=at(port),
        inside=Address(host=inside, port=9092) if inside else None,
    )


def test_running_node_is_asked_at_its_current_address_before_its_declared_one():
    wanted = {"kafka-1": at(10092), "kafka-2": at(10093)}
    running = {"kafka-1": container(9092), "kafka-2": container(9093, inside="172.18.0.3")}

    addresses = observe.candidate_addresses(wanted, running)

    assert addresses["kafka-1"] == (at(9092), at(10092))
    assert addresses["kafka-2"] == (at(9093), at(10093), Address(host="172.18.0.3", port=9092))


def test_an_address_that_does_not_change_is_asked_once():
    assert observe.candidate_addresses({"kafka-1": at(9092)}, {"kafka-1": container(9092)}) == {
        "kafka-1": (at(9092),)
    }


def test_a_node_is_not_asked_where_another_one_listens_now():
    wanted = {"kafka-1": at(9093), "kafka-2": at(9092)}
    running = {"kafka-1": container(9092), "kafka-2": container(9093)}

    assert observe.candidate_addresses(wanted, running) == {"kafka-1": (at(9092),), "kafka-2": (at(9093),)}


def test_a_node_that_stopped_is_not_asked_where_another_one_listens_now(monkeypatch):
    running = {"kafka-1": container(9092), "kafka-2": container(9093, state="exited")}
    monkeypatch.setattr(cluster, "read_view", lambda address, **_: view((1, 2, 3)))
    monkeypatch.setattr(cluster, "quorum", lambda _address: Quorum(leader_id=1, voters={}))

    addresses = observe.candidate_addresses({"kafka-1": at(9092), "kafka-2": at(9092)}, running)
    facts = observe.facts(addresses, running, addresses)

    assert addresses["kafka-2"] == ()
    assert facts["kafka-2"].view == "another node uses its declared address"


@pytest.mark.parametrize("containers", [None, {"kafka-1": NodeContainer(state="missing", built_from="")}])
def test_only_the_declared_address_is_asked_without_a_running_container(containers):
    assert observe.candidate_addresses({"kafka-1": at(9092)}, containers) == {"kafka-1": (at(9092),)}


def test_a_container_that_stopped_is_not_asked_where_it_listened():
    running = {"kafka-1": container(9092, state="exited")}

    assert observe.candidate_addresses({"kafka-1": at(10092)}, running) == {"kafka-1": (at(10092),)}


def test_facts_use_the_first_address_at_which_the_right_cluster_answers(monkeypatch):
    ours = view((1, 2, 3))
    answers = {9092: "silence", 10092: ours, 9093: "another cluster"}

    def read_view(address, *, cluster_id):
        answer = answers[address.port]
        if isinstance(answer, str):
            raise NodeError(f"{address}: {answer}, not {cluster_id}")
        return answer

    monkeypatch.setattr(cluster, "read_view", read_view)
    monkeypatch.setattr(cluster, "quorum", lambda _address: Quorum(leader_id=1, voters={}))
    addresses = {"kafka-1": (at(9092), at(10092)), "kafka-2": (at(9093),)}

    facts = observe.facts(addresses, None, addresses, cluster_id="c")

    assert (facts["kafka-1"].view, facts["kafka-1"].address) == (ours, at(10092))
    assert not facts["kafka-2"].answers
    assert facts["kafka-2"].view == "localhost:9093: another cluster, not c"


def test_advertised_listeners_are_read_from_the_containers_environment():
    variable = (
        "KAFKA_ADVERTISED_LISTENERS=INTERNAL://kafka-1:29092,CLIENT://kafka-1:9092,EXTERNAL://h.example:9201"
    )

    listeners = observe.advertised({"Config": {"Env": ["A=b", variable]}})

    assert listeners == {
        "CLIENT": Address(host="kafka-1", port=9092),
        "EXTERNAL": Address(host="h.example", port=9201),
    }
    assert observe.advertised({"Config": {"Env": None}}) == {}
