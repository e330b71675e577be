"""Gives a command its stack, or the cluster of ``--brokers``, from typer's context."""

import typer

from messaging.cli import output
from messaging.cli.output import Options, options
from messaging.stack import Stack, connection, project
from messaging.stack.connection import Connection, Platform
from messaging.stack.state_file import find_project


def target(ctx: typer.Context) -> Options:
    """Return the options that choose the stack or the cluster."""
    del ctx
    return options


def stack(ctx: typer.Context) -> Stack:
    """Return the command's stack."""
    return Stack(find_project(), target(ctx).stack)


def platform(ctx: typer.Context) -> Platform:
    """Return the addresses and logins of the command's cluster, without connecting."""
    return project.platform_of(target(ctx).stack)


def connect(ctx: typer.Context) -> Connection:
    """Connect to the command's cluster."""
    del ctx
    return connection.connect()


def confirm_change(platform: Platform, topic: str, *, yes: bool) -> None:
    """Ask before changing a topic that the stack has not created, in a cluster with other users."""
    if not platform.stack_name:
        warning = f"This changes {topic} in {platform.name}, which no stack of this project has created"
        output.ask_for(topic, warning, yes=yes)
    elif platform.is_existing and topic not in platform.topics:
        warning = f"This changes {topic}, which the stack {platform.stack_name} has not made"
        output.ask_for(topic, warning, yes=yes)
