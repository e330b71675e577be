"""How much of its timeout `messaging health` leaves to the platform."""

import re
import threading
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging.cli import health
from messaging.cli.main import app
from messaging.cluster.findings import Severity
from messaging.operations.health.answers import Answers
from messaging.operations.health.diagnosis import judge
from messaging.operations.health.questions import DiagnosisDeadline, NoAnswer


@pytest.mark.usefixtures("pulumi")
@pytest.mark.parametrize(("start_seconds", "left", "is_busy"), [(1, 7, False), (6, 4, True)])
def test_health_after_a_slow_start_keeps_its_deadline_and_names_the_busy_machine(
    monkeypatch, start_seconds, left, is_busy
):
    budgets = []

    def diagnose(*_, seconds):
        budgets.append(seconds)
        return SimpleNamespace(status=Severity.UNKNOWN, findings=(), summary=list, plain=dict)

    clocks = SimpleNamespace(process_time=lambda: 1, monotonic=lambda: 100 + start_seconds)
    monkeypatch.setattr(health, "STARTED", 100)
    monkeypatch.setattr(health, "time", clocks)
    monkeypatch.setattr(health, "diagnose", diagnose)

    run = CliRunner().invoke(app, ["health", "--timeout", "8"], catch_exceptions=False)

    assert budgets == [left]
    assert ("too busy" in run.stderr) == is_busy


@pytest.mark.usefixtures("pulumi")
@pytest.mark.parametrize(
    "late",
    [
        {"unknown": {"the ACLs": "late", "the quotas": "late"}},
        {"subjects": NoAnswer("late")},
        {"unknown": {"the ACLs": "late"}, "hosts": {"b": NoAnswer("late")}},
    ],
)
def test_health_advises_a_longer_timeout_once_and_that_timeout_is_enough(monkeypatch, late):
    def diagnose(stack, *_, seconds):
        return judge(Answers(stack=stack.name, seconds=seconds, **(late if seconds < 12 else {})))

    monkeypatch.setattr(health, "diagnose", diagnose)

    first = CliRunner().invoke(app, ["health"], catch_exceptions=False)
    (advice,) = re.findall(r"`messaging (health [^`]*)`", first.output)
    second = CliRunner().invoke(app, advice.split(), catch_exceptions=False)

    assert (first.exit_code, second.exit_code) == (3, 0)
    assert "--timeout" not in second.output


def test_a_wait_of_less_than_a_second_is_reported_as_one_second():
    ended = threading.Event()

    answer = DiagnosisDeadline(0.01).ask(ended.wait).answer()
    ended.set()

    assert re.findall(r"\d+", answer.reason) == ["1"]
