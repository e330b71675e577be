"""`messaging logs --follow`, which waits for as long as a container runs."""

import signal
import threading
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging.cli import containers, context
from messaging.cli.main import app
from messaging.errors import CommandError
from messaging.stack.containers import StackContainers
from tests.support import signals
from tests.support.harness import wait_for


def test_following_ends_at_a_ctrl_c_that_reaches_another_thread(monkeypatch):
    command_ended = threading.Event()
    container_ended = threading.Event()

    def lines():
        wait_for(lambda: signals.main_thread_is_in("until", "_wait_for_tstate_lock", "join"), "the wait")
        signal.pthread_kill(threading.get_ident(), signal.SIGINT)
        command_ended.wait(30)
        container_ended.set()
        yield from ()

    stack = SimpleNamespace(logs=lambda *_, **__: {"kafka-1": lines()})
    monkeypatch.setattr(context, "stack", lambda _: None)
    monkeypatch.setattr(containers, "_reachable", lambda _: nullcontext(stack))

    result = CliRunner().invoke(app, ["logs", "--follow"])

    assert (result.exit_code, container_ended.is_set()) == (130, False)
    command_ended.set()


def test_logs_of_a_stack_without_containers_are_an_error():
    nothing = SimpleNamespace(items=list, stack="dev")

    with pytest.raises(CommandError, match="no Kafka node"):
        StackContainers.logs(nothing, (), since=0, follow=False)
