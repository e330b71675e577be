"""``messaging recover``: brings a lost platform back from its continuous backup."""

import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, NamedTuple

import typer

from messaging.backup.restore.source import Source
from messaging.backup.store import DamagedError, Store
from messaging.cli import context, output, recover_by_hand, recover_result
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.interrupts import advice_if_interrupted
from messaging.cli.output import Form, options
from messaging.cli.restore_options import AcceptLoss, At, KeepOld, Recent, SkipDamaged, Whole, moment_of
from messaging.cli.store_options import Authority, Endpoint, Region, Where, open_store
from messaging.errors import CommandError
from messaging.kafka.batches import UnreadableError
from messaging.operations.recovery import (
    backend,
    extent,
    killed_runs,
    locations,
    own_program,
    planning,
    rehearsal,
    remains,
    restoring,
    retirement,
    run,
)
from messaging.operations.recovery.own_program import Program
from messaging.operations.recovery.plan import RecoveryPlan
from messaging.stack import Stack
from messaging.stack.containers import StackContainers
from messaging.stack.recovery import Recovery, RecoveryOptions

app = typer.Typer(add_completion=False)

_HELP = "docs/restore.md#when-a-recovery-stops"


@app.command()
def recover(
    ctx: typer.Context,
    location: Where = None,
    at: At = None,
    to: Annotated[
        str, typer.Option(metavar="LOCATION", help="Where the new backup goes. Default: beside the old one.")
    ] = "",
    recent: Recent = None,
    whole: Whole = None,
    keep_old: KeepOld = False,
    accept_loss: AcceptLoss = False,
    skip_damaged: SkipDamaged = False,
    new_secrets: Annotated[
        bool,
        typer.Option("--new-secrets", help="Do not use the backup's copy of passwords and certificates."),
    ] = False,
    give_up: Annotated[
        bool, typer.Option("--give-up", help="End an unfinished recovery, to do the rest by hand.")
    ] = False,
    by_hand: Annotated[
        bool,
        typer.Option("--by-hand", help="Only forget the lost platform: you deploy and restore by yourself."),
    ] = False,
    endpoint: Endpoint = "",
    region: Region = "",
    authority: Authority = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Bring a lost platform back on empty hosts, from its continuous backup. Run it again to continue.

    Exit code 3: the platform is back, but without what it names, or it is not healthy.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    moment = moment_of(at)
    given = RecoveryOptions(
        at=at or "",
        to=to,
        keep_old=keep_old,
        accept_loss=accept_loss,
        skip_damaged=skip_damaged,
        new_secrets=new_secrets,
        endpoint=endpoint,
        region=region,
        authority=authority,
        recent=recent or "",
        whole=whole or (),
    )
    with killed_runs.alone(
        f"{stack.folder} {stack.name}", f"another recovery of {stack.name} is running here"
    ):
        exported = backend.export(stack)
        if consent.acts and killed_runs.unlock(stack):
            exported = backend.export(stack)
        recorded = Recovery.in_state(((exported or {}).get("deployment") or {}).get("resources") or ())
        if give_up:
            _give_up(stack, recorded, consent)
            return
        program = own_program.read(stack, exported and (exported.get("deployment") or {}))
        stack = _choose_platform(ctx, program, is_by_hand=by_hand)
        if by_hand:
            has_store = not Path(location).is_file() if location else locations.configured(stack)
            old = open_store(ctx, location, endpoint, region, authority) if has_store else None
            with _damage_explained():
                recover_by_hand.begin(program, stack, old, given, exported=exported, consent=consent)
            return
        same = recorded if recorded and recorded.is_meant(location, given.at) else None
        chosen = given.over(same.options) if same else given
        store = open_store(
            ctx, same.location if same else location, chosen.endpoint, chosen.region, chosen.authority
        )
        with remains.hosts_of(stack) as containers, _damage_explained():
            if recorded and remains.kafka_volumes(stack, containers.items()):
                if not same:
                    raise CommandError(
                        f"nothing was changed: {recorded.refusal}. "
                        f"For another store or restore point, see {_HELP}"
                    )
                extent.refuse_change(same, chosen)
                start = _continue(stack, containers, store, replace(same, options=chosen), consent)
            else:
                moment = store.point(same.point).time if same else moment
                with output.working(f"reading {store.location}"):
                    planned = planning.make(
                        stack,
                        containers,
                        store,
                        chosen,
                        exported=exported or {},
                        moment=moment,
                        program=program,
                    )
                with output.working("previewing the update"):
                    rehearsal.check(stack, planned.recovery, planned.state)
                start = _begin(stack, containers, planned, exported, consent)
        if start:
            with advice_if_interrupted(
                f"the recovery is not finished. To continue it, run `{start.recovery.command}`"
            ):
                not_retired = retirement.retire(store, start.recovery)
                outcome = run.finish(program, start.recovery, start.source)
            more = {"seconds": round(time.monotonic() - start.at), "notRetired": not_retired or None}
            recover_result.show(stack, store, outcome, consent, start.facts | more)


class _Start(NamedTuple):
    """A recovery that the operator has agreed to."""

    recovery: Recovery
    source: Source | None
    """None if the messages are back already."""
    facts: dict[str, Any]
    at: float


def _begin(
    stack: Stack,
    containers: StackContainers,
    planned: RecoveryPlan,
    exported: dict[str, Any] | None,
    consent: Consent,
) -> _Start | None:
    """Show the plan, ask, and replace the state. Return None in a dry run."""
    text = "\n".join(f"{heading:<15}{line}" for heading, line in planned.lines())
    if not consent.acts:
        consent.show_result(f"{text}\nnothing was changed: leave out --dry-run to recover", **planned.facts())
        return None
    output.say(text, err=options.output is Form.JSON)
    consent.require(stack.name, f"This deploys the stack {stack.name} anew, and replaces its state")
    start = _Start(planned.recovery, planned.source, planned.facts(), time.monotonic())
    with advice_if_interrupted("the recovery has not begun. Run the same command again"):
        run.begin(stack, containers, planned.state, exported)
    return start


def _continue(
    stack: Stack, containers: StackContainers, store: Store, unfinished: Recovery, consent: Consent
) -> _Start | None:
    """Clear what the last attempt has left. Return None in a dry run."""
    edited = locations.configured(stack)
    to = unfinished.options.to.rstrip("/") or ("" if edited in {"", unfinished.former_to} else edited)
    if to not in {"", unfinished.to}:
        unfinished = replace(unfinished, to=locations.choose(stack, store, to))
    what = f"the recovery from restore point {unfinished.point} in {store.location}"
    facts = {"store": unfinished.location, "newStore": unfinished.to or None}
    if not consent.acts:
        consent.show_result(f"would continue {what}", **facts)
        return None
    if unfinished.machine != socket.gethostname():
        consent.require(stack.name, f"It last ran on {unfinished.machine}. Make sure that it has ended there")
    output.note(f"continuing {what}")
    began = time.monotonic()
    unfinished = replace(unfinished, machine=socket.gethostname())
    run.resume(stack, containers, unfinished)
    if unfinished.restored is not None:
        return _Start(unfinished, None, facts, began)
    source = restoring.read(store, store.point(unfinished.point), unfinished.options, unfinished.starts)
    return _Start(unfinished, source, facts, began)


@contextmanager
def _damage_explained() -> Iterator[None]:
    try:
        yield
    except (DamagedError, UnreadableError) as error:
        raise CommandError(run.with_damage_advice(error)) from None


def _choose_platform(ctx: typer.Context, program: Program, *, is_by_hand: bool) -> Stack:
    """Return the stack with the platform to recover, and let the rest of the command use that."""
    target = context.target(ctx)
    by_name = {each.outline.component if each.outline else "": each for each in program.platforms}
    if len(by_name) > 1 and not (is_by_hand and target.platform):
        raise CommandError(
            f"nothing was changed: the program has the platforms {', '.join(by_name)}, and an update deploys "
            "them together. Recover each lost one with `--by-hand --platform NAME`: "
            "docs/restore.md#recovery-by-hand"
        )
    if target.platform not in {"", *by_name}:
        known = f"It has: {', '.join(by_name)}" if any(by_name) else "Leave out --platform"
        raise CommandError(f"the program has no KafkaPlatform named {target.platform}. {known}")
    stack = target.opened_stack = by_name.get(target.platform, program.platforms[0])
    if stack.uses_existing_cluster:
        raise CommandError(
            f"somebody else runs the brokers of the stack {stack.name}. Once they are back, restore into "
            "them: docs/restore.md#recovery-by-hand"
        )
    return stack


def _give_up(stack: Stack, unfinished: Recovery | None, consent: Consent) -> None:
    if not unfinished:
        consent.show_result(f"the stack {stack.name} has no unfinished recovery", givenUp=False)
        return
    consent.require(
        stack.name, "The next update then lets applications write, whether or not all is restored"
    )
    if consent.acts:
        run.record(stack, None)
    rest = "Go on with docs/restore.md#recovery-by-hand"
    consent.show_result(f"the recovery is given up. {rest}", "would give the recovery up", givenUp=True)
