"""Keeps a stack's secrets from other people: in its file, and in a state in a folder."""

import os
from contextlib import suppress

import pulumi

from messaging.components.runtime import sdk
from messaging.conventions.naming import OUTLINE_FILE, RECOVERING
from messaging.errors import CommandError
from messaging.stack.project import read_mapping
from messaging.stack.state_file import find_project
from messaging.workspace import backends
from messaging.workspace.stack_files import PROJECT_FILE, file_name


def refuse_empty() -> None:
    """Stops the run if everybody who has the stack's file can decrypt the secrets in it."""
    # An inline program has its caller's variables, not the stack's.
    if os.environ.get("PULUMI_CONFIG_PASSPHRASE") != "" or sdk.is_inline():
        return
    if os.environ.get(RECOVERING) or os.environ.get(OUTLINE_FILE):
        return  # a recovery needs the passphrase with which the backup has saved the generated secrets
    stack = pulumi.get_stack()
    with suppress(CommandError):
        content = read_mapping(find_project() / file_name(stack))
        secrets = [key for key, value in (content.get("config") or {}).items() if _has_secret(value)]
        if secrets and "encryptionsalt" in content:  # a stack with a key service has no salt
            raise pulumi.RunError(
                f"the passphrase of the stack {stack} is empty, so everybody who has {file_name(stack)} can "
                f"read {', '.join(secrets)}. Choose one with `pulumi stack change-secrets-provider "
                f"passphrase --stack {stack}`, and then set PULUMI_CONFIG_PASSPHRASE to it. If you have "
                "shared or committed that file, change these secrets, too"
            )


def close_state() -> None:
    """Closes a state in a folder to other users, also under a Pulumi CLI without our wrapper."""
    if sdk.is_inline() or sdk.is_mocked():
        return
    with suppress(CommandError):
        project = find_project()
        available = backends.find(project, read_mapping(project / PROJECT_FILE), os.environ)
        available.keep_private(available.chosen)


def _has_secret(value: object) -> bool:
    if isinstance(value, dict):
        return value.keys() == {"secure"} or any(map(_has_secret, value.values()))
    return isinstance(value, list) and any(map(_has_secret, value))
