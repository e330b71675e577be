"""Looks at what is left of a platform, and refuses to recover one that still has data."""

import logging
import statistics
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import pairwise

from messaging.backup.store import Store
from messaging.conventions.naming import is_node_volume
from messaging.docker.docker_engine import DockerEngineError
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.protocol import NodeError
from messaging.operations.repair import lost_folders
from messaging.stack import Stack, engines
from messaging.stack.containers import StackContainers, unanswered
from messaging.stack.state import DockerObject, StackState
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

_LONGEST_WATCH_SECONDS = 900
"""How long to watch a store whose newest point is so young that its platform may still run."""
_USUAL_PAUSE_SECONDS = 60


@contextmanager
def hosts_of(stack: Stack) -> Iterator[StackContainers]:
    """Connect to the hosts that the stack's file names: those of the state may be gone."""
    with engines.connected_to(engines.addresses(stack, ())) as (connected, silent):
        if silent:
            raise CommandError(
                f"nothing was changed: {'; '.join(unanswered(silent))}. Set up a machine with Docker at that "
                f"address, or write another one into {'the program' if stack.outline else stack.file.name}"
            )
        yield StackContainers(connected, stack.owner, stack=stack.name)


def kafka_volumes(stack: Stack, items: Sequence[DockerObject]) -> list[str]:
    """Return the data volumes of Kafka's nodes among a stack's objects."""
    return [item.name for item in items if item.kind == "volume" and is_node_volume(stack.owner, item.name)]


def leftovers(containers: StackContainers) -> list[DockerObject]:
    """Return the containers and networks that remain of a lost platform. The volumes of services stay."""
    return [item for item in containers.items() if item.kind != "volume"]


def refuse_data(stack: Stack, containers: StackContainers, state: StackState) -> None:
    """Raise an error if a Kafka node has its data on a new or a former host, or still answers."""
    found = kafka_volumes(stack, containers.items())
    volumes = [
        item for item in state.objects if item.kind == "volume" and item.name in state.declared.folders
    ]
    lost = lost_folders.lost_volumes(containers, state, volumes)
    found += [state.declared.folders[item.name].path for item in volumes if item.name not in lost]
    current = {engine.address for engine in containers.engines.values()}
    former = {name: host.address for name, host in state.hosts.items() if host.address not in current}
    with suppress(DockerEngineError):
        if former:
            with engines.connected_to(former) as (connected, _):
                found += kafka_volumes(stack, StackContainers(connected, stack.owner).items())
    found += [] if found else [*_answering(stack, state)]
    if found:
        raise CommandError(
            f"nothing was changed: the stack {stack.name} still has data, in {short_list(found)}. A recovery "
            f"is for empty hosts. `messaging health --stack {stack.name}` says what is wrong, and "
            "docs/restore.md#which-case-do-you-have what helps. If this data may go, see "
            "docs/restore.md#when-a-recovery-stops"
        )


def _answering(stack: Stack, state: StackState) -> Iterator[str]:
    """Yield the state's brokers that serve its cluster, as on an engine that this command does not see."""
    for name, address in state.declared.addresses.items():
        with suppress(NodeError, CommandError):
            if stack.owner.has_had(cluster.read_view(address).cluster_id):
                yield f"{name}, which answers at {address}"


def refuse_running_backup(store: Store, numbers: Sequence[int]) -> None:
    """Raise an error if the store gets another point. Waits only if the next one is not overdue."""
    times = [point.time / 1000 for point in store.readable(numbers[-4:])]
    pause = statistics.median_high(
        [later - earlier for earlier, later in pairwise(times)] or [_USUAL_PAUSE_SECONDS]
    )
    seconds = min(max(times, default=0) + 1.5 * pause - time.time(), _LONGEST_WATCH_SECONDS)
    if seconds > 1:
        log.info(
            "the newest restore point is young: watching for %.0f s whether its platform still runs", seconds
        )
    if until(lambda: store.numbers(numbers[-1]), seconds=seconds, pause=1):
        raise CommandError(
            f"nothing was changed: {store.location} has just got a new restore point, "
            "so its platform still runs, on "
            "other hosts than the ones that this command reaches. Check DOCKER_HOST and the hosts in the "
            "stack's file. To rehearse, use `messaging backup drill`"
        )
