"""Which cluster a command reads."""

import socket
from types import SimpleNamespace

import pytest

from messaging.errors import CommandError
from messaging.stack import connection, project


@pytest.fixture
def listener(monkeypatch):
    """A port of this test, at which the only broker of the stack is said to be; nothing listens there yet."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        stack = SimpleNamespace(
            brokers=address, operators="", login=None, is_foreign=False, is_existing=False
        )
        monkeypatch.setattr(project, "platform_of", lambda _: stack)
        yield taken


def test_where_nothing_listens_a_command_says_at_once_how_to_start_the_platform(listener):
    with pytest.raises(CommandError, match="messaging start"):
        connection.connect()


def test_a_broker_that_is_still_starting_is_waited_for(listener):
    listener.listen()

    _, reader = connection.connect()

    assert reader.client["bootstrap.servers"] == f"127.0.0.1:{listener.getsockname()[1]}"
