"""The requests about consumer groups and share groups. All but the first two go to a group's coordinator."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from messaging.kafka.model import CONSUMER, Group, Member, PartitionId, ShareStart
from messaging.kafka.protocol import Address, Node, Reply, UnknownRequestError
from messaging.kafka.raw import by_topic, call, reply

NO_SUCH_GROUP = 69
NO_SUCH_KIND = 35
"""The broker is too old for this kind of group, or its cluster has not enabled it."""
_DELETED_TOPIC = (3, 100)


class ListedGroup(NamedTuple):
    """A group in a broker's list."""

    id: str
    protocol: str
    """Such as ``consumer`` or ``connect``; empty for a group that only commits offsets."""
    state: str
    """Empty if it was not asked for, or the broker does not say."""


class Coordinator(NamedTuple):
    """The broker that keeps a group."""

    id: int
    address: Address


class Commit(NamedTuple):
    """A committed offset, and its metadata."""

    offset: int
    note: str


def listed(node: Node, *, with_states: bool = True) -> Reply[list[ListedGroup]]:
    """Return the groups that a broker coordinates."""
    answer = call(node, "ListGroups", version=5 if with_states else 2)
    groups = [
        ListedGroup(each.group_id, each.protocol_type, _state(each.group_state or ""))
        for each in answer.groups
    ]
    return reply(answer, groups)


def find_coordinators(node: Node, groups: Sequence[str]) -> dict[str, Reply[Coordinator]]:
    """Return the coordinator of each group."""
    answer = call(node, "FindCoordinator", key_type=0, coordinator_keys=list(groups), version=4)
    return {
        at.key: reply(
            at, Coordinator(at.node_id, Address(host=at.host, port=at.port, login=node.address.login))
        )
        for at in answer.coordinators
    }


def committed(node: Node, groups: Sequence[str]) -> dict[str, Reply[dict[PartitionId, Commit]]]:
    """Return what each group has committed."""

    def commits(group: Any) -> dict[PartitionId, Commit]:
        return {
            # confluent-kafka also sends the zero at the end of the string.
            (topic.name, part.partition_index): Commit(
                part.committed_offset, (part.metadata or "").rstrip("\0")
            )
            for topic in group.topics or ()
            for part in topic.partitions
            if part.committed_offset >= 0
        }

    answer = call(node, "OffsetFetch", groups=[(name, None) for name in groups], version=8)
    return {group.group_id: reply(group, commits(group)) for group in answer.groups}


def commit(node: Node, group: str, offsets: Mapping[PartitionId, int], note: str) -> set[int]:
    """Commit offsets for a group without members, with `note` as their metadata. Return the error codes."""
    topics = by_topic((key, (key[1], offset, -1, note)) for key, offset in sorted(offsets.items()))
    fields = {"group_id": group, "generation_id_or_member_epoch": -1, "member_id": "", "topics": topics}
    return _codes(call(node, "OffsetCommit", **fields, version=7).topics)


def delete_offsets(node: Node, group: str, partitions: Iterable[PartitionId]) -> set[int]:
    """Delete a group's offsets in these partitions. Return the error codes."""
    topics = by_topic((key, (key[1],)) for key in sorted(partitions))
    answer = call(node, "OffsetDelete", group_id=group, topics=topics, version=0)
    return {answer.error_code, *_codes(answer.topics)}


def delete(node: Node, group: str) -> set[int]:
    """Delete a group. Return the error codes."""
    answer = call(node, "DeleteGroups", groups_names=[group], version=1)
    return {result.error_code for result in answer.results}


def share_offsets(
    node: Node, groups: Sequence[str]
) -> dict[str, Reply[dict[PartitionId, ShareStart] | None]]:
    """Return where each share group goes on; None if the broker cannot say.

    The error is the group's, or a partition's: each has a share coordinator of its own.
    """

    def starts(group: Any) -> dict[PartitionId, ShareStart]:
        return {
            (topic.topic_name, partition.partition_index): ShareStart(
                offset=partition.start_offset if partition.start_offset >= 0 else None,
                lag=partition.lag if partition.lag >= 0 else None,
            )
            for topic in group.topics or ()
            for partition in topic.partitions
            if not partition.error_code
        }

    try:
        answer = call(node, "DescribeShareOffsets", groups=[(name, None) for name in groups], version=1)
    except UnknownRequestError:
        return dict.fromkeys(groups, Reply(None, NO_SUCH_KIND))
    return {
        group.group_id: Reply(
            None if group.error_code == NO_SUCH_KIND else starts(group),
            group.error_code or max(_codes(group.topics or ()).difference(_DELETED_TOPIC), default=0),
        )
        for group in answer.groups
    }


def set_share_offsets(node: Node, group: str, offsets: Mapping[PartitionId, int]) -> set[int]:
    """Set where a share group without members goes on. Return the error codes."""
    topics = by_topic((key, (key[1], offset)) for key, offset in sorted(offsets.items()))
    answer = call(node, "AlterShareOffsets", group_id=group, topics=topics, version=0)
    return {answer.error_code, *_codes(answer.responses)}


def _codes(topics: Iterable[Any]) -> set[int]:
    return {partition.error_code for topic in topics for partition in topic.partitions}


def describe_new(node: Node, groups: Sequence[str]) -> dict[str, Reply[Group]]:
    """Return groups of the newer protocol (KIP-848) with their members."""
    try:
        answer = call(
            node, "ConsumerGroupDescribe", group_ids=groups, include_authorized_operations=False, version=0
        )
    except UnknownRequestError:
        return {name: Reply(Group(id=name, state="dead"), NO_SUCH_KIND) for name in groups}
    return {group.group_id: reply(group, _group(group)) for group in answer.groups}


def describe_classic(node: Node, groups: Sequence[str]) -> dict[str, Reply[Group]]:
    """Return groups of the classic protocol with their members; an unknown group is dead."""
    answer = call(node, "DescribeGroups", groups=groups, include_authorized_operations=False, version=5)
    return {group.group_id: reply(group, _group(group)) for group in answer.groups}


def _group(group: Any) -> Group:
    """Return a group of either kind; members that do not consume, such as Connect's, have no partitions."""
    consumes = getattr(group, "protocol_type", CONSUMER) == CONSUMER
    members = tuple(
        Member(
            id=member.member_id,
            client_id=member.client_id,
            host=member.client_host,
            assigned=tuple(_assigned(member)) if consumes else (),
        )
        for member in group.members or ()
    )
    return Group(
        id=group.group_id,
        state=_state(group.group_state or "") or "dead",  # a group that Kafka does not know has no state
        assignor=group.assignor_name if hasattr(group, "assignor_name") else group.protocol_data,
        members=members,
    )


def _state(name: str) -> str:
    """Return a state such as ``PreparingRebalance`` in words."""
    return re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower()


def _assigned(member: Any) -> Iterator[PartitionId]:
    if hasattr(member, "assignment"):
        topics = [
            (partition.topic_name, partition.partitions) for partition in member.assignment.topic_partitions
        ]
    elif member.member_assignment:
        from kafka.protocol.consumer.metadata import ConsumerProtocolAssignment

        assignment = ConsumerProtocolAssignment.decode(member.member_assignment)
        topics = [(partition.topic, partition.partitions) for partition in assignment.assigned_partitions]
    else:
        return
    for topic, partitions in sorted(topics):
        yield from ((topic, number) for number in sorted(partitions))
