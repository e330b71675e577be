"""Warns if a recovery could not decrypt the backup's copy of the secrets."""

import os
from contextlib import suppress

import pulumi

from messaging.components.runtime import deployed, sdk
from messaging.conventions import tokens
from messaging.errors import CommandError
from messaging.stack import encryption
from messaging.stack.project import read_mapping
from messaging.stack.state_file import find_project
from messaging.workspace import backends
from messaging.workspace.stack_files import PROJECT_FILE, file_name


def checked_encryption() -> dict[str, str]:
    """Warns if a recovery could not decrypt the backup's copy of the secrets.

    Returns a resource input with the fingerprint of the stack's encryption. Later runs and `health` compare
    that fingerprint with the current one, to notice a changed passphrase or key.
    """
    stack = pulumi.get_stack()
    with suppress(CommandError):
        folder = find_project()
        file = folder / file_name(stack)
        fingerprint = encryption.fingerprint(file)
        backend = backends.find(folder, read_mapping(folder / PROJECT_FILE), os.environ).of(stack) or ""
        # An inline program has its caller's folder and variables, not the stack's.
        if not fingerprint and backend.startswith(backends.CLOUD) and not sdk.is_inline():
            pulumi.log.warn(
                "the backup's copy of the passwords and certificates is encrypted with a key that only "
                "Pulumi Cloud has. If the stack is deleted there, or out of reach, a recovery must give all "
                "applications new ones. Choose a passphrase or a key service: "
                "docs/teams.md#secrets-from-a-key-service"
            )
        if pulumi.runtime.is_dry_run() and encryption.has_changed(
            file, deployed.all_of(tokens.SAVED_SECRETS)
        ):
            pulumi.log.warn(f"{encryption.OUTDATED_COPY}. Keep that until this update has renewed the copy")
        return {encryption.INPUT: fingerprint}
    return {}
