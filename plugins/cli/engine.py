"""Refuses a Pulumi command on another Docker engine where the program's own resources cannot.

They refuse in a preview, or as the first deletion. That misses a refresh without a preview, which saves each
answer whatever the others are; commands for single targets; and a stack that has no guard yet.
"""

import json
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from plugins.cli import find, request

if TYPE_CHECKING:
    from messaging.stack_engine import StackEngine

_DROPPING = frozenset({"destroy", "down", "dn", "refresh"})
_UPDATING = frozenset({"up", "update"})
_UNCHECKED = {"refresh": "r", "skip-preview": "f", "target": "t", "target-replace": "", "exclude": ""}
"""Flags, with their short forms, with which an update may act before all of its checks have run."""
_WITH_VALUE = frozenset(
    {"--stack", "-s", "--cwd", "-C", "--color", "--verbose", "-v", "--tracing", "--profiling"}
)
"""Flags whose value may stand before the command."""
_PREFLIGHT = "pulumi-python:dynamic/messaging:Preflight"
_GUARD = "pulumi-python:dynamic/messaging:EngineGuard"
_NETWORK = "docker:index/network:Network"


def refuse_another(cli: Path | str, arguments: Sequence[str], environment: Mapping[str, str]) -> None:
    """Raises an error if the command could drop from the state what is on another engine.

    Where the state cannot be read or an engine does not answer, the CLI itself reports that.
    """
    if not may_drop(arguments, environment):
        return
    asked = request.read([re.sub(r"^-[yfr]+s", "-s", word) for word in arguments], environment)
    stack = [f"--stack={asked.stack}"] if asked.stack else []
    export = subprocess.run(
        [cli, "stack", "export", "--non-interactive", *stack, f"--cwd={asked.folder}"],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        env=environment,
        check=False,
    )
    if export.returncode:
        return
    from messaging import stack_engine  # loaded late: most commands do not need it

    resources = (json.loads(export.stdout).get("deployment") or {}).get("resources") or ()
    if refusals := stack_engine.check(list(engines_in(resources)), must_answer=False):
        raise find.NoCliError(f"nothing was changed: {'; '.join(refusals)}")


def may_drop(arguments: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether a command can change the state before the program has checked the engine."""
    words = (
        word
        for before, word in zip(("", *arguments), arguments, strict=False)
        if not word.startswith("-") and before not in _WITH_VALUE
    )
    command = next(words, "")
    long = {word[2:].partition("=")[0] for word in arguments if word.startswith("--")}
    short = {letter for word in arguments if word[:1] == "-" and word[:2] != "--" for letter in word[1:]}
    if "help" in long or "-h" in arguments:
        return False
    is_unchecked = any(
        flag in long or letter in short or f"PULUMI_OPTION_{flag.upper().replace('-', '_')}" in environment
        for flag, letter in _UNCHECKED.items()
    )
    return command in _DROPPING or (command in _UPDATING and is_unchecked)


def engines_in(resources: Sequence[Mapping[str, Any]]) -> Iterator["StackEngine"]:
    """The engines on which a state has deployed something."""
    from messaging.stack_engine import StackEngine

    current = [resource for resource in resources if not resource.get("delete")]
    guard = next((resource.get("outputs") or {} for resource in current if resource["type"] == _GUARD), {})
    names = [host["host"] for host in guard.get("hosts", ())]
    machines = dict(zip(names, guard.get("machines", ()), strict=False))
    for preflight in (resource for resource in current if resource["type"] == _PREFLIGHT):
        beside = {one["type"]: one for one in current if one.get("parent") == preflight.get("parent")}
        provider = beside.get("pulumi:providers:docker", {})
        if not any(one.get("provider", "").startswith(f"{provider.get('urn')}::") for one in current):
            continue
        engine = StackEngine.of(preflight["inputs"])
        # Earlier releases stored the environment's address, and the plugin uses that one.
        address = (provider.get("inputs") or {}).get("host") or engine.address
        yield replace(
            engine,
            address=address,
            network_id=beside.get(_NETWORK, {}).get("id", ""),
            machine=machines.get(engine.host, ""),
        )
