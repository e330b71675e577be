"""``messaging repair``: fixes the faults that the diagnosis finds, and reports lost data."""

from collections.abc import Sequence
from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cluster.findings import Finding, Severity
from messaging.errors import CommandError
from messaging.operations.health import reachability
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.repair import plan, replicas, run
from messaging.operations.repair.changes import describe
from messaging.operations.repair.holds import Holds
from messaging.stack import Stack
from messaging.stack.containers import unanswered
from messaging.texts.text import short_list

app = typer.Typer(add_completion=False)

AcceptLoss = Annotated[bool, typer.Option("--accept-loss", help="Continue without the data that is lost.")]
WithoutSchemas = Annotated[
    bool,
    typer.Option("--without-schemas", help="Register no lost schema, so that a restore can keep the ids."),
]
Replica = Annotated[
    str | None,
    typer.Option(
        metavar="TOPIC-PARTITION",
        help="Only read all replicas of this partition, and rebuild the damaged ones from a good one.",
    ),
]
Broker = Annotated[
    int | None, typer.Option(metavar="ID", help="With --replica: rebuild this broker's replica in any case.")
]


@app.command()
def repair(
    ctx: typer.Context,
    dry_run: DryRun = False,
    accept_loss: AcceptLoss = False,
    without_schemas: WithoutSchemas = False,
    replica: Replica = None,
    broker: Broker = None,
    yes: Yes = False,
) -> None:
    """Fix what `health` finds: stopped, gone or unreachable nodes, damaged files, and changes by hand."""
    consent = Consent(dry_run=dry_run, yes=yes)
    if broker is not None and replica is None:
        raise typer.BadParameter("name the partition, too: --replica TOPIC-PARTITION", param_hint="--broker")
    stack = context.stack(ctx)
    if replica is None:
        _repair_all(stack, consent, accept_loss=accept_loss, without_schemas=without_schemas)
        return
    with stack.containers() as containers:
        steps = replicas.prepare(replica, broker, stack, containers, accept_loss=accept_loss)
        if consent.acts:
            for step in steps:
                run.apply(step, stack, containers)
    changes = list(describe(*steps))
    consent.show_result(
        _listed(changes, consent) or f"nothing to repair: no replica of {replica} is damaged",
        steps=changes,
        findings=[],
    )


def _repair_all(stack: Stack, consent: Consent, *, accept_loss: bool, without_schemas: bool) -> None:
    with stack.containers(partly=True) as containers:
        with output.working("asking the platform"):
            # A run that was killed before its first broker has left nothing to diagnose.
            is_early = not containers.kafka_nodes() and stack.read_unlocked().is_pending
            diagnosis = None if is_early else diagnose(stack)
        cures = plan.cures(diagnosis) if diagnosis else ()
        steps = run.prepare(stack, containers, cures, accept_loss=accept_loss)
        if without_schemas:
            steps = plan.without_schemas(steps)
        if consent.acts:
            holds = Holds(stack, steps)
            for step in steps:
                holds.place()
                run.apply(step, stack, containers)
            if reminder := holds.finish():
                output.say(reminder, err=True)
            # Without a broker, the diagnosis could not see the topics.
            was_blind = diagnosis and not diagnosis.view and not accept_loss
            if was_blind and steps and (missing := run.missing_topics(stack, containers)):
                output.note(
                    f"not repaired: missing topics of the stack ({short_list(missing)}). "
                    f"`messaging health --stack {stack.name}` says how to get them back"
                )
    changes = list(describe(*steps))
    nothing = f"nothing to repair{' on the hosts that answer' if containers.silent else ''}"
    findings = diagnosis.findings if diagnosis else ()
    unseen = [] if steps else [finding for finding in findings if _hides_faults(finding)]
    if findings and not steps:
        heading = "nothing was repaired:" if unseen else f"{nothing}, but:"
        nothing = "\n".join((heading, *(f"  {finding.text}" for finding in findings)))
    consent.show_result(
        _listed(changes, consent) or nothing,
        steps=changes,
        findings=[finding.plain() for finding in findings],
    )
    # After a killed run, the next update fixes these findings.
    others = [finding for finding in findings if plan.leaves(finding, accept_loss=accept_loss)]
    if others and steps and not isinstance(steps[0], plan.CleanUp):
        for finding in others:
            output.note(f"not repaired: {finding.text}")
        output.note(
            "these were found before the repair, and may end with their cause: "
            f"check with `messaging health --stack {stack.name}`"
        )
    if containers.silent:
        raise CommandError(
            f"{'; '.join(unanswered(containers.silent))}. If that machine is lost, set up another one with "
            "the same address, SSH access and Docker, and run the repair again"
        )
    if not steps:
        for finding in findings:
            if finding.kind in reachability.UNREACHED and finding.status is Severity.CRITICAL:
                raise CommandError(f"{finding.subject} was not taken out. {finding.advice}")
    if unseen:
        raise CommandError(
            f"cannot tell whether anything needs a repair: {unseen[0].cause}. Follow "
            f"`messaging health --stack {stack.name}`, and run the repair again when all parts answer"
        )


def _hides_faults(finding: Finding) -> bool:
    return finding.status is Severity.UNKNOWN or finding.kind == "no-broker"


def _listed(changes: Sequence[str], consent: Consent) -> str:
    return "\n".join(f"{'done:' if consent.acts else 'would'} {change}" for change in changes)
