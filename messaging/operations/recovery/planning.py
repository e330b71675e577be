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
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.conventions import cluster_ids, history
from messaging.docker.stack_engine import is_remote
from messaging.errors import CommandError
from messaging.operations.recovery import (
    addresses,
    extent,
    first_state,
    locations,
    other_resources,
    plan,
    remains,
    restoring,
    retirement,
)
from messaging.operations.recovery.own_program import Program
from messaging.operations.recovery.plan import RecoveryPlan
from messaging.stack import Stack, platforms, recovery
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.project import mapping
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.streams import model
from messaging.streams.catalogue import loading, stacks
from messaging.workspace.stack_files import short_name


def make(
    stack: Stack,
    containers: StackContainers,
    store: Store,
    options: RecoveryOptions,
    *,
    exported: Mapping[str, Any],
    moment: int | None,
    program: Program,
) -> RecoveryPlan:
    """Return the plan. `exported` is the stack's state, empty if it was lost. `moment` chooses the point."""
    deployment = exported.get("deployment") or {}
    resources = platforms.part(deployment.get("resources") or (), stack.component)
    state = states.of(resources)
    remains.refuse_data(stack, containers, state)
    lost = other_resources.lost(program, stack, containers, deployment)
    others = [*other_resources.describe(program, stack, deployment, lost)]
    numbers = store.numbers()
    newest = next(store.readable(numbers[::-1]), None) or store.point_at()
    if not options.at:
        locations.refuse_outdated(stack, store, newest)
    if stack.owner.has_had(newest.cluster_id):
        remains.refuse_running_backup(store, numbers)
    point = points.choose(store, moment, ())
    if moment is None:
        _refuse_setting_back(point, newest)
    chosen = extent.decide(
        store, point, options, containers.engines, folders=_data_folders(stack, containers)
    )
    source = restoring.read(store, point, options, chosen.starts)
    if faults := [*plan.other_partitions(source, *_partitions(stack))]:
        raise CommandError("\n  ".join(("nothing was changed:", *faults)))
    copy = {} if options.new_secrets else first_state.saved_copy(stack.owner, store, newest)
    secrets, deployment = first_state.merged(deployment, copy, stack.component, lost)
    # An attempt that has not created its nodes yet may have named its id in the old store.
    earlier = Recovery.in_state((exported.get("deployment") or {}).get("resources") or ())
    is_unused = earlier and earlier.cluster_id and not state.objects
    cluster_id = (
        earlier.cluster_id if earlier and is_unused else cluster_ids.successor(stack.owner.cluster_id())
    )
    decided = Recovery(
        stack=stack.name,
        location=store.location.to,
        options=options,
        point=point.number,
        to=locations.choose(stack, store, options.to),
        former_to=locations.configured(stack),
        machine=socket.gethostname(),
        cluster_id=cluster_id,
        former_addresses=addresses.former(resources, deployment["resources"]),
        starts=chosen.starts,
        history=history.written(extent.history_stores(store, point, chosen.starts)),
    )
    _refuse_missing_parent(decided.to, containers)
    later = (
        [f"what the later restore points have, up to {formats.iso(newest.time)}"] if point != newest else []
    )
    old = () if options.keep_old else plan.expired(source, int(time.time() * 1000))
    profile = stack.section("security").get("profile", "none")
    return RecoveryPlan(
        recovery=decided,
        point=point,
        source=source,
        extent=chosen,
        hosts=[*_hosts(containers, state)],
        leftovers=remains.leftovers(containers),
        state=first_state.export_of(exported, recovery.recorded(deployment, stack.owner, decided)),
        secrets="" if profile == "none" else secrets,
        losses=[
            *restoring.lacks(source),
            *plan.lost_share_groups(source),
            *later,
            *old,
            *plan.damaged(source),
        ],
        precautions=[
            *retirement.warnings(store, cluster_id),
            *_precautions(stack, has_users=profile in {"tls+scram", "mtls"}),
        ],
        others=others,
    )


def _data_folders(stack: Stack, containers: StackContainers) -> dict[str, list[str]]:
    """Return where each host keeps Kafka's data; empty for plain volumes. All hosts get the same share."""
    hosts = stack.section("hosts")
    common = stack.section("cluster").get("dataFolder") or ""
    only = next(iter(hosts.values()), None)  # the engine of a single host has no name
    return {
        name: [str(mapping(hosts.get(name, only)).get("dataFolder") or common)] for name in containers.engines
    }


def _partitions(stack: Stack) -> tuple[Mapping[str, int], str]:
    """Return the partitions of each declared topic, and where they are declared."""
    if stack.outline:
        return stack.outline.partitions, "the program"
    environment = str(stack.config.get("environment"))
    if environment not in ENVIRONMENT_DEFAULTS:
        return {}, ""  # the preview names that fault
    whole = loading.load(stack.folder / "schemas")
    return {
        topic.name: topic.partitions
        for entry in stacks.for_stack(whole, short_name(stack.name), environment).entries
        for topic in model.topics(entry, environment, min_insync_replicas=1, replication_factor=1)
    }, "the catalogue"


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
        yield f"{host} (a new Docker engine)" if is_other else host


def _precautions(stack: Stack, *, has_users: bool) -> Iterator[str]:
    if has_users:
        yield "applications are refused until all messages are back. Restart them afterwards"
    else:
        yield "keep all applications stopped: without logins, nothing keeps them from writing too early"
    if '"dataFolder"' in json.dumps(stack.config, default=str):
        yield "if the update finds data in a dataFolder, keep it: it is newer than the backup"
