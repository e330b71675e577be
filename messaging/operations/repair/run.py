"""Inspects a stack for a repair, and applies the steps of the plan."""

import logging
import shlex
import threading
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace

import docker.errors
import requests

from messaging.conventions import tokens
from messaging.conventions.naming import BROKER, REPAIRING, SCHEMA_REGISTRY, data_volume
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.protocol import NodeError
from messaging.operations import maintenance
from messaging.operations.repair import (
    curing,
    damaged_files,
    held_logs,
    killed_run,
    leaders,
    lost_acls,
    lost_folders,
    lost_hosts,
    passwords,
    plan,
    replicas,
)
from messaging.operations.repair.loss import Key, Loss, assess, electable, leaderless
from messaging.operations.repair.remounted_disks import stale_exporters
from messaging.report.preview import CREATE, DELETE, REPLACE, UPDATE
from messaging.stack import Stack, declared, platforms, pulumi_cli
from messaging.stack.containers import StackContainers, unanswered
from messaging.stack.state import DockerObject, StackState
from messaging.texts.text import short_list

log = logging.getLogger(__name__)

POLL_SECONDS = 2.0
LEADERLESS_POLLS = 4
"""Polls before a partition that was not known to be lost gets an unclean leader: its broker may be back."""

STOPPED = {"exited", "created", "dead", "paused"}
_SUPPORTING = {
    *(tokens.BROKER_GATE, tokens.BROKER_GUARD, tokens.CLUSTER_READY, tokens.CONTAINER_HEALTHY),
    *(tokens.ENGINE_GUARD, tokens.HOST_IMAGES, tokens.DOCKER_PROVIDER),
    tokens.LOG_LEVEL,  # a new container gets its level again
    tokens.CONTAINER_FILES,  # an edited runbook must not block a repair
}
"""Types that only prepare, await or guard a container: their changes alone deploy nothing."""
_WITHOUT_SCHEMAS = ("--exclude", "**:Subject::**", "--exclude-dependents")
_AS_REPAIR = {REPAIRING: "yes"}
_FINISH = "now finish the run that was killed: `pulumi up --stack %s`"
_START = "To start only the stopped containers, run `messaging start --stack {}`"


def prepare(
    stack: Stack,
    containers: StackContainers,
    cures: Sequence[plan.RepairStep] = (),
    *,
    accept_loss: bool = False,
) -> list[plan.RepairStep]:
    """Returns the steps of a repair; raises an error if they would lose data or deploy other changes."""
    state = stack.read_unlocked()
    if not state.there:
        raise CommandError(
            f"nothing was repaired: Pulumi knows no stack {stack.name}, so it is unknown what is missing. "
            f"Restore {state.place}, or set PULUMI_BACKEND_URL. {_START.format(stack.name)}"
        )
    items = containers.items()
    replaced = lost_hosts.replaced_hosts(containers, state, items)
    if state.is_pending and stack.component and len(platforms.names(stack.all_resources)) > 1:
        raise CommandError(
            f"nothing was repaired: a run of the stack {stack.name} was killed, and repair cannot clean "
            f"up after it in a stack with several platforms. Run `pulumi refresh --stack {stack.name}`, "
            f"then `messaging reclaim --stack {stack.name} --platform NAME` for each platform, then "
            f"`pulumi up --stack {stack.name}`"
        )
    if left := killed_run.find(stack.name, containers, state, items):
        return [left]
    cures = [
        held_logs.prepare(step.names, containers, accept_loss=accept_loss)
        if isinstance(step, plan.MendLogs)
        else step
        for step in cures
    ]
    missing = _missing(containers, state, items)
    stopped = {name: status for name, status in containers.states().items() if status in STOPPED}
    stranded = _stranded(state, missing, stopped)
    missing += stranded
    damage = plan.StackDamage(
        stack=stack.name,
        stopped={name: stopped[name] for name in stopped if name not in {item.name for item in stranded}},
        missing=missing,
        stranded=stranded,
        redo=lost_hosts.work_to_redo(containers, state, missing, replaced),
        loss=_loss(containers, state, lost_folders.lost_volumes(containers, state, missing)),
        cures=cures,
        platform=stack.component if stack.component and len(platforms.names(stack.all_resources)) > 1 else "",
    )
    steps = plan.plan_repair(state, damage, accept_loss=accept_loss)
    try:
        if missing or accept_loss:
            _refuse_undeployed(damage, accept_loss=accept_loss)
    except CommandError:
        if accept_loss or any(item.urn or item.role for item in missing):
            raise
        # An update has failed before it created these services. That must not keep a broker from its cure.
        log.info(
            "left to `pulumi up --stack %s`: %s", stack.name, short_list([item.name for item in missing])
        )
        steps = plan.plan_repair(state, replace(damage, missing=()))
    if exporters := stale_exporters(containers, state.declared.folders, stopped, missing):
        steps.append(plan.RestartExporters(exporters))
    containers.confirm(state)
    return steps


def apply(step: plan.RepairStep, stack: Stack, containers: StackContainers) -> None:
    """Carries out one step."""
    match step:
        case plan.Reconnect():
            curing.reconnect(step, containers)
        case plan.Restart(name):
            curing.restart(name, stack, containers)
        case plan.RestartExporters(names):
            containers.restart(names)
        case plan.RevertSetting(subject, change):
            curing.revert_setting(subject, change, containers)
        case plan.RevertLevel(subject, change):
            curing.revert_level(subject, change, stack)
        case plan.SetPasswords(users):
            passwords.set_again(users, stack, containers)
        case _:
            _mend_node(step, stack, containers)


def _mend_node(step: plan.RepairStep, stack: Stack, containers: StackContainers) -> None:
    match step:
        case plan.TakeOut(name):
            leaders.take_out(name, stack, containers)
        case plan.GiveBack(name):
            leaders.give_back(name, stack, containers)
        case plan.MendFiles(name, paths, is_serving=True):
            indexes = [path for path in paths if path.endswith("index")]
            damaged_files.mend_in_restart(name, indexes, stack, containers)
        case plan.MendFiles(name):
            damaged_files.mend_and_start(name, containers)
        case plan.MendLogs():
            held_logs.mend_and_start(step, containers)
        case plan.MendSegment(mend):
            held_logs.mend_in_restart(mend, stack, containers)
        case plan.RebuildReplica():
            replicas.rebuild(step, containers)
        case plan.CopyBatches():
            replicas.copy_batches(step, containers)
        case plan.FinishRebuild(name):
            replicas.finish(name, containers)
        case _:
            _bring_back(step, containers)


def missing_topics(stack: Stack, containers: StackContainers) -> list[str]:
    """Returns the stack's created topics that Kafka lacks; none if no broker answers."""
    with suppress(CommandError, NodeError):
        _, view = containers.nodes(broker=False).look()
        created = declared.read(stack.resources).topics
        return sorted(created.keys() - {partition.topic for partition in view.partitions})
    return []


def _bring_back(step: plan.RepairStep, containers: StackContainers) -> None:
    stack = containers.stack
    match step:
        case plan.CleanUp(items, _):
            maintenance.wait_to_replace(containers, {item.name for item in items})
            killed_run.clear(step, containers)
            log.info(_FINISH, stack)
        case plan.RemoveStranded(items):
            containers.remove(items)
        case plan.Start(statuses, wait):
            containers.start(statuses, wait=wait)
        case plan.WaitForQuorum(survivors, majority):
            lost_hosts.wait_for_quorum(containers, survivors, majority)
        case plan.Recreate(items, redo):
            _deploy(stack, [item.urn for item in items if item.urn], redo)
        case plan.ForgetAcls(urns):
            lost_acls.forget(stack, urns)
        case plan.ElectLeaders(loss, during):
            with _electing(containers, loss):
                for inner in during:
                    _bring_back(inner, containers)
        case plan.WaitUntilHealthy(names):
            containers.wait_for(names)
        case plan.RecreateLostData(registries, urns, registers=registers):
            containers.restart(registries)
            _deploy(stack, urns, more=() if registers else _WITHOUT_SCHEMAS)


def _missing(
    containers: StackContainers, state: StackState, items: Sequence[DockerObject]
) -> list[DockerObject]:
    """Returns the Docker objects that should exist and do not; raises an error if a host does not answer."""
    keys = {item.key for item in items}
    silent = containers.silent
    missing = [item for item in state.objects if item.key not in keys and item.host not in silent]
    # After an interrupted repair, the state may lack a node or a service, too.
    nodes = sorted(state.declared.nodes)
    needed = [("container", node) for node in nodes] + [("volume", data_volume(node)) for node in nodes]
    known = {(item.kind, item.name) for item in (*items, *state.objects)}
    missing += [
        DockerObject(kind=key[0], name=key[1], role=BROKER, id="") for key in needed if key not in known
    ]
    known |= set(needed)
    missing += [
        DockerObject(kind=kind, name=name, role="", id="", host=host.name)
        for host in state.hosts.values()
        for kind, name in host.claimed
        if (kind, name) not in known and host.name not in silent
    ]
    if missing and silent:
        names = ", ".join(item.name for item in missing)
        reasons = "; ".join(unanswered(silent))
        raise CommandError(f"nothing was repaired: {names} can be created once all hosts answer. {reasons}")
    return missing


def _stranded(
    state: StackState, missing: Sequence[DockerObject], stopped: Mapping[str, str]
) -> list[DockerObject]:
    """Returns the containers that have ended on a host whose network is gone."""
    hosts = {item.host for item in missing if item.kind == "network"}
    return [
        item
        for item in state.objects
        if item.kind == "container" and item.host in hosts and stopped.get(item.name) == "exited"
    ]


def _loss(containers: StackContainers, state: StackState, volumes: Collection[str]) -> Loss:
    """Asks a broker what is lost with the missing volumes; without an answer, judges by the state."""
    view = None
    eligible = {}
    # Until the cluster was complete once, a missing topic may just not have been created yet.
    if volumes or state.declared.complete:
        with suppress(NodeError):
            address, view = containers.nodes(broker=False).look()
            topics = {partition.topic for partition in view.partitions if not partition.in_sync}
            eligible = cluster.eligible(address, topics)
    registries = state.names("container", SCHEMA_REGISTRY)
    loss = assess(state.declared, volumes, view, eligible, keeps_schemas=bool(registries))
    created = tuple(topic for topic in loss.missing_topics if topic in state.declared.topics)
    if state.is_pending and created != loss.missing_topics:
        # A topic that a killed run has not created yet is no loss.
        log.info(_FINISH, containers.stack)
        return replace(loss, missing_topics=created)
    return replace(loss, not_created=tuple(sorted({*loss.missing_topics}.difference(created))))


def _refuse_undeployed(damage: plan.StackDamage, *, accept_loss: bool) -> None:
    """Raises an error if `pulumi up` would also deploy changes that somebody has made in the checkout."""
    stack = damage.stack
    log.info("comparing what is deployed with this checkout: pulumi preview")
    preview = pulumi_cli.preview(stack, *_repeated("--replace", damage.redo), **_AS_REPAIR)
    steps = [step for step in preview.steps if step.type not in _SUPPORTING and step.urn not in damage.redo]
    # An interrupted repair may have removed nodes and lost data from the state.
    names = {item.name for item in damage.missing if not item.urn}
    lost = (tokens.KAFKA_PREFIX, tokens.SUBJECT) if accept_loss else ()
    changes = [
        f"{step.operation} {step.name}"
        for step in steps
        if (step.operation == CREATE and step.new.get("name") not in names and not step.type.startswith(lost))
        # An update with the same inputs is drift that the provider has detected.
        or (step.operation == UPDATE and step.old != step.new)
        or step.operation in {REPLACE, DELETE}
    ]
    if changes:
        urns = [item.urn for item in damage.missing if item.urn]
        refresh = f"`pulumi {shlex.join(_refresh(stack, urns))}`, then " if urns else ""
        if damage.stranded:
            refresh = (
                f"`docker rm {' '.join(item.name for item in damage.stranded)}` on their host, {refresh}"
            )
        raise CommandError(
            f"nothing was repaired: this checkout is not what is deployed: {short_list(changes)}. "
            f"Check out the deployed version, or deploy these changes, too: {refresh}"
            f"`pulumi up --stack {stack}`. {_START.format(stack)}"
        )


def _deploy(stack: str, missing: Sequence[str], redo: Iterable[str] = (), more: Iterable[str] = ()) -> None:
    """Refreshes the `missing` URNs, and runs `pulumi up`, which creates them and replaces those in `redo`."""
    forget_missing(stack, missing)
    log.info("creating it again: pulumi up")
    options = ("--yes", "--skip-preview", "--suppress-outputs", *_repeated("--replace", redo), *more)
    pulumi_cli.ask("up", *options, "--stack", stack, shown=True, **_AS_REPAIR)


def forget_missing(stack: str, urns: Sequence[str]) -> None:
    """Takes Docker objects that are gone out of the state."""
    if urns:
        log.info("removing what is missing from the state: pulumi refresh")
        pulumi_cli.ask(*_refresh(stack, urns))


def _refresh(stack: str, urns: Iterable[str]) -> list[str]:
    return ["refresh", "--yes", "--skip-preview", *_repeated("--target", urns), "--stack", stack]


def _repeated(flag: str, values: Iterable[str]) -> list[str]:
    return [word for value in values for word in (flag, value)]


@contextmanager
def _electing(containers: StackContainers, loss: Loss) -> Iterator[None]:
    """Elects leaders for lost partitions in the background: a surviving replica, or else an empty one."""
    lost = loss.partitions | loss.leaderless
    ended = threading.Event()

    def elect() -> None:
        polls: Counter[Key] = Counter()
        while True:
            with suppress(CommandError, docker.errors.DockerException, requests.RequestException, NodeError):
                address, view = containers.nodes(broker=False).look()
                polls = Counter({key: polls[key] + 1 for key in leaderless(view)})
                chosen = lost & electable(view, emptied=loss.brokers)
                chosen |= {key for key, count in polls.items() if count >= LEADERLESS_POLLS}
                if chosen:
                    log.info("electing leaders from the remaining replicas; partitions: %d", len(chosen))
                    cluster.elect(address, chosen, unclean=True)
            if ended.wait(POLL_SECONDS):
                return

    thread = threading.Thread(target=elect, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
