"""The pages of the backup service: ``/status``, ``/metrics`` and ``/health``."""

import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from messaging.backup.store import Damage, Notes, Point, restores
from messaging.backup.store.layout import SECRETS
from messaging.services.http_server import Pages, health_response, json_response, metrics_response

GAP_SECONDS = 24 * 3600
"""How long a gap is reported here: it cannot be repaired, so its alert must end by itself."""
_LISTED = 20


def _now() -> int:
    return int(time.time() * 1000)


def _complete_at(point: Point) -> int:
    return min((span.complete_at for span in point.spans), default=point.time)


@dataclass(kw_only=True, eq=False)
class BackupState(Collector):
    """The backup's progress and faults. Members are replaced, not mutated, so other threads may read them."""

    store: str
    limit: float
    """The age in seconds from which the backup is behind."""
    has_registry: bool
    started_at: int = field(default_factory=_now)
    point: Point | None = None
    problems: list[str] = field(default_factory=list)
    upkeep_problems: list[str] = field(default_factory=list)
    damage: list[Damage] | None = None
    """None until the store was verified."""
    losses: list[Damage] = field(default_factory=list)
    retired: str = ""
    """Describes the recovery that has replaced this platform."""
    records: int = 0
    bytes: int = 0
    seconds: float = 0.0

    def status(self) -> dict[str, Any]:
        """Return the content of ``/status``. Times are in ms since 1970."""
        point = self.point or Point(0, 0)
        now = _now()
        complete_at = _complete_at(point) or None
        is_behind = now - (point.saved_at or self.started_at) > self.limit * 1000
        errors = [*self.problems, *self.upkeep_problems]
        if is_behind and point.spans and now - point.time <= self.limit * 1000 and not self.problems:
            oldest = min(point.spans, key=lambda span: span.complete_at)
            errors.insert(
                0,
                f"the backup of {oldest.topic}-{oldest.partition} stops at offset {oldest.end}, where a "
                "transaction is still open: end its producer, or abort it with kafka-transactions.sh, "
                "which `messaging tool` runs on a stack's own brokers",
            )
        return {
            "store": self.store,
            "point": point.number or None,
            "pointAt": point.time or None,
            "completeAt": complete_at,
            "schemasAt": point.schemas_at or None,
            "unsaved": [f"{span.topic}-{span.partition}" for span in point.spans if not span.complete_at][
                :_LISTED
            ],
            "restoring": restores.lacking(point, restores.listed_in(point))[:_LISTED],
            "hasSecrets": SECRETS in point.documents,
            "startedAt": self.started_at,
            "behindSeconds": self.limit,
            "behind": is_behind,
            "gaps": self._gaps(point)[-_LISTED:],
            "damage": self._damage(point)[:_LISTED],
            "damagedBatches": point.notes.get(Notes.DAMAGED_BATCHES, [])[:_LISTED],
            "retired": self.retired or None,
            "error": errors[0] if errors else None,
        }

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics."""
        point = self.point or Point(0, 0)
        gauges = {
            "last_point_timestamp_seconds": ("Time of the newest restore point.", point.time / 1000),
            "complete_timestamp_seconds": (
                "Time up to which all partitions are saved.",
                _complete_at(point) / 1000,
            ),
            "behind_limit_seconds": ("Age from which the backup is behind.", self.limit),
            "gaps": ("Gaps that were noticed in the last 24 hours.", len(self._gaps(point))),
            "damaged": ("Faults of the store that the service knows of.", len(self._damage(point))),
            "damaged_partitions": (
                "Partitions that are saved only up to a batch that is damaged in Kafka.",
                len(point.notes.get(Notes.DAMAGED_BATCHES, ())),
            ),
            "retired": ("1 if a recovery has replaced this platform.", int(bool(self.retired))),
            "round_seconds": ("Duration of the last backup cycle that wrote a restore point.", self.seconds),
        }
        if self.has_registry:
            at = point.schemas_at / 1000
            gauges["schemas_timestamp_seconds"] = ("Time of the schemas in the newest restore point.", at)
        for name, (text, value) in gauges.items():
            yield GaugeMetricFamily(f"messaging_backup_{name}", text, value=value)
        yield CounterMetricFamily("messaging_backup_records", "Records saved.", value=self.records)
        yield CounterMetricFamily("messaging_backup_bytes", "Bytes of records saved.", value=self.bytes)

    def _damage(self, point: Point) -> list[str]:
        known = dict.fromkeys((*self.losses, *(point.damage if self.damage is None else self.damage)))
        return [fault.text for fault in known if not 0 < fault.until <= _now()]

    @staticmethod
    def _gaps(point: Point) -> list[str]:
        return [str(gap) for gap in point.gaps if _now() - gap.time < GAP_SECONDS * 1000]


def status_pages(state: BackupState) -> Pages:
    """Return the pages. They ask neither Kafka nor the store, so they always answer at once."""
    registry = CollectorRegistry()
    registry.register(state)
    ProcessCollector(registry=registry)
    return {
        "/health": lambda _: health_response(is_alive=True),
        "/status": lambda _: json_response(state.status()),
        "/metrics": lambda _: metrics_response(registry),
    }
