"""``messaging doctor``: finds out why a platform does not work."""

import typer

from messaging.cli import context, output
from messaging.cluster.findings import Finding
from messaging.operations.health.machine import examine

app = typer.Typer(add_completion=False)

_ABOUT = {
    "host": "Docker",
    "platform-stopped": "stopped",
    "stopped": "container",
    "killed": "memory",
    "unreachable": "advertised address",
    "other-install": "another install",
}
"""The JSON member ``about`` by kind of finding. Other kinds use the finding's subject."""


@app.command()
def doctor(ctx: typer.Context) -> None:
    """Find out why a platform does not work. Exit code 1: something is wrong, and it says what to do."""
    with output.working("asking the platform, and previewing an update"):
        findings = examine(context.stack(ctx), lambda: context.connect(ctx))
    if output.options.output is output.Form.TABLE:
        text = "\n".join(f"{finding.cause}\n    {finding.remedy}".rstrip() for finding in findings)
        output.say(text or "no problems found: clients can reach every broker and the Schema Registry")
    else:
        output.show([_row(finding) for finding in findings])
    raise typer.Exit(bool(findings))


def _row(finding: Finding) -> dict[str, object]:
    about = _ABOUT.get(finding.kind, finding.subject)
    return {"about": about, "found": finding.cause, "do": finding.remedy, **finding.plain()}
