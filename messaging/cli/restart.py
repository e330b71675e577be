"""``messaging restart``: a rolling restart without a change."""

from typing import Annotated

import typer

from messaging.cli import context
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cluster.roll import Verdict
from messaging.operations.restart import RollingRestart

app = typer.Typer(add_completion=False)


@app.command()
def restart(
    ctx: typer.Context,
    names: Annotated[
        list[str] | None,
        typer.Argument(metavar="NODE", help="Brokers or controllers; all if none is named."),
    ] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Restart Kafka's nodes one after another, each when the others can do without it.

    It waits until they are in sync and lead their partitions again.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    with stack.containers() as containers:
        rolling = RollingRestart(stack, containers, names or ())
        if consent.acts:
            rolling.run()
        verdicts = {} if consent.acts else {name: rolling.verdict(name) for name in rolling.order}
    consent.show_result(
        f"restarted {', '.join(rolling.order)}",
        "\n".join(_planned(name, verdict) for name, verdict in verdicts.items()),
        restarted=rolling.order,
        waiting={name: list(verdict.reasons) for name, verdict in verdicts.items() if not verdict.passes},
    )


def _planned(name: str, verdict: Verdict) -> str:
    step = f"would restart {name}" if verdict.passes else f"would wait to restart {name}"
    return f"{step}: {'; '.join(verdict.reasons)}" if verdict.reasons else step
