"""Compares the clocks of Kafka's nodes with each other and with this machine's. Pure."""

from collections.abc import Iterator, Sequence

from messaging.cluster.data_folder import CLOCK_FILE
from messaging.cluster.findings import Finding, Severity
from messaging.docker.node_files import DATA_FOLDER
from messaging.operations.health.answers import Answers
from messaging.texts.spellings import rounded_duration

KIND = "clock"
JUMPED = "clock-jump"
THIS_MACHINE = "this machine"
TOLERATED_SECONDS = 30
"""A preview refuses hosts whose clocks differ by more."""
_REFUSING_SECONDS = 3600
"""Beyond it, a broker refuses new certificates, and messages as coming from the future."""
_RUNBOOK = "docs/runbooks/brokers.md#a-clock-is-wrong"
_SET = f"`timedatectl set-ntp true` there sets it; see {_RUNBOOK}"

Bounds = tuple[float, float]
"""The least and the most seconds by which a clock is ahead of this machine's."""


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields the clocks that differ from those of most machines, or have jumped ahead."""
    clocks = {name: seen.clock for name, seen in sorted(answers.containers.items()) if seen.clock}
    hosts = {name: answers.containers[name].host for name in clocks}
    clocks[THIS_MACHINE] = (0.0, 0.0)

    def agreeing(name: str) -> list[str]:
        return [other for other in clocks if not _ahead(clocks[other], clocks[name])]

    def votes(name: str) -> int:
        return len({hosts.get(other) for other in agreeing(name)})

    right = max(clocks, key=lambda name: (votes(name), name == THIS_MACHINE))
    wrong = {name: ahead for name in clocks if (ahead := _ahead(clocks[name], clocks[right]))}
    if THIS_MACHINE in wrong:
        yield Finding(
            kind=KIND,
            subject=THIS_MACHINE,
            status=Severity.HEALTHY,
            cause=f"the clock of this machine is {_difference(wrong.pop(THIS_MACHINE))} those of the hosts",
            advice="Set it: the times and the certificates' days that commands show depend on it",
        )
    for name, ahead in wrong.items():
        yield _of_node(name, hosts[name], ahead, agreeing(right))
    for name, folder in sorted(answers.folders.items()):
        if folder.clock_jump > TOLERATED_SECONDS:
            yield _of_jump(name, folder.clock_jump)


def _of_jump(name: str, seconds: int) -> Finding:
    return Finding(
        kind=JUMPED,
        subject=name,
        cause=f"retention deletes no messages on {name}, because its clock has jumped: "
        f"it is {_difference(seconds)} the time that its host started with",
        advice=f"If the clock is wrong, set it, and retention goes on; see {_RUNBOOK}. If it is right, as "
        f"after a laptop's sleep, run `docker exec {name} rm {DATA_FOLDER}/{CLOCK_FILE}` on its host",
    )


def _of_node(name: str, host: str, ahead: float, others: Sequence[str]) -> Finding:
    effect = (
        "it can refuse new messages, or delete old ones too early"
        if ahead > 0
        else "it keeps messages too long"
    )
    if ahead < -_REFUSING_SECONDS:
        effect = "it refuses new messages and certificates"
    advice = f"Correct the clock of {f'host {host}' if host else 'its Docker host'}: {_SET}"
    if others == [THIS_MACHINE]:
        effect = f"unless this machine's is wrong, {effect}"
    return Finding(
        kind=KIND,
        subject=name,
        status=Severity.CRITICAL if abs(ahead) > _REFUSING_SECONDS else Severity.DEGRADED,
        cause=f"the clock of {name} is {_difference(ahead)} that of {', '.join(others)}: {effect}",
        advice=advice,
    )


def without_effects(findings: Sequence[Finding]) -> list[Finding]:
    """Leaves out what only follows from a wrong clock, by which a certificate is not valid."""
    wrong = {finding.subject for finding in findings if finding.kind == KIND}

    def follows(finding: Finding) -> bool:
        if finding.kind == "certificate":
            return THIS_MACHINE in wrong
        is_refusal = finding.kind in {"unreachable", "unknown"} and "certificate" in finding.cause
        return is_refusal and not wrong.isdisjoint({finding.subject, THIS_MACHINE})

    return [finding for finding in findings if not follows(finding)]


def _ahead(clock: Bounds, reference: Bounds) -> float:
    """Returns about how far a clock is ahead; 0 unless it is certain to be off by more than is tolerated."""
    least = clock[0] - reference[1]
    most = clock[1] - reference[0]
    return (least + most) / 2 if least > TOLERATED_SECONDS or most < -TOLERATED_SECONDS else 0


def _difference(ahead: float) -> str:
    return f"{rounded_duration(abs(ahead))} {'ahead of' if ahead > 0 else 'behind'}"
