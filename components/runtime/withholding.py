"""Runs a program without its platforms, and without all that needs them.

`--exclude` and `--target` cannot do that: Pulumi always creates providers, and ours need their hosts' checks.
So these registrations are answered here like failed ones, and the program goes on with unknown outputs.
"""

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pulumi
from google.protobuf import empty_pb2
from pulumi.runtime import settings
from pulumi.runtime.proto import resource_pb2

from components.runtime import deployed
from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE, WITHOUT_PLATFORM

_OURS = (tokens.COMPONENT_PREFIX, tokens.DYNAMIC_PREFIX)
_ATTRIBUTE = "messaging_withholding"


def start_if_asked() -> None:
    """Withholds the platforms if a variable says so. It must precede all else that follows registrations."""
    monitor: Any = settings.get_monitor()
    outlines = os.environ.get(OUTLINE_FILE, "") if pulumi.runtime.is_dry_run() else ""
    if monitor is None or hasattr(monitor, _ATTRIBUTE) or not (outlines or os.environ.get(WITHOUT_PLATFORM)):
        return
    if any(prefix in urn for urn in deployed.by_urn() for prefix in _OURS):
        raise pulumi.RunError(
            f"nothing was changed: {WITHOUT_PLATFORM} is set, but the state has a platform, which this run "
            "would delete. Unset that variable"
        )
    setattr(monitor, _ATTRIBUTE, _Withholding(monitor, Path(f"{outlines}.withheld") if outlines else None))


class _Withholding:
    """Stands between the program and Pulumi's engine, and lists what it withholds in a file."""

    def __init__(self, monitor: Any, listing: Path | None) -> None:
        self._urns: set[str] = set()
        self._listing = listing
        self._urn_start = f"urn:pulumi:{pulumi.get_stack()}::{pulumi.get_project()}::"
        self._send: Callable[[Any], Any] = monitor.RegisterResource
        self._send_outputs: Callable[[Any], Any] = monitor.RegisterResourceOutputs
        monitor.RegisterResource = self._register
        monitor.RegisterResourceOutputs = self._register_outputs

    def _register(self, request: Any) -> Any:
        providers = (name.rpartition("::")[0] for name in (request.provider, *request.providers.values()))
        needed = (request.parent, request.deletedWith, *request.dependencies, *providers)
        if not request.type.startswith(_OURS) and self._urns.isdisjoint(needed):
            return self._send(request)
        above = request.parent.split("::")[2] if request.parent else tokens.STACK
        types = request.type if above == tokens.STACK else f"{above}${request.type}"
        urn = f"{self._urn_start}{types}::{request.name}"
        self._urns.add(urn)
        if self._listing:
            with self._listing.open("a", encoding="utf-8") as file:
                name = "" if request.importId else deployed.plain(request.object).get("name")
                file.write(json.dumps([urn, name if isinstance(name, str) else ""]) + "\n")
        return resource_pb2.RegisterResourceResponse(urn=urn, result=resource_pb2.FAIL)

    def _register_outputs(self, request: Any) -> Any:
        return empty_pb2.Empty() if request.urn in self._urns else self._send_outputs(request)
