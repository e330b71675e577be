"""Reads the state of a stack whose backend may have been lost with the site."""

import shlex
from pathlib import Path
from typing import Any

from messaging.errors import CommandError
from messaging.stack import Stack, pulumi_cli
from messaging.stack.pulumi_cli import PulumiError


def export(stack: Stack) -> dict[str, Any] | None:
    """Return the stack's state; None if its backend has none. Say how to do without one that fails."""
    try:
        return pulumi_cli.export_if_exists(stack.name)
    except PulumiError as error:
        folder = Path(stack.folder, ".pulumi", "after-the-loss")
        switch = f"mkdir -p {shlex.quote(str(folder))} && export PULUMI_BACKEND_URL={folder.as_uri()}"
        raise CommandError(
            f"nothing was changed: the backend of the stack {stack.name} does not give its state: {error}\n"
            f"If that backend was lost with the site, recover without it: run `{switch}`, and this command "
            "again. The backup has a copy of the passwords and certificates. Afterwards, move the new state "
            "to a shared backend: docs/teams.md#move-the-state"
        ) from None
