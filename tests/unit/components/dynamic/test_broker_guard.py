"""Tests that BrokerGuard allows a removal only if the broker is known to have no replicas."""

import pytest

from messaging.components.dynamic.broker_guard import BrokerGuardProvider
from messaging.components.dynamic.provider import Refusal
from messaging.kafka import cluster
from messaging.kafka.model import Broker, Partition, View
from messaging.kafka.protocol import NodeError

NODES = [
    {"id": number, "name": f"kafka-{number}", "host": "h", "port": 9090 + number} for number in (1, 2, 4)
]
PROPS = {"broker": 4.0, "node": "kafka-4", "clusterId": "c", "nodes": NODES}


@pytest.fixture
def views_by_port(monkeypatch):
    """Each node's view of the cluster, by port. Nodes without an entry do not answer."""
    views = {}

    def look(address, *, cluster_id):
        if address.port not in views or views[address.port].cluster_id != cluster_id:
            raise NodeError("silence")
        return views[address.port]

    monkeypatch.setattr(cluster, "read_view", look)
    return views


def view(*replicas):
    return View(
        cluster_id="c",
        brokers=(Broker(id=1, rack=None),),
        partitions=tuple(
            Partition(
                topic="orders",
                number=number,
                leader=broker_ids[0],
                replicas=broker_ids,
                in_sync=broker_ids,
                min_in_sync=2,
            )
            for number, broker_ids in enumerate(replicas)
        ),
    )


def test_removal_passes_if_the_broker_has_no_replicas(views_by_port):
    views_by_port[9092] = view((1, 2), (2, 1))

    BrokerGuardProvider().delete("kafka-4", PROPS)


def test_removal_is_refused_with_the_partitions_if_the_broker_has_replicas(views_by_port):
    views_by_port[9092] = view((1, 2), (2, 4), *[(4, 1)] * 6)

    with pytest.raises(Refusal) as refused:
        BrokerGuardProvider().delete("kafka-4", PROPS)

    message = str(refused.value)
    assert "7 partitions (orders-1, orders-2" in message
    assert "orders-5 and 2 more)" in message
    assert "pulumi up" in message


def test_removal_is_refused_if_no_broker_answers(views_by_port):
    with pytest.raises(Refusal, match="kafka-4 was not removed"):
        BrokerGuardProvider().delete("kafka-4", PROPS)
