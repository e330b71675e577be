"""``messaging recover``: brings a lost platform back from its continuous backup."""

import shlex
import time
from dataclasses import replace
from typing import Annotated, Any

import typer

from messaging.cli import context, output
from messaging.cli.backup import INCOMPLETE
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.interrupts import advice_if_interrupted
from messaging.cli.output import Form, options
from messaging.cli.restore_options import AcceptLoss, At, KeepOld, SkipDamaged, moment_of, words_of
from messaging.cli.store_options import Authority, Endpoint, Region, Where, open_store
from messaging.errors import CommandError
from messaging.operations.backup.store import DamagedError, Store
from messaging.operations.recovery import killed_runs, plan, planning, remains, restoring, run
from messaging.operations.recovery.planning import Request
from messaging.operations.recovery.restoring import Allowances
from messaging.stack import Stack, pulumi_cli
from messaging.stack.project import declares_platform
from messaging.stack.recovery import Recovery

app = typer.Typer(add_completion=False)

_REPEATED = (
    "at",
    "to",
    "keep_old",
    "accept_loss",
    "skip_damaged",
    "new_secrets",
    "endpoint",
    "region",
    "authority",
)


@app.command()
def recover(
    ctx: typer.Context,
    location: Where = None,
    at: At = None,
    to: Annotated[
        str, typer.Option(metavar="LOCATION", help="Where the new backup goes. Default: beside the old one.")
    ] = "",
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
    _refuse_unsupported(stack)
    moment = moment_of(at)
    with killed_runs.alone(
        f"{stack.folder} {stack.name}", f"another recovery of {stack.name} is running here"
    ):
        if consent.acts:
            killed_runs.unlock(stack)
        exported = pulumi_cli.export_if_exists(stack.name)
        unfinished = Recovery.in_state(((exported or {}).get("deployment") or {}).get("resources") or ())
        if give_up:
            _give_up(stack, unfinished, consent)
            return
        location = location or (unfinished.location if unfinished else None)
        store = open_store(ctx, location, endpoint, region, authority)
        given = words_of({name: ctx.params[name] for name in _REPEATED} | {"stack": stack.name})
        request = Request(
            command=shlex.join(["messaging", "recover", store.location.to, *given]),
            store=store,
            at=at or "",
            moment=moment,
            to=to,
            new_secrets=new_secrets,
            allowances=Allowances(keeps_old=keep_old, accepts_loss=accept_loss, skips_damaged=skip_damaged),
        )
        try:
            _recover(stack, exported, unfinished, request, consent)
        except DamagedError as error:
            raise CommandError(f"{error}. To recover all other messages, add --skip-damaged") from None


def _recover(
    stack: Stack,
    exported: dict[str, Any] | None,
    unfinished: Recovery | None,
    request: Request,
    consent: Consent,
) -> None:
    store = request.store
    interrupted = f"the recovery is not finished. To continue it, run `{request.command}`"
    with remains.hosts_of(stack) as containers:
        if unfinished and remains.kafka_volumes(stack, containers.items()):
            unfinished = _continued(stack, unfinished, request)
            facts: dict[str, Any] = {"store": unfinished.location, "newStore": unfinished.to or None}
            what = f"the recovery from point {unfinished.point} in {store.location}"
            if not consent.acts:
                consent.show_result(f"would continue {what}", **facts)
                return
            output.note(f"continuing {what}")
            began = time.monotonic()
            run.resume(stack, containers, unfinished)
            is_restored = unfinished.restored is not None
            source = (
                None
                if is_restored
                else restoring.read(store, store.point(unfinished.point), request.allowances)
            )
        else:
            with output.working(f"reading {store.location}"):
                planned = planning.make(stack, containers, exported or {}, request)
                facts = planned.facts()
            text = "\n".join(f"{heading:<12}{line}" for heading, line in planned.lines())
            if not consent.acts:
                planning.check_passphrase(stack, planned)
                consent.show_result(f"{text}\nnothing was changed: leave out --dry-run to recover", **facts)
                return
            output.say(text, err=options.output is Form.JSON)
            consent.require(stack.name, f"This deploys the stack {stack.name} anew, and replaces its state")
            began = time.monotonic()
            run.begin(stack, containers, planned, is_new_stack=exported is None)
            unfinished, source = planned.recovery, planned.source
    with advice_if_interrupted(interrupted):
        outcome = run.finish(stack, unfinished, source, request.allowances)
    _show(stack, store, outcome, consent, facts | {"seconds": round(time.monotonic() - began)})


def _refuse_unsupported(stack: Stack) -> None:
    if declares_platform(stack.folder):
        raise CommandError(
            "a program of your own decides hosts and store in its code, which this command cannot change. "
            "Follow docs/restore.md#recovery-by-hand"
        )
    stack.require_file()
    if stack.uses_existing_cluster:
        raise CommandError(
            f"somebody else runs the brokers of the stack {stack.name}. Once they are back, restore into "
            "them: docs/restore.md#recovery-by-hand"
        )


def _continued(stack: Stack, unfinished: Recovery, request: Request) -> Recovery:
    """Return the recovery with this run's options; refuse another store or point."""
    same_store = request.store.location.to.rstrip("/") == unfinished.location.rstrip("/")
    if not same_store or request.at not in {"", unfinished.at}:
        raise CommandError(
            f"nothing was changed: {unfinished.refusal}. For another store or point, see "
            "docs/restore.md#when-a-recovery-stops"
        )
    if request.to.rstrip("/") in {"", unfinished.to}:
        return replace(unfinished, command=request.command)
    return replace(
        unfinished, command=request.command, to=planning.new_location(stack, request.store, request.to)
    )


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


def _show(stack: Stack, store: Store, outcome: run.Outcome, consent: Consent, facts: dict[str, Any]) -> None:
    done = outcome.recovery
    has_later = bool(store.numbers(done.point))
    may_go = bool(outcome.new_point and not done.missing and not has_later)
    lines = [
        f"recovered {plan.amounts(done.restored or {})} from point {done.point}, in {facts['seconds']} s",
        *(f"incomplete: {text}" for text in done.missing),
        *(f"not healthy: {text}" for text in outcome.findings),
    ]
    if outcome.new_point:
        lines.append(
            f"the new backup has a complete point in {done.to}. Commit {stack.file.name}, which names it"
        )
    if may_go:
        lines.append(f"you may delete {done.location} once you need none of its earlier points")
    else:
        reason = "it has later points" if has_later else "no other backup has all that it has"
        lines.append(f"keep {done.location}: {reason}")
    lines.append("start the applications, and restart those that were running")
    result = {"restored": done.restored, "missing": done.missing, "findings": outcome.findings}
    consent.show_result("\n".join(lines), **facts, **result, newPoint=outcome.new_point, oldStoreMayGo=may_go)
    if done.missing or outcome.findings:
        raise typer.Exit(INCOMPLETE)
