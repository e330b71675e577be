"""Asks a stack's backend whether a run holds its lock. Pulumi has no command for that."""

import json
import re

from messaging.backends import CLOUD, FOLDER, folder_of
from messaging.errors import CommandError
from messaging.stack import pulumi_cli
from messaging.stack_files import short_name

_HOLDER = re.compile(r"created by (.+)")


def refuse_locked(stack: str, project: str, backend: str) -> None:
    """Raise an error if the stack is locked, or if its backend cannot tell."""
    if backend.startswith(FOLDER):
        folder = folder_of(backend) / "locks" / "organization" / project / short_name(stack)
        holders = [str(lock) for lock in folder.glob("*.json")]
    else:
        holders = _in_cloud(stack) if backend.startswith(CLOUD) else _in_storage(stack)
    if holders:
        raise CommandError(
            f"a run of the stack {stack} is under way, or was killed. Wait for it to end; if it was killed, "
            f"`pulumi cancel --stack {stack}` frees the stack, which {' and '.join(holders)} holds"
        )


def _in_storage(stack: str) -> list[str]:
    """Return the holders of a lock in a database or a bucket.

    Renaming a stack to its own name always fails: at the lock, or after that because the name is taken. It
    needs no passphrase and writes no state.
    """
    arguments = ("stack", "rename", short_name(stack), "--stack", stack)
    attempt = pulumi_cli.run(*arguments)
    if "currently locked" in attempt.stderr:
        return _HOLDER.findall(attempt.stderr) or ["another process"]
    if attempt.returncode == pulumi_cli.NO_SUCH_STACK or "already exists" in attempt.stderr:
        return []
    raise CommandError(
        f"cannot tell whether the stack {stack} is locked: {pulumi_cli.public(attempt.stderr)}"
    )


def _in_cloud(stack: str) -> list[str]:
    """Return the update that Pulumi Cloud lists as in progress."""
    stacks = json.loads(pulumi_cli.ask("stack", "ls", "--json", PULUMI_STACK=stack))
    return [
        f"the update at {listed.get('url', 'Pulumi Cloud')}"
        for listed in stacks
        if listed["current"] and listed.get("updateInProgress")
    ]
