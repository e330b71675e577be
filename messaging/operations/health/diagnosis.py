"""The one diagnosis of a stack, which `health`, `doctor`, `repair` and the drift report present."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from messaging.admin import formats
from messaging.cluster.findings import Finding, Severity, worst
from messaging.cluster.node_findings import judge_nodes, newest
from messaging.conventions.naming import GIVEN_CERTIFICATE
from messaging.kafka.cluster import METADATA_VERSION
from messaging.kafka.model import Quorum, View
from messaging.operations.health import (
    access,
    by_hand,
    clocks,
    cluster,
    devices,
    dns,
    group_offsets,
    old_site,
    reachability,
    secrets_copy,
    services,
    stored_data,
)
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_checks import check_of, judge_services
from messaging.operations.health.survey import Survey
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection
from messaging.texts.text import counted, visible

PATIENT_SECONDS = 20.0
"""The timeout for commands that would rather wait than report a part as unknown."""
_BEFORE_RESTORE = frozenset({"not-created", "restore-unfinished", "bridge-held"})
"""Kinds of findings that every recovery has until its messages are back."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Diagnosis:
    """A platform at one moment."""

    findings: tuple[Finding, ...]
    """The causes first, then what follows from them."""
    answers: Answers
    view: View | None
    quorum: Quorum | None

    @property
    def status(self) -> Severity:
        """The highest severity among the findings."""
        return worst(self.findings)

    def summary(self) -> Iterator[str]:
        """Yields the lines of the health summary."""
        answers = self.answers
        if disk := services.fullest(answers):
            yield f"disk: {formats.size(disk[1])} of {formats.size(disk[2])} free"
        if isinstance(answers.lag, NoAnswer):
            yield "consumer lag: unknown"
        elif answers.lag:
            unread = {name: f" ({count:,} unread)" for name, count in answers.unread.items()}
            lags = (f"{visible(name)} {lag:,}{unread.get(name, '')}" for name, lag in answers.lag.items())
            yield f"consumer lag: {', '.join(lags)}"
        if answers.expiry:
            days, holder = answers.expiry
            holder = "security.certificate" if holder == GIVEN_CERTIFICATE else holder
            if days < 0:
                yield f"certificates: that of {holder} has expired"
            else:
                yield f"certificates: the next to expire is that of {holder}, in {days} days"
        for role, service in answers.services.items():
            yield check_of(role).summary(service.status)
        yield from devices.summary(answers)
        if isinstance(answers.old_site, NoAnswer):
            why = (
                "did not answer in time" if answers.old_site.is_late else "is deleted, or cannot be read here"
            )
            yield f"old site: not checked, because its store {why}"
        yield from self.not_checked()
        for node in self._nodes():
            state = node["container"] or ("answers" if node["answers"] else "does not answer")
            active = ", active controller" if self.quorum and node["broker"] == self.quorum.leader_id else ""
            role = "" if node["broker"] is None else f", broker {node['broker']}{active}"
            yield f"{node['name']}: {state}{role}"
        if self.view:
            behind = len(cluster.troubled(self.view)["underReplicated"])
            yield f"{counted(len(self.view.partitions), 'partition')}, {behind} under-replicated"

    def not_checked(self) -> list[str]:
        """Returns a line for each check that was ruled out. Other missing checks are findings."""
        return [f"not checked: {what} ({reason})" for what, reason in self.answers.skipped.items()]

    def plain(self) -> dict[str, Any]:
        """Returns the diagnosis for JSON."""
        answers = self.answers
        features = self.answers.features
        topics, subjects = cluster.present(answers, self.view)
        gravest_first = sorted(self.findings, key=lambda finding: -finding.status)
        return {
            "status": self.status.name.lower(),
            "problems": [
                {"status": finding.status.name.lower(), "text": finding.text} for finding in gravest_first
            ],
            "findings": [finding.plain() for finding in self.findings],
            "notChecked": [{"what": what, "reason": reason} for what, reason in answers.skipped.items()],
            "nodes": self._nodes(),
            "quorumLeader": self.quorum.leader_id if self.quorum else None,
            "partitions": {
                "total": len(self.view.partitions) if self.view else 0,
                **{
                    kind: [part.name for part in parts] for kind, parts in cluster.troubled(self.view).items()
                },
                "moving": list(answers.moving),
            },
            "missing": {
                "topics": sorted(answers.declared.topics.keys() - topics),
                "subjects": sorted(answers.declared.subjects - subjects),
            },
            "metadataVersion": {
                "finalized": max((feature.finalized[METADATA_VERSION] for feature in features), default=None),
                "supported": min((feature.supported[METADATA_VERSION] for feature in features), default=None),
            },
            **dict(self._parts()),
        }

    def _nodes(self) -> list[dict[str, Any]]:
        absent = "unknown" if self.answers.is_own else None
        return [
            {
                "name": node.name,
                "broker": node.id if node.broker else None,
                "container": fact.container.state if fact.container else absent,
                "answers": fact.answers,
            }
            for node in self.answers.nodes
            for fact in [self.answers.facts[node.name]]
        ]

    def _parts(self) -> Iterator[tuple[str, Any]]:
        """Yields the JSON members for the optional parts that the stack has."""
        answers = self.answers
        if len(answers.hosts) > 1:
            yield "hosts", [{"name": name, "answers": not why} for name, why in sorted(answers.hosts.items())]
        if disk := services.fullest(answers):
            inspected, free, size = disk
            yield (
                "disk",
                {"freeBytes": free, "bytes": size} | ({"host": inspected.host} if inspected.host else {}),
            )
        if answers.lag is not None and not isinstance(answers.lag, NoAnswer):
            yield "lag", dict(answers.lag)
        if (down := answers.backends_down) is not None:
            is_silent = isinstance(down, NoAnswer)
            yield "loadBalancer", {"down": [] if is_silent else down, "answers": not is_silent}
        if answers.expiry:
            yield "certificates", {"holder": answers.expiry[1], "days": answers.expiry[0]}
        if answers.devices is not None:
            yield "devices", devices.plain(answers.devices)
        if answers.unscraped is not None:
            yield "monitoring", {"blind": services.blindness(answers)}
        for role, service in answers.services.items():
            yield role, check_of(role).plain(service.status)


def diagnose(
    stack: Stack, connect: Callable[[], ClusterConnection] | None = None, *, seconds: float = PATIENT_SECONDS
) -> Diagnosis:
    """Queries every part that the stack declares for at most `seconds`, and judges the answers."""
    return judge(Survey(stack, connect or stack.connect, seconds).answers())


def diagnose_nodes(stack: Stack) -> Diagnosis:
    """Returns the part of the diagnosis that is about the nodes of a stack's own cluster."""
    return judge(Survey(stack, stack.connect, PATIENT_SECONDS).of_nodes())


def judge(answers: Answers) -> Diagnosis:
    """Turns answers into findings. Pure."""
    view, quorum = newest(answers.nodes, answers.facts)
    return Diagnosis(
        findings=tuple(_in_recovery(answers, clocks.without_effects(_findings(answers, view, quorum)))),
        answers=answers,
        view=view,
        quorum=quorum,
    )


def _in_recovery(answers: Answers, findings: list[Finding]) -> list[Finding]:
    """Replaces what an unfinished recovery has yet to do with one finding, which names its command."""
    if not (recovery := answers.recovery):
        return findings
    is_early = recovery.restored is None
    own = Finding(
        kind="recovery-unfinished",
        subject="platform",
        status=Severity.CRITICAL if is_early else Severity.DEGRADED,
        cause=f"the recovery from {recovery.location} is not finished",
        advice=f"Unless it still runs on {recovery.machine}, continue it",
        cure=recovery.command,
    )
    others = (
        replace(finding, advice=recovery.instead_of_update(finding.advice))
        for finding in findings
        if not (is_early and finding.kind in _BEFORE_RESTORE)
    )
    return [
        own,
        *(replace(each, cure=own.cure) if each.cure.startswith("pulumi up") else each for each in others),
    ]


def _findings(answers: Answers, view: View | None, quorum: Quorum | None) -> list[Finding]:
    states = {inspected.container.state for inspected in answers.containers.values()}
    if states == {"exited"} and not any(answers.hosts.values()):
        cause = "the platform is stopped"
        start = answers.command("start")
        return [
            Finding(
                kind="platform-stopped", subject="platform", status=Severity.CRITICAL, cause=cause, cure=start
            )
        ]
    nodes = answers.nodes if answers.is_own else ()
    node_findings = judge_nodes(nodes, answers.facts, stack=answers.stack, platform=answers.platform)
    host_findings = [*services.judge_hosts(answers)]
    container_findings = [*services.judge_containers(answers, view)]
    at_fault = {finding.subject for finding in (*host_findings, *node_findings, *container_findings)}
    if answers.is_own:
        node_findings = stored_data.judge(
            answers, view, quorum, reachability.judge(answers, view, quorum, node_findings)
        )
    return [
        *host_findings,
        *clocks.judge(answers),
        *node_findings,
        *container_findings,
        *by_hand.judge_settings(answers, answers.facts.keys() - at_fault),
        *by_hand.judge_levels(answers),
        *cluster.judge_cluster(answers, view, quorum),
        *access.judge(answers),
        # A broker that is cut off gives an old end of its logs.
        *(() if any(finding.status for finding in node_findings) else group_offsets.judge(answers)),
        *group_offsets.judge_expired(answers),
        *services.judge_registry(answers, view),
        *services.judge_surroundings(answers, at_fault),
        *judge_services(answers, at_fault),
        *devices.judge(answers, at_fault),
        *dns.judge(answers),
        *old_site.judge(answers),
        *secrets_copy.judge(answers),
        *(services.unknown(what, reason) for what, reason in answers.unknown.items()),
    ]
