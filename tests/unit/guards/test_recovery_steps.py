"""The plan of a recovery, its run and the program each call their guards."""

import json
import signal
from contextlib import nullcontext, suppress
from dataclasses import asdict, replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging.backup.store import Location, Notes, Store, expire
from messaging.backup.store.restores import TopicRestore
from messaging.cli import context
from messaging.cli.main import app
from messaging.components import program
from messaging.conventions.naming import BROKER, RECOVERING, Owner
from messaging.errors import MessagingError
from messaging.operations.recovery import (
    empty_platform,
    killed_runs,
    planning,
    rehearsal,
    remains,
    restoring,
    run,
)
from messaging.operations.recovery.own_program import Program
from messaging.stack import Stack, engines, pulumi_cli, recovery
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.stack.state import DockerObject
from tests.fakes.pulumi_stack import PulumiStack
from tests.support import device_history
from tests.support.default_settings import IMAGES
from tests.support.harness import ROOT
from tests.support.stores import MINUTE, batch
from tests.unit.guards.saved import MESSAGES, save

OWNER = Owner(project="shop", stack="dev", instance="")
UNFINISHED = Recovery(
    stack="dev", location="/store", options=RecoveryOptions(), point=1, to="", former_to="", machine="here"
)
CATALOGUE = """
streams:
  orders:
    owner: shop
    purpose: Orders.
    key: string
    value: orders.avsc
    compatibility: BACKWARD
    volume: low
    environments: {dev: {partitions: 1, retention: 7d}, prod: {partitions: 1, retention: 7d}}
    access: {produce: [checkout]}
"""


@pytest.fixture
def stack(project, store):
    (project.folder / "schemas").mkdir()
    (project.folder / "schemas" / "streams.yaml").write_text(CATALOGUE)
    (project.folder / "schemas" / "orders.avsc").write_text('{"type":"record","name":"Order","fields":[]}')
    config = {"environment": "dev", "backup": {"to": store.location.to}}
    (project.folder / "Pulumi.yaml").write_text("name: shop")
    (project.folder / "Pulumi.dev.yaml").write_text(json.dumps({"config": config}))
    return Stack(project.folder, "dev")


class TestPlan:
    @pytest.fixture
    def make(self, stack, store):
        def make(*objects, **options):
            hosts = SimpleNamespace(items=lambda: objects, engines={})
            return planning.make(
                stack,
                hosts,
                store,
                RecoveryOptions(**options),
                exported={},
                moment=None,
                program=Program(platforms=[stack]),
            )

        save(store, cluster_id=OWNER.cluster_id())
        return make

    def test_empty_hosts_get_a_plan_with_a_new_store(self, make, store):
        assert make().recovery.to == f"{store.location.to}-2"

    def test_a_platform_that_has_its_data_is_refused(self, make):
        with pytest.raises(MessagingError, match="still has data, in kafka-1-data"):
            make(DockerObject(kind="volume", name="kafka-1-data", role="data", id=""))

    def test_a_platform_that_still_writes_points_is_refused(self, make, store, monkeypatch):
        def numbers(*arguments):
            listed = Store.numbers(store, *arguments)
            save(Store.open(store.location), cluster_id=OWNER.cluster_id())
            return listed

        monkeypatch.setattr(store, "numbers", numbers)

        with pytest.raises(MessagingError, match="still runs"):
            make(at="@-1s")

    def test_a_store_that_a_later_one_has_replaced_is_refused(self, make, store):
        later = f"{store.location.to}-2"
        Path(later).mkdir()
        for _ in range(2):
            save(Store.open(Location(later)), cluster_id=OWNER.cluster_id())

        with pytest.raises(MessagingError, match="has a later backup"):
            make()

    def test_a_point_that_sets_other_topics_back_is_refused(self, make, store):
        notes = {Notes.RESTORES: [asdict(TopicRestore(topic="orders", topic_id="", since=MINUTE))]}
        save(store, {("orders", 0): b"", ("refunds", 0): batch(0, MESSAGES)}, notes=notes)

        with pytest.raises(MessagingError, match="lacks later messages of other topics"):
            make()

    def test_a_catalogue_with_other_partitions_is_refused(self, make, store):
        save(store, {("orders", number): batch(0, MESSAGES) for number in (0, 1)})

        with pytest.raises(MessagingError, match=r"(?s)nothing was changed.*orders.*partition"):
            make()

    def test_a_new_store_on_a_disk_that_is_not_mounted_is_refused(self, make, tmp_path):
        with pytest.raises(MessagingError, match="Mount or create"):
            make(to=f"{tmp_path}/disk/new")


def test_a_recovery_replaces_no_state_without_consent(stack, store, monkeypatch):
    save(store)
    monkeypatch.setattr(context, "stack", lambda _: stack)
    monkeypatch.setattr(rehearsal, "check", lambda *_: None)
    monkeypatch.setattr(killed_runs, "alone", lambda *_: nullcontext())
    monkeypatch.setattr(killed_runs, "unlock", lambda _: None)
    monkeypatch.setattr(pulumi_cli, "export_if_exists", lambda _: None)
    monkeypatch.setattr(remains, "hosts_of", lambda _: nullcontext(SimpleNamespace(items=list, engines={})))
    monkeypatch.setattr(run, "begin", lambda *_: pytest.fail("the state is replaced"))

    with pytest.raises(MessagingError, match="replaces its state"):
        CliRunner().invoke(app, ["recover", store.location.to], catch_exceptions=False)


def test_a_recent_recovery_continues_only_with_its_cut_and_keeps_the_old_store(stack, store, monkeypatch):
    device_history.write(store, 3, 2, partitions=1)
    stack.file = Path("Pulumi.dev.yaml")
    state = {}
    volumes = []
    totals = []

    def finish(_, unfinished, source):
        totals.append(source.log((device_history.TOPIC, 0)).total)
        counts = dict.fromkeys(("messages", "topics", "schemas", "groups"), 1)
        return run.Outcome(recovery=replace(unfinished, restored=counts), new_point=1, findings=[])

    def command(*words):
        return CliRunner().invoke(
            app, ["recover", store.location.to, "--yes", *words], catch_exceptions=False
        )

    hosts = SimpleNamespace(items=lambda: volumes, engines={})
    monkeypatch.setattr(context, "stack", lambda _: stack)
    monkeypatch.setattr(rehearsal, "check", lambda *_: None)
    monkeypatch.setattr(killed_runs, "unlock", lambda _: None)
    monkeypatch.setattr(pulumi_cli, "export_if_exists", lambda _: state)
    monkeypatch.setattr(remains, "hosts_of", lambda _: nullcontext(hosts))
    monkeypatch.setattr(run, "begin", lambda _, __, first, ___: state.update(first))
    outputs = {"clusterId": "new", "bootstrapServers": "localhost:9092"}
    monkeypatch.setattr(stack, "reloaded", lambda: SimpleNamespace(outputs=outputs))
    monkeypatch.setattr(run, "resume", lambda *_: None)
    monkeypatch.setattr(run, "finish", finish)
    command("--recent", "1h")
    volumes.append(DockerObject(kind="volume", name="kafka-1-data", role="data", id=""))
    expire(store, keep=0)

    for other in (("--recent", "2h"), ("--whole", device_history.TOPIC)):
        with pytest.raises(MessagingError, match=r"cannot change.*--recent 1h"):
            command(*other)
    assert f"keep {store.location.to}: only it has the older messages" in command().output
    assert totals == [2, 2]


def test_a_drill_is_refused_on_the_host_of_its_production(project, store, monkeypatch):
    owner = replace(OWNER, stack="prod")
    save(store, cluster_id=owner.cluster_id())
    engine = SimpleNamespace(containers=lambda **_: [{"Labels": owner.labels(BROKER)}])
    monkeypatch.setattr(engines, "client_of", lambda _: nullcontext(engine))

    with pytest.raises(MessagingError, match="--beside-production"):
        CliRunner().invoke(app, ["backup", "drill", store.location.to, "--dry-run"], catch_exceptions=False)


def test_wrong_messages_stop_a_recovery_while_the_bridge_is_held(stack, bridge, monkeypatch):
    compared = SimpleNamespace(wrong_messages=["orders-0 lacks a message"], counts={}, differences=[])
    monkeypatch.setattr(empty_platform, "writers_of", bridge.writers_of)
    monkeypatch.setattr(run, "record", lambda *_: pytest.fail("the messages count as restored"))
    monkeypatch.setattr(restoring, "deploy", lambda *_: None)
    monkeypatch.setattr(restoring, "fill", lambda *_: compared)

    with pytest.raises(MessagingError, match="orders-0 lacks a message"):
        run.finish(Program(platforms=[stack]), UNFINISHED, source=object())
    assert bridge.held() == {"orders", "readings"}


class TestProgram:
    @pytest.fixture
    def update(self, stack, recording_engine, configure, monkeypatch):
        """Runs the program on a state that records a recovery, and returns the users that get ACLs."""
        (stack.folder / "images").symlink_to(ROOT / "images")
        images = IMAGES | {"loadBalancer": "i/haproxy:1"}
        settings = {"environment": "dev", "images": json.dumps(images), "security": '{"profile":"tls+scram"}'}
        configure({f"shop:{key}": value for key, value in settings.items()})
        monkeypatch.setattr(program, "signal", SimpleNamespace(**vars(signal) | {"signal": lambda *_: None}))

        def deploy():
            with suppress(SystemExit):
                program.deploy(stack.folder)

        def update(unfinished):
            deployed = PulumiStack()
            record = recovery.recorded({}, OWNER, unfinished)["resources"][-1]
            deployed.state[record["urn"]] = record | {"content": None, "provider": ""}
            deployed.up(deploy)
            return {principal for principal, *_ in deployed.of_kind("Acl")}

        return update

    @pytest.mark.parametrize("restored", [None, {"messages": 3}])
    def test_applications_get_their_acls_only_once_the_messages_are_back(self, update, monkeypatch, restored):
        monkeypatch.setenv(RECOVERING, "yes")

        users = update(replace(UNFINISHED, restored=restored))

        assert users
        assert ("User:checkout" in users) is bool(restored)

    def test_another_update_is_refused(self, update, monkeypatch):
        errors = []
        monkeypatch.setattr("pulumi.log.error", errors.append)

        assert not update(UNFINISHED)
        assert UNFINISHED.command in errors[0]


class TestWhatWouldStopTheRun:
    @pytest.fixture
    def refusal(self, stack, monkeypatch):
        """Runs a dry run in which one of Pulumi's commands fails, and returns the error."""

        def refusal(failing, text, *words):
            def pulumi(*arguments, **_):
                if arguments[: len(failing)] == failing:
                    return SimpleNamespace(returncode=1, stdout="", stderr=text)
                return SimpleNamespace(returncode=0, stdout="{}", stderr="")

            monkeypatch.setattr(pulumi_cli, "run", pulumi)
            with pytest.raises(MessagingError) as raised:
                CliRunner().invoke(app, ["recover", "--dry-run", *words], catch_exceptions=False)
            return str(raised.value)

        monkeypatch.chdir(stack.folder)
        monkeypatch.setattr(context, "stack", lambda _: stack)
        monkeypatch.setattr(
            remains, "hosts_of", lambda _: nullcontext(SimpleNamespace(items=list, engines={}))
        )
        return refusal

    def test_a_lost_backend_is_named_with_another_one(self, refusal):
        assert "PULUMI_BACKEND_URL=file://" in refusal(("stack", "export"), "connection refused")

    def test_the_plan_has_the_faults_of_the_preview(self, refusal, store):
        save(store)

        assert "cluster.memory" in refusal(("preview",), "cluster.memory is too little")

    def test_with_a_wrong_passphrase_the_keys_of_the_state_are_not_tried(self, refusal, stack, monkeypatch):
        backup = {"backup": {"to": "s3://kafka/prod", "accessKey": "own"}, "backupSecret": {"secure": "v1:"}}
        stack.file.write_text(json.dumps({"config": {"environment": "dev", **backup}}))
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", "of-the-state")
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "of-the-state")
        monkeypatch.setattr(Store, "open", lambda *_: pytest.fail("the store is opened"))

        assert "PULUMI_CONFIG_PASSPHRASE" in refusal(("config",), "incorrect passphrase", "s3://kafka/prod")
