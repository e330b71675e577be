"""``messaging endpoints``: the addresses of a platform, and what to try next."""

import os
import shutil
import sys
from pathlib import Path

import typer

from messaging.cli import output
from messaging.cli.output import options
from messaging.errors import CommandError
from messaging.naming import BROKER
from messaging.stack import project
from messaging.stack import state as states

ADDRESSES = {
    "bootstrapServers": "Kafka",
    "schemaRegistryUrl": "Schema Registry",
    "uiUrl": "UI",
    "prometheusUrl": "Prometheus",
    "grafanaUrl": "Grafana",
    "loadBalancerUrl": "Load balancer",
    "brokers": "Brokers",
    "jmx": "JMX",
}
"""Outputs of the program that are addresses, with what is there."""

app = typer.Typer(add_completion=False)


@app.command()
def endpoints() -> None:
    """Show where to connect to a stack, and what to try next."""
    stack = f"--stack {options.stack}"
    state = states.read(options.stack)
    is_elsewhere = project.runs_elsewhere(options.stack)
    addresses = {name: str(state.outputs[name]) for name in ADDRESSES if name in state.outputs}
    if not addresses or not (is_elsewhere or state.names("container", BROKER)):
        raise CommandError(f"the stack {options.stack} is not there yet. Make it: `pulumi up {stack}`")
    own, pulumi = _command("messaging"), _command("pulumi")
    topics = state.outputs.get("topics") or ["TOPIC"]
    commands = {
        "list the topics": f"{own} topic list {stack}",
        "see what is in one": f"{own} topic consume {topics[0]} {stack}",
        "see whether all is well": f"{own} health {stack}",
    }
    # Only behind a load balancer do web pages ask for a login.
    if state.outputs.keys() >= {"operatorPassword", "loadBalancerUrl"}:
        commands["log in as operator with"] = f"{pulumi} stack output operatorPassword --show-secrets {stack}"
    if is_elsewhere:
        commands["let go of its topics"] = f"{pulumi} destroy {stack}"
    elif not any(one.is_protected for one in state.objects):
        commands["remove it with its data"] = f"{pulumi} destroy {stack}"
    lines = [f"{ADDRESSES[name]:16} {address}" for name, address in addresses.items()]
    lines += ["", *(f"{does + ':':25} {command}" for does, command in commands.items())]
    output.show_result("\n".join(lines), stack=options.stack, addresses=addresses, commands=commands)


def _command(name: str) -> str:
    """How to call a command of the virtual environment from here: another one may come first on PATH."""
    own = Path(sys.executable).with_name(name)
    return name if shutil.which(name) == str(own) else os.path.relpath(own)
