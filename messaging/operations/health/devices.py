"""Checks the devices' certificates, and whether the MQTT broker's users are those of the list."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from messaging.cluster.findings import Finding, Severity
from messaging.conventions import tokens
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.operations.health import services
from messaging.operations.health.answers import Answers, DeviceStatus
from messaging.operations.health.questions import NoAnswer
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection
from messaging.texts.text import counted, short_list

EXPIRY_DAYS = 180
"""It takes months to bring new certificates to a fleet."""


def log_in(stack: Stack) -> bool:
    """Whether devices log in at a broker of the stack."""
    return any(item["type"] == tokens.DEVICE_LOGINS for item in stack.resources)


def ask(stack: Stack, connect: Callable[[], ClusterConnection]) -> DeviceStatus:
    """Compares the broker with the list."""
    # Imported here: cryptography is slow to load, and most stacks have no devices.
    from messaging.devices import names, signing
    from messaging.operations.devices.fleet import Fleet
    from messaging.operations.devices.topic import MissingListError

    fleet = Fleet.of_stack(stack, connect)
    try:
        listed, differences = fleet.compare()
    except MissingListError:
        return DeviceStatus({}, has_list=False)

    def named(logins: Iterable[str]) -> list[str]:
        known = listed.logins
        return sorted({known[login].name if login in known else names.stem_of(login) for login in logins})

    authority = signing.fingerprint(fleet.authority)
    return DeviceStatus(
        days_left={name: entry.days_left for name, entry in listed.devices.items()},
        of_other_authority=sorted(
            name for name, entry in listed.devices.items() if entry.authority != authority
        ),
        not_admitted=named(differences.to_admit),
        not_revoked=named(differences.to_revoke),
        not_recorded=named(differences.to_record),
        strangers=named(differences.strangers),
    )


def summary(answers: Answers) -> Iterator[str]:
    """Yields the devices' line of the health summary."""
    if isinstance(status := answers.devices, NoAnswer):
        yield f"devices: not checked ({status.reason})"
    elif status and status.has_list:
        days = min(status.days_left.values(), default=-1)
        first = f", the next certificate expires in {days:,} days" if days >= 0 else ""
        yield f"devices: {len(status.days_left):,}{first}"


def plain(status: DeviceStatus | NoAnswer) -> dict[str, Any]:
    """Returns the member of `health -o json`."""
    if isinstance(status, NoAnswer):
        return {"count": None, "days": None}
    return {"count": len(status.days_left), "days": min(status.days_left.values(), default=None)}


def judge(answers: Answers, at_fault: Collection[str]) -> Iterator[Finding]:
    """Yields the faults. Pure."""
    status = answers.devices
    if isinstance(status, NoAnswer):
        # A stopped part, or an unfinished restore, has its own finding.
        if not (at_fault or DEVICES_TOPIC in answers.partly_restored):
            yield services.unknown("the devices' logins", status.reason)
    elif status:
        yield from _certificates(status, answers)
        yield from _logins(status, answers)


def _certificates(status: DeviceStatus, answers: Answers) -> Iterator[Finding]:
    due = sorted((days, name) for name, days in status.days_left.items() if days <= EXPIRY_DAYS)
    causes = []
    if expired := [name for days, name in due if days < 0]:
        causes.append(f"the certificates of {_some(expired)} have expired")
    if soon := [(days, name) for days, name in due if days >= 0]:
        names = [name for _, name in soon]
        causes.append(f"the certificates of {_some(names)} expire soon, the first in {soon[0][0]} days")
    if status.of_other_authority:
        causes.append(f"the broker no longer trusts the certificates of {_some(status.of_other_authority)}")
    listing = answers.command(f"device list --expiring {EXPIRY_DAYS} -o name")
    renewal = answers.command("device add --file due.txt")
    for cause in causes:
        yield Finding(
            kind="device-certificate",
            subject="devices",
            cause=cause,
            advice=f"Renew them with `{listing} > due.txt` and `{renewal}`, and install the new files on the "
            "devices. Revoke devices that are gone",
        )


def _logins(status: DeviceStatus, answers: Answers) -> Iterator[Finding]:
    finding = partial(Finding, kind="device-logins", subject="devices", cure=answers.command("device sync"))
    restore = answers.command(f"restore -t {DEVICES_TOPIC}")
    if not status.has_list:
        yield finding(
            cause=f"the list of devices, {DEVICES_TOPIC}, is missing",
            advice=f"Restore it with `{restore}`; without a backup, run `pulumi up` and add them again",
            cure="",
        )
    if status.not_revoked:
        cause = f"the MQTT broker still lets in {_some(status.not_revoked)}, although revoked"
        yield finding(cause=cause, status=Severity.CRITICAL)
    if status.not_admitted:
        yield finding(cause=f"the MQTT broker lacks the current logins of {_some(status.not_admitted)}")
    if status.not_recorded:
        yield finding(cause=f"the list of devices lacks the revocation of {_some(status.not_recorded)}")
    if status.strangers:
        yield finding(
            cause=f"the MQTT broker lets in {_some(status.strangers)} that the list of devices lacks",
            advice=f"If the list was lost, restore it with `{restore}`. Otherwise add them again, or lock "
            f"them out with `{answers.command('device sync')}`",
            cure="",
        )


def _some(names: Sequence[str]) -> str:
    return f"{counted(len(names), 'device')} ({short_list(names)})"
