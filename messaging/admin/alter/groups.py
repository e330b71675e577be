"""Commits the offsets of consumer groups, and deletes groups.

The coordinator is asked without librdkafka, which may end the whole process while a coordinator changes.
"""

import logging
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from itertools import groupby
from typing import Any

from confluent_kafka.admin import AdminClient

from messaging.admin.alter.results import SECONDS, answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import MessagingError
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, NodeError, ask, call, error_name, first_answer
from messaging.waiting import until

log = logging.getLogger(__name__)

IDLE = ("empty", "dead")
"""States of groups without members: only their offsets can be changed."""
_CALL_SECONDS = 10.0
_TEMPORARY = frozenset({3, 7, 14, 15, 16})
"""Kafka's errors while a coordinator starts or moves."""
_NO_GROUP = 69


def commit(cluster: KafkaReader, group: str, offsets: Mapping[PartitionId, int], note: str = "") -> None:
    """Commit offsets for a group, with `note` as their metadata.

    That replaces the former metadata, also where the offset stays. A consumer's note of finished messages
    must not outlast a reset or a restore: the consumer would skip them.
    """
    from kafka.protocol.consumer import OffsetCommitRequest, OffsetCommitResponse

    topics = [
        (topic, [(number, offset, -1, note) for (_, number), offset in partitions])
        for topic, partitions in groupby(sorted(offsets.items()), key=lambda item: item[0][0])
    ]

    def send(coordinator: Address) -> set[int]:
        content = {"group_id": group, "generation_id_or_member_epoch": -1, "member_id": "", "topics": topics}
        request = OffsetCommitRequest(**content, version=7)
        response = ask(coordinator, request, OffsetCommitResponse, timeout=_CALL_SECONDS)
        return {partition.error_code for topic in response.topics for partition in topic.partitions}

    if offsets:
        change(cluster, group, send)


def delete(admin: AdminClient, group: str) -> None:
    """Delete a group; raise an error if it has members or does not exist."""
    answer(admin.delete_consumer_groups([group])[group], f"{group} was not deleted")


def delete_if_exists(cluster: KafkaReader, group: str) -> None:
    """Deletes a group, if there is one."""

    def send(coordinator: Address) -> set[int]:
        response = call(coordinator, "DeleteGroups", timeout=_CALL_SECONDS, groups_names=[group], version=1)
        return {result.error_code for result in response.results} - {_NO_GROUP}

    change(cluster, group, send)


def delete_offsets(cluster: KafkaReader, group: str, partitions: Iterable[PartitionId]) -> None:
    """Deletes a group's offsets in these partitions."""
    from kafka.protocol.consumer import OffsetDeleteRequest, OffsetDeleteResponse

    topics = [
        (topic, [(number,) for _, number in topic_partitions])
        for topic, topic_partitions in groupby(sorted(partitions), key=lambda partition: partition[0])
    ]

    def send(coordinator: Address) -> set[int]:
        request = OffsetDeleteRequest(group_id=group, topics=topics, version=0)
        response = ask(coordinator, request, OffsetDeleteResponse, timeout=_CALL_SECONDS)
        errors = {partition.error_code for topic in response.topics for partition in topic.partitions}
        return {response.error_code, *errors} - {_NO_GROUP}

    change(cluster, group, send)


def change(cluster: KafkaReader, group: str, send: Callable[[Address], set[int]]) -> None:
    """Sends a request to a group's coordinator until it succeeds; `send` returns Kafka's error codes."""
    deadline = Deadline(SECONDS)
    query: dict[str, Any] = {"key_type": 0, "coordinator_keys": [group], "version": 4}
    find = partial(call, name="FindCoordinator", timeout=_CALL_SECONDS / 2, **query)

    def attempt() -> tuple[str, bool]:
        """Return the problem, if any, and whether it is temporary."""
        try:
            (coordinator,) = first_answer(cluster.addresses(deadline), find).coordinators
            address = Address(host=coordinator.host, port=coordinator.port, login=cluster.login)
            errors = {coordinator.error_code} - {0} or send(address) - {0}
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
