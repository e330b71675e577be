"""Tests ClusterReady: when it passes, when it gives up, and what it reports. No real time passes."""

import pytest

from messaging.cluster.availability import Problems
from messaging.components.dynamic import gate
from messaging.components.dynamic.provider import Refusal
from messaging.kafka import cluster
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import NodeError

NODE = {"id": 1, "name": "kafka-dev", "host": "localhost", "port": 9092}


def wait(answers, timeout=60, containers=("kafka-1", "kafka-2")):
    gate.wait_until_complete(lambda: as_problems(next(answers)), containers, timeout=timeout)


def as_problems(answer):
    """Turns a list of reasons into blocking problems."""
    return answer if isinstance(answer, Problems) else Problems(blocking=tuple(answer))


def forever(answer):
    while True:
        yield answer


def test_wait_ends_only_after_the_cluster_is_complete_several_times_in_a_row():
    answers = iter([[], [], ["no leader"], [], [], [], ["never asked"]])

    wait(answers)

    assert next(answers) == ["never asked"]


def test_wait_for_a_single_node_ends_at_its_first_complete_answer():
    answers = iter([["starting"], [], ["never asked"]])

    wait(answers, containers=["kafka-dev"])

    assert next(answers) == ["never asked"]


def test_timeout_names_what_is_missing_and_the_logs_to_read(capsys):
    def missing():
        while True:
            yield ["kafka-2: no leader", "broker: 2"]

    with pytest.raises(Refusal) as refused:
        wait(missing(), timeout=30)

    message = str(refused.value)
    assert "not ready within 30 s" in message
    assert "\n  - kafka-2: no leader\n  - broker: 2\n" in message
    assert "docker logs kafka-1 --tail 50" in message
    assert "messaging:cluster.readyTimeout" in message
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 1, "a line only when the reason changes"
    assert all("kafka-2: no leader; broker: 2" in line for line in lines)


def test_short_wait_prints_nothing(capsys):
    wait(iter([["starting"]] * 10 + [[]] * gate.TIMES_IN_A_ROW))

    assert capsys.readouterr().out == ""


def test_wait_passes_if_the_cluster_completes_just_before_the_timeout(clock):
    answers = iter([["starting"]] * 99 + [[]] * gate.TIMES_IN_A_ROW)

    wait(answers, timeout=30)

    assert clock.now > 1029


@pytest.mark.parametrize(
    ("change", "waits"),
    [
        ({}, False),
        ({"containers": ["c2"]}, True),
        ({"containers": ["04da6b54-80e4-46f7-96ec-b56ff0331ba9"]}, True),
        ({"nodes": [NODE | {"port": 9093}]}, True),
        ({"timeoutSeconds": 5}, False),
    ],
    ids=["nothing", "another container", "a container not known yet", "another address", "another timeout"],
)
def test_diff_reports_a_change_if_a_container_or_an_address_changes(change, waits):
    inputs = {"nodes": [NODE], "voters": [1], "containers": ["c1"], "timeoutSeconds": 180}

    result = gate.ClusterReadyProvider().diff("id", inputs, inputs | change)

    assert result.changes is waits
    assert not result.replaces


def test_partition_below_min_isr_gives_a_warning_after_the_timeout(clock, capsys):
    below = Problems(temporary=("partitions below their min.insync.replicas: a-0",))

    wait(forever(below), timeout=30)

    assert clock.now > 1030
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 2, "progress is told once, as the reason stays the same"
    assert lines[0].endswith("s): partitions below their min.insync.replicas: a-0")
    assert lines[-1] == (
        "warning: the Kafka cluster is ready, except for partitions below their min.insync.replicas: a-0. "
        "`messaging health` shows them"
    )


def test_permanent_problem_gives_a_warning_without_a_wait(clock, capsys):
    wait(forever(Problems(permanent=("partitions not served: old-0",))))

    assert clock.now < 1003
    assert "ready, except for partitions not served: old-0" in capsys.readouterr().out


def test_leaderless_partition_fails_the_wait_even_beside_temporary_problems():
    problems = Problems(blocking=("partitions without a leader: a-0",), temporary=("partitions below: b-0",))

    with pytest.raises(Refusal) as refused:
        wait(forever(problems), timeout=30)

    assert "\n  - partitions without a leader: a-0\n" in str(refused.value)
    assert "#a-partition-has-no-leader" in str(refused.value)


BELOW = Problems(temporary=("partitions below: b-0",))


def test_brief_loss_of_answers_at_the_timeout_does_not_fail_the_wait(capsys):
    def answers():
        yield from [BELOW] * 100
        yield from [Problems(blocking=("no node says how the partitions are",))] * 5
        yield from forever(BELOW)

    wait(answers(), timeout=30)

    assert (
        capsys.readouterr().out.splitlines()[-1].startswith("warning: the Kafka cluster is ready, except for")
    )


def test_leaderless_partition_at_the_timeout_fails_the_wait_unless_it_soon_gets_a_leader():
    leaderless = Problems(blocking=("partitions without a leader: a-0",))

    def answers():
        yield from [BELOW] * 100
        yield from forever(leaderless)

    with pytest.raises(Refusal) as refused:
        wait(answers(), timeout=30)

    assert "a-0" in str(refused.value)
    wait(iter([*[BELOW] * 99, *[leaderless] * 20, *[Problems()] * 3]), timeout=30)


BROKERS = tuple(Broker(id=number, rack=None) for number in (1, 2, 3))


class Nodes:
    """Three fake nodes of a complete cluster. Each reports the given partitions; with None, it is down."""

    def __init__(self, monkeypatch, *partitions):
        self.partitions = partitions
        voters = dict.fromkeys((1, 2, 3), 0)
        monkeypatch.setattr(cluster, "read_view", self._look)
        monkeypatch.setattr(cluster, "quorum", lambda _: Quorum(leader_id=1, voters=voters))

    def _look(self, address, cluster_id):
        partitions = self.partitions[address.port - 9092]
        if partitions is None:
            raise NodeError(f"{address} does not answer")
        return View(cluster_id=cluster_id, brokers=BROKERS, partitions=partitions)

    def inputs(self, timeout=60.0):
        return {
            "clusterId": "c",
            "nodes": [
                NODE | {"id": float(number), "port": 9091.0 + number, "name": f"kafka-{number}"}
                for number in (1, 2, 3)
            ],
            "voters": [1.0, 2.0, 3.0],
            "containers": ["c1", "c2", "c3"],
            "timeoutSeconds": timeout,
        }


def partition(leader=1, in_sync=(1, 2, 3)):
    return Partition(topic="a", number=0, leader=leader, replicas=(1, 2, 3), in_sync=in_sync, min_in_sync=2)


SERVED = (partition(),)
LEADERLESS = (partition(leader=-1, in_sync=()),)


def test_cluster_is_ready_if_all_partitions_are_served_or_it_has_none(monkeypatch):
    served = gate.ClusterReadyProvider().update("id", {}, Nodes(monkeypatch, SERVED, SERVED, SERVED).inputs())
    bare = gate.ClusterReadyProvider().create(Nodes(monkeypatch, (), (), ()).inputs())

    assert served.outs["containers"] == ["c1", "c2", "c3"]
    assert bare.id == "kafka-1-kafka-2-kafka-3"


@pytest.mark.parametrize(
    "views", [(SERVED, SERVED, LEADERLESS), (SERVED, None, SERVED)], ids=["unled", "silent"]
)
def test_cluster_is_not_ready_if_one_node_sees_no_leader_or_does_not_answer(monkeypatch, views):
    with pytest.raises(Refusal, match=r"partitions without a leader.*a-0|kafka-2: localhost:9093 does not"):
        gate.ClusterReadyProvider().update("id", {}, Nodes(monkeypatch, *views).inputs())
