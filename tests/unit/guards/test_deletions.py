"""Commands delete messages and offsets only with consent, and leave those of running consumers alone."""

from unittest.mock import Mock

import pytest
from typer.testing import CliRunner

from messaging.cli import context
from messaging.cli.main import app
from messaging.errors import MessagingError
from messaging.kafka.model import Group, Member
from messaging.operations import topic_settings
from messaging.stack.connection import ClusterAccess, ClusterConnection

ORDERS = ("orders", 0)
LIMITS = {"retention.ms": "604800000", "message.timestamp.before.max.ms": "1"}
DELETIONS = [
    "topic delete orders",
    "topic trim orders --before end",
    "group delete billing",
    "group delete billing -t orders",
]


@pytest.fixture
def run(kafka, monkeypatch):
    """Runs a command without a terminal. Fails the test if it changes the cluster."""
    kafka.produce("orders", b"first")
    kafka.commit("billing", {ORDERS: 0})
    admin = Mock()
    access = ClusterAccess(name="the cluster", brokers="kafka-1:9092")
    monkeypatch.setattr(ClusterConnection, "admin_client", lambda _: admin)
    monkeypatch.setattr(context, "connect", lambda _: ClusterConnection(access, kafka))
    monkeypatch.setattr(topic_settings, "first_answer", lambda *_: ({}, LIMITS))
    yield lambda line: CliRunner().invoke(app, line.split(), catch_exceptions=False)
    assert (admin.mock_calls, kafka.settings["orders"], kafka.offsets) == ([], {}, {"billing": {ORDERS: 0}})


@pytest.mark.parametrize(
    "line", [*DELETIONS, "topic config orders --set retention.ms=1", "topic alter orders -c retention.ms=1"]
)
def test_a_deletion_without_consent_is_refused(run, line):
    with pytest.raises(MessagingError, match="--yes"):
        run(line)


@pytest.mark.parametrize("line", [*DELETIONS, "group reset-offsets billing --to end --execute"])
def test_a_dry_run_deletes_nothing(run, line):
    assert run(f"{line} --dry-run --yes").exit_code == 0


@pytest.mark.parametrize(
    "line", ["group reset-offsets billing --to end --execute", "group delete billing -t orders --yes"]
)
def test_the_offsets_of_a_running_consumer_stay(run, kafka, line):
    member = Member(id="1", client_id="reader", host="", assigned=(ORDERS,))
    kafka.found_groups = [Group(id="billing", state="stable", members=(member,))]

    with pytest.raises(MessagingError, match="stop them first"):
        run(line)


@pytest.mark.parametrize("consent", ["--dry-run", "--yes"])
@pytest.mark.parametrize("line", ["group delete billing", "group delete billing -t orders"])
@pytest.mark.parametrize(("kind", "state"), [("streams", "stable"), ("consumer", "preparing rebalance")])
def test_a_dry_run_refuses_a_running_group_whose_assignments_are_unknown(
    run, kafka, consent, line, kind, state
):
    kafka.found_groups = [Group(id="billing", state=state, kind=kind)]

    with pytest.raises(MessagingError, match="stop them first"):
        run(f"{line} {consent}")


@pytest.mark.parametrize(
    ("line", "named"),
    [("topic config orders --unset retention.m", "retention.ms"), ("topic create a.b a_b", "a_b")],
)
def test_a_dry_run_does_not_promise_what_kafka_would_ignore_or_refuse(run, line, named):
    with pytest.raises(MessagingError, match=named):
        run(f"{line} --dry-run")


def test_a_backup_of_a_cluster_without_topics_is_refused(run, kafka, tmp_path):
    kafka.topics.clear()

    with pytest.raises(MessagingError, match="no topics"):
        run(f"backup create {tmp_path / 'empty.backup'} --dry-run")


def test_offsets_are_not_copied_to_a_running_group(run, kafka):
    member = Member(id="1", client_id="reader", host="", assigned=(ORDERS,))
    kafka.found_groups = [
        Group(id="billing", state="empty"),
        Group(id="new", state="stable", members=(member,)),
    ]

    with pytest.raises(MessagingError, match="stop them first"):
        run("group reset-offsets new --to-group billing --execute")


def test_a_copy_of_offsets_is_only_planned_without_execute(run):
    plan = run("group reset-offsets new --to-group billing").stdout

    assert plan.splitlines()[1].split() == ["orders", "0", "-", "0"]
