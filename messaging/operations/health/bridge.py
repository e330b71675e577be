"""Asks the MQTT bridge whether messages from devices reach Kafka, and judges its answer."""

import json
import time
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any

from messaging.admin import formats
from messaging.cluster.findings import Finding, Severity
from messaging.errors import MessagingError
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_pages import page
from messaging.operations.health.services import unknown
from messaging.stack import Stack
from messaging.stack.state import DockerObject
from messaging.streams import mqtt_losses
from messaging.texts.text import counted, short_list

_BEHIND_SECONDS = 60
_SLOW_SECONDS = 10
"""A shorter wait without an error is no fault: a change of leaders takes a few seconds."""
_LOSS_SECONDS = 3600
"""How long a possible loss counts as a fault. The alert uses the same time."""
_LOSS_HINT_SECONDS = 7 * 24 * 3600
_UNROUTED_SECONDS = 24 * 3600
_finding = partial(Finding, subject="bridge")


def ask(stack: Stack, container: DockerObject) -> dict[str, Any]:
    """Returns the status of the bridge in a container."""
    try:
        return dict(json.loads(page(stack, container, "/status")))
    except ValueError:
        raise MessagingError("it serves no status") from None


def summary(status: Mapping[str, Any] | NoAnswer) -> str:
    """Returns the bridge's line of the health summary."""
    if isinstance(status, NoAnswer):
        return "bridge: unknown"
    streams = f"fills {short_list(status['streams'])}" if status["streams"] else "no stream has `mqtt`"
    line = f"bridge: {'' if status['connected'] else 'not '}connected to {status['broker']}; {streams}"
    unrouted = [repr(topic["topic"]) for topic in _lately_unrouted(status)]
    return f"{line}; no stream takes {short_list(unrouted)}" if unrouted else line


def plain(status: Mapping[str, Any] | NoAnswer) -> dict[str, Any]:
    """Returns the status for JSON."""
    return {"answers": False} if isinstance(status, NoAnswer) else {"answers": True, **status}


def judge(
    status: Mapping[str, Any] | NoAnswer, name: str, answers: Answers, at_fault: Collection[str]
) -> Iterator[Finding]:
    """Yields the faults of the bridge, unless its container is known to be `at_fault`."""
    if name in at_fault:
        return
    if isinstance(status, NoAnswer):
        yield unknown("the bridge", status.reason)
        return
    if held := status.get("held"):
        reasons = "; ".join(dict.fromkeys(held.values()))
        advice = (
            "Finish the restore; the MQTT broker keeps the messages meanwhile. "
            f"To go on without it, run `{answers.command('resume')}`"
        )
        cause = f"the bridge writes nothing to {short_list(list(held))}: {reasons}"
        yield _finding(kind="bridge-held", cause=cause, advice=advice)
    if not status["connected"]:
        cause = f"the bridge takes no messages from devices: {status['problem'] or 'it is connecting'}"
        yield _finding(kind="bridge-disconnected", cause=cause)
    elif _is_behind(status):
        behind = f"the bridge has been behind for {status['behindSeconds']} s"
        yield _finding(kind="bridge-behind", cause=": ".join(filter(None, (behind, status["problem"]))))
    yield from _possible_losses(status)
    if typos := [topic for topic in _lately_unrouted(status) if topic["resembles"]]:
        yield _likely_typo(typos[0], len(typos) - 1)


def _lately_unrouted(status: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    now = time.time()
    return [topic for topic in status.get("unrouted", ()) if now - topic["at"] / 1000 < _UNROUTED_SECONDS]


def _likely_typo(unrouted: Mapping[str, Any], others: int) -> Finding:
    """Only a hint: the topic may be meant for somebody else."""
    when = formats.ago(unrouted["at"], time.time()) or "just now"
    more = f", and on {counted(others, 'other topic')} like a pattern" if others else ""
    return _finding(
        kind="bridge-unrouted",
        status=Severity.HEALTHY,
        cause=f"the bridge drops messages on {unrouted['topic']!r}, which nearly matches the pattern "
        f"{unrouted['resembles']} ({when}){more}",
        advice="If that is a typo, correct the device's topic or the stream's `mqtt.topic`",
    )


def _is_behind(status: Mapping[str, Any]) -> bool:
    waits = status.get("waiting", ())
    if any(wait["reason"] for wait in waits):
        return True
    if status.get("held"):
        return bool(status["blockedBy"])
    is_slow = any(wait["seconds"] > _SLOW_SECONDS for wait in waits) if waits else status["problem"]
    return bool(is_slow or status["behindSeconds"] > _BEHIND_SECONDS)


def _possible_losses(status: Mapping[str, Any]) -> Iterator[Finding]:
    session = status.get("sessionSeconds")
    if session and (granted := session["granted"]) < session["asked"]:
        cause = f"the MQTT broker deletes the bridge's queue once the bridge has been away for {granted} s"
        accept = f", or accept it with messaging:mqtt.sessionExpiry: {granted}s" if granted else ""
        advice = f"Raise the broker's limit for the session expiry{accept}"
        yield _finding(kind="bridge-short-session", cause=cause, advice=advice)
    now = time.time()
    for loss in status.get("losses", ()):
        if (age := now - loss["at"] / 1000) < _LOSS_HINT_SECONDS:
            noticed = formats.ago(loss["at"], now) or "just now"
            event = mqtt_losses.CAUSES.get(loss["cause"], loss["cause"])
            yield _finding(
                kind="bridge-possible-loss",
                cause=f"messages of devices may be lost: {event} (noticed {noticed})",
                status=Severity.DEGRADED if age < _LOSS_SECONDS else Severity.HEALTHY,
                advice="Only the devices can send them again: "
                "see docs/runbooks/devices.md#messages-of-devices-may-be-lost",
            )
