"""What `messaging repair` says about the faults that it leaves."""

from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest
from typer.testing import CliRunner

from messaging.cli import context, repair
from messaging.cluster.findings import Finding, Severity
from messaging.conventions.tokens import TOPIC
from messaging.errors import CommandError
from messaging.kafka.model import View
from messaging.operations.repair import plan, run

EMPTY = View(cluster_id="c", brokers=(), partitions=())
MISSING = Finding(kind="missing", subject="topics", cause="missing (orders)", cure="repair --accept-loss")
START = plan.Start({"kafka-3": "exited"}, wait=True)


def run_repair(monkeypatch, view, findings, steps, options=()):
    stack = MagicMock(resources=[{"type": TOPIC, "inputs": {"name": "orders"}}])
    with stack.containers() as containers:
        containers.silent = {}
        containers.nodes().look.return_value = (None, EMPTY)
    monkeypatch.setattr(context, "stack", lambda _: stack)
    monkeypatch.setattr(repair, "diagnose", lambda _: SimpleNamespace(view=view, findings=findings))
    monkeypatch.setattr(repair, "Holds", lambda *_: Mock(finish=str))
    monkeypatch.setattr(plan, "cures", lambda _: [])
    monkeypatch.setattr(run, "prepare", lambda *_, **__: steps)
    return CliRunner().invoke(repair.app, options, catch_exceptions=False)


@pytest.mark.parametrize("options", [[], ["--accept-loss"]])
@pytest.mark.parametrize(("view", "findings"), [(EMPTY, [MISSING]), (None, [])], ids=["one down", "all down"])
def test_repair_that_starts_a_broker_names_a_topic_that_stays_missing(monkeypatch, view, findings, options):
    said = run_repair(monkeypatch, view, findings, [START], options).stderr

    assert ("not repaired: missing" in said and "(orders)" in said) == (not options)


@pytest.mark.parametrize(
    ("kind", "status"), [("no-broker", Severity.CRITICAL), ("unknown", Severity.UNKNOWN)]
)
def test_repair_fails_if_it_finds_nothing_because_parts_do_not_answer(monkeypatch, kind, status):
    silence = Finding(kind=kind, subject="Kafka", status=status, cause="no answer")

    with pytest.raises(CommandError, match="no answer"):
        run_repair(monkeypatch, None, [silence], [])
    assert run_repair(monkeypatch, None, [silence], [START]).exit_code == 0


def test_repair_succeeds_if_it_has_seen_all_and_a_finding_is_not_its_job(monkeypatch):
    assert run_repair(monkeypatch, EMPTY, [Finding(kind="disk", subject="a", cause="low")], []).exit_code == 0


@pytest.mark.parametrize(("options", "word"), [([], "done: start"), (["--dry-run"], "would start")])
def test_repair_says_whether_its_steps_are_done(monkeypatch, options, word):
    assert run_repair(monkeypatch, EMPTY, [], [START], options).stdout.startswith(word)
