"""Asks the coordinators of consumer groups for members and committed offsets.

Each broker gets its own request: librdkafka 2.16 may end the whole process when a coordinator leaves or
returns (its issues 4605 and 3663), even with a new client, and it needs a request for each group.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial

from messaging.admin.model import Described, Offsets
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.kafka import groups as requests
from messaging.kafka import progress_note
from messaging.kafka.groups import NO_SUCH_GROUP, NO_SUCH_KIND, Coordinator, ListedGroup
from messaging.kafka.model import CONSUMER, SHARE, Group, PartitionId, ShareStart
from messaging.kafka.progress_note import Progress
from messaging.kafka.protocol import Address, Node, NodeError, Reply, error_name, first_answer, import_library
from messaging.texts.text import shell_word
from messaging.waiting import until

_PAUSE_SECONDS = 0.1
_READERS = (CONSUMER, SHARE, "streams")
"""Kinds of groups that read topics, unlike those of Connect and of the Schema Registry."""
_GROUP_FORBIDDEN = 30
_ELSEWHERE = (NO_SUCH_GROUP, NO_SUCH_KIND)

type _Request[Value] = Callable[[Node, Sequence[str]], Mapping[str, Reply[Value]]]
type _Answers[Value] = tuple[dict[str, tuple[int, Reply[Value]]], set[str]]
"""Each group's reply with the id of the broker that gave it, and what could not be read."""


def listed(brokers: Sequence[Address], deadline: Deadline) -> Described:
    """Return the groups of all brokers by id. librdkafka would leave out share groups and streams groups."""

    def list_groups(broker: Address) -> list[ListedGroup] | str:
        try:
            answer = requests.listed(Node.at(broker, max(0.1, deadline.left())))
        except NodeError as error:
            return f"A broker did not return its groups: {error}"
        if answer.code:
            return f"{broker} did not return its groups: {error_name(answer.code)}"
        return answer.value

    def with_retries(broker: Address) -> list[ListedGroup] | str:
        """Retry, because a broker that has just become coordinator loads its groups first."""
        ask_again = partial(list_groups, broker)
        return until(ask_again, seconds=deadline.left() / 2, done=lambda result: not isinstance(result, str))

    import_library()
    with ThreadPoolExecutor(len(brokers) or 1) as pool:
        answers = list(pool.map(with_retries, brokers))
    groups = {
        group.id: Group(id=group.id, state=group.state or "unknown", kind=kind)
        for answer in answers
        if not isinstance(answer, str)
        for group in answer
        if (kind := group.protocol or CONSUMER) in _READERS
    }
    return [groups[name] for name in sorted(groups)], sorted(
        {reply for reply in answers if isinstance(reply, str)}
    )


def committed(brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline) -> dict[str, Offsets]:
    """Return committed offsets of each group; groups whose coordinator does not answer are left out."""
    return {
        group: {partition: commit.offset for partition, commit in commits.items()}
        for group, commits in _values(brokers, groups, deadline, requests.committed).items()
    }


def notes(brokers: Sequence[Address], group: str, deadline: Deadline) -> dict[PartitionId, str]:
    """Return the metadata that was committed with the offsets of a group."""
    commits = _values(brokers, [group], deadline, requests.committed).get(group, {})
    return {partition: commit.note for partition, commit in commits.items() if commit.note}


def progress(
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline
) -> dict[str, dict[PartitionId, Progress]]:
    """Like `committed`, with what each commit's note says is finished beyond its offset."""
    return {
        group: {partition: progress_note.read(*commit) for partition, commit in commits.items()}
        for group, commits in _values(brokers, groups, deadline, requests.committed).items()
    }


def share_offsets(
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline
) -> dict[str, dict[PartitionId, ShareStart] | None]:
    """Return where each share group goes on; None if its broker cannot say. Silent groups are left out."""
    return _values(brokers, groups, deadline, requests.share_offsets)


def describe(brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline) -> Described:
    """Return the groups with their members, and what could not be read; an unknown group is dead."""
    answers, problems = _ask(brokers, groups, deadline, requests.describe_new)
    # Kafka has two kinds of groups, each with a request of its own; before 3.7 it has one.
    if others := [name for name, (_, reply) in answers.items() if reply.code in _ELSEWHERE]:
        more, faults = _ask(brokers, others, deadline, requests.describe_classic)
        answers = {
            name: answer for name, answer in answers.items() if answer[1].code not in _ELSEWHERE
        } | more
        problems |= faults
    return [replace(reply.value, coordinator=broker) for broker, reply in answers.values()], sorted(problems)


def _values[Value](
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline, request: _Request[Value]
) -> dict[str, Value]:
    """Return what the coordinators say of each group; raise a ReadError if none of them answers."""
    answers, problems = _ask(brokers, groups, deadline, request)
    if problems and not answers:
        raise ReadError("; ".join(sorted(problems)))
    return {name: reply.value for name, (_, reply) in answers.items()}


def _ask[Value](
    brokers: Sequence[Address], groups: Sequence[str], deadline: Deadline, request: _Request[Value]
) -> _Answers[Value]:
    """Return the coordinators' answers. After any problem, ask all again, for up to half of the time left."""

    def attempt() -> _Answers[Value]:
        # A broker that hangs must not use up the time of the others.
        limit = max(0.1, deadline.left() * 0.4)
        answers = {}
        problems = set()
        groups_by_broker: dict[Coordinator, list[str]] = defaultdict(list)
        try:
            located = first_answer(brokers, lambda at: requests.find_coordinators(Node.at(at, limit), groups))
        except NodeError as error:
            return {}, {f"Kafka did not return its groups: {error}"}
        for name, coordinator in located.items():
            if coordinator.code == _GROUP_FORBIDDEN:
                problems.add(
                    f"This login has no right on the group {name}: an operator sees the "
                    f"rights with `messaging acl list --group {shell_word(name, 'GROUP')}`"
                )
            elif coordinator.code:
                problems.add(f"Not all groups have a coordinator: {error_name(coordinator.code)}")
            else:
                groups_by_broker[coordinator.value].append(name)
        for (broker, address), names in groups_by_broker.items():
            try:
                replies = request(Node.at(address, limit), names)
            except NodeError as error:
                problems.add(f"Broker {broker} did not return its groups: {error}")
                continue
            for name, reply in replies.items():
                if reply.code in (0, *_ELSEWHERE):
                    answers[name] = (broker, reply)
                else:
                    problems.add(f"Broker {broker} did not return all groups: {error_name(reply.code)}")
        return answers, problems

    import_library()
    return until(
        attempt, seconds=deadline.left() / 2, pause=_PAUSE_SECONDS, done=lambda result: not result[1]
    )
