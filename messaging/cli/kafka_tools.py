"""``messaging tool``: one of Kafka's admin tools, as the operator of a stack."""

import io
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.errors import CommandError
from messaging.operations import kafka_tools
from messaging.stack import Stack, engines
from messaging.stack.containers import StackContainers
from messaging.texts.text import visible

app = typer.Typer(add_completion=False)


@app.command("tool")
def run_tool(
    ctx: typer.Context,
    name: Annotated[str, typer.Argument(help=f"One of {', '.join(kafka_tools.TOOLS)}.")],
    arguments: Annotated[
        list[str] | None,
        typer.Argument(help="After `--`: the tool's arguments, without address and credentials."),
    ] = None,
    engine: Annotated[
        str,
        typer.Option(
            metavar="ADDRESS", help="Use the stack's broker on this Docker engine, as of an old site."
        ),
    ] = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Run one of Kafka's admin tools in a broker's container, with all permissions.

    For example: messaging tool kafka-share-groups -- --describe --group workers
    """
    arguments = arguments or []
    tool = kafka_tools.checked_name(name, arguments)
    if context.target(ctx).settings():
        raise CommandError(
            "a cluster that is named by its address has no container here. `messaging client-config --for "
            "java` prints the settings for the option --command-config of your own copy of the tools"
        )
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)
    is_json = output.options.output is output.Form.JSON
    printed = io.StringIO()
    with _on_engine(stack, engine) if engine else stack.containers(partly=True) as containers:
        call = kafka_tools.plan(containers, tool, arguments)
        if not kafka_tools.only_reads(tool, arguments):
            confirm = consent.ask if tool == kafka_tools.ACL_TOOL else consent.require
            confirm(stack.name, f"{tool} can delete data of the stack {stack.name}, and no policy checks it")
        facts = {"broker": call.broker, "command": call.command}
        if not consent.acts:
            consent.show_result(f"would run in {call.broker}: {shlex.join(call.command)}", **facts)
            return
        code = kafka_tools.run(
            containers, call, printed.write if is_json else _print, partial(_print, err=True)
        )
    if is_json:
        consent.show_result("", **facts, exitCode=code, output=printed.getvalue())
    raise typer.Exit(code)


@contextmanager
def _on_engine(stack: Stack, address: str) -> Iterator[StackContainers]:
    with engines.connected_to({"": address}) as (connected, _):
        yield StackContainers(connected, stack.owner, stack=stack.name)


def _print(text: str, *, err: bool = False) -> None:
    typer.echo(visible(text, keep="\n\t"), nl=False, err=err)
