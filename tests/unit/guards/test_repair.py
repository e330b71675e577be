"""What `messaging repair` and `messaging reclaim` must not restart, remove or deploy."""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from typer.main import get_command
from typer.testing import CliRunner

from messaging.cli import consent
from messaging.cli import containers as container_commands
from messaging.cli import repair as repair_command
from messaging.cluster.findings import Finding, ManualChange
from messaging.cluster.roll import Verdict
from messaging.conventions import tokens
from messaging.errors import MessagingError
from messaging.kafka import cluster
from messaging.operations import maintenance
from messaging.operations.repair import curing, holds, killed_run, plan, run
from messaging.stack import Stack
from tests.fakes.docker_containers import STOPPED, FakeDocker
from tests.fakes.lost_kafka import Kafka, state_of
from tests.fakes.pulumi_cli import CONTAINER, TOPIC, VOLUME, docker, step
from tests.support.repairs import containers_on

STATE = state_of("kafka-dev", copies=1)
HANGS = Finding(kind="hangs", subject="kafka-dev", cause="kafka-dev hangs", cure="messaging repair")


@pytest.fixture
def engine():
    engine = FakeDocker()
    engine.restart = lambda name, timeout: engine.calls.append(("restart", name))
    return engine


@pytest.fixture(autouse=True)
def containers(engine, pulumi, bridge, monkeypatch):
    """A stack of one broker, which the commands find on the engine."""
    containers = containers_on(engine)
    pulumi.knows(*STATE)
    Kafka(monkeypatch, 1).answers = False
    monkeypatch.setattr(Stack, "containers", lambda *_, **__: nullcontext(containers))
    monkeypatch.setattr(repair_command, "diagnose", lambda _: None)
    monkeypatch.setattr(holds, "writers_of", bridge.writers_of)
    return containers


@pytest.fixture
def lost_volume(engine):
    engine.lose("kafka-dev")
    engine.volume_names = []


def repair(*options):
    # Pulumi writes to the real standard error, which CliRunner would replace.
    get_command(repair_command.app).main(options, standalone_mode=False)


def reclaim(*options, answer=None):
    words = ["reclaim", "--volumes", *options]
    return CliRunner().invoke(container_commands.app, words, input=answer, catch_exceptions=False)


@pytest.mark.parametrize(
    ("findings", "error", "calls"),
    [
        pytest.param([replace(HANGS, cure="")], "was not restarted", [], id="the cluster needs it now"),
        pytest.param([], "", [], id="it has recovered"),
        pytest.param([HANGS], "did not help", [("restart", "kafka-dev")], id="it keeps hanging"),
    ],
)
def test_planned_restart_happens_only_if_a_new_diagnosis_still_asks_for_it(
    engine, containers, monkeypatch, findings, error, calls
):
    monkeypatch.setattr(curing, "diagnose", lambda _: SimpleNamespace(findings=findings))

    with pytest.raises(MessagingError, match=error) if error else nullcontext():
        run.apply(plan.Restart("kafka-dev", "hangs"), Stack(Path.cwd(), "dev"), containers)

    assert engine.calls == calls


def test_repair_fails_if_a_reverted_setting_keeps_its_value(monkeypatch):
    change = ManualChange(name="min.insync.replicas", declared="2", actual="1")
    live = {cluster.WHOLE_CLUSTER: {change.name: "1"}}
    monkeypatch.setattr(cluster, "configure", Mock())
    monkeypatch.setattr(cluster, "configuration", Mock(return_value=live))

    with pytest.raises(MessagingError, match="is still 1"):
        curing.revert_setting(curing.ALL_BROKERS, change, Mock())


@pytest.mark.usefixtures("lost_volume")
def test_repair_of_a_loss_changes_nothing_without_accept_loss_or_in_a_dry_run(engine, pulumi):
    with pytest.raises(MessagingError, match="had the only copy"):
        repair("--yes")
    repair("--accept-loss", "--dry-run")

    assert (pulumi.verbs, engine.calls) == (["preview"], [])


@pytest.mark.usefixtures("lost_volume")
def test_repair_before_a_restore_registers_no_schema_and_leaves_the_bridge_held(pulumi, bridge):
    repair("--accept-loss", "--without-schemas")

    assert "--exclude **:Subject::**" in pulumi.commands[-1]
    assert "readings" in bridge.held()


def test_repair_from_a_checkout_that_would_delete_a_topic_is_refused(engine, pulumi):
    engine.lose("schema-registry-dev")
    pulumi.will_say(step("delete", TOPIC, "readings"))

    with pytest.raises(MessagingError, match="delete readings"):
        repair()

    assert pulumi.verbs == ["preview"]


def test_repair_of_another_checkouts_containers_is_refused(engine, pulumi):
    pulumi.knows(*(resource | {"id": "another"} for resource in STATE))
    engine.lose("schema-registry-dev")

    with pytest.raises(MessagingError, match="not in this checkout's state"):
        repair()

    assert "up" not in pulumi.verbs


def test_repair_with_an_unreachable_host_only_starts_stopped_containers_and_fails(
    engine, containers, monkeypatch
):
    state = Stack(Path.cwd(), "dev").read_unlocked()
    remote = replace(state.objects[0], name="remote", host="b")
    monkeypatch.setattr(Stack, "read_unlocked", lambda _: replace(state, objects=[*state.objects, remote]))
    containers.silent = {"b": "timed out"}
    engine.states["kafka-dev"] = STOPPED

    with pytest.raises(MessagingError, match="host b does not answer"):
        repair()

    assert engine.calls == [("start", "kafka-dev")]


@pytest.mark.parametrize("operation", ["creating", "updating"])
def test_clean_up_keeps_a_container_that_the_killed_run_did_not_create(containers, operation):
    broker = docker(CONTAINER, "kafka-dev", "broker")
    deployment = {
        "resources": [broker] if operation == "creating" else [],
        "pending_operations": [{"resource": broker, "type": operation}],
    }

    assert killed_run.leftovers(deployment, containers.items(), ()).items == []


def test_clean_up_leaves_a_broker_that_clients_need(engine, pulumi, monkeypatch):
    broker, *others = STATE
    pulumi.knows(*others, pending=[broker])
    needed = Verdict(passes=False, reasons=("readings-0 is at its minimum",), progress=(1,))
    monkeypatch.setattr(maintenance.NodeWatcher, "judge", lambda *_: needed)

    with pytest.raises(MessagingError, match="clients need it now"):
        repair()

    assert engine.calls == []


def test_clean_up_in_a_stack_with_two_platforms_is_refused(containers, pulumi):
    pulumi.knows(*STATE, pending=[docker(CONTAINER, "kafka-ui-dev", "ui")])
    stack = SimpleNamespace(
        name="dev",
        component="shop",
        all_resources=[
            {"type": tokens.KAFKA_PLATFORM, "urn": f"urn:pulumi:dev::shop::{tokens.KAFKA_PLATFORM}::{name}"}
            for name in ("shop", "billing")
        ],
        read_unlocked=Stack(Path.cwd(), "dev").read_unlocked,
    )

    with pytest.raises(MessagingError, match=r"several platforms.*reclaim --stack dev"):
        run.prepare(stack, containers)


def test_reclaim_removes_nothing_if_the_state_changed_during_its_question(engine, pulumi, monkeypatch):
    engine.volume_names.append("kafka-4-data")

    def deploy_meanwhile():
        pulumi.knows(*STATE, docker(VOLUME, "kafka-4-data", "data"))
        return True

    monkeypatch.setattr(consent, "_has_terminal", deploy_meanwhile)

    with pytest.raises(MessagingError, match="the state has changed"):
        reclaim(answer="dev\n")
    assert engine.calls == []

    reclaim(answer="dev\n")
    assert ("remove network", "iot-platform-dev") in engine.calls
    assert ("remove volume", "kafka-4-data") not in engine.calls


def test_reclaim_without_consent_removes_nothing(engine):
    with pytest.raises(MessagingError, match="--yes"):
        reclaim()

    assert engine.calls == []


def test_reclaim_removes_nothing_if_docker_has_another_stack_of_the_same_name(engine, pulumi):
    pulumi.knows(*STATE, docker(tokens.NETWORK, "iot-platform-dev", "network"))
    engine.info = lambda: {"ID": "elsewhere"}

    with pytest.raises(MessagingError, match="a different stack of the same name"):
        reclaim("--yes")

    assert engine.calls == []
