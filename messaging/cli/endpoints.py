"""``messaging endpoints``: the addresses of a platform, and what to try next."""

import os
import shutil
import sys
from pathlib import Path

import typer

from messaging.cli import context, output
from messaging.conventions.naming import BROKER
from messaging.conventions.service_table import SERVICES
from messaging.stack import platforms
from messaging.stack.connection import not_deployed
from messaging.stack.state_file import outputs_in

ADDRESSES = {
    "bootstrapServers": "Kafka",
    **{output: label for entry in SERVICES for output, label in entry.addresses.items()},
    "brokers": "Brokers",
    "jmx": "JMX",
    "network": "Docker network",
    "networkBootstrapServers": "  Kafka",
    "networkSchemaRegistryUrl": "  Registry",
}
"""Outputs of the program that are addresses, with their labels."""

app = typer.Typer(add_completion=False)


@app.command()
def endpoints(ctx: typer.Context) -> None:
    """Show where to connect to a stack, and what to try next."""
    stack = context.stack(ctx)
    state = stack.state
    option = f"--stack {stack.name}"
    addresses = {name: str(state.outputs[name]) for name in ADDRESSES if name in state.outputs}
    if not addresses or not (stack.uses_existing_cluster or state.names("container", BROKER)):
        raise not_deployed(stack.name)
    messaging = _command("messaging")
    pulumi = _command("pulumi")
    several = len(platforms.names(stack.all_resources)) > 1 if stack.component else False
    target = f"{option} --platform {stack.component}" if several else option
    topics = state.outputs.get("topics") or ["TOPIC"]
    commands = {
        "list the topics": f"{messaging} topic list {target}",
        "see what is in one": f"{messaging} topic consume {topics[0]} {target}",
        "see whether all is well": f"{messaging} health {target}",
    }
    if "network" in addresses:
        commands["connect a container"] = f"{messaging} client-config --for compose {target}"
    if "operatorPassword" in state.outputs:
        if stack.component and "operatorPassword" not in outputs_in(stack.all_resources):
            commands["first add to the program"] = (
                'pulumi.export("operatorPassword", PLATFORM.exports()["operatorPassword"])'
            )
        commands["log in as operator with"] = (
            f"{pulumi} stack output operatorPassword --show-secrets {option}"
        )
    if stack.uses_existing_cluster:
        commands["let go of its topics"] = f"{pulumi} destroy {option}"
    elif not several and not any(item.is_protected for item in state.objects):
        commands["remove it with its data"] = f"{pulumi} destroy {option}"
    lines = [f"{ADDRESSES[name]:16} {address}" for name, address in addresses.items()]
    lines += ["", *(f"{purpose + ':':25} {command}" for purpose, command in commands.items())]
    output.show_result("\n".join(lines), stack=stack.name, addresses=addresses, commands=commands)


def _command(name: str) -> str:
    """Return a command's name, or its path if another one comes first on PATH."""
    own = Path(sys.executable).with_name(name)
    return name if shutil.which(name) == str(own) else os.path.relpath(own)
