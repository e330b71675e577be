"""Checks whether a stack can be recovered, and decides how. Changes nothing."""

import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path
from typing import Any

from messaging.admin import formats
from messaging.errors import CommandError
from messaging.operations.backup.restore import points
from messaging.operations.backup.store import DamagedError, Point, Store, StoreError
from messaging.operations.backup.store.layout import SECRETS
from messaging.operations.recovery import plan, remains, restoring
from messaging.operations.recovery.plan import RecoveryPlan
from messaging.operations.recovery.restoring import Allowances
from messaging.stack import Stack, pulumi_cli, recovery, state_edits
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.recovery import Recovery
from messaging.streams import catalogue

_EXPORT_VERSION = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class Request:
    """What the operator has asked for."""

    command: str
    """The command line without ``--yes``, to be repeated."""
    store: Store
    at: str = ""
    moment: int | None = None
    """The time that ``at`` means now."""
    to: str = ""
    new_secrets: bool = False
    allowances: Allowances


def make(
    stack: Stack, containers: StackContainers, exported: Mapping[str, Any], request: Request
) -> RecoveryPlan:
    """Return the plan. `exported` is the stack's state, which is empty if it was lost."""
    store = request.store
    deployment = exported.get("deployment") or {}
    remains.refuse_data(stack, containers, states.of(deployment.get("resources") or ()))
    point = points.choose(store, request.moment, ())
    newest = store.point_at()
    if newest.cluster_id == stack.owner.cluster_id():
        remains.refuse_running_backup(store, store.numbers())
    source = restoring.read(store, point, request.allowances)
    streams = catalogue.load(stack.folder / "schemas")
    if faults := [*plan.other_partitions(source, streams, str(stack.config.get("environment")))]:
        raise CommandError("\n  ".join(("nothing was changed:", *faults)))
    copy = {} if request.new_secrets else _saved_secrets(stack, store, newest)
    secrets, deployment = _first_state(deployment, copy)
    profile = stack.section("security").get("profile", "none")
    decided = Recovery(
        command=request.command,
        location=store.location.to,
        at=request.at,
        point=point.number,
        to=new_location(stack, store, request.to),
    )
    losses = restoring.lacks(source)
    if point.number != newest.number:
        later = points.passed_over(store, point) if request.moment is None else ""
        losses.append(later or f"what the later points have, up to {formats.iso(newest.time)}")
    if not request.allowances.keeps_old:
        losses += plan.expired(source, int(time.time() * 1000))
    losses += plan.damaged(source)
    return RecoveryPlan(
        recovery=decided,
        point=point,
        source=source,
        hosts=[
            _host(name, engine.client.info(), engine.address) for name, engine in containers.engines.items()
        ],
        leftovers=[item for item in containers.items() if item.kind != "volume"],
        state={
            "version": exported.get("version", _EXPORT_VERSION),
            "deployment": recovery.recorded(deployment, stack.owner, decided),
        },
        secrets="" if profile == "none" else secrets,
        losses=losses,
        precautions=_precautions(stack, has_users=profile in {"tls+scram", "mtls"}),
    )


def new_location(stack: Stack, old: Store, given: str) -> str:
    """Return the location of the recovered platform's backup: one that has no points. Empty for none."""
    configured = str(stack.section("backup").get("to") or "").rstrip("/")
    was = old.location.to.rstrip("/")
    if not configured:
        if given:
            raise CommandError(
                f"--to is given, but {stack.file.name} has no messaging:backup. Set that up first"
            )
        return ""

    def is_free(to: str) -> bool:
        if plan.overlaps(to, was):
            return False
        with suppress(StoreError):  # only the service may reach it, which never writes to another's store
            return not Store.open(replace(old.location, to=to), seconds=1).numbers()
        return True

    if given := given.rstrip("/"):
        if given.startswith("s3://") != configured.startswith("s3://") or not given.startswith(
            ("/", "s3://")
        ):
            raise CommandError(
                f"--to is {given}. It must be of the same kind as backup.to, which is {configured}"
            )
        if not is_free(given):
            raise CommandError(
                f"--to is {given}, which has a backup already, or overlaps {was}. Choose another"
            )
        return given
    is_whole_bucket = configured.startswith("s3://") and "/" not in configured.removeprefix("s3://")
    if (is_whole_bucket or Path(configured).is_mount()) and not is_free(configured):
        raise CommandError(
            f"backup.to is all of {configured}, and the new platform needs a location of its own. Name one "
            "in another bucket, or on another disk: --to LOCATION"
        )
    return next(filter(is_free, chain([configured], plan.next_locations(configured))))


def _saved_secrets(stack: Stack, store: Store, newest: Point) -> Mapping[str, Any]:
    """Return the newest copy, whatever the point: applications have the newest passwords.

    The secrets of another stack stay its own.
    """
    if SECRETS not in newest.documents:
        return {}
    try:
        copy: Mapping[str, Any] = store.document(newest.documents[SECRETS])["deployment"]
    except DamagedError as error:
        raise CommandError(
            f"{error}. To recover with new passwords and certificates, add --new-secrets"
        ) from None
    is_ours = all(urn.startswith(recovery.urn_prefix(stack.owner)) for urn in state_edits.secrets_in(copy))
    return copy if is_ours else {}


def _first_state(deployment: Mapping[str, Any], copy: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
    """Return where the secrets come from, and the state with them.

    A state that shares no authority with the copy was deployed after the loss: nobody has its secrets.
    """
    kept = state_edits.without_platform(deployment)
    own = state_edits.secrets_in(kept)
    if not copy or state_edits.authorities_in(kept) & state_edits.authorities_in(copy):
        return "state" if own else "new", kept
    saved = {resource["urn"] for resource in copy["resources"]}
    others = (item for item in state_edits.without(kept, own)["resources"] if item["urn"] not in saved)
    return "backup", {**copy, "resources": [*copy["resources"], *others]}


def check_passphrase(stack: Stack, planned: RecoveryPlan) -> None:
    """Raise an error unless Pulumi can decrypt the secrets of the plan. The stack stays as it is."""
    if planned.secrets == "backup":
        name = stack.owner.stack
        with remains.undecryptable_explained(), pulumi_cli.scratch(stack.folder, name):
            pulumi_cli.import_state(name, planned.state)


def _host(name: str, information: Mapping[str, Any], address: str) -> str:
    return " ".join(
        filter(None, (name, address or f"this machine's Docker engine ({information.get('Name')})"))
    )


def _precautions(stack: Stack, *, has_users: bool) -> list[str]:
    precautions = [
        "applications are refused until all messages are back. Restart them afterwards"
        if has_users
        else "keep all applications stopped: without logins, nothing keeps them from writing too early"
    ]
    mqtt = stack.section("mqtt")
    if mqtt.get("enabled") and not mqtt.get("url"):
        precautions.append(
            "keep devices away until the restore begins: a new Mosquitto drops their messages until the "
            "bridge has subscribed"
        )
    return precautions
