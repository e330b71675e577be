"""The one verdict on a cluster, from all that a page has read or could not read."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from messaging.admin.timed_reads import ReadResult

_SOURCES = {
    "alerts": "Alerts",
    "backup": "The status of the backup",
    "groups": "Consumer groups",
    "dead_letters": "Dead letters",
}
_UNREAD = "unread"


@dataclass(frozen=True)
class Reason:
    """Why a cluster is not called healthy."""

    text: str
    kind: str
    """``bad``, ``warn``, or ``unread`` if nothing is known to be wrong."""
    page: str = ""
    """The page that has the details, unless that is the overview."""


@dataclass(frozen=True)
class Verdict:
    """A word for the state, its colour (``ok``, ``warn`` or ``bad``), and the reasons."""

    text: str
    kind: str
    reasons: tuple[Reason, ...] = ()


def judge(parts: Mapping[str, ReadResult]) -> Verdict:
    """Judges by the overview's parts. Only ``summary`` is required; what is not configured is no fault."""
    summary = parts["summary"].value
    reasons = (*_of_kafka(parts["summary"]), *_of_services(parts), *_unread(parts))
    kinds = {reason.kind for reason in reasons}
    if summary is None:
        return Verdict("Kafka unreachable", "bad", reasons)
    if summary["offline"]:
        return Verdict("partitions offline", "bad", reasons)
    if kinds - {_UNREAD}:
        return Verdict("degraded", "bad" if "bad" in kinds else "warn", reasons)
    return Verdict("partly unknown", "warn", reasons) if reasons else Verdict("healthy", "ok")


def _of_kafka(part: ReadResult) -> Iterator[Reason]:
    if (summary := part.value) is None:
        return
    for broker in summary["absent"]:
        yield Reason(f"Broker {broker} is down", "bad")
    if summary["offline"]:
        yield Reason(_counted(summary["offline"], "offline partition"), "bad", "topics")
    if summary["under_replicated"]:
        yield Reason(_counted(summary["under_replicated"], "under-replicated partition"), "warn", "topics")


def _of_services(parts: Mapping[str, ReadResult]) -> Iterator[Reason]:
    if alerts := parts.get("alerts", ReadResult()).value:
        is_critical = any(alert["severity"] == "critical" for alert in alerts)
        yield Reason(
            f"{_counted(len(alerts), 'alert')} firing", "bad" if is_critical else "warn", "monitoring"
        )
    if parts.get("subjects", ReadResult()).error is not None:
        yield Reason("The Schema Registry is down or refuses the console", "bad", "subjects")
    if backup := parts.get("backup", ReadResult()).value:
        faults = (
            (backup.retired, Reason("This site is retired", "bad")),
            (backup.damage, Reason("The backup is damaged", "bad")),
            (backup.is_behind, Reason("The backup is behind", "bad")),
            (backup.gaps, Reason("The backup has a gap", "warn")),
            (backup.error, Reason("The backup reports a fault", "warn")),
        )
        yield from (reason for applies, reason in faults if applies)


def _unread(parts: Mapping[str, ReadResult]) -> Iterator[Reason]:
    for name, source in _SOURCES.items():
        part = parts.get(name, ReadResult())
        if part.error is not None and (name in {"alerts", "backup"} or parts["summary"].value):
            yield Reason(f"{source} could not be read", _UNREAD)
    if (groups := parts.get("groups", ReadResult()).value) and groups.problems:
        yield Reason("Some consumer groups could not be read", _UNREAD, "groups")
    if (letters := parts.get("dead_letters", ReadResult()).value) and letters["problem"]:
        yield Reason("Some dead letter queues could not be read", _UNREAD, "dead_letters")


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"
