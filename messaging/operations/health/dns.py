"""Finds the hosts' DNS names that lead applications elsewhere. Pure."""

from collections.abc import Iterator

from messaging.cluster.findings import Finding, Severity
from messaging.operations.health.answers import Answers

KIND = "dns-name"


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for each such name. It is only a hint where NAT may explain it."""
    for name in answers.dns_names:
        if name.is_right:
            continue
        advice = f"Applications use that name: set its A record to {name.address}"
        if name.may_be_forwarded:
            advice = "That is right only if NAT forwards the applications' ports to this host"
        elif not name.leads_to:
            advice += ". If only they can resolve it, add it to /etc/hosts here"
        yield Finding(
            kind=KIND,
            subject=name.name,
            status=Severity.HEALTHY if name.may_be_forwarded else Severity.DEGRADED,
            cause=name.fault,
            advice=advice,
        )
