"""Clears what a killed recovery has left: Pulumi's lock, and Docker objects that the state lacks."""

import fcntl
import hashlib
import json
import logging
import os
import re
import socket
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from messaging.errors import CommandError
from messaging.operations.repair import killed_run, run
from messaging.operations.repair.changes import describe
from messaging.stack import Stack, pulumi_cli
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.state import LockedError
from messaging.waiting import until

log = logging.getLogger(__name__)


@contextmanager
def alone(name: str, refusal: str) -> Iterator[None]:
    """Raise an error if another process of this machine is in such a block with the same name."""
    file = Path(tempfile.gettempdir()) / f"messaging-{hashlib.sha256(name.encode()).hexdigest()[:16]}.lock"
    # Without O_CREAT, another user's file in a shared folder can be opened, too.
    descriptor = os.open(file, os.O_RDONLY | os.O_NOFOLLOW | (0 if file.exists() else os.O_CREAT), 0o644)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise CommandError(refusal) from None
        try:
            yield
        finally:
            with suppress(OSError):
                file.unlink()
    finally:
        os.close(descriptor)


def unlock(stack: Stack) -> bool:
    """Wait for a Pulumi of this machine that holds the stack's lock, and remove the lock of a dead one.

    Return whether there was a lock.
    """
    try:
        states.refuse_locked(stack.name, stack.project)
    except LockedError as error:
        processes = [*map(_local_process, error.holders)]
        if not all(processes):
            raise
        if any(map(_runs, processes)):
            log.info("waiting for the pulumi that holds the stack's lock: process %s", processes[0])
            until(lambda: not any(map(_runs, processes)))
        try:
            states.refuse_locked(stack.name, stack.project)
        except LockedError as still:
            if still.holders != error.holders:
                raise
            log.info("removing the lock of a pulumi that was killed")
            pulumi_cli.ask("cancel", "--yes", "--stack", stack.name)
        return True
    return False


def tidy(stack: Stack, containers: StackContainers) -> None:
    """Bring Docker and the state together again, as `messaging repair` does, and deploy nothing."""
    state = states.read(stack.name, stack.component)
    known = {item.name for item in state.objects if item.id}
    if stopped := [
        name for name, status in containers.states().items() if status in run.STOPPED and name in known
    ]:
        containers.start(stopped)
    if left := killed_run.find(stack.name, containers, state, containers.items()):
        log.info("%s", "\n".join(describe(left)))
        killed_run.clear(left, containers)
    present = {item.key for item in containers.items()}
    gone = [
        item for item in state.objects if item.kind == "container" and item.id and item.key not in present
    ]
    run.forget_missing(stack.name, [item.urn for item in gone])


def _local_process(holder: str) -> int:
    """Return the id of a lock's process; 0 unless it is of this machine. `holder` is a file or a sentence."""
    machine = socket.gethostname()
    if match := re.search(r"@(\S+) \(pid (\d+)\)", holder):
        return int(match[2]) if match[1] == machine else 0
    with suppress(OSError, ValueError, KeyError):
        lock = json.loads(Path(holder).read_bytes())
        return int(lock["pid"]) if lock["hostname"] == machine else 0
    return 0


def _runs(process: int) -> bool:
    """Whether a process is a Pulumi that has not ended. After a reboot, another program may have its id."""
    if Path("/proc/self").exists():
        with suppress(OSError):
            return b"pulumi" in Path(f"/proc/{process}/cmdline").read_bytes()
        return False
    try:
        os.kill(process, 0)
    except OSError as error:
        return isinstance(error, PermissionError)
    return True
