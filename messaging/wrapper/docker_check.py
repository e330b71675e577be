"""Refuses Pulumi commands that would run against the wrong Docker engine.

The program checks the engine in a preview, and before the first deletion. This module covers the rest: a
refresh without a preview, commands with targets, and a stack that has no `EngineGuard` yet.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.docker import stack_engine
from messaging.docker.stack_engine import StackEngine
from messaging.plugins.cli import find
from messaging.stack import platforms
from messaging.wrapper import request
from messaging.wrapper.invocation import Invocation

_DROPPING = request.DESTROYING | {"refresh"}
_UNCHECKED = {"refresh": "r", "skip-preview": "f", "target": "t", "target-replace": "", "exclude": ""}
"""Flags, with their short forms, with which an update may act before all of its checks have run."""


def refuse_another(run: Invocation) -> None:
    """Raises an error if the command could drop resources of another engine from the state.

    An unreadable state is an error, too. Where an engine does not answer, the CLI itself reports that.
    """
    if not may_drop(run.arguments, run.environment):
        return
    if refusals := stack_engine.check(list(engines_in(run.resources)), must_answer=False):
        raise find.NoCliError(f"nothing was changed: {'; '.join(refusals)}")


def may_drop(arguments: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether a command can change the state before the program has checked the engine."""
    command = request.read(arguments, environment).command
    long = {word[2:].partition("=")[0] for word in arguments if word.startswith("--")}
    short = {letter for word in arguments if word[:1] == "-" and word[:2] != "--" for letter in word[1:]}
    if "help" in long or "-h" in arguments:
        return False
    is_unchecked = any(
        flag in long or letter in short or f"PULUMI_OPTION_{flag.upper().replace('-', '_')}" in environment
        for flag, letter in _UNCHECKED.items()
    )
    return command in _DROPPING or (command in request.UPDATING and is_unchecked)


def engines_in(resources: Sequence[Mapping[str, Any]]) -> Iterator[StackEngine]:
    """The engines on which a state has deployed something. Each platform has its own hosts and guard."""
    for name in platforms.names(resources) or [""]:
        yield from _engines_of_platform(platforms.part(resources, name))


def _engines_of_platform(resources: Sequence[Mapping[str, Any]]) -> Iterator[StackEngine]:
    current = [resource for resource in resources if not resource.get("delete")]
    guard = next(
        (resource.get("outputs") or {} for resource in current if resource["type"] == tokens.ENGINE_GUARD), {}
    )
    names = [host["host"] for host in guard.get("hosts", ())]
    machines = dict(zip(names, guard.get("machines", ()), strict=False))
    for preflight in (resource for resource in current if resource["type"] == tokens.PREFLIGHT):
        siblings = {item["type"]: item for item in current if item.get("parent") == preflight.get("parent")}
        provider = siblings.get(tokens.DOCKER_PROVIDER, {})
        if not any(Urn.of_provider(item.get("provider")) == provider.get("urn") for item in current):
            continue
        engine = StackEngine.of(preflight["inputs"])
        # Earlier releases stored the environment's address, and the plugin uses that one.
        address = (provider.get("inputs") or {}).get("host") or engine.address
        yield replace(
            engine,
            address=address,
            network_id=siblings.get(tokens.NETWORK, {}).get("id", ""),
            machine=machines.get(engine.host, ""),
        )
