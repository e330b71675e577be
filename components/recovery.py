"""Keeps updates from spoiling a recovery, and warns of a state that would be lost with its platform."""

import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pulumi

from messaging.components.runtime import deployed, sdk
from messaging.config.settings import Settings
from messaging.conventions import recovered, tokens
from messaging.conventions.naming import RECOVERING
from messaging.conventions.recovered import Recovered
from messaging.docker.docker_engine import address_of
from messaging.docker.stack_engine import is_remote
from messaging.errors import CommandError, MessagingError
from messaging.stack import recovery, state_file
from messaging.stack.recovery import Recovery


def guard() -> None:
    """Refuses all but the recovery's own updates while the state records one. These keep the record."""
    outputs = deployed.outputs(tokens.RECOVERY, recovery.NAME)
    if not (unfinished := Recovery.of_outputs(outputs)):
        return
    if not os.environ.get(RECOVERING):
        raise MessagingError(
            f"nothing was changed: {unfinished.refusal}. To do the rest by hand, see "
            "docs/restore.md#when-a-recovery-stops"
        )
    pulumi.ComponentResource(tokens.RECOVERY, recovery.NAME).register_outputs(outputs)


def applied_to(settings: Settings) -> Settings:
    """Returns the settings with the cluster id and the backup's location that the last recovery chose."""
    try:
        last = Recovered.find(pulumi.Config(recovered.NAMESPACE).get_object(recovered.KEY), settings.owner)
    except ValueError as error:
        raise MessagingError(str(error)) from None
    owner = replace(settings.owner, recovered_id=last.cluster_id if last else "")
    for identity in deployed.all_of(tokens.CLUSTER_IDENTITY):
        if owner.has_had(actual := str(identity.get("clusterId"))) and actual != owner.cluster_id():
            raise MessagingError(f"nothing was changed: {recovered.mismatch(owner, actual)}")
    backup = settings.backup
    if last and backup and last.new_store and backup.store.to == last.instead_of:
        pulumi.log.warn(
            f"since its recovery, the platform's backup goes to {last.new_store}. Write that into the "
            f"program, in place of {last.instead_of}"
        )
        backup = replace(backup, store=replace(backup.store, to=last.new_store))
    if last and backup:
        backup = replace(backup, history=last.history)
    return replace(settings, owner=owner, backup=backup)


def keeps_applications_out() -> bool:
    """Returns whether a recovery has yet to restore the messages. Applications get their rights then."""
    unfinished = Recovery.of_outputs(deployed.outputs(tokens.RECOVERY, recovery.NAME))
    return unfinished is not None and unfinished.restored is None


def warn_of_state(settings: Settings) -> None:
    """Warns if one machine has a production's brokers, its state, and all that could stand in for that."""
    is_here = any(not is_remote(address_of(host.engine)) for host in settings.hosts)
    if not (settings.deployment.durable and is_here) or settings.existing or sdk.is_mocked():
        return
    with suppress(CommandError, OSError):
        if not (file := state_file.find_file(state_file.find_project(), pulumi.get_stack())):
            return
        store = settings.backup.store if settings.backup else None
        if store and not (store.is_folder and _disk(Path(store.to)) == _disk(file)):
            return
        loss = ", and with it the applications' passwords and certificates" if settings.security.is_on else ""
        pulumi.log.warn(
            f"the state of this production stack is on the machine that runs its brokers. If that is lost, "
            f"so is the state{loss}. Move it: docs/teams.md#move-the-state, or keep a backup elsewhere: "
            "docs/backup.md#continuous-backup"
        )


def _disk(path: Path) -> int:
    return next(place.stat().st_dev for place in (path, *path.parents) if place.exists())
