"""What a diagnosis finds. `health`, `doctor`, `repair`, the drift report and the gates all present these."""

import enum
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from messaging.texts.phrases import join_phrases

_COMMAND = re.compile(r"`((?:messaging|pulumi) [^`]+)`")


class Severity(enum.IntEnum):
    """The severity of a finding."""

    HEALTHY = 0
    """The platform works; the finding is only a hint."""
    UNKNOWN = 1
    """A request got no answer in time."""
    DEGRADED = 2
    """Everything is available, but with reduced redundancy or durability."""
    CRITICAL = 3
    """Something is unavailable."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ManualChange:
    """A value that was changed by hand."""

    name: str
    declared: str | None
    """None if the stack sets no value."""
    actual: str | None


@dataclass(frozen=True, kw_only=True, slots=True)
class Finding:
    """One fault: its subject, its cause and its remedy."""

    kind: str
    """A word for programs, such as ``paused``; the manual lists them."""
    subject: str
    """The container, host or registry subject at fault, or a part of the platform."""
    cause: str
    """A sentence without a full stop that names the subject."""
    status: Severity = Severity.DEGRADED
    cure: str = ""
    """A command that fixes the fault and can be run unchanged; empty if there is none."""
    advice: str = ""
    """What else to do or to know: a sentence without a full stop."""
    change: ManualChange | None = None

    @property
    def remedy(self) -> str:
        """The advice and the cure, for people."""
        return join_phrases(". ", filter(None, (self.advice, self.cure and f"Run `{self.cure}`")))

    @property
    def text(self) -> str:
        """The cause and the remedy, for people."""
        return join_phrases(". ", filter(None, (self.cause, self.remedy)))

    def plain(self) -> dict[str, Any]:
        """Returns the finding for JSON."""
        change = self.change
        return {
            "kind": self.kind,
            "subject": self.subject,
            "status": self.status.name.lower(),
            "cause": self.cause,
            "cure": self.cure,
            "advice": self.advice,
            "change": change and {"name": change.name, "declared": change.declared, "actual": change.actual},
        }


def worst(findings: Iterable[Finding]) -> Severity:
    """Returns the gravest status."""
    return max((finding.status for finding in findings), default=Severity.HEALTHY)


def command(words: str, stack: str, platform: str = "") -> str:
    """Returns a command of `messaging` for a stack, and for one of its platforms."""
    return f"messaging {words} --stack {stack}{platform and f' --platform {platform}'}"


def with_stack(message: str, stack: str, platform: str = "") -> str:
    """Add ``--stack`` to `pulumi` and `messaging` commands in backticks, and ``--platform`` to ours.

    This works on finished messages, because many come from code that does not know the stack. Names of
    topics, hosts and containers cannot contain backticks; a user's own sentence can.
    """

    def complete(match: re.Match[str]) -> str:
        command, dashes, passed_on = match[1].partition(" -- ")
        if "--stack" not in command:
            command += f" --stack {shlex.quote(stack)}"
        if platform and command.startswith("messaging ") and "--platform" not in command:
            command += f" --platform {shlex.quote(platform)}"
        return f"`{command}{dashes}{passed_on}`"

    return _COMMAND.sub(complete, message) if stack else message
