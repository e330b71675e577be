"""How `health` uses the stack's state, and how an upgrade of Kafka is finalized."""

import itertools
import re
from contextlib import nullcontext

import pytest

from messaging.cli.health import EXIT_CODES
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.model import NO_LEADER, Features, Quorum, View
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.health import release_levels, survey
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.upgrade import finish, released_levels
from messaging.stack import Stack, engines
from messaging.stack.containers import KafkaNodes
from tests.fakes.docker_containers import STOPPED
from tests.fakes.pulumi_cli import CONTAINER, DYNAMIC, docker, resource
from tests.support.closed_port import CLOSED_PORT


@pytest.fixture
def report(engine, project, monkeypatch):
    """Returns the report, and its lines about what was not checked."""

    monkeypatch.setattr(engines, "connected", lambda _: nullcontext(engine))

    def ask():
        result = diagnose(Stack(project.folder, "dev"))
        return result, "\n".join(result.not_checked())

    return ask


def test_health_reports_nodes_and_subjects_that_are_in_the_state_but_missing(
    report, engine, pulumi, registry
):
    engine.lose("kafka-dev")
    subject = {"subject": "readings-value", "registryUrl": registry.url}
    broker = docker(CONTAINER, "kafka-dev", "broker")
    pulumi.knows(broker, resource(f"{DYNAMIC}:Subject", "readings-value", **subject))

    diagnosis, not_checked = report()

    assert EXIT_CODES[diagnosis.status] == 4
    assert diagnosis.findings[0].cause == "kafka-dev is missing"
    assert diagnosis.plain()["missing"]["subjects"] == ["readings-value"]
    assert "subjects" not in not_checked

    pulumi.knows(broker, resource(f"{DYNAMIC}:Subject", "a", **subject, registryUser="ops"))
    assert f"the subjects ({registry.url} asks for a password)" in report()[1]


@pytest.mark.parametrize("leader", [1, None], ids=["ends", "lasts"])
@pytest.mark.parametrize("is_silent", [True, False], ids=["no answer", "no leader"])
def test_controller_election_is_an_outage_only_if_it_does_not_end(
    report, pulumi, monkeypatch, is_silent, leader
):
    asked = itertools.count()

    def quorum(_):
        is_over = next(asked) > 0 and leader is not None
        if is_silent and not is_over:
            raise NodeError("timed out")
        return Quorum(leader_id=1 if is_over else NO_LEADER, voters={1: 0})

    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    monkeypatch.setattr(survey, "_ELECTION_SECONDS", 0.3)
    monkeypatch.setattr(
        survey, "_addresses", lambda *_: {"kafka-dev": Address(host="127.0.0.1", port=CLOSED_PORT)}
    )
    monkeypatch.setattr(cluster, "quorum", quorum)
    monkeypatch.setattr(cluster, "read_view", lambda *_, **__: View(cluster_id="", brokers=(), partitions=()))

    diagnosis, _ = report()

    assert diagnosis.plain()["quorumLeader"] == leader
    assert ("quorum" in {finding.kind for finding in diagnosis.findings}) == (leader is None)


def test_health_reports_a_stopped_platform_with_the_command_that_starts_it(
    report, engine, pulumi, monkeypatch
):
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    own = [name for name in engine.states if name != "other-kafka"]
    engine.states |= dict.fromkeys(own, STOPPED)

    diagnosis, _ = report()

    assert EXIT_CODES[diagnosis.status] == 4
    (problem,) = diagnosis.findings
    assert "`messaging start --stack dev`" in problem.text

    engine.states["kafka-ui-dev"] = "running"
    assert "messaging start" not in str(report()[0].findings), "somebody has stopped single containers"


@pytest.mark.parametrize(
    ("refusal", "reason"), [("", "Pulumi knows no stack dev"), ("no access", "no access")]
)
def test_health_warns_if_the_state_is_unreadable(report, pulumi, monkeypatch, refusal, reason):
    if refusal:
        pulumi.refuses(refusal)

    assert report()[0].answers.skipped["what the stack has deployed"].endswith(reason)


OLD, NEW = (
    Features(
        supported={"metadata.version": level, "share.version": 1, "kraft.version": 1},
        finalized={"metadata.version": 27},
    )
    for level in (27, 29)
)
VERSION_MAPPING = "metadata.version=29 (4.2-IV1)\nkraft.version=1\nshare.version=1\nstreams.version=1\n"


NO_NODES = KafkaNodes(ids={}, containers={})


class Containers:
    """Brokers whose `kafka-features` prints the feature levels of their release."""

    def __init__(self, output=VERSION_MAPPING):
        self.output = output
        self.asked = []
        self.environment = {}

    def run(self, name, command, variables):
        self.asked.append(name)
        self.environment = variables
        return self.output


@pytest.fixture
def brokers(monkeypatch):
    """The features of three brokers. The levels that get finalized appear under the key `told`."""
    known = dict.fromkeys(("kafka-1", "kafka-2", "kafka-3"), NEW)
    addresses = {name: Address(host=name, port=9092) for name in known}
    monkeypatch.setattr(KafkaNodes, "addresses", addresses)
    monkeypatch.setattr(KafkaNodes, "anyone", lambda _: addresses["kafka-1"])

    def features(address):
        if known[address.host] is None:
            raise NodeError("silence")
        return known[address.host]

    monkeypatch.setattr(cluster, "features", features)
    monkeypatch.setattr(cluster, "finalize", lambda _, levels, **__: known.update(told=levels))
    return known


def test_upgrade_finalizes_all_supported_features_except_kraft_version(brokers):
    result = finish(Containers(), NO_NODES, dry_run=False)

    assert brokers["told"] == {"metadata.version": 29, "share.version": 1}
    assert (result["before"], result["after"]) == (27, 29)


def test_release_levels_are_read_from_the_oldest_broker(brokers):
    engine = Containers()

    released_levels(engine.run, brokers | {"kafka-2": OLD})

    assert engine.asked == ["kafka-2"]


def test_features_tool_sets_its_garbage_collector_in_the_variable_that_images_respect(brokers):
    engine = Containers()

    released_levels(engine.run, brokers)

    naming = [name for name, value in engine.environment.items() if re.search(r"-XX:\+Use\w+GC", value)]
    assert naming == ["KAFKA_JVM_PERFORMANCE_OPTS"], "Confluent's scripts keep theirs unless this one is set"


def test_health_warns_if_the_release_levels_are_unreadable(report, monkeypatch, pulumi):
    def silent(*_):
        raise CommandError("kafka-dev says nothing")

    monkeypatch.setattr(release_levels, "released_levels", silent)

    assert "kafka-dev says nothing" in report()[1]


def test_upgrade_is_not_finalized_if_a_broker_is_unreachable(brokers):
    with pytest.raises(CommandError):
        finish(Containers("no such file"), NO_NODES, dry_run=False)
    brokers["kafka-3"] = None
    with pytest.raises(NodeError):
        finish(Containers(), NO_NODES, dry_run=False)

    assert "told" not in brokers
