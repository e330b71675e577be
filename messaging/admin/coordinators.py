"""Asks the coordinators of consumer groups for members and committed offsets.

Each broker gets its own request: librdkafka 2.16 may end the whole process when a coordinator leaves or
returns (its issues 4605 and 3663), even with a new client, and it needs a request for each group.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from operator import attrgetter
from typing import Any

from kafka.protocol import admin
from kafka.protocol.consumer import OffsetFetchRequest, OffsetFetchResponse
from kafka.protocol.consumer.metadata import ConsumerProtocolAssignment

from messaging.admin.group_requests import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    DescribeShareOffsetsRequest,
    DescribeShareOffsetsResponse,
)
from messaging.admin.model import CONSUMER, SHARE, Described, Group, Member, Offsets, ShareStart
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.kafka import progress_note
from messaging.kafka.model import PartitionId
from messaging.kafka.progress_note import Progress
from messaging.kafka.protocol import (
    Address,
    NodeError,
    UnknownRequestError,
    ask,
    call,
    error_name,
    first_answer,
)
from messaging.texts.text import shell_word
from messaging.waiting import until

_PAUSE_SECONDS = 0.1
_READERS = (CONSUMER, SHARE, "streams")
"""Kinds of groups that read topics, unlike those of Connect and of the Schema Registry."""
_GROUP_FORBIDDEN = 30
_NO_SUCH_GROUP = 69
_NO_SUCH_KIND = 35
"""The broker knows the request for new groups, but its cluster has not enabled them."""
_ELSEWHERE = (_NO_SUCH_GROUP, _NO_SUCH_KIND)
_NEWER = (DescribeGroupsResponse, DescribeShareOffsetsResponse)
"""The responses to requests that an older broker does not offer."""
_DELETED_TOPIC = (3, 100)
_Answers = tuple[list[tuple[int, Any]], set[str]]
"""Groups with the id of the broker that answered, and what could not be read."""


def listed(brokers: Sequence[Address], deadline: Deadline) -> Described:
    """Return the groups of all brokers by id. librdkafka would leave out share groups and streams groups."""

    def list_groups(broker: Address) -> list[Any] | str:
        try:
            answer = call(broker, "ListGroups", timeout=max(0.1, deadline.left()), version=5)
        except NodeError as error:
            return f"A broker did not return its groups: {error}"
        if answer.error_code:
            return f"{broker} did not return its groups: {error_name(answer.error_code)}"
        return list(answer.groups)

    def with_retries(broker: Address) -> list[Any] | str:
        """Retry, because a broker that has just become coordinator loads its groups first."""
        ask_again = partial(list_groups, broker)
        return until(ask_again, seconds=deadline.left() / 2, done=lambda result: not isinstance(result, str))

    with ThreadPoolExecutor(len(brokers) or 1) as pool:
        answers = list(pool.map(with_retries, brokers))
    groups = {
        group.group_id: Group(id=group.group_id, state=_state(group.group_state) or "unknown", kind=kind)
        for answer in answers
        if not isinstance(answer, str)
        for group in answer
        if (kind := group.protocol_type or CONSUMER) in _READERS
    }
    return [groups[name] for name in sorted(groups)], sorted(
        {reply for reply in answers if isinstance(reply, str)}
    )


def committed(brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline) -> dict[str, Offsets]:
    """Return committed offsets of each group; groups whose coordinator does not answer are left out."""
    return {
        group: {partition: offset.committed_offset for partition, offset in partitions.items()}
        for group, partitions in _committed(brokers, groups, deadline).items()
    }


def notes(brokers: Sequence[Address], group: str, deadline: Deadline) -> dict[PartitionId, str]:
    """Return the metadata that was committed with the offsets of a group."""
    partitions = _committed(brokers, [group], deadline).get(group, {})
    return {partition: _metadata(offset) for partition, offset in partitions.items() if offset.metadata}


def progress(
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline
) -> dict[str, dict[PartitionId, Progress]]:
    """Like `committed`, with what each commit's note says is finished beyond its offset."""
    return {
        group: {
            partition: progress_note.read(offset.committed_offset, _metadata(offset))
            for partition, offset in partitions.items()
        }
        for group, partitions in _committed(brokers, groups, deadline).items()
    }


def _metadata(offset: Any) -> str:
    # confluent-kafka also sends the zero at the end of the string.
    return str(offset.metadata or "").rstrip("\0")


def share_offsets(
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline
) -> dict[str, dict[PartitionId, ShareStart] | None]:
    """Return where each share group goes on; None if its broker cannot say. Silent groups are left out."""

    def offsets(names: Sequence[str]) -> Any:
        return DescribeShareOffsetsRequest(groups=[(name, None) for name in names], version=1)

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

    answers, problems = _ask(brokers, groups, deadline, offsets, DescribeShareOffsetsResponse, _share_error)
    if problems and not answers:
        raise ReadError("; ".join(sorted(problems)))
    return {
        group.group_id: None if group.error_code == _NO_SUCH_KIND else starts(group) for _, group in answers
    }


def _share_error(group: Any) -> int:
    """Return a share group's error, or a partition's: each has a share coordinator of its own."""
    errors = {partition.error_code for topic in group.topics or () for partition in topic.partitions}
    return int(group.error_code or max(errors.difference(_DELETED_TOPIC), default=0))


def _committed(
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline
) -> dict[str, dict[PartitionId, Any]]:
    def offsets(names: Sequence[str]) -> Any:
        return OffsetFetchRequest(groups=[(name, None) for name in names], version=8)

    answers, problems = _ask(brokers, groups, deadline, offsets, OffsetFetchResponse)
    if problems and not answers:
        raise ReadError("; ".join(sorted(problems)))
    return {
        group.group_id: {
            (topic.name, partition.partition_index): partition
            for topic in group.topics or ()
            for partition in topic.partitions
            if partition.committed_offset >= 0
        }
        for _, group in answers
    }


def describe(brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline) -> Described:
    """Return the groups with their members, and what could not be read; an unknown group is dead."""

    def new(names: Sequence[str]) -> Any:
        return DescribeGroupsRequest(group_ids=names, include_authorized_operations=False, version=0)

    def classic(names: Sequence[str]) -> Any:
        return admin.DescribeGroupsRequest(groups=names, include_authorized_operations=False, version=5)

    answers, problems = _ask(brokers, groups, deadline, new, DescribeGroupsResponse)
    # Kafka has two kinds of groups, each with a request of its own; before 3.7 it has one.
    if others := [group.group_id for _, group in answers if group.error_code in _ELSEWHERE]:
        more, faults = _ask(brokers, others, deadline, classic, admin.DescribeGroupsResponse)
        answers = [answer for answer in answers if answer[1].error_code not in _ELSEWHERE] + more
        problems |= faults
    return [_group(broker, group) for broker, group in answers], sorted(problems)


def _ask(
    brokers: Sequence[Address],
    groups: Sequence[str],
    deadline: Deadline,
    request: Callable[[Sequence[str]], Any],
    response: Any,
    error_of: Callable[[Any], int] = attrgetter("error_code"),
) -> _Answers:
    """Return the coordinators' answers. After any problem, ask all again, for up to half of the time left."""

    def attempt() -> tuple[list[tuple[int, Any]], set[str]]:
        # A broker that hangs must not use up the time of the others.
        limit = max(0.1, deadline.left() * 0.4)
        query: dict[str, Any] = {"key_type": 0, "coordinator_keys": list(groups), "version": 4}
        find_coordinators = partial(call, name="FindCoordinator", timeout=limit, **query)
        answers = []
        problems = set()
        groups_by_broker: dict[tuple[int, Address], list[str]] = defaultdict(list)
        try:
            for coordinator in first_answer(brokers, find_coordinators).coordinators:
                if coordinator.error_code == _GROUP_FORBIDDEN:
                    problems.add(
                        f"This login has no right on the group {coordinator.key}: an operator sees the "
                        f"rights with `messaging acl list --group {shell_word(coordinator.key, 'GROUP')}`"
                    )
                elif coordinator.error_code:
                    problems.add(f"Not all groups have a coordinator: {error_name(coordinator.error_code)}")
                else:
                    address = Address(host=coordinator.host, port=coordinator.port, login=brokers[0].login)
                    groups_by_broker[coordinator.node_id, address].append(coordinator.key)
        except NodeError as error:
            problems.add(f"Kafka did not return its groups: {error}")
        for (broker, address), names in groups_by_broker.items():
            try:
                answer = ask(address, request(names), response, timeout=limit).groups
            except NodeError as error:
                if not (isinstance(error, UnknownRequestError) and response in _NEWER):
                    problems.add(f"Broker {broker} did not return its groups: {error}")
                    continue
                answer = [response.Group(group_id=name, error_code=_NO_SUCH_KIND) for name in names]
            answers += [(broker, result) for result in answer if error_of(result) in (0, *_ELSEWHERE)]
            faults = {*map(error_of, answer)} - {0, *_ELSEWHERE}
            problems |= {
                f"Broker {broker} did not return all groups: {error_name(fault)}" for fault in faults
            }
        return answers, problems

    return until(
        attempt, seconds=deadline.left() / 2, pause=_PAUSE_SECONDS, done=lambda result: not result[1]
    )


def _group(broker: int, group: Any) -> Group:
    """Return a group of either kind; members that do not consume, such as Connect's, have no partitions."""
    consumes = getattr(group, "protocol_type", "consumer") == "consumer"
    members = tuple(
        Member(
            id=member.member_id,
            client_id=member.client_id,
            host=member.client_host,
            assigned=tuple(_assigned(member)) if consumes else (),
        )
        for member in group.members
    )
    return Group(
        id=group.group_id,
        state=_state(group.group_state) or "dead",  # a group that Kafka does not know has no state
        assignor=group.assignor_name if hasattr(group, "assignor_name") else group.protocol_data,
        coordinator=broker,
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
        assignment = ConsumerProtocolAssignment.decode(member.member_assignment)
        topics = [(partition.topic, partition.partitions) for partition in assignment.assigned_partitions]
    else:
        return
    for topic, partitions in sorted(topics):
        yield from ((topic, number) for number in sorted(partitions))
