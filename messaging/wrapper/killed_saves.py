"""Makes a state in a folder usable again after Pulumi was killed while it saved the state or its lock.

Each save empties and rewrites `STACK.json.attrs`. While that file is empty, every command fails, even
`pulumi cancel`. It holds nothing of the state, and Pulumi does without it. So it can also be removed while
another run is about to fill it.

Pulumi writes a lock into a `.tmp` file, and then renames that. While the file is incomplete, every update
fails with "unexpected end of JSON input". Its run does not hold the lock yet, and has changed nothing. If it
is still alive after all, it cannot rename a removed file and fails, so two runs never hold the lock.

A power failure can also empty a lock that a run did hold. That lock stays, and gets a content that Pulumi can
read, so that Pulumi says how to free the stack.
"""

import json
import time
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from messaging.workspace.backends import FOLDER, Backends, folder_of

_LOCK_WRITE_SECONDS = 2
"""How long a live run gets to fill its lock."""


def clear(available: Backends) -> None:
    """Removes the empty `.attrs` files beside the project's states, and mends its half-written locks."""
    for backend in {available.checkout, available.chosen}:
        if backend.startswith(FOLDER):
            # The CLI itself reports a folder that cannot be used, such as an unknown user's home.
            with suppress(OSError, RuntimeError):
                _remove_empty_attributes(folder_of(backend) / "stacks" / available.project)
            with suppress(OSError, RuntimeError):
                _mend_locks(folder_of(backend) / "locks" / "organization" / available.project)


def _remove_empty_attributes(stacks: Path) -> None:
    for file in stacks.glob("*.attrs"):
        if _is_empty(file):
            file.unlink()


def _mend_locks(locks: Path) -> None:
    for stack in locks.glob("*/"):
        _remove_empty_attributes(stack)
    broken = [file for file in locks.glob("*/*") if file.suffix in {".tmp", ".json"} and _is_cut_off(file)]
    if not broken:
        return
    time.sleep(_LOCK_WRITE_SECONDS)
    for file in filter(_is_cut_off, broken):
        if file.suffix == ".tmp":
            file.unlink(missing_ok=True)
        else:
            written = datetime.fromtimestamp(file.stat().st_mtime, UTC).isoformat()
            file.write_text(json.dumps({"username": "unknown", "hostname": "unknown", "timestamp": written}))


def _is_cut_off(file: Path) -> bool:
    try:
        json.loads(file.read_bytes())
    except FileNotFoundError:  # a live run has renamed or removed it
        return False
    except ValueError:
        return True
    return False


def _is_empty(file: Path) -> bool:
    try:
        return file.stat().st_size == 0
    except FileNotFoundError:  # a live run has renamed it
        return False
