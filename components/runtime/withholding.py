"""Runs a program without its platforms, and without all that needs them.

`--exclude` and `--target` cannot do that: Pulumi always creates providers, and ours need their hosts' checks.
So these registrations are answered here like failed ones, and the program goes on with unknown outputs.
"""

import json
import os
from pathlib import Path
from typing import Any

import pulumi
from google.protobuf import empty_pb2
from pulumi.runtime import settings
from pulumi.runtime.proto import resource_pb2

from messaging.components.runtime import deployed, monitor
from messaging.components.runtime.monitor import Send, Step
from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE, WITHOUT_PLATFORM
from messaging.conventions.urns import Urn

_OURS = (tokens.COMPONENT_PREFIX, tokens.DYNAMIC_PREFIX)


def start_if_asked() -> None:
    """Withholds the platforms if a variable says so. Call it once, before the first platform."""
    outlines = os.environ.get(OUTLINE_FILE, "") if pulumi.runtime.is_dry_run() else ""
    if settings.get_monitor() is None or not (outlines or os.environ.get(WITHOUT_PLATFORM)):
        return
    if any(prefix in urn for urn in deployed.by_urn() for prefix in _OURS):
        raise pulumi.RunError(
            f"nothing was changed: {WITHOUT_PLATFORM} is set, but the state has a platform, which this run "
            "would delete. Unset that variable"
        )
    step = _Withholding(Path(f"{outlines}.withheld") if outlines else None)
    monitor.wrap(
        Step.WITHHOLDING, RegisterResource=step.register, RegisterResourceOutputs=step.register_outputs
    )


class _Withholding:
    """Stands between the program and Pulumi's engine, and lists what it withholds in a file."""

    def __init__(self, listing: Path | None) -> None:
        self._urns: set[str] = set()
        self._listing = listing

    def register(self, send: Send, request: Any) -> Any:
        providers = map(Urn.of_provider, (request.provider, *request.providers.values()))
        needed = (request.parent, request.deletedWith, *request.dependencies, *providers)
        if not request.type.startswith(_OURS) and self._urns.isdisjoint(needed):
            return send(request)
        urn = str(
            Urn.of(pulumi.get_stack(), pulumi.get_project(), request.type, request.name, request.parent)
        )
        self._urns.add(urn)
        if self._listing:
            with self._listing.open("a", encoding="utf-8") as file:
                name = "" if request.importId else deployed.plain(request.object).get("name")
                file.write(json.dumps([urn, name if isinstance(name, str) else ""]) + "\n")
        return resource_pb2.RegisterResourceResponse(urn=urn, result=resource_pb2.FAIL)

    def register_outputs(self, send: Send, request: Any) -> Any:
        return empty_pb2.Empty() if request.urn in self._urns else send(request)
