"""Rolling restarts of one cluster in turns: by this checkout, and by hand or by an earlier commit."""

import shutil
import sys
import time
from collections.abc import Callable, Mapping
from functools import partial

from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

from benchmarks.figures import Figures
from messaging.cluster.leadership import AT_ONCE, misplaced_leaders
from messaging.components.plan.blueprint import GRACE_SECONDS
from messaging.kafka import cluster
from tests.support import cluster as production
from tests.support import harness
from tests.support.cluster import QUIET
from tests.support.harness import Workspace
from tests.support.traffic import Traffic

_PARTITIONS_OF_TOPIC = 100
_REST_SECONDS = 45
"""A broker that has just started keeps the processors busy with compiling, which slows the next round."""


def fill(workspace: Workspace, partitions: int) -> None:
    """Creates empty topics until the cluster has so many partitions."""
    admin = AdminClient({"bootstrap.servers": production.bootstrap(workspace)} | QUIET)
    address = production.broker(workspace, 1)
    for count in range(len(cluster.read_view(address).partitions), partitions, _PARTITIONS_OF_TOPIC):
        topic = NewTopic(f"empty-{count}", min(_PARTITIONS_OF_TOPIC, partitions - count), 3)
        admin.create_topics([topic])[topic.topic].result(120)
    harness.wait_for(lambda: len(cluster.read_view(address).partitions) >= partitions, "the partitions", 300)


def compare(sides: Mapping[str, Workspace], traffic: Traffic, rounds: int) -> Figures:
    """Measures each side's `pulumi up`, and the slowest message also during one that changes nothing."""
    figures = Figures()
    previous = traffic.workspace
    for number, (side, workspace) in enumerate([*sides.items()] * rounds):
        shutil.copy(previous.root / "Pulumi.prod.yaml", workspace.root)
        previous = workspace
        rest(traffic.workspace)
        _measure("no change", side, partial(_up, workspace), traffic, figures)
        production.set_kafka(workspace, "queued.max.requests", 501 + number)
        _measure("rolling restart", side, partial(_up, workspace), traffic, figures)
    return figures


def compare_with_hand(traffic: Traffic, rounds: int) -> Figures:
    """Measures a careful restart by hand and a `pulumi up` that restarts all brokers."""
    figures = Figures()
    workspace = traffic.workspace
    for number in range(rounds):
        production.set_kafka(workspace, "queued.max.requests", 501 + number)
        sides = [("by hand", partial(restart_by_hand, workspace)), ("pulumi up", partial(_up, workspace))]
        for side, restart in sides[:: -1 if number % 2 else 1]:
            rest(workspace)
            _measure("rolling restart", side, restart, traffic, figures)
    return figures


def rest(workspace: Workspace) -> None:
    """Gives each broker its partitions back, and lets the brokers warm up under the load."""
    harness.wait_for(lambda: even_out(workspace), "even leaders", 300, pause=1)
    time.sleep(_REST_SECONDS)


def restart_by_hand(workspace: Workspace) -> None:
    """Restarts one broker, waits until no partition is under-replicated, and goes on: as cp-ansible does."""
    for number, name in enumerate(production.BROKERS, 1):
        workspace.container(name).restart(timeout=GRACE_SECONDS)
        harness.wait_for(partial(is_in_sync, workspace, number), f"the return of {name}", 300, pause=0.5)


def is_in_sync(workspace: Workspace, number: int) -> bool:
    """Whether a broker reports all replicas of all partitions in sync; raises while it does not answer."""
    partitions = cluster.read_view(production.broker(workspace, number)).partitions
    return bool(partitions) and all(len(each.in_sync) == len(each.replicas) for each in partitions)


def _up(workspace: Workspace) -> None:
    workspace.up("--skip-preview", timeout=production.UP_SECONDS)


def _measure(what: str, side: str, work: Callable[[], None], traffic: Traffic, figures: Figures) -> None:
    with traffic.stretch(at_least=1, settle=300) as stretch:
        began = time.monotonic()
        work()
        seconds = time.monotonic() - began
    figures.note(f"{what}: seconds", seconds, side)
    figures.note(f"{what}: slowest message, s", stretch.longest_wait, side)
    figures.note(f"{what}: longest gap, s", stretch.longest_gap, side)
    figures.note(f"{what}: under min ISR", stretch.most_under_min, side)
    figures.note(f"{what}: lost", stretch.lost, side)
    sys.stderr.write(f"{side}, {what}: {seconds:.1f} s; {stretch}\n")


def even_out(workspace: Workspace) -> bool:
    """Elects some preferred leaders, and returns whether all partitions had theirs already."""
    address = production.broker(workspace, 1)
    if misplaced := misplaced_leaders(cluster.read_view(address).partitions, {1, 2, 3}):
        cluster.elect(address, misplaced[:AT_ONCE])
    return not misplaced
