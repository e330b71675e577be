"""The last lines of ``messaging recover``."""

from typing import Any

import typer

from messaging.backup.store import Store
from messaging.cli.backup import INCOMPLETE
from messaging.cli.consent import Consent
from messaging.cluster import dns_names
from messaging.conventions import history
from messaging.operations.recovery import (
    addresses,
    extent,
    plan,
    run,
)
from messaging.stack import Stack

_UNNEEDED = "once the old hosts cannot start again, and you need none of its earlier restore points"


def show(stack: Stack, store: Store, outcome: run.Outcome, consent: Consent, facts: dict[str, Any]) -> None:
    """Print what is back, and what the operator does next. Exit with 3 if something is missing."""
    done = outcome.recovery
    has_later = bool(store.numbers(done.point))
    may_go = bool(outcome.new_point and not done.missing and not has_later and not done.starts)
    lines = [
        (
            f"recovered {plan.amounts(done.restored or {})} "
            f"from restore point {done.point}, in {facts['seconds']} s"
        ),
        *(f"incomplete: {text}" for text in done.missing),
        *(f"not healthy: {text}" for text in outcome.findings),
    ]
    if outcome.new_point:
        lines.append(f"the new backup has a complete restore point in {done.to}")
    lines.append(f"commit {stack.file.name}: every later update needs what the recovery has written there")
    if may_go and done.to.startswith(f"{done.location.rstrip('/')}/"):
        folders = f"only the folders points, records and documents of {done.location}"
        lines.append(f"you may delete {folders}, {_UNNEEDED}")
    elif may_go:
        lines.append(f"you may delete {done.location} {_UNNEEDED}")
    elif done.starts:
        lines.append(extent.history_advice(store, done))
    else:
        reason = "it has later restore points" if has_later else "no other backup has all that it has"
        lines.append(f"keep {done.location}: {reason}")
    lines += extent.earlier_history_advice(done)
    lines += filter(None, [facts["notRetired"]])
    deployed = stack.reloaded()
    names = [dns_names.look_up(*record) for record in dns_names.records_in(deployed.outputs).items()]
    lines += addresses.last_lines(done.former_addresses, deployed.outputs, stack.name, names)
    result = {
        "restored": done.restored,
        "missing": done.missing,
        "findings": outcome.findings,
        "clusterId": deployed.outputs["clusterId"],
        "newAddresses": addresses.are_new(done.former_addresses, deployed.outputs),
        "dnsRecordsToChange": {name.name: name.address for name in names if not name.is_right},
    }
    facts = facts | {"history": [each.facts() for each in history.read(done.history)]}
    consent.show_result("\n".join(lines), **facts, **result, newPoint=outcome.new_point, oldStoreMayGo=may_go)
    if done.missing or outcome.findings:
        raise typer.Exit(INCOMPLETE)
