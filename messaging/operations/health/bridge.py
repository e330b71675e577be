"""Asks the bridge whether the messages of devices get in, and judges its answer."""

import json
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any

from messaging.errors import MessagingError
from messaging.kafka.findings import Finding
from messaging.operations.health.answers import Answers
from messaging.operations.health.backup import page
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.services import unknown
from messaging.stack import Stack
from messaging.stack.state import Item
from messaging.text import some

_BEHIND_SECONDS = 60


def ask(stack: Stack, container: Item) -> dict[str, Any]:
    """Returns the status of the bridge in a container."""
    try:
        return dict(json.loads(page(stack, container, "/status")))
    except ValueError:
        raise MessagingError("it serves no status") from None


def summary(status: Mapping[str, Any] | NoAnswer) -> str:
    """Returns a line for people."""
    if isinstance(status, NoAnswer):
        return "bridge: unknown"
    streams = f"fills {some(status['streams'])}" if status["streams"] else "no stream has `mqtt`"
    return f"bridge: {'' if status['connected'] else 'not '}connected to {status['broker']}; {streams}"


def plain(status: Mapping[str, Any] | NoAnswer) -> dict[str, Any]:
    """Returns the status for JSON."""
    return {"answers": False} if isinstance(status, NoAnswer) else {"answers": True, **status}


def judge(answers: Answers, at_fault: Collection[str]) -> Iterator[Finding]:
    """Yields the fault of the bridge, unless its container is known to be `at_fault`."""
    status, name = answers.bridge, answers.bridge_container
    finding = partial(Finding, subject="bridge")
    if status is None or name in at_fault:
        return
    if isinstance(status, NoAnswer):
        yield unknown("the bridge", status.reason)
    elif not status["connected"]:
        cause = f"the bridge takes no messages from devices: {status['problem'] or 'it is connecting'}"
        yield finding(kind="bridge-disconnected", cause=cause)
    elif status["problem"] or status["behindSeconds"] > _BEHIND_SECONDS:
        behind = f"the bridge has been behind for {status['behindSeconds']} s"
        yield finding(kind="bridge-behind", cause=": ".join(filter(None, (behind, status["problem"]))))
