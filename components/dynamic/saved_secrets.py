"""SavedSecrets: hands the state's generated secrets to the backup service, which keeps them in each point.

The copy is a part of `pulumi stack export`, so it is encrypted by the stack's own secrets provider, and
`pulumi stack import` reads it. Neither the service nor the store ever has a secret in plain text.
"""

import json
import os
from typing import Any

from messaging.components.dynamic.container_files import IS_WAITING, ContainerFilesProvider
from messaging.components.dynamic.provider import DynamicResource, notify
from messaging.errors import CommandError
from messaging.stack import pulumi_cli, state_edits


class SavedSecretsProvider(ContainerFilesProvider):
    """Writes the copy whenever a secret, its encryption or the container changes."""

    ignored_inputs = ("dockerHost", "stack")

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any] | None:
        """Export the secrets, and write them into the container. A failure does not stop the update."""
        if os.environ.get("PULUMI_SKIP_CHECKPOINTS") and olds.get("digest") != news["digest"]:
            return _put_off("Pulumi saves the state only at the end of this run")
        try:
            exported = pulumi_cli.export_state(news["stack"])
            exported["deployment"] = state_edits.only_secrets(exported["deployment"], news["urns"])
        except (CommandError, OSError, ValueError) as error:
            return _put_off(str(error))
        return super().apply(olds, news | {"files": {news["file"]: json.dumps(exported)}})


class SavedSecrets(DynamicResource, provider=SavedSecretsProvider):
    """The resources ``urns`` of the ``stack``, as a ``file`` of a ``container``.

    ``digest`` changes with their values and with their encryption.
    """


def _put_off(reason: str) -> dict[str, Any]:
    notify(
        f"warning: the backup has no current copy of the passwords and certificates: {reason}. "
        "The next update tries again"
    )
    return {IS_WAITING: True}
