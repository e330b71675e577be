"""``messaging repair``: starts what stopped, has `pulumi up` make what is gone, and tells what is lost."""

import shlex
import threading
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from typing import Annotated

import docker.errors
import requests
import typer

from messaging.cli import output
from messaging.cli.output import DryRun, note
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.availability import NO_BROKER
from messaging.kafka.cluster import View
from messaging.kafka.protocol import NodeError
from messaging.naming import BROKER, CONTROLLER, SCHEMA_REGISTRY, data_volume
from messaging.operations.repair import killed_run, lost_hosts
from messaging.report.preview import CREATE, DELETE, REPLACE, UPDATE
from messaging.stack import pulumi_cli
from messaging.stack import state as states
from messaging.stack.containers import StackOnHost, on_host, unanswered
from messaging.stack.declared import SCHEMAS_TOPIC, Loss, lost, unled_in
from messaging.stack.state import Item, State
from messaging.text import some

_ASLEEP = frozenset({"exited", "created", "dead", "paused"})
_STAND_BY = frozenset(
    f"pulumi-python:dynamic/messaging:{name}"
    for name in ("BrokerGate", "BrokerGuard", "ClusterReady", "ContainerHealthy", "EngineGuard", "HostImages")
) | {"pulumi:providers:docker"}
"""Types of what only prepares, awaits or guards a container: alone, their changes deploy nothing."""
_IN_KAFKA = ("kafka:index/", "pulumi-python:dynamic/messaging:Subject")
"""How the types begin of what Kafka and the Schema Registry hold."""

LOOK_SECONDS = 2.0
"""After so long it is looked again for partitions that can be led."""
LOOKS = 4
"""So often nobody must lead a partition of which it was not known: its broker may just have come back."""

_EMPTY_MACHINE = (
    "If that machine is lost, set up another one with the same address, SSH access and Docker, and run the "
    "repair again"
)

app = typer.Typer(add_completion=False)


@app.command()
def repair(
    dry_run: DryRun = False,
    accept_loss: Annotated[
        bool, typer.Option("--accept-loss", help="Continue without the data that is lost.")
    ] = False,
) -> None:
    """Bring back containers that were stopped or removed by hand; their data is on their volumes."""
    with on_host(partly=True) as host:
        done = settle(host, dry_run=dry_run) or mend(host, dry_run=dry_run, accept_loss=accept_loss)
    nothing = f"nothing to repair{' on the hosts that answer' if host.silent else ''}"
    told = [f"would {step}" if dry_run else step for step in done] or [nothing]
    output.show_result("\n".join(told), dryRun=dry_run, steps=done)
    if host.silent:
        raise CommandError(f"{'; '.join(unanswered(host.silent))}. {_EMPTY_MACHINE}")


def settle(host: StackOnHost, *, dry_run: bool) -> list[str]:
    """Clears what a killed run left in the way of the next `pulumi up`; what it did, or would do."""
    stack = host.stack
    if not killed_run.unfinished(states.deployment(stack) or {}):
        return []
    state = states.settled(stack)  # an error while a run goes on
    lost_hosts.refuse_another_engine(host, state)
    deployment = states.deployment(stack) or {}  # a run may have ended since the first look
    topics: set[str] = set()
    with suppress(NodeError):
        topics = {partition.topic for partition in host.nodes(broker=False).look()[1].partitions}
    left = killed_run.leftovers(deployment, host.items(), topics)
    if left.steps and not dry_run:
        host.remove(left.objects)
        if left.topics:
            killed_run.add_topics(stack, left.topics)
        note(_finish(stack))
    return left.steps


def mend(host: StackOnHost, *, dry_run: bool, accept_loss: bool) -> list[str]:
    """Brings back what was stopped or removed by hand; what it did, or would do.

    A stopped container is started. For one that is gone, the state is told so by a refresh of just that
    container, with its volume if that is gone, too, and ``pulumi up`` makes it anew: where it would deploy
    anything besides, nothing is done. Where a volume took the only copy of something with it, or an earlier
    loss is not mended yet, nothing is done without consent. With it, Kafka goes on without what is lost, the
    state is told of all that Kafka lacks, and ``pulumi up`` makes it again. It does so whatever is found: if
    one is interrupted, another one goes on.

    Where a stack has several hosts, one may be another machine now, with nothing on it: it gets all again.
    """
    stack = host.stack
    state = states.settled(stack)
    if not state.there:
        raise CommandError(
            f"nothing was repaired: Pulumi knows no stack {stack}, so it is unknown what is missing. "
            f"Restore {state.place}, or set PULUMI_BACKEND_URL. {_only_stopped(stack)}"
        )
    items = host.items()
    replaced = lost_hosts.replaced_in(host, state, items)
    found = host.states()
    asleep = [name for name, status in found.items() if status in _ASLEEP]
    gone = _gone(host, state, items)
    loss = _assess(host, state, [one.name for one in gone if one.kind == "volume"])
    # What was lost before is no reason not to bring back the rest.
    if not accept_loss and (loss.goes or (loss and not asleep and not any(one.urn for one in gone))):
        raise CommandError(f"nothing was repaired: {_told(loss, stack)}")
    refresh = _refresh(stack, [one.urn for one in gone if one.urn])
    again = lost_hosts.done_again(host, state, gone, replaced)
    if gone or accept_loss:
        note("comparing what is deployed with this checkout: pulumi preview")
        made = {one.name for one in gone if not one.urn}
        _refuse_undeployed(stack, shlex.join(refresh), made, again, accept_loss=accept_loss)
    registries = state.names("container", SCHEMA_REGISTRY)
    done = [f"start {name} ({found[name]})" for name in asleep]
    done += [f"make the {one.kind} {one.name} again{one.host and f' on host {one.host}'}" for one in gone]
    if accept_loss:
        lost = {*loss.topics, *loss.missing_topics, *(topic for topic, _ in loss.unled)} - {SCHEMAS_TOPIC}
        done += [f"restart {name}, which answers from memory" for name in registries]
        done += [f"bring back without what is lost: {_named(sorted(lost), loss.subjects)}"]
    if dry_run:
        return done
    # A node may not get healthy before one that is gone is back: both may be needed for a quorum.
    patient = not any(one.role in {BROKER, CONTROLLER} for one in gone)
    with _given_up(host, loss) if accept_loss else nullcontext():
        host.wake(asleep, wait=patient)
        if not accept_loss:
            lost_hosts.wait_for_quorum(host, state, gone)
        if "--target" in refresh:
            note(f"updating the state of {', '.join(one.name for one in gone)}")
            pulumi_cli.ask(*refresh)
        if gone or accept_loss:
            _up(stack, again)
    if not patient:
        host.wait_for(asleep)
    if accept_loss:
        host.restart(registries)
        if state.declared.urns:
            note("removing what is lost from the state")
            pulumi_cli.ask(*_refresh(stack, state.declared.urns))
        _up(stack)
    return done


def _gone(host: StackOnHost, state: State, items: Iterable[Item]) -> list[Item]:
    """What there must be and is not; an error if it cannot be made again now."""
    # What nodes need that is not in the state any more, either: a repair was interrupted then.
    nodes = sorted(state.declared.nodes)
    needed = [("container", node) for node in nodes] + [("volume", data_volume(node)) for node in nodes]
    there = {(item.kind, item.name) for item in (*items, *state.objects)}
    keys = {item.key for item in items}
    gone = [item for item in state.objects if item.key not in keys and item.host not in host.silent]
    gone += [
        Item(kind=kind, name=name, role=BROKER, id="") for kind, name in needed if (kind, name) not in there
    ]
    if gone and host.silent:
        names = ", ".join(item.name for item in gone)
        silent = "; ".join(unanswered(host.silent))
        raise CommandError(f"nothing was repaired: {names} can be made again once all hosts answer. {silent}")
    return gone


def _only_stopped(stack: str) -> str:
    return f"What is only stopped, `messaging start --stack {stack}` starts"


def _refresh(stack: str, urns: Iterable[str]) -> list[str]:
    """The command that tells the state what has become of these resources alone."""
    targets = (part for urn in urns for part in ("--target", urn))
    return ["refresh", "--yes", "--skip-preview", *targets, "--stack", stack]


def _up(stack: str, again: Iterable[str] = ()) -> None:
    """Deploys what is gone, and ``again`` what Pulumi takes for done."""
    note("creating it again: pulumi up")
    options = ("--yes", "--skip-preview", "--suppress-outputs", *_replace(again))
    pulumi_cli.ask("up", *options, "--stack", stack, shown=True)


def _replace(urns: Iterable[str]) -> list[str]:
    return [part for urn in urns for part in ("--replace", urn)]


def _refuse_undeployed(
    stack: str, refresh: str, made: Collection[str], again: Collection[str], *, accept_loss: bool
) -> None:
    """Refuses to deploy, under the name of a repair, what somebody has changed in the checkout.

    The state may have been told already of what is to be `made`, and of what Kafka lost with consent. What is
    done `again` has the URNs of resources.
    """
    lost = _IN_KAFKA if accept_loss else ()
    planned = pulumi_cli.preview(stack, *_replace(again)).steps
    steps = [step for step in planned if step.type not in _STAND_BY and step.urn not in again]
    found = [
        f"{step.operation} {step.name}"
        for step in steps
        if (step.operation == CREATE and step.new.get("name") not in made and not step.type.startswith(lost))
        # What has the same inputs comes from its provider: it found it gone, or changed by hand.
        or (step.operation == UPDATE and step.old != step.new)
        or step.operation in {REPLACE, DELETE}
    ]
    if found:
        raise CommandError(
            f"nothing was repaired: this checkout is not what is deployed: {some(found)}. Check that out, or "
            f"deploy, too: `pulumi {refresh}`, then `pulumi up --stack {stack}`. {_only_stopped(stack)}"
        )


def _assess(host: StackOnHost, state: State, volumes: Collection[str]) -> Loss:
    """What is lost for good with volumes that are gone, and what an earlier loss has left.

    A broker says it, or as far as it can the state.
    """
    view, eligible = None, {}
    # Before it was complete once, what is not there may just not have been made.
    if volumes or state.declared.complete:
        with suppress(NodeError):
            address, view = host.nodes(broker=False).look()
            eligible = cluster.eligible(
                address, {partition.topic for partition in view.partitions if not partition.in_sync}
            )
    keepers = state.names("container", SCHEMA_REGISTRY)
    loss = lost(state.declared, volumes, view, eligible, keeps_schemas=bool(keepers))
    created = tuple(topic for topic in loss.missing_topics if topic in state.declared.topics)
    if state.is_pending and created != loss.missing_topics:
        # A topic that a killed run has not created yet is no loss.
        note(_finish(host.stack))
        return replace(loss, missing_topics=created)
    return loss


def _finish(stack: str) -> str:
    return f"now finish the run that was killed: `pulumi up --refresh --stack {stack}`"


def _told(loss: Loss, stack: str) -> str:
    said, ways = [], []
    if loss.goes:
        more = ", and maybe more: start the stopped nodes to find out" if loss.unsure else ""
        copies = _named(loss.topics, loss.subjects)
        said.append(f"{' and '.join(loss.volumes)} had the only copy of {copies}{more}")
        ways.append("Restore it from a backup and run the repair again")
    if loss.unled:
        topics = sorted({topic for topic, _ in loss.unled})
        said.append(f"{len(loss.unled)} partitions of {_named(topics, ())} have no leader")
        ways.append("Kafka may still elect the last leader, which takes up to five minutes")
    if loss.missing_topics:
        said.append(f"{_named(loss.missing_topics, ())} are not there")
    consent = f"`messaging repair --accept-loss --stack {stack}`"
    ways.append(f"Or accept the loss: {consent} creates the topics again, empty, and registers the subjects")
    return ". ".join(("; ".join(said), *ways))


def _named(topics: Sequence[str], subjects: Sequence[str]) -> str:
    kinds = (("topics", topics), ("subjects", subjects))
    told = " and ".join(f"{len(names)} {what} ({some(names)})" for what, names in kinds if names)
    return told or "what nobody has declared"


@contextmanager
def _given_up(host: StackOnHost, loss: Loss) -> Iterator[None]:
    """Lets Kafka go on without what is lost, as soon as it can, while a repair brings back the rest.

    A partition is led by what survived of it on other brokers; if nothing did, by the replica that begins
    anew. What is not lost is left alone, also in the same topic.
    """
    known = loss.partitions | loss.unled
    over = threading.Event()

    def go_on() -> None:
        looks: Counter[tuple[str, int]] = Counter()
        while True:
            with suppress(CommandError, docker.errors.DockerException, requests.RequestException, NodeError):
                address, view = host.nodes(broker=False).look()
                looks = Counter({one: looks[one] + 1 for one in unled_in(view)})
                chosen = known & _leaderless(view, without=loss.brokers)
                chosen |= {one for one, often in looks.items() if often >= LOOKS}
                if chosen:
                    note(f"electing leaders for {len(chosen)} partitions from what is left of them")
                    cluster.elect(address, chosen, unclean=True)
            if over.wait(LOOK_SECONDS):
                return

    thread = threading.Thread(target=go_on, daemon=True)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def _leaderless(view: View, *, without: Collection[int]) -> set[tuple[str, int]]:
    """Partitions that nobody leads and that can be led.

    Brokers that begin anew are waited for only where no other one has a replica.
    """
    return {
        (partition.topic, partition.number)
        for partition in view.partitions
        if partition.leader == NO_BROKER
        and view.broker_ids.issuperset(set(partition.replicas) - set(without) or partition.replicas)
    }
