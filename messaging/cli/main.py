"""``messaging``: the operators' command line. Each command says what it does in ``--help``.

A command's module is loaded when the command is used, so that listing topics does not load Docker's client.
"""

import logging
import os
import sys
from typing import Annotated, Any, ClassVar

import typer

from messaging.cli.command_groups import (
    BROKERS_HELP,
    CLIENT_CONFIG_HELP,
    OUTPUT,
    PLATFORM_HELP,
    PROPERTY_HELP,
    QUIET_HELP,
    REGISTRY_HELP,
    STACK,
    Commands,
)
from messaging.cli.context import ClusterOptions, unfinished_recovery
from messaging.cli.output import Form, note, one_document, options, say
from messaging.cli.stdout import OutputError, ReaderGoneError, checked_stdout
from messaging.docker import context
from messaging.errors import CommandError, MessagingError


class _All(Commands):
    modules: ClassVar = {
        "topic": "topics",
        "schema": "schemas",
        "group": "groups",
        "acl": "acls",
        "device": "devices",
        "dlq": "dead_letters",
        "import": "importing",
        "apply": "apply",
        "backup": "backup",
        "restore": "restore",
        "recover": "recover",
        "prepare-restore": "prepare_restore",
        "hold": "holds",
        "resume": "holds",
        "health": "health",
        "logs": "containers",
        "doctor": "doctor",
        "self-test": "self_test",
        "endpoints": "endpoints",
        "client-config": "client_config",
        "stop": "containers",
        "start": "containers",
        "restart": "restart",
        "repair": "repair",
        "rebalance": "rebalance",
        "reclaim": "containers",
        "upgrade-metadata": "health",
        "tool": "kafka_tools",
        "docs": "schemas",
        "generate": "generate",
        "preview-report": "preview_report",
        "ci": "ci",
        "new": "new",
        "copy-policies": "new",
        "remove-streams": "remove_streams",
        "ready": "new",
    }
    """In the order of the help page."""
    for_any_cluster: ClassVar = {
        *("topic", "schema", "group", "dlq", "acl", "import", "apply", "backup", "restore"),
        *("health", "doctor", "self-test", "client-config"),
    }

    def invoke(self, ctx: Any) -> Any:
        """Run the command. While a recovery is unfinished, no error advises a plain `pulumi up`."""
        try:
            return super().invoke(ctx)
        except MessagingError as error:
            if "`pulumi up" in str(error) and (unfinished := unfinished_recovery(ctx)):
                raise CommandError(unfinished.instead_of_update(str(error))) from None
            raise


app = typer.Typer(name="messaging", cls=_All, no_args_is_help=True, pretty_exceptions_enable=False)


class _Progress(logging.Handler):
    """Prints the log records of the lower layers as progress notes."""

    def emit(self, record: logging.LogRecord) -> None:
        note(record.getMessage())


_PROGRESS = _Progress()


def _print_version(is_given: bool) -> None:
    if is_given:
        from importlib.metadata import version  # loaded late: no command needs it

        typer.echo(f"messaging {version('iot-platform-messaging')}")
        raise typer.Exit


def _from_variables(ctx: typer.Context) -> dict[str, str]:
    """Map each option for another cluster that the environment has set to the name of its variable."""
    return {
        param.opts[0]: str(param.envvar)
        for param in ctx.command.params
        if param.name in {"brokers", "registry", "client_config"}
        and (source := ctx.get_parameter_source(str(param.name)))
        and source.name == "ENVIRONMENT"
    }


def _refuse_other_cluster(command: str, target: ClusterOptions) -> None:
    """Refuse the options for another cluster. Variables only get a note: they serve other commands, too."""
    reason = f"`messaging {command}` does not work on a cluster that is named by its address"
    if given := target.given_options():
        raise CommandError(f"{reason}. Leave out {', '.join(given)}; --stack chooses a stack")
    if target.from_variables:
        note(f"{reason}, so it ignores {', '.join(target.from_variables.values())}")


@app.callback()
def messaging(
    ctx: typer.Context,
    stack: Annotated[str, typer.Option(*STACK, help="The stack.", envvar="PULUMI_STACK")] = "dev",
    platform: Annotated[str, typer.Option(help=PLATFORM_HELP, envvar="MESSAGING_PLATFORM")] = "",
    output: Annotated[
        Form, typer.Option(*OUTPUT, help="Output format.", envvar="MESSAGING_OUTPUT")
    ] = Form.TABLE,
    brokers: Annotated[
        str,
        typer.Option(help=BROKERS_HELP, envvar="MESSAGING_BROKERS"),
    ] = "",
    registry: Annotated[str, typer.Option(help=REGISTRY_HELP, envvar="MESSAGING_REGISTRY")] = "",
    client_config: Annotated[
        str,
        typer.Option(
            metavar="FILE",
            help=CLIENT_CONFIG_HELP,
            envvar="MESSAGING_CLIENT_CONFIG",
        ),
    ] = "",
    properties: Annotated[
        list[str] | None,
        typer.Option(
            "--property",
            "-X",
            metavar="NAME=VALUE",
            help=PROPERTY_HELP,
        ),
    ] = None,
    quiet: Annotated[bool, typer.Option("--quiet", "-q", help=QUIET_HELP, envvar="MESSAGING_QUIET")] = False,
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version.")
    ] = False,
) -> None:
    """Operate a messaging platform.

    Each command that changes something takes --dry-run and --yes.
    These, and the options for stack, cluster and output, can stand before or after the command.
    """
    ctx.obj = ClusterOptions(
        stack, brokers, registry, client_config, properties or (), platform, _from_variables(ctx)
    )
    options.output = output
    options.quiet = quiet
    command = ctx.invoked_subcommand
    if command and command not in {*_All.for_any_cluster, "tool"}:  # `tool` refuses with advice of its own
        _refuse_other_cluster(command, ctx.obj)
    for package in ("admin", "backup", "messages", "operations", "stack"):
        log = logging.getLogger(f"messaging.{package}")
        log.setLevel(logging.INFO)
        log.addHandler(_PROGRESS)


def main() -> None:
    """Run the command line; a known error exits with 1 and one message, with JSON output also as JSON."""
    context.follow(os.environ)
    try:
        with checked_stdout(), one_document():
            app()
    except ReaderGoneError:
        sys.exit(0 if options.only_shows else 1)
    except (MessagingError, OutputError) as error:
        say(f"error: {error}", err=True)
        sys.exit(1)
