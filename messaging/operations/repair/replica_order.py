"""Changes which brokers hold and lead partitions, and waits until Kafka has done it."""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from messaging.cluster.demotion import Key
from messaging.cluster.leadership import AT_ONCE, misplaced_leaders
from messaging.docker.node_files import NodeFiles
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.model import Partition
from messaging.kafka.protocol import NodeError
from messaging.stack.containers import KafkaNodes, StackContainers
from messaging.texts.text import short_list
from messaging.waiting import until

SECONDS = 60.0
_ANSWER_SECONDS = 15.0


def nodes_of(containers: StackContainers) -> KafkaNodes:
    """Returns Kafka's nodes. A slow answer must not end a repair halfway."""
    return containers.nodes().patient(_ANSWER_SECONDS)


def files_of(containers: StackContainers, name: str) -> NodeFiles:
    """Returns the data folder of a node."""
    return NodeFiles(containers.engine(name).client, name)


def read_record(files: NodeFiles, name: str) -> dict[str, Any]:
    """Returns what an earlier repair has noted in a data folder; nothing if that is missing or damaged."""
    with suppress(ValueError, TypeError):
        return dict(json.loads(files.read(name)))
    return {}


def settled(containers: StackContainers) -> list[Partition]:
    """Returns the partitions that are not being reassigned: a new order would replace their target."""
    address, view = nodes_of(containers).look()
    moving = cluster.reassignments(address)
    return [partition for partition in view.partitions if partition.key not in moving]


def assign(containers: StackContainers, replicas: Mapping[Key, tuple[int, ...]]) -> None:
    """Gives partitions these replicas, and waits until the brokers know it."""
    if not replicas:
        return
    cluster.move(nodes_of(containers).anyone(), replicas)

    def differs(partition: Partition) -> bool:
        return partition.replicas != replicas.get(partition.key, partition.replicas)

    if late := wait_while(containers, differs):
        raise CommandError(
            f"Kafka has not changed the replicas of {short_list(late)} within {SECONDS:.0f} s. "
            f"`messaging health --stack {containers.stack}` says what is wrong"
        )


def elect(containers: StackContainers, is_wanted: Callable[[Partition], bool]) -> list[str]:
    """Lets the first replica lead the wanted partitions where it is in sync; returns those where it fails."""

    def misplaced() -> list[Key]:
        address, view = nodes_of(containers).look()
        keys = misplaced_leaders(filter(is_wanted, view.partitions), view.broker_ids)
        with suppress(NodeError):  # it is tried again
            if keys:
                cluster.elect(address, keys[:AT_ONCE])
        return keys

    late = until(misplaced, seconds=SECONDS, pause=0.2, done=lambda keys: not keys)
    return [f"{topic}-{number}" for topic, number in late]


def wait_while(containers: StackContainers, holds: Callable[[Partition], bool]) -> list[str]:
    """Waits until a condition holds for no partition; returns those for which it still does."""

    def names() -> list[str]:
        return [partition.name for partition in nodes_of(containers).look()[1].partitions if holds(partition)]

    return until(names, seconds=SECONDS, done=lambda late: not late)
