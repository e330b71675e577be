"""``messaging prepare-restore``: deploys a platform that is ready to be filled from a backup."""

import typer

from messaging.cli import context
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.errors import CommandError
from messaging.operations.recovery import backend, empty_platform, own_program
from messaging.operations.recovery.restoring import step
from messaging.report.preview import DELETE, REPLACE, SAME
from messaging.texts.text import counted, short_list

app = typer.Typer(add_completion=False)


@app.command("prepare-restore")
def prepare_restore(ctx: typer.Context, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Deploy the stack without schemas, backup and monitoring, so that a restore can keep the schemas' ids.

    After the restore, `pulumi up` deploys the rest.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    if (exported := backend.export(stack)) is None:
        raise CommandError(
            f"the stack {stack.name} has no state. Create it: `pulumi stack select --create {stack.name}`"
        )
    program = own_program.read(stack, exported.get("deployment") or {})
    steps = empty_platform.preview(program).steps
    changes = [change for change in steps if change.operation != SAME]
    if removed := [change.name for change in changes if change.operation in {DELETE, REPLACE}]:
        consent.require(stack.name, f"This update also replaces or deletes {short_list(removed)}")
    if consent.acts:
        with step("creating the empty platform: pulumi up"):
            empty_platform.deploy(program)
    consent.show_result(
        f"the platform is ready for `messaging restore`. Afterwards, run `pulumi up --stack {stack.name}`",
        f"would create or change {counted(len(changes), 'resource')}",
        changed=[change.name for change in changes],
    )
