"""``messaging client-config``: the settings with which an application connects to a platform."""

import os
import stat
import sys
from contextlib import suppress
from dataclasses import replace
from typing import Annotated, Literal

import typer

from messaging.cli import context, output
from messaging.operations.client_config import formats, settings

app = typer.Typer(add_completion=False)

_APP = "app"


@app.command("client-config")
def client_config(
    ctx: typer.Context,
    client: Annotated[
        Literal["env", "compose", "python", "java", "nodejs", "kcat", "kafka-tools"],
        typer.Option(
            "--for",
            help="The application's library, env for environment variables, compose for a Compose file, "
            "or kafka-tools for commands that run Kafka's own tools in a broker's container.",
        ),
    ] = "python",
    user: Annotated[
        str,
        typer.Option(
            help="The service or user to connect as. It sets the credentials, if any, and the client.id."
        ),
    ] = "",
    *,
    in_network: Annotated[
        bool, typer.Option("--in-network", help="Addresses for a container in the platform's Docker network.")
    ] = False,
    service: Annotated[str, typer.Option(help="With --for compose: the service that connects.")] = _APP,
) -> None:
    """Print a client's settings for a stack, ready to be pasted or saved.

    For the platform's own clients: eval "$(messaging client-config --for env)"
    """
    platform = context.platform(ctx)
    stack = context.stack(ctx) if platform.stack else None
    if client == "kafka-tools" and (commands := settings.operator_commands(stack, user)):
        output.show_result("\n".join(commands), commands=commands)
        output.note("these commands have all rights. For those of a service, add --user NAME")
        return
    config = settings.for_application(platform, stack, user)
    if client == "compose" and service != _APP:
        config = replace(config, settings={"client.id": service, **config.settings})
    if in_network or client == "compose":
        config = settings.in_network(config, platform, stack)
    if client == "kafka-tools":
        commands = list(settings.tool_commands(platform, stack, config, user))
        output.show_result("\n".join(commands), commands=commands)
        return
    text = formats.compose(config, service) if client == "compose" else formats.FORMATS[client](config)
    if config.has_secret:
        _close_output_file()
    if output.options.output is output.Form.JSON:
        output.show_json(
            {"for": client, "text": text, "kafka": config.kafka, "schemaRegistryUrl": config.registry.url}
        )
    else:
        typer.echo(text)
    if config.network and client != "compose":
        output.note(f"these addresses work in a container with: docker run --network {config.network}")
    servers = config.settings["bootstrap.servers"]
    if servers != platform.brokers and settings.has_given_certificate(stack):
        output.note(
            f"these addresses work only if security.certificate is valid for {servers} and the brokers' "
            "containers. Otherwise give the container the addresses of `--for env`"
        )
    if config.group and client == "env":
        output.note(formats.group_rule(config))
    if platform.is_existing and "YOUR-" in text:
        output.note("ask the cluster's operator for the application's account, and replace the YOUR- values")


def _close_output_file() -> None:
    """If the output goes to a file, closes that to other users: the shell has made it readable for all."""
    with suppress(OSError):
        descriptor = sys.stdout.fileno()
        if stat.S_ISREG(mode := os.fstat(descriptor).st_mode):
            os.fchmod(descriptor, mode & 0o700)
