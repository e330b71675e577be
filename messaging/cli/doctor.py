"""``messaging doctor``: finds out why a platform does not work."""

import typer

from messaging.cli import context, output
from messaging.operations.health.doctor import diagnose

app = typer.Typer(add_completion=False)


@app.command()
def doctor(ctx: typer.Context) -> None:
    """Find out why a platform does not work. Exit code 1: something is wrong, and it says what to do."""
    troubles = diagnose(context.stack(ctx), lambda: context.connect(ctx), lambda: context.platform(ctx))
    if output.options.output is output.Form.TABLE:
        text = "\n".join(f"{about}: {problem}\n    {advice}" for about, problem, advice in troubles)
        typer.echo(text or "no problems found: clients can reach every broker and the Schema Registry")
    else:
        output.show([trouble._asdict() for trouble in troubles])
    raise typer.Exit(bool(troubles))
