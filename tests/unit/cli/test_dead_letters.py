"""What `messaging dlq` says about ranges of offsets, and about dead letters that are done."""

import json
from contextlib import nullcontext
from unittest.mock import MagicMock

import pytest
from typer.testing import CliRunner

from messaging.admin import ledger, lookup
from messaging.admin.model import Record, Watermarks
from messaging.cli import context, dead_letters, output
from messaging.errors import CommandError
from messaging.messages import consume
from messaging.messages.replay import queues, replay

QUEUE = "orders.dlq"
PARTITION = (QUEUE, 0)
VERBS = ["show", "replay", "dismiss"]


@pytest.fixture
def dlq(monkeypatch):
    """Runs a command on a queue with ten dead letters, of which that at offset 4 is done."""
    queue = MagicMock(partition_ids=[PARTITION], partitions=[0])
    queue.name = QUEUE
    done = ledger.Ledger(0)
    for offset in range(10):
        done.mark(offset, done=offset == 4)

    def scan(_client, begin, end, **_):
        offsets = range(begin[PARTITION], end[PARTITION])
        return (Record(topic=QUEUE, partition=0, offset=offset, value=b"x") for offset in offsets)

    connection = MagicMock()
    connection.__iter__.return_value = [connection.platform, connection.cluster]
    connection.cluster.stable_ends.return_value = {PARTITION: 10}
    monkeypatch.setattr(context, "connect", lambda _: connection)
    monkeypatch.setattr(dead_letters, "decoder", lambda _: nullcontext())
    monkeypatch.setattr(queues, "find", lambda *_: [queue])
    monkeypatch.setattr(lookup, "topic", lambda *_: queue)
    monkeypatch.setattr(lookup, "partitions", lambda *_: [PARTITION])
    monkeypatch.setattr(lookup, "watermarks", lambda *_: {PARTITION: Watermarks(low=0, high=10)})
    monkeypatch.setattr(ledger, "read", lambda *_, **__: ledger.QueueLedger("id", {PARTITION: done}))
    monkeypatch.setattr(consume, "scan", scan)
    monkeypatch.setattr(replay, "scan", scan)
    monkeypatch.setattr(queues, "scan", scan)
    monkeypatch.setattr(queues, "readers", lambda *_, **__: queues.Readers())
    monkeypatch.setattr(replay, "settings_of", MagicMock())

    def run(verb, offset, form=output.Form.TABLE, filters=()):
        monkeypatch.setattr(output.options, "output", form)
        words = [verb, "orders", "--offset", offset, *filters]
        return CliRunner().invoke(dead_letters.app, words, catch_exceptions=False)

    return run


def marks(dlq):
    return [json.loads(line)["done"] for line in dlq("show", "3:6", output.Form.JSON).stdout.splitlines()]


def test_show_marks_dead_letters_that_are_done(dlq):
    assert marks(dlq) == [False, True, False]
    assert "dismissed" in dlq("show", "4:5").stdout
    assert "dismissed" not in dlq("show", "5:6").stdout


def test_show_goes_on_if_the_ledger_is_unreadable(dlq, monkeypatch):
    monkeypatch.setattr(ledger, "read", MagicMock(side_effect=ledger.ReplayError("denied")))

    assert marks(dlq) == [None, None, None]


def test_replay_says_that_a_chosen_dead_letter_is_done(dlq):
    assert "dismissed" in dlq("replay", "4:5").stderr
    assert "dismissed" not in dlq("replay", "5:6").stderr


def test_the_plan_of_dismiss_lists_the_offsets(dlq):
    rows = json.loads(dlq("dismiss", "3", output.Form.JSON).stdout)

    assert [row["offsets"] for row in rows] == ["partition 0: 3, 5-9", ""]


@pytest.mark.parametrize("verb", VERBS)
@pytest.mark.parametrize("offset", ["5:2", "-2:-5", "@-1h:@-2h"])
def test_a_backward_range_is_refused(dlq, verb, offset):
    with pytest.raises(CommandError, match="--offset"):
        dlq(verb, offset)


def test_an_empty_range_is_named(dlq):
    assert "500:501" in dlq("show", "500:501").stderr
    assert "5:6" not in dlq("show", "5:6").stderr


@pytest.mark.parametrize("verb", ["replay", "dismiss"])
@pytest.mark.parametrize(("offset", "filters"), [("500:501", ()), ("", ("--where", "timeout"))])
def test_a_filter_that_matches_no_dead_letter_is_an_error(dlq, verb, offset, filters):
    with pytest.raises(CommandError, match="none of the 9 dead letters"):
        dlq(verb, offset, filters=filters)
