"""``messaging ci``: the checks that a CI system runs, each with a report in Markdown."""

import signal
from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.command_groups import verbs
from messaging.errors import CommandError
from messaging.operations.ci.job import Report

app = verbs("ci", "Check a pull request, or a stack's drift, in any CI system.")

File = Annotated[Path | None, typer.Option(metavar="FILE", help="Write the report here, not to stdout.")]
Project = Annotated[Path, typer.Option(metavar="DIR", help="The project's folder.")]


@app.command()
def preview(
    ctx: typer.Context,
    base: Annotated[str, typer.Argument(help="The branch or commit that the change is for: origin/main.")],
    report: File = None,
    project: Project = Path(),
) -> None:
    """Preview the working tree with the policies, without Docker. Needs a clone with history.

    Compares with the state in SHARED_BACKEND, opened with SHARED_PASSPHRASE, or else with the plan of BASE.
    Exits with 0 if the change can be deployed, and with 1 if not.
    """
    from messaging.operations.ci import pull_request  # loaded late: help does not need it

    _deliver(lambda: pull_request.check(project.resolve(), context.target(ctx).stack, base), report)


@app.command()
def drift(ctx: typer.Context, report: File = None, project: Project = Path()) -> None:
    """Compare the running platform with its program. Needs the stack's state, secrets and hosts.

    Exits with 0 if they agree, 7 if something drifted, and 1 if that is unknown.
    """
    from messaging.operations.ci import drift_check  # loaded late: help does not need it

    _deliver(lambda: drift_check.check(project.resolve(), context.target(ctx).stack), report)


def _deliver(check: Callable[[], Report], file: Path | None) -> None:
    _write(file, "")  # an earlier report would be taken for this commit's
    handler = signal.signal(signal.SIGTERM, signal.default_int_handler)  # a cancelled job cleans up
    try:
        report = check()
    finally:
        signal.signal(signal.SIGTERM, handler)
    _write(file, report.markdown)
    if output.options.output is output.Form.JSON:
        output.show_json({"exitCode": report.exit_code, "report": report.markdown})
    elif file is None:
        typer.echo(report.markdown, nl=False)
    raise typer.Exit(report.exit_code)


def _write(file: Path | None, text: str) -> None:
    try:
        if file:
            file.write_text(text, encoding="utf-8")
    except OSError as error:
        raise CommandError(
            f"cannot write the report to {file}: {error.strerror}. Name another file"
        ) from None
