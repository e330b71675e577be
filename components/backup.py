"""Backup: the service that backs up a platform continuously, and the check of its store."""

import hashlib
import posixpath
from collections.abc import Sequence
from contextlib import suppress

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.backup_store import BackupStore
from messaging.components.dynamic.container_files import MAY_WAIT
from messaging.components.dynamic.provider import PREVIEWING
from messaging.components.dynamic.saved_secrets import SavedSecrets
from messaging.components.plan import service_settings
from messaging.components.plan.backup import store_settings
from messaging.components.runtime import deployed, program_end, secrets_copy
from messaging.components.runtime.options import component_options
from messaging.config.backup_settings import StoreAccess
from messaging.conventions import tokens
from messaging.errors import CommandError
from messaging.services.backup.settings import SECRETS_FILE
from messaging.stack.project import read_mapping
from messaging.stack.state_file import find_project
from messaging.workspace.stack_files import file_name

Secret = tuple[pulumi.Resource, pulumi.Output[str]]
"""A resource that generates a secret, and that secret."""


class Backup(pulumi.ComponentResource):
    """The store's check and the service's container. No other resource depends on it."""

    def __init__(
        self,
        name: str,
        store: StoreAccess,
        args: ServiceArgs,
        hosts_ready: Sequence[pulumi.Resource],
        opts: pulumi.ResourceOptions,
        secrets: Sequence[Secret] = (),
    ) -> None:
        """Declares both. The check waits only for the hosts, so it can refuse before Kafka has started."""
        opts = component_options("Backup", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.BACKUP, name, None, opts)
        keep_seconds = args.settings.backup.keep_seconds if args.settings.backup else 0
        (blueprint,) = args.service.containers
        inputs = {
            **store_settings(store),
            "accessKey": pulumi.Output.secret(store.access_key),
            "secret": pulumi.Output.secret(store.secret),
            **blueprint.reference,
            # Empty for the first host, which has no name until a stack gets more hosts.
            "host": blueprint.host.name if blueprint.host.suffix else "",
            "image": blueprint.image,
            "network": blueprint.network,
            "owner": "",
            "keepSeconds": keep_seconds,
            PREVIEWING: pulumi.runtime.is_dry_run(),
        }
        checked = BackupStore(
            f"{name}-store", inputs, pulumi.ResourceOptions(parent=self, depends_on=hosts_ready)
        )
        container = args.container(
            f"{name}-container",
            blueprint,
            parent=self,
            depends_on=[*args.depends_on, checked],
            # The folder's owner can then read and remove the service's files.
            run_as=checked.owner.apply(lambda owner: owner or None) if store.is_folder else None,
        )

        def save_secrets() -> None:
            copy = {
                **blueprint.reference,
                "containerId": container.id,
                "file": posixpath.join(posixpath.dirname(service_settings.FILE), SECRETS_FILE),
                "stack": deployed.stack_name(),
                "urns": [resource.urn for resource, _ in secrets],
                "digest": pulumi.Output.all(_encryption(), *(value for _, value in secrets)).apply(_digest),
                MAY_WAIT: True,
                **secrets_copy.checked_encryption(),
            }
            SavedSecrets(f"{name}-secrets-copy", copy, pulumi.ResourceOptions(parent=self))

        if secrets:
            program_end.at_end(save_secrets)  # a user's program adds those of its teams
        self.register_outputs({})


def _encryption() -> str:
    """Returns what the stack's file says of its secrets provider: a new passphrase needs a new copy."""
    with suppress(CommandError):
        content = read_mapping(find_project() / file_name(pulumi.get_stack()))
        return repr([content.get(key) for key in ("secretsprovider", "encryptedkey", "encryptionsalt")])
    return ""


def _digest(values: Sequence[str]) -> str:
    return hashlib.sha256(repr(values).encode()).hexdigest()
