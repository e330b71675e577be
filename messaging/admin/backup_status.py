"""Reads what the backup service reports about itself, for `health` and the web page."""

import json
from dataclasses import dataclass
from typing import Self

from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.security.http import session

PORT, PATH = 8080, "/status"
"""Where the service answers, inside its Docker network."""
OLD_SITE_RUNBOOK = "docs/runbooks/disks.md#the-old-site-is-back"


@dataclass(frozen=True, kw_only=True, slots=True)
class BackupStatus:
    """The state of a continuous backup. Times are milliseconds since 1970; None before the first point."""

    store: str = ""
    point: int | None = None
    point_at: int | None = None
    complete_at: int | None = None
    """The time up to which all partitions are saved."""
    is_behind: bool = False
    unsaved: tuple[str, ...] = ()
    """Partitions that no point has in full."""
    restoring: tuple[str, ...] = ()
    """Topics whose restore had not ended at the newest point."""
    schemas_at: int | None = None
    has_secrets: bool = False
    """Whether the newest point has a copy of the state's secrets."""
    gaps: tuple[str, ...] = ()
    """The gaps that were noticed in the last 24 hours."""
    damage: tuple[str, ...] = ()
    damaged_batches: tuple[str, ...] = ()
    """A sentence for each partition that is saved only up to a batch that is damaged in Kafka."""
    retired: str = ""
    """Describes the recovery that has replaced this platform."""
    error: str = ""
    """Why the last round failed, or left something out."""

    @classmethod
    def of_json(cls, text: str) -> Self:
        """Read the answer of the service, or raise a ReadError."""
        try:
            members = json.loads(text)
            return cls(
                store=members["store"],
                point=members["point"],
                point_at=members["pointAt"],
                complete_at=members["completeAt"],
                is_behind=members["behind"],
                unsaved=tuple(members.get("unsaved", ())),
                restoring=tuple(members.get("restoring", ())),
                schemas_at=members.get("schemasAt"),
                has_secrets=members.get("hasSecrets", False),
                gaps=tuple(members["gaps"]),
                damage=tuple(members["damage"]),
                damaged_batches=tuple(members.get("damagedBatches", ())),
                retired=members.get("retired") or "",
                error=members["error"] or "",
            )
        except (ValueError, KeyError, TypeError):
            raise ReadError("the backup service does not answer with its status") from None


def from_service(address: str, deadline: Deadline, user: tuple[str, str] | None = None) -> BackupStatus:
    """Ask the service at an address such as ``http://kafka-backup:8080``."""
    try:
        with session(None) as client:
            answer = client.get(f"{address.rstrip('/')}{PATH}", auth=user, timeout=deadline.left() or 0.001)
    except OSError:
        raise ReadError(f"the backup service at {address} does not answer") from None
    return BackupStatus.of_json(answer.text)


def from_prometheus(prometheus: Prometheus, deadline: Deadline) -> BackupStatus:
    """Read the status from metrics, for a console on another host. Metrics do not describe the faults."""
    series = prometheus.now('{__name__=~"messaging_backup_.+"}', deadline)
    if not series:
        raise ReadError("Prometheus gets no metrics from the backup service")
    values = {
        entry["metric"]["__name__"].removeprefix("messaging_backup_"): float(entry["value"][1])
        for entry in series
    }
    now = float(series[0]["value"][0])
    complete = values["complete_timestamp_seconds"]
    return BackupStatus(
        point_at=int(values["last_point_timestamp_seconds"] * 1000) or None,
        complete_at=int(complete * 1000) or None,
        is_behind=bool(complete) and now - complete > values["behind_limit_seconds"],
        gaps=("`messaging backup status` lists the missing offsets",) if values["gaps"] else (),
        retired="`messaging backup status` names the recovery" if values.get("retired") else "",
        damage=("`messaging backup verify` lists the faults",) if values["damaged"] else (),
    )
