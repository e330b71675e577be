"""Commands that read groups while Kafka still lists a broker that has died."""

from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging import waiting
from messaging.admin.timed_reads import ReadError
from messaging.cli import context
from messaging.cli.main import app
from messaging.errors import MessagingError
from messaging.kafka.model import Group
from tests.fakes.clock import Clock
from tests.fakes.kafka_reader import FakeKafka

SESSION_SECONDS = 9


class LosingKafka(FakeKafka):
    """Broker 2 is dead. Until its session expires, the read with the name `failing` needs it."""

    def __init__(self, clock):
        super().__init__(found_groups=[Group(id="billing", state="empty")])
        self.clock = clock
        self.expires_at = clock.now + SESSION_SECONDS
        self.failing = ""
        self.offsets["billing"] = {("orders", 0): 0}
        self.add_record("orders", b"first")

    def metadata(self, deadline, *, fresh=False):
        ids = (1, 2) if self.clock.now < self.expires_at else (1,)
        self.brokers = tuple(SimpleNamespace(id=number) for number in ids)
        return super().metadata(deadline)

    def addresses(self, _deadline):
        return []

    def ask_brokers(self, *_, **__):
        return {1: None}

    def groups(self, deadline):
        if self._fails("groups"):
            raise ReadError("broker 2 refuses connections")
        return super().groups(deadline)

    def describe(self, groups, deadline):
        return ([], ["broker 2 hangs"]) if self._fails("members") else super().describe(groups, deadline)

    def committed(self, groups, deadline):
        return {} if self._fails("offsets") else super().committed(groups, deadline)

    def watermarks(self, places, deadline):
        return {} if self._fails("ends") else super().watermarks(places, deadline)

    def _fails(self, read):
        return read == self.failing and self.clock.now < self.expires_at


@pytest.fixture
def kafka(monkeypatch):
    kafka = LosingKafka(Clock())
    monkeypatch.setattr(waiting, "time", kafka.clock)
    monkeypatch.setattr(context, "connect", lambda _: (None, kafka))
    return kafka


def run(line):
    return CliRunner().invoke(app, line.split(), catch_exceptions=False)


@pytest.mark.parametrize("failing", ["groups", "members", "offsets", "ends"])
@pytest.mark.parametrize("line", ["group list", "group describe billing", "topic describe"])
def test_a_command_gives_its_whole_answer_once_other_brokers_have_taken_over(kafka, line, failing):
    whole = run(line).stdout
    kafka.failing = failing

    done = run(line)

    assert (done.exit_code, done.stdout) == (0, whole)
    assert "broker 2 does not answer" in done.stderr


def test_a_command_fails_if_no_broker_takes_over(kafka):
    kafka.failing = "groups"
    kafka.expires_at = float("inf")

    with pytest.raises(MessagingError, match="broker 2 refuses"):
        run("group list")


def test_a_command_does_not_wait_if_all_brokers_answer(kafka):
    kafka.expires_at = began = kafka.clock.now
    kafka.describe = lambda *_: ([], ["no right on the group"])

    with pytest.raises(MessagingError, match="no right"):
        run("group list")
    assert kafka.clock.now == began
