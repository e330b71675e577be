"""Tests BrokerGate: its wait, its messages and its comparison of containers. No real time passes."""

from collections import defaultdict

import pytest

from messaging.cluster import observe
from messaging.cluster.findings import Finding
from messaging.cluster.roll import NodeContainer, NodeFacts, Verdict
from messaging.components.dynamic import broker_gate, canary_report, restart_check, start_check
from messaging.components.dynamic.provider import Refusal
from messaging.docker.docker_engine import NoAnswerError
from messaging.kafka import cluster
from messaging.kafka.model import View
from messaging.kafka.protocol import NodeError

GO = Verdict(passes=True, progress=(0, 0, 0, 0, 0))
WAIT = Verdict(passes=False, reasons=("orders-0 is at its minimum",), progress=(0, 0, 0, 1, 3_000_000))


def wait(answers, timeout=60, prepare=lambda: False):
    broker_gate.wait_until_safe(lambda: next(answers), "kafka-2", timeout=timeout, prepare=prepare)


def forever(verdict):
    while True:
        yield verdict


def test_gate_passes_only_after_several_safe_verdicts_in_a_row():
    answers = iter([GO, GO, WAIT, *[GO] * broker_gate.TIMES_IN_A_ROW, WAIT])

    wait(answers)

    assert next(answers) is WAIT, "it was asked no more often than it had to be"


def test_gate_moves_leaders_only_while_safe_and_passes_after_the_last_batch():
    asked = []
    batches = iter([True] * (broker_gate.TIMES_IN_A_ROW + 2))

    def answers():
        for verdict in [WAIT, *[GO] * 20]:
            asked.append(verdict)
            yield verdict

    wait(answers(), prepare=lambda: next(batches, False))

    assert next(batches, None) is None, "every batch was moved"
    assert asked.count(GO) == broker_gate.TIMES_IN_A_ROW + 3, "and none while it was not safe"


def test_gate_passes_at_once_if_the_verdict_does_not_depend_on_the_cluster(clock, capsys):
    wait(iter([Verdict(passes=True, reasons=("kafka-2 is exited",))]))

    assert clock.now == 1000
    assert capsys.readouterr().out == "kafka-2: kafka-2 is exited\n"


def test_gate_timeout_names_the_partitions_and_the_next_step(capsys):
    with pytest.raises(Refusal) as refused:
        wait(forever(WAIT), timeout=30)

    message = str(refused.value)
    assert message.startswith("kafka-2 ")
    assert "\n  - orders-0 is at its minimum\n" in message
    assert "`pulumi up`" in message
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 1, "a line only when the reason changes"
    assert all("orders-0 is at its minimum; about 3 MB to copy" in line for line in lines)


def test_gate_refuses_a_hopeless_verdict_long_before_the_timeout():
    hopeless = Verdict(
        passes=False, reasons=("kafka-3 is exited",), hopeless=True, advice="let it go first", progress=(1,)
    )

    with pytest.raises(Refusal, match=r"After 1\d s:\n  - kafka-3 is exited\nlet it go first\."):
        wait(forever(hopeless), timeout=600)


@pytest.mark.parametrize(
    ("running", "change", "waits"),
    [
        (NodeContainer(state="running", built_from="h1", cpus=2), {}, False),
        (NodeContainer(state="running", built_from="h1", cpus=2), {"previous": ["another"]}, False),
        (NodeContainer(state="running", built_from="h1", cpus=4), {}, True),
        (NodeContainer(state="running", built_from="h0", cpus=2), {}, True),
        (NodeContainer(state="missing", built_from=""), {}, True),
        (NodeContainer(state="running", built_from=""), {}, True),
        (None, {}, False),
        (None, {"previous": ["another"], "timeoutSeconds": 5}, False),
        (None, {"settings": {"image": "i:2"}}, True),
    ],
    ids=[
        "as wanted",
        "as wanted behind a node that is replaced",
        "a limit of processors that was changed by hand",
        "a pass without its replacement",
        "no container",
        "made before there were labels",
        "docker silent, nothing changed",
        "docker silent, nothing of the node changed",
        "docker silent, the node changed",
    ],
)
def test_diff_reports_a_change_if_the_running_container_differs_from_the_declared_one(
    monkeypatch, running, change, waits
):
    monkeypatch.setattr(observe, "containers", lambda _engines: {"kafka-2": running})
    node = {
        "id": 2,
        "name": "kafka-2",
        "host": "localhost",
        "port": 9093,
        "broker": True,
        "voter": True,
        "wanted": "h1",
        "cpus": 2.0,
    }
    inputs = {
        "node": "kafka-2",
        "nodes": [node],
        "previous": ["c1"],
        "settings": {"image": "i:1"},
        "dockerHost": "",
        "timeoutSeconds": 60,
    }

    result = broker_gate.BrokerGateProvider().diff("kafka-2", inputs, inputs | change)

    assert result.changes is waits
    assert not result.replaces


def test_check_reports_why_an_existing_node_restarts(capsys):
    small, large = (f"run KAFKA_HEAP_OPTS=-Xms{heap}m -Xmx{heap}m" for heap in (300, 310))
    olds = gate(2, command=small, KAFKA_A="1", KAFKA_B="2")
    news = gate(2, command=large, image="i:2", KAFKA_A="1", KAFKA_C="3")

    assert broker_gate.BrokerGateProvider().check(olds, news).failures == []

    assert capsys.readouterr().out == (
        "restarting kafka-2: new image i:1 -> i:2, heap 300m -> 310m, c default -> 3, b 2 -> default\n"
    )
    broker_gate.BrokerGateProvider().check({}, news)
    assert capsys.readouterr().out == "", "a new node is not a change"


def test_check_reports_many_long_changes_in_one_short_line(capsys):
    digests = (f"@sha256:{digit * 64}" for digit in "ab")
    olds, news = (
        gate(2, image=f"cp-kafka:8.1.{number}{digest}", command=f"a script{number} " * 999)
        for number, digest in enumerate(digests)
    )
    news["settings"] |= {f"KAFKA_{number}": "long" * 99 for number in range(30)}

    broker_gate.BrokerGateProvider().check(olds, news)

    output = capsys.readouterr().out
    assert "8.1.0@sha256:aaaaaaaa -> cp-kafka:8.1.1@sha256:bbbbbbbb" in output
    assert "and 27 more" in output
    assert len(output) < 200


def test_check_names_the_changed_parts_of_the_start_command(capsys):
    olds, news = (
        gate(command=f'bash -c script {{"rules":[{number}]}} run KAFKA_JVM_PERFORMANCE_OPTS=-Da={number} -Db')
        for number in (1, 2)
    )

    broker_gate.BrokerGateProvider().check(olds, news)

    output = capsys.readouterr().out
    assert output == "restarting kafka-1: JVM options -Da=1 -Db -> -Da=2 -Db, metrics agent's settings\n"


@pytest.mark.parametrize(
    ("state", "reason"), [("missing", "restarting it (new image)"), ("running", "heap 300m -> 310m")]
)
def test_diff_reports_the_reason_for_a_restart_that_a_killed_run_left_undone(
    monkeypatch, capsys, state, reason
):
    old, new = (f"run KAFKA_HEAP_OPTS=-Xms{heap}m -Xmx{heap}m" for heap in (300, 310))
    running = NodeContainer(state=state, built_from="old", settings={"command": old})
    monkeypatch.setattr(observe, "containers", lambda _engines: {"kafka-1": running})

    provider = broker_gate.BrokerGateProvider()
    inputs = gate(command=new)

    provider.diff("kafka-1", inputs, inputs)
    assert capsys.readouterr().out == "", "a refresh restarts nothing"
    state = inputs | {"restartedFor": "new image"}
    provider.diff("kafka-1", state, provider.check(inputs, inputs | {"stackName": "dev"}).inputs)

    assert reason in capsys.readouterr().out


@pytest.mark.parametrize(
    ("subject", "kind", "may_stop"),
    [
        ("kafka-3", "paused", False),
        ("kafka-3", "hangs", False),
        ("kafka-2", "unreachable", False),
        ("kafka-2", "hangs", True),
    ],
)
def test_refusal_has_the_fix_and_advises_docker_stop_only_if_the_node_serves_no_clients(
    subject, kind, may_stop
):
    finding = Finding(
        kind=kind, subject=subject, cause=f"{subject} is out", cure="messaging repair --stack p"
    )

    with pytest.raises(Refusal) as refused:
        broker_gate.wait_until_safe(
            lambda: WAIT, "kafka-2", timeout=5, prepare=bool, diagnose=lambda: [finding]
        )

    assert finding.text in str(refused.value)
    assert ("docker stop" in str(refused.value)) is may_stop


def test_commands_in_a_refusal_name_the_stack_which_stays_out_of_the_state(monkeypatch):
    checked = broker_gate.BrokerGateProvider().check({}, gate() | {"stackName": "prod"})

    assert "stackName" not in checked.inputs
    with pytest.raises(Refusal, match="`pulumi up --stack prod`"):
        delete_gate(monkeypatch, answers=False)


def delete_gate(monkeypatch, *, broker=True, answers=True, strangers=()):
    """Deletes kafka-2's gate, and returns the address and broker id of each request to unregister."""
    asked = []

    def unregister(address, number):
        asked.append((str(address), number))
        if not answers or address.port == 9092:
            raise NodeError(f"{address} does not answer")

    def confirm(address, cluster_id):
        if address.port in strangers:
            raise NodeError(f"{address} belongs to another Kafka cluster than {cluster_id}")

    monkeypatch.setattr(broker_gate, "_checked", {})
    monkeypatch.setattr(cluster, "unregister", unregister)
    monkeypatch.setattr(cluster, "check_cluster_id", confirm)
    monkeypatch.setattr(observe, "containers", dict.fromkeys)
    nodes = [
        {
            "id": float(number),
            "name": f"kafka-{number}",
            "host": "h",
            "port": 9091.0 + number,
            "broker": broker,
        }
        for number in (1, 2, 3)
    ]
    gate = {"node": "kafka-2", "clusterId": "c", "nodes": nodes, "dockerHost": ""}
    broker_gate.BrokerGateProvider().delete("kafka-2", gate)
    return asked


def test_delete_unregisters_no_broker_in_another_cluster(monkeypatch):
    assert delete_gate(monkeypatch, strangers={9092}) == [("h:9094", 2)]
    with pytest.raises(Refusal, match="belongs to another Kafka cluster than c"):
        delete_gate(monkeypatch, strangers={9092, 9094})


def test_delete_unregisters_the_broker_through_the_first_node_that_answers(monkeypatch):
    assert delete_gate(monkeypatch) == [("h:9092", 2), ("h:9094", 2)]


def test_delete_unregisters_nothing_for_a_dedicated_controller(monkeypatch):
    assert delete_gate(monkeypatch, broker=False) == []


def test_delete_fails_if_no_broker_answers(monkeypatch):
    with pytest.raises(Refusal, match=r"kafka-2 .*h:9092 does not"):
        delete_gate(monkeypatch, answers=False)


class FakeStartCheck:
    """Replaces the start check in Kafka's image, and records its calls."""

    def __init__(self):
        self.asked = []
        self.changed = []
        self.says = []
        self.error = None

    def faults(self, _engine, image, environment, changed, *, pull):
        self.asked.append({"image": image, "pull": str(pull), **environment})
        self.changed.append(changed)
        if self.error:
            raise self.error
        return self.says


@pytest.fixture
def kafka(monkeypatch):
    fake = FakeStartCheck()
    monkeypatch.setattr(start_check, "faults", fake.faults)
    monkeypatch.setattr(restart_check, "refusals", lambda *_, **__: [])
    return fake


def gate(number=1, hosts=("localhost",) * 3, first=1, **settings):
    """Returns the gate's inputs for one of three brokers. Broker ``first`` restarts first."""
    own = {"KAFKA_NODE_ID": str(number), "image": "i:1", "command": "run", "ports": f"909{number}:9092"}
    nodes = [
        {"id": node_id, "name": f"kafka-{node_id}", "host": host, "port": 9092, "broker": True}
        | {"voter": True, "wanted": "h", "cpus": 0}
        for node_id, host in enumerate(hosts, start=1)
    ]
    previous = [] if number == first else ["c"]
    gate = {"node": f"kafka-{number}", "nodes": nodes, "previous": previous, "dockerHost": ""}
    return gate | {"settings": own | settings}


def checked(olds, news, *, previewing=True, chosen=True):
    asked = news | {"previewing": previewing, "chosen": chosen}
    result = broker_gate.BrokerGateProvider().check(olds, asked)
    assert result.inputs.keys() == news.keys(), "it would be in the state"
    return [failure.reason for failure in result.failures]


def test_preview_refuses_changed_settings_that_the_start_check_rejects(kafka):
    kafka.says = ["no", "neither"]

    assert checked(gate(KAFKA_A="1"), gate(KAFKA_A="2", KAFKA_B="3")) == ["no", "neither"]
    assert kafka.asked == [
        {"image": "i:1", "pull": "False", "KAFKA_NODE_ID": "1", "KAFKA_A": "2", "KAFKA_B": "3"}
    ]
    assert kafka.changed == [{"KAFKA_A", "KAFKA_B"}]


@pytest.mark.parametrize("change", [{}, {"command": "run with more heap"}, {"ports": "1:2"}])
def test_preview_skips_the_start_check_if_no_kafka_setting_changes(kafka, change):
    assert checked(gate(), gate(**change)) == []
    assert kafka.asked == []


def test_new_platform_gets_a_start_check_only_if_it_has_custom_settings(kafka):
    kafka.says = ["no"]

    assert checked({}, gate(), chosen=False) == []
    assert checked({}, gate()) == ["no"]


@pytest.mark.parametrize(("first", "asked"), [(1, ["1"]), (3, ["1", "3"])])
def test_start_check_runs_only_for_the_first_broker_and_the_first_node_to_restart(kafka, first, asked):
    for number in (1, 2, 3):
        checked(gate(number, first=first), gate(number, first=first, image="i:2"))

    assert [call["KAFKA_NODE_ID"] for call in kafka.asked] == asked


def test_preview_without_docker_reports_unchecked_settings_once(kafka, capsys):
    kafka.error = NoAnswerError("the engine sleeps")

    assert [checked({}, gate(number)) for number in (1, 2, 3)] == [[], [], []]
    assert capsys.readouterr().out.count("not checked yet") == 1


def test_update_is_refused_if_the_start_check_fails_or_cannot_run(kafka):
    kafka.says = ["one is larger than the other"]
    assert checked(gate(), gate(KAFKA_A="1"), previewing=False) == ["one is larger than the other"]

    kafka.error = NoAnswerError("there is no such image")
    (reason,) = checked(gate(), gate(image="i:3"), previewing=False)
    assert "there is no such image" in reason
    assert [asked["pull"] for asked in kafka.asked] == ["True", "True"]


def test_update_continues_with_a_message_if_the_start_check_is_inconclusive(kafka, capsys):
    kafka.error = start_check.InconclusiveError("no such tool")

    assert checked(gate(), gate(image="i:4"), previewing=False) == []
    assert "no such tool" in capsys.readouterr().out


def test_new_advertised_host_is_refused_if_it_does_not_resolve(kafka, monkeypatch):
    def getaddrinfo(host, _port):
        if host != "localhost":
            raise OSError("no such name")

    monkeypatch.setattr("socket.getaddrinfo", getaddrinfo)
    there = gate(hosts=("localhost", "host.docker.internal"))

    (reason,) = checked({}, there, previewing=False)

    assert "host.docker.internal" in reason
    assert checked(there, there) == []


@pytest.mark.parametrize(("state", "is_reported"), [("running", True), ("missing", False)])
def test_the_canary_is_asked_only_after_a_running_node_was_restarted(monkeypatch, state, is_reported):
    container = NodeContainer(state=state, built_from="old")
    monkeypatch.setattr(observe, "containers", lambda engines: dict.fromkeys(engines, container))
    monkeypatch.setattr(
        observe,
        "facts",
        lambda _addresses, containers, *_, **__: {
            name: NodeFacts(container=container, view="silent", quorum="silent") for name in containers
        },
    )
    monkeypatch.setattr(broker_gate.roll, "decide", lambda *_, **__: Verdict(passes=True))
    monkeypatch.setattr(canary_report, "_began", {})
    summary = {"sent": 9, "read": 9, "failed": 0, "pending": 0, "lost": 0, "slowestSeconds": 1, "seconds": 3}
    monkeypatch.setattr(canary_report, "_summary", lambda *_: summary)
    inputs = gate() | {"clusterId": "c", "timeoutSeconds": 60}

    broker_gate.BrokerGateProvider().apply({}, inputs)

    assert ("all 9 probes" in canary_report.report("c", {})) == is_reported


@pytest.mark.parametrize(
    ("before", "found_on", "moves"),
    [
        ({"dockerHost": "c"}, {"c"}, True),
        ({"dockerHost": "c"}, set(), True),
        ({"dockerHost": "c"}, {"c", "d"}, False),
        ({"movesFrom": "c"}, {"c"}, True),
        ({"movesFrom": "c"}, {"d"}, False),
        ({"movesFrom": "c"}, set(), False),
    ],
    ids=["another host", "no container", "another address", "stopped after the gate", "moved", "lost since"],
)
def test_a_move_is_checked_until_the_container_has_left(monkeypatch, before, found_on, moves):
    def containers(engines):
        states = {name: "exited" if found_on & {*where} else "missing" for name, where in engines.items()}
        return {name: NodeContainer(state=state, built_from="") for name, state in states.items()}

    def look(address, cluster_id):
        raise NodeError(f"{address} does not answer")

    monkeypatch.setattr(observe, "containers", containers)
    monkeypatch.setattr(cluster, "read_view", look)
    news = gate(2) | {"dockerHost": "d", "clusterId": "c"}
    news["nodes"] = [node | {"dockerHost": "d"} for node in news["nodes"]]

    failures = broker_gate.BrokerGateProvider().check(news | before, news).failures

    assert ["cannot move" in failure.reason for failure in failures] == [True] * moves


@pytest.mark.parametrize(
    ("stopped", "restarted", "refused"),
    [(3, {1, 2, 3}, [1]), (1, {1, 2, 3}, []), (1, {2}, [2]), (1, set(), [])],
    ids=["it comes last", "it comes first", "it stays", "nothing restarts"],
)
def test_preview_refuses_a_restart_beside_a_stopped_node_unless_that_gets_a_new_container_first(
    monkeypatch, stopped, restarted, refused
):
    view = View(cluster_id="c", brokers=(), partitions=())
    facts = {
        f"kafka-{number}": NodeFacts(
            container=NodeContainer(
                state="exited" if number == stopped else "running",
                built_from="old" if number in restarted else "h",
            ),
            view="no answer" if number == stopped else view,
            quorum="not asked",
        )
        for number in (1, 2, 3)
    }
    monkeypatch.setattr(restart_check, "facts_of", lambda *_: facts)
    monkeypatch.setattr(restart_check, "_earlier", defaultdict(dict))

    refusals = {
        number: checked(gate(number), gate(number, ports="new") if number in restarted else gate(number))
        for number in (1, 2, 3)
    }

    assert [number for number in refusals if refusals[number]] == refused
    assert all(f"kafka-{stopped}" in refusals[number][0] for number in refused)
