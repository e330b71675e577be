"""Checks whether a stack can be recovered, and decides how. Changes nothing."""

import json
import socket
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from messaging.admin import formats
from messaging.backup.restore import points
from messaging.backup.store import Point, Store, restores
from messaging.engine.stack_engine import is_remote
from messaging.errors import CommandError
from messaging.operations.recovery import first_state, locations, plan, remains, restoring
from messaging.operations.recovery.plan import RecoveryPlan
from messaging.stack import Stack, pulumi_cli, recovery
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.streams import catalogue

_EXPORT_VERSION = 3


def make(
    stack: Stack,
    containers: StackContainers,
    store: Store,
    options: RecoveryOptions,
    *,
    exported: Mapping[str, Any],
    moment: int | None,
) -> RecoveryPlan:
    """Return the plan. `exported` is the stack's state, empty if it was lost. `moment` chooses the point."""
    deployment = exported.get("deployment") or {}
    state = states.of(deployment.get("resources") or ())
    remains.refuse_data(stack, containers, state)
    numbers = store.numbers()
    newest = next(store.readable(numbers[::-1]), None) or store.point_at()
    if not options.at:
        locations.refuse_outdated(stack, store, newest)
    if stack.owner.has_had(newest.cluster_id):
        remains.refuse_running_backup(store, numbers)
    point = points.choose(store, moment, ())
    if moment is None:
        _refuse_setting_back(point, newest)
    source = restoring.read(store, point, options)
    streams = catalogue.load(stack.folder / "schemas")
    if faults := [*plan.other_partitions(source, streams, str(stack.config.get("environment")))]:
        raise CommandError("\n  ".join(("nothing was changed:", *faults)))
    copy = {} if options.new_secrets else first_state.saved_copy(stack.owner, store, newest)
    secrets, deployment = first_state.merged(deployment, copy)
    decided = Recovery(
        stack=stack.name,
        location=store.location.to,
        options=options,
        point=point.number,
        to=locations.choose(stack, store, options.to),
        former_to=locations.configured(stack),
        machine=socket.gethostname(),
    )
    _refuse_missing_parent(decided.to, containers)
    later = [f"what the later points have, up to {formats.iso(newest.time)}"] if point != newest else []
    old = () if options.keep_old else plan.expired(source, int(time.time() * 1000))
    profile = stack.section("security").get("profile", "none")
    return RecoveryPlan(
        recovery=decided,
        point=point,
        source=source,
        hosts=[*_hosts(containers, state)],
        leftovers=[item for item in containers.items() if item.kind != "volume"],
        state={
            "version": exported.get("version", _EXPORT_VERSION),
            "deployment": recovery.recorded(deployment, stack.owner, decided),
        },
        secrets="" if profile == "none" else secrets,
        losses=[*restoring.lacks(source), *later, *old, *plan.damaged(source)],
        precautions=[*_precautions(stack, has_users=profile in {"tls+scram", "mtls"})],
    )


def check_passphrase(stack: Stack, planned: RecoveryPlan) -> None:
    """Raise an error unless Pulumi can decrypt the secrets of the plan. The stack stays as it is."""
    if planned.secrets == "backup":
        with first_state.undecryptable_explained(), stack.scratch() as name:
            pulumi_cli.import_state(name, planned.state)


def _refuse_setting_back(complete: Point, newest: Point) -> None:
    """Let the operator decide whether an unfinished restore may cost other topics their later messages."""
    topics = restores.lacking(newest, restores.listed_in(newest))
    ends = {(span.topic_id, span.topic, span.partition): span.end for span in complete.spans}
    others = (span for span in newest.spans if span.topic not in topics)
    if any(span.end > ends.get((span.topic_id, span.topic, span.partition), span.start) for span in others):
        raise CommandError(
            f"nothing was changed: {restores.explain(newest, topics)}. But the newest complete one lacks "
            f"later messages of other topics. Choose --at @{formats.iso(newest.time)} and afterwards "
            f"restore the unfinished topics beside the live ones; or --at @{formats.iso(complete.time)} "
            "and lose the later messages"
        )


def _refuse_missing_parent(to: str, containers: StackContainers) -> None:
    """The update creates only the last folder: a missing parent may be a disk that is not mounted."""
    is_local = not any(is_remote(engine.address) for engine in containers.engines.values())
    if is_local and to.startswith("/") and not (parent := Path(to).parent).exists():
        raise CommandError(
            f"nothing was changed: the new backup would go to {to}, but there is no {parent}. Mount or "
            "create that folder, or choose another location with --to"
        )


def _hosts(containers: StackContainers, state: states.StackState) -> Iterator[str]:
    for name, engine in containers.engines.items():
        information = engine.client.info()
        host = " ".join(filter(None, (name, engine.address or f"this machine ({information.get('Name')})")))
        known = state.hosts[name].engine if name in state.hosts else ""
        is_other = known not in {"", information.get("ID")}
        yield f"{host}, which is NOT the Docker engine that the stack was on" if is_other else host


def _precautions(stack: Stack, *, has_users: bool) -> Iterator[str]:
    if has_users:
        yield "applications are refused until all messages are back. Restart them afterwards"
    else:
        yield "keep all applications stopped: without logins, nothing keeps them from writing too early"
    mqtt = stack.section("mqtt")
    if mqtt.get("enabled") and not mqtt.get("url"):
        yield (
            "keep devices away until the restore begins: a new Mosquitto drops their messages until the "
            "bridge has subscribed"
        )
    if '"dataFolder"' in json.dumps(stack.config, default=str):
        yield "if the update finds data in a dataFolder, keep it: it is newer than the backup"
