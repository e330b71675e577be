"""Which requests are sent again after a kept connection fails."""

from contextlib import closing

import pytest

from messaging.kafka import connections
from messaging.kafka.connections import Connections
from messaging.kafka.protocol import Address, ClosedError, SlowError

BROKER = Address(host="broker", port=1)


@pytest.fixture
def answers(monkeypatch):
    """What the broker answers in turn, on any connection. An answer comes with its connection."""
    waiting = []

    class Connection:
        is_closed = False

        def __init__(self, *_):
            pass

        def ask(self, *_):
            if isinstance(answer := waiting.pop(0), Exception):
                raise answer
            return self

        def close(self):
            self.is_closed = True

    monkeypatch.setattr(connections, "NodeConnection", Connection)
    return waiting


@pytest.fixture
def ask():
    with closing(Connections(1, retries=lambda error: isinstance(error, ClosedError))) as pool:
        yield lambda: pool.node(BROKER).ask(None, None)


def test_a_connection_is_kept_until_the_broker_closes_it(answers, ask):
    answers += ["first", "second", ClosedError("idle"), "third"]
    first = ask()

    assert ask() is first
    assert ask() is not first
    assert first.is_closed


def test_a_request_is_not_repeated_after_an_error_that_the_caller_excludes(answers, ask):
    answers += ["first", SlowError("hangs"), "unused"]
    first = ask()

    with pytest.raises(SlowError):
        ask()
    assert first.is_closed
    assert answers == ["unused"]


def test_a_request_on_a_new_connection_is_not_repeated(answers, ask):
    answers += [ClosedError("starts"), "unused"]

    with pytest.raises(ClosedError):
        ask()
