"""Commits the offsets of consumer groups, and deletes groups.

The coordinator is asked without librdkafka, which may end the whole process while a coordinator changes.
"""

import logging
from collections.abc import Callable, Iterable, Mapping

from confluent_kafka.admin import AdminClient

from messaging.admin.alter.results import SECONDS, answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import MessagingError
from messaging.kafka import groups as requests
from messaging.kafka.groups import NO_SUCH_GROUP, Coordinator
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, Node, NodeError, Reply, error_name, first_answer
from messaging.waiting import until

log = logging.getLogger(__name__)

IDLE = ("empty", "dead")
"""States of groups without members: only their offsets can be changed."""
_CALL_SECONDS = 10.0
_TEMPORARY = frozenset({3, 7, 14, 15, 16})
"""Kafka's errors while a coordinator starts or moves."""


def commit(cluster: KafkaReader, group: str, offsets: Mapping[PartitionId, int], note: str = "") -> None:
    """Commit offsets for a group, with `note` as their metadata.

    That replaces the former metadata, also where the offset stays. A consumer's note of finished messages
    must not outlast a reset or a restore: the consumer would skip them.
    """
    if offsets:
        change(cluster, group, lambda at: requests.commit(Node.at(at, _CALL_SECONDS), group, offsets, note))


def delete(admin: AdminClient, group: str) -> None:
    """Delete a group; raise an error if it has members or does not exist."""
    answer(admin.delete_consumer_groups([group])[group], f"{group} was not deleted")


def delete_if_exists(cluster: KafkaReader, group: str) -> None:
    """Deletes a group, if there is one."""
    change(cluster, group, lambda at: requests.delete(Node.at(at, _CALL_SECONDS), group) - {NO_SUCH_GROUP})


def delete_offsets(cluster: KafkaReader, group: str, partitions: Iterable[PartitionId]) -> None:
    """Deletes a group's offsets in these partitions."""
    deleted = list(partitions)

    def send(coordinator: Address) -> set[int]:
        return requests.delete_offsets(Node.at(coordinator, _CALL_SECONDS), group, deleted) - {NO_SUCH_GROUP}

    change(cluster, group, send)


def change(cluster: KafkaReader, group: str, send: Callable[[Address], set[int]]) -> None:
    """Sends a request to a group's coordinator until it succeeds; `send` returns Kafka's error codes."""
    deadline = Deadline(SECONDS)

    def find(broker: Address) -> Reply[Coordinator]:
        return requests.find_coordinators(Node.at(broker, _CALL_SECONDS / 2), [group])[group]

    def attempt() -> tuple[str, bool]:
        """Return the problem, if any, and whether it is temporary."""
        try:
            coordinator = first_answer(cluster.addresses(deadline), find)
            errors = {coordinator.code} - {0} or send(coordinator.value.address) - {0}
        except (NodeError, ReadError) as error:
            return str(error), True
        return (error_name(max(errors)), errors <= _TEMPORARY) if errors else ("", False)

    problem, _ = until(
        attempt,
        seconds=SECONDS,
        pause=0.2,
        done=lambda result: not result[1],
        progress=lambda result, _: log.info("waiting for the coordinator of %s: %s", group, result[0]),
    )
    if problem:
        raise MessagingError(f"the offsets of {group} were not changed: {problem}")
