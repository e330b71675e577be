"""Gives a command its stack, or the cluster of ``--brokers``, from typer's context."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from messaging.errors import CommandError, MessagingError
from messaging.stack import Stack
from messaging.stack.state_file import find_project

if TYPE_CHECKING:
    from messaging.operations.catalogue_contents import Contents
    from messaging.stack.connection import ClusterAccess, ClusterConnection
    from messaging.stack.recovery import Recovery


@dataclass
class ClusterOptions:
    """The global options that choose a stack, or a cluster without one."""

    stack: str
    brokers: str = ""
    registry: str = ""
    client_config: str = ""
    """A file with client settings for that cluster."""
    properties: Sequence[str] = ()
    """Further client settings, each NAME=VALUE."""
    platform: str = ""
    """The name of a `KafkaPlatform`, for a stack with several."""
    from_variables: dict[str, str] = field(default_factory=dict)
    """Maps each option for another cluster that the environment has set to the name of its variable."""

    @cached_property
    def opened_stack(self) -> Stack:
        """The stack in the nearest project."""
        return Stack(find_project(), self.stack, self.platform)

    def given_options(self) -> list[str]:
        """Return the options for another cluster that have a value, except by a variable."""
        values = {
            "--brokers": self.brokers,
            "--registry": self.registry,
            "--client-config": self.client_config,
            "-X": self.properties,
        }
        return [option for option, value in values.items() if value and option not in self.from_variables]

    def arguments(self) -> str:
        """Return the options with which an advised command reaches the same cluster."""
        options = [("--stack", self.stack), ("--platform", self.platform)]
        if not self._uses_stack():
            options = [
                ("--brokers", self.brokers),
                ("--registry", self.registry),
                ("--client-config", self.client_config),
                *(("-X", setting) for setting in self.properties),
            ]
        return "".join(f" {option} {shlex.quote(value)}" for option, value in options if value)

    def settings(self) -> Mapping[str, str]:
        """Return the client settings of a cluster without a stack; empty if the command uses a stack."""
        if self._uses_stack():
            if "--registry" in self.given_options():
                raise CommandError(
                    "--registry needs --brokers or --client-config. Add one of them, or leave out "
                    "--registry to use the stack's own registry"
                )
            return {}
        from messaging.security import client_settings, properties_file  # a stack does not need them

        settings = {}
        if self.client_config:
            settings = client_settings.parse(
                properties_file.read(Path(self.client_config).expanduser()), self.client_config
            )
        settings |= client_settings.options(self.properties)
        if self.brokers:
            settings["bootstrap.servers"] = self.brokers
        if self.registry:
            settings[f"{client_settings.REGISTRY}url"] = self.registry
        return client_settings.merge_with_environment(settings, client_settings.in_environment(os.environ))

    def _uses_stack(self) -> bool:
        if self.brokers or self.client_config or self.properties:
            return False
        if not os.environ.get("KAFKA_BOOTSTRAP_SERVERS"):
            return True
        with suppress(CommandError):
            find_project()
            return True  # in a project, the stack wins over the environment
        return False


def target(ctx: typer.Context) -> ClusterOptions:
    """Return the options that choose the stack or the cluster."""
    root = ctx.find_root()
    if not isinstance(root.obj, ClusterOptions):  # shell completion does not run the main callback
        root.obj = ClusterOptions(root.params.get("stack") or "dev")
    return root.obj


def stack(ctx: typer.Context) -> Stack:
    """Return the command's stack."""
    return target(ctx).opened_stack


def platform(ctx: typer.Context) -> ClusterAccess:
    """Return the addresses and logins of the command's cluster, without connecting."""
    from messaging.stack.connection import ClusterAccess  # loaded late: help needs no Kafka client

    settings = target(ctx).settings()
    return ClusterAccess.of_settings(settings) if settings else stack(ctx).platform


def connect(ctx: typer.Context) -> ClusterConnection:
    """Connect to the command's cluster."""
    return platform(ctx).connect()


def catalogue_contents(ctx: typer.Context) -> Contents:
    """Return the topics and subjects that the command's cluster should have."""
    from messaging.operations.catalogue_contents import find  # loaded late: few commands need it

    options = target(ctx)
    return find(options.stack, options.platform, is_by_address=bool(options.settings()))


def unfinished_recovery(ctx: typer.Context) -> Recovery | None:
    """Return the recovery that the state of the command's stack records; None if it cannot be read."""
    from messaging.stack.recovery import Recovery  # loaded late: only errors need it

    with suppress(MessagingError):
        return None if target(ctx).settings() else Recovery.in_state(stack(ctx).all_resources)
    return None
