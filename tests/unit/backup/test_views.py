"""Which broker the backup believes. The shard `backup-faults` cuts a real one off."""

from types import SimpleNamespace as Fields

import pytest
from kafka.protocol import metadata

from messaging.backup.log.brokers import Brokers
from messaging.kafka.connections import Connections
from messaging.kafka.protocol import Address, NodeError, UnknownRequestError

KEY = ("t", 0)
CONNECTED = Fields(error_code=0, topics=[Fields(partitions=[Fields(error_code=0)])])
NOT_AUTHORIZED = Fields(error_code=31)


def view(leader, epoch, *, brokers=(1, 2, 3), isr=(1, 2, 3), topics=("t",), cluster="c"):
    partition = Fields(
        partition_index=0, leader_id=leader, leader_epoch=epoch, replica_nodes=(1, 2, 3), isr_nodes=isr
    )
    return Fields(
        cluster_id=cluster,
        controller_id=1,
        brokers=[Fields(node_id=number, host="broker", port=number, rack=None) for number in brokers],
        topics=[Fields(name=name, topic_id=name, error_code=0, partitions=[partition]) for name in topics],
    )


@pytest.fixture
def layout(monkeypatch):
    def of(views, quorum=None, known=(1, 2, 3)):
        def ask(_, broker, request, __):
            answer = views.get(broker.port) if isinstance(request, metadata.MetadataRequest) else quorum
            if answer is None or isinstance(answer, Exception):
                raise answer or NodeError("no answer")
            return answer

        monkeypatch.setattr(Connections, "_ask", ask)
        return Brokers(Fields(addresses=lambda _: [Address(host="broker", port=at) for at in known])).layout()

    return of


@pytest.mark.parametrize("known", [(1, 2, 3), (3, 1, 2), (1,)])
def test_the_newest_view_counts_whichever_broker_is_asked_first(layout, known):
    new = view(2, 1, brokers=(2, 3), isr=(2, 3), topics=("t", "young"))

    newest = layout({1: view(1, 0, topics=("t", "gone", "gone-too")), 2: new, 3: new}, known=known)

    assert (newest.leader(KEY), {*newest.topics}, newest.unconfirmed) == (2, {"t", "young"}, set())


def test_a_fenced_broker_that_led_nothing_does_not_bring_a_deleted_topic_back(layout):
    new = view(2, 0, brokers=(2, 3))

    assert {*layout({1: view(2, 0, topics=("t", "gone")), 2: new, 3: new}).topics} == {"t"}


def test_a_broker_of_another_cluster_neither_decides_nor_confirms(layout):
    newest = layout({1: view(1, 0), 2: view(2, 9, cluster="other"), 3: view(1, 0)})

    assert (newest.leader(KEY), newest.unconfirmed) == (1, {KEY})


@pytest.mark.parametrize(
    ("isr", "quorum", "unconfirmed"),
    [
        ((1, 2, 3), None, {KEY}),
        ((1,), None, {KEY}),
        ((1,), CONNECTED, set()),
        ((1, 2), NOT_AUTHORIZED, {KEY}),
        ((1,), NOT_AUTHORIZED, set()),
        ((1,), UnknownRequestError("ZooKeeper"), set()),
    ],
)
def test_a_leader_whose_replicas_are_silent_needs_the_controllers_word(layout, isr, quorum, unconfirmed):
    assert layout({1: view(1, 0, isr=isr)}, quorum).unconfirmed == unconfirmed
