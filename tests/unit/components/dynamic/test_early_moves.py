"""The identity refuses a move that its gate would refuse, before anything else changes."""

import pytest

from messaging.cluster import observe
from messaging.cluster.roll import NodeContainer, NodeFacts
from messaging.components.dynamic.identity import ClusterIdentityProvider
from messaging.kafka.model import Broker, Partition, Quorum, View

IDS = (1, 2, 3)
RUNNING = NodeContainer(state="running", built_from="h")
MISSING = NodeContainer(state="missing", built_from="")


def third_on(engine):
    common = {"host": "localhost", "port": 9092, "broker": True, "voter": True, "wanted": "h", "cpus": 0}
    nodes = [
        common | {"id": number, "name": f"kafka-{number}", "dockerHost": engine if number == 3 else "old"}
        for number in IDS
    ]
    return {"node": "kafka-3", "clusterId": "c", "nodes": nodes, "dockerHost": engine}


@pytest.mark.parametrize(
    ("replicas", "in_sync", "first", "reason"),
    [
        (IDS, IDS, RUNNING, ""),
        ((3,), (3,), RUNNING, "only replica of orders-0"),
        (IDS, (2, 3), NodeContainer(state="exited", built_from="h"), "kafka-1 is exited"),
        (IDS, (2, 3), MISSING, ""),
    ],
    ids=["healthy", "only replica", "another node is down", "the update repairs that node first"],
)
def test_check_refuses_only_a_move_that_cannot_pass_its_gate(monkeypatch, replicas, in_sync, first, reason):
    partition = Partition(
        topic="orders", number=0, leader=3, replicas=replicas, in_sync=in_sync, min_in_sync=2
    )
    view = View(
        cluster_id="c", brokers=tuple(Broker(id=number, rack=None) for number in IDS), partitions=(partition,)
    )
    well = NodeFacts(container=RUNNING, view=view, quorum=Quorum(leader_id=2, voters=dict.fromkeys(IDS, 1)))
    down = NodeFacts(container=first, view="no answer", quorum="no answer")
    facts = {"kafka-1": well if first.runs else down, "kafka-2": well, "kafka-3": well}
    monkeypatch.setattr(observe, "containers", lambda engines: dict.fromkeys(engines, MISSING))
    monkeypatch.setattr(observe, "facts", lambda *_, **__: facts)
    monkeypatch.setattr(observe, "bytes_behind", lambda *_: 0)
    move = {"olds": third_on("old"), "news": third_on("new"), "after": ["kafka-1"], "timeoutSeconds": 5}

    checked = ClusterIdentityProvider().check({}, {"moves": [move]})

    assert [reason in failure.reason for failure in checked.failures] == [True] * bool(reason)
    assert "moves" not in checked.inputs
