"""Decides from a refreshing preview and the platform's diagnosis whether a stack has drifted. Pure."""

import enum
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from messaging.conventions import service_table
from messaging.report import by_hand, retention
from messaging.report.changes import Change
from messaging.report.preview import Preview

_NO_DRIFT = {
    "partitions",
    "device-certificate",
    "few-replicas",
    "low-min-isr",
    "no-spare-replica",
    "quorum",
    "behind",
    "moving",
    "restore-unfinished",
    "upgrade",
    "disk",
    "certificate",
    "monitoring",
    "backend",
    "starting",
    "clock",
    "dns-name",
    "stray",
    "damaged-batch",
    "damaged-index",
    "group-beyond-end",
    "group-expired",
}
"""Kinds of findings that a platform can have while it is exactly as declared."""


@dataclass(frozen=True, kw_only=True)
class HealthFinding:
    """A finding, as `messaging health -o json` gives it."""

    kind: str
    subject: str
    status: str
    cause: str
    cure: str = ""
    advice: str = ""
    change: Mapping[str, str | None] | None = None

    @classmethod
    def of_json(cls, members: Mapping[str, Any]) -> Self:
        """Read a finding."""
        texts = {
            name: str(members[name]) for name in ("kind", "subject", "status", "cause", "cure", "advice")
        }
        return cls(**texts, change=members.get("change"))

    @property
    def is_drift(self) -> bool:
        """Whether it shows for certain that the platform is not as declared."""
        if self.kind in _NO_DRIFT or service_table.is_status_finding(self.kind):
            return False
        return self.status in {"degraded", "critical"}


class DriftOutcome(enum.StrEnum):
    """The result of the comparison, as the report's headline."""

    DRIFTED = "⚠️ drifted"
    FAILED = "❌ failed"
    UNKNOWN = "❌ unknown"
    AGREES = "✅ no drift"


def outcome(preview: Preview, changes: Sequence[Change], faults: Sequence[HealthFinding]) -> DriftOutcome:
    """Return the result. A broker that hangs may fail the preview, and is drift all the same."""
    if any(fault.is_drift for fault in faults):
        return DriftOutcome.DRIFTED
    # The preview refuses to revert a retention that somebody has raised by hand.
    is_raised = preview.drift and any(retention.LESS in error.text for error in preview.errors)
    if preview.failed and not is_raised:
        return DriftOutcome.FAILED
    if preview.drift or changes or by_hand.settings(preview.messages):
        return DriftOutcome.DRIFTED
    return DriftOutcome.UNKNOWN if any(fault.status == "unknown" for fault in faults) else DriftOutcome.AGREES
