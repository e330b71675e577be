"""What `ignore_changes` on a topic's setting means for a violation.

It excuses no new topic, because a creation sends the declared value. A topic that is deployed with this
value gets a warning. Pulumi tells a pack nothing of the state, so for such a violation the pack asks the CLI.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

from messaging.guardrails.reading import Resource

DEPLOYED = "__deployed"
"""The property in which a program that runs the pack itself passes a topic as its state has it."""
_EXPORT_SECONDS = 60


class Tolerated(str):
    """A violation that is reported as a warning."""

    __slots__ = ()


def unless_deployed(topic: Resource, setting: str, violation: str) -> str:
    """Returns a setting's violation: as `Tolerated` if the topic ignores it, and is deployed like this."""
    if not topic.ignores(setting):
        return violation
    known = topic.props[DEPLOYED] if DEPLOYED in topic.props else _in_state(topic.urn)
    if known is None:
        return f"{violation} If it is deployed like this, make `pulumi stack export` work for this stack."
    is_deployed = known and known.get("name") == topic.props.get("name")
    if is_deployed and (known.get("config") or {}).get(setting) == topic.settings.get(setting):
        return Tolerated(f"{violation} It passes because it is deployed. Take it out of ignore_changes.")
    return f"{violation} ignore_changes does not exempt it."


def _in_state(urn: str) -> Mapping[str, Any] | None:
    """A resource's deployed inputs; empty if it is new, None if the state cannot be read."""
    stack, project = urn.removeprefix("urn:pulumi:").split("::")[:2]
    organization = os.environ.get("PULUMI_ORGANIZATION") or "organization"
    # The full name works in any folder, but not with the older layout of a state folder.
    for name in (f"{organization}/{project}/{stack}", stack):
        if (resources := _export(name)) is not None:
            return resources.get(urn, {})
    return None


@cache
def _export(stack: str) -> dict[str, Mapping[str, Any]] | None:
    # The virtual environment need not be active.
    cli = shutil.which("pulumi") or Path(sys.executable).with_name("pulumi")
    command = [cli, "stack", "export", "--non-interactive", "--stack", stack]
    try:
        run = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, check=True, timeout=_EXPORT_SECONDS
        )
        resources = json.loads(run.stdout)["deployment"].get("resources") or ()
    except OSError, ValueError, KeyError, subprocess.SubprocessError:
        return None
    return {item["urn"]: item.get("inputs") or {} for item in resources if not item.get("delete")}
