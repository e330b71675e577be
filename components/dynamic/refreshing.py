"""Tells a check whether its run has ``--refresh``, which Pulumi says neither to the program nor to a check.

A refresh reads the resources before the program starts. If the configuration has changed, Pulumi then starts
the providers' process anew, so a file keeps the note: it names the last run that refreshed in this folder.
"""

import hashlib
import os
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

from messaging.workspace import backends


def engine_address() -> str:
    """The address of this run's engine, new in each run; empty outside the providers' process."""
    # Pulumi's engine passes it to every plugin as the last argument. The SDK's server ignores it.
    server = getattr(sys.modules["__main__"].__spec__, "name", "")
    return sys.argv[-1] if server == "pulumi.dynamic.__main__" and sys.argv[1:] else ""


@cache
def note() -> None:
    """Note that this run refreshes."""
    if address := engine_address():
        with suppress(OSError):
            _file().parent.mkdir(parents=True, exist_ok=True)
            _file().write_text(address, encoding="utf-8")


def has_refreshed() -> bool:
    """Whether this run has refreshed the state."""
    with suppress(OSError, ValueError):
        return _file().read_text(encoding="utf-8") == engine_address() != ""
    return False


def _file() -> Path:
    folder = hashlib.sha256(os.fsencode(Path.cwd())).hexdigest()[:16]
    return backends.home(os.environ) / "workspaces" / f"{folder}-refreshed"
