"""What can happen to a request, and the scenarios that follow from the requests of a clean run. Pure."""

import random
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from kafka.protocol.api_key import ApiKey


class Mishap(StrEnum):
    """What happens to a request, other than an error code."""

    CUT = "cut"
    """The connection closes before the broker has the request."""
    LOST_ANSWER = "lost-answer"
    """The broker carries it out, and the connection closes."""
    HANG = "hang"
    """The connection stays open, and silent for ever."""
    LATE_ANSWER = "late-answer"
    """The broker carries it out, and answers after the client's timeout."""
    LATE_REQUEST = "late-request"
    """The broker carries it out only after the client's timeout."""
    THROTTLE = "throttle"
    """The answer has a throttle time above the client's timeout, and the broker reads nothing for so long."""


class Moment(StrEnum):
    """When a fault begins."""

    START = "start"
    STEADY = "steady"
    RESTART = "restart"
    """The broker has closed all connections, and forgotten the group's members."""
    STOP = "stop"


class Course(StrEnum):
    """How a fault ends."""

    BRIEF = "brief"
    """It strikes a few requests in a row."""
    LASTING = "lasting"
    """It outlasts the client's own timeouts."""
    STOPPED = "stopped"
    """It never ends, and the client is stopped at the first strike."""


_COORDINATOR = ("NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS")
_MEMBER = ("UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS")
_LEADER = ("NOT_LEADER_FOR_PARTITION", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_OR_PART")
_EPOCH = ("FENCED_LEADER_EPOCH", "UNKNOWN_LEADER_EPOCH")
_GROUP_ACL = "GROUP_AUTHORIZATION_FAILED"
_TOPIC_ACL = "TOPIC_AUTHORIZATION_FAILED"
AFTER_WRITING = ("NOT_ENOUGH_REPLICAS_AFTER_APPEND", "REQUEST_TIMED_OUT")
"""The errors of a write that the leader has stored."""
ERRORS = {
    ApiKey.Produce: (
        *_LEADER,
        *AFTER_WRITING,
        *("NOT_ENOUGH_REPLICAS", "OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"),
        *("MSG_SIZE_TOO_LARGE", "INVALID_RECORD", _TOPIC_ACL),
    ),
    ApiKey.Fetch: (*_LEADER, *_EPOCH, "OFFSET_OUT_OF_RANGE", "UNKNOWN_TOPIC_ID", _TOPIC_ACL),
    ApiKey.ListOffsets: (*_LEADER, *_EPOCH, "OFFSET_NOT_AVAILABLE", _TOPIC_ACL),
    ApiKey.OffsetForLeaderEpoch: (*_LEADER, *_EPOCH),
    ApiKey.Metadata: ("LEADER_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PART", _TOPIC_ACL),
    ApiKey.OffsetCommit: (*_COORDINATOR, *_MEMBER, "ILLEGAL_GENERATION", "REQUEST_TIMED_OUT", _GROUP_ACL),
    ApiKey.OffsetFetch: (*_COORDINATOR, "UNSTABLE_OFFSET_COMMIT", _GROUP_ACL),
    ApiKey.FindCoordinator: ("COORDINATOR_NOT_AVAILABLE", _GROUP_ACL),
    ApiKey.JoinGroup: (*_COORDINATOR, *_MEMBER, _GROUP_ACL),
    ApiKey.SyncGroup: (*_COORDINATOR, *_MEMBER, "ILLEGAL_GENERATION", _GROUP_ACL),
    ApiKey.Heartbeat: (*_COORDINATOR, *_MEMBER, "ILLEGAL_GENERATION", _GROUP_ACL),
    ApiKey.LeaveGroup: (*_COORDINATOR, "UNKNOWN_MEMBER_ID"),
    ApiKey.InitProducerId: ("COORDINATOR_LOAD_IN_PROGRESS", "CLUSTER_AUTHORIZATION_FAILED"),
}
"""Error codes by librdkafka's names, the most common first. Each request also gets UNKNOWN."""
_SLOW = (Mishap.HANG, Mishap.LATE_ANSWER, Mishap.LATE_REQUEST, Mishap.THROTTLE)


@dataclass(frozen=True)
class Fault:
    request: ApiKey
    effect: str
    """A mishap, or the name of an error code."""
    moment: Moment
    course: Course
    times: int = 0
    """How many requests a brief fault strikes."""
    spared: int = 0
    """How many requests pass before the first strike."""

    @property
    def true_error(self) -> str:
        """The class of error with which a client may blame its settings or a message; empty for neither."""
        is_missing = self.effect == "UNKNOWN_TOPIC_OR_PART" and self.request in (
            ApiKey.Metadata,
            ApiKey.Produce,
        )
        if is_missing or self.effect.endswith("AUTHORIZATION_FAILED"):
            return "SettingsError"
        return "InvalidMessage" if self.effect in ("MSG_SIZE_TOO_LARGE", "INVALID_RECORD") else ""

    @property
    def may_be_final(self) -> bool:
        """Whether a client may give up, if it says so. After any other fault, it must go on by itself."""
        return self.true_error == "SettingsError" or self.effect == "UNKNOWN"


class Scenario(NamedTuple):
    client: str
    """A language and a role, such as `node-producer`."""
    fault: Fault | None = None
    kind: str = "clean"
    """What a scenario without a fault does: a clean run, or the trial of a limit."""

    @property
    def name(self) -> str:
        if not (fault := self.fault):
            return f"{self.client}/{self.kind}"
        return f"{self.client}/{fault.request.name}/{fault.effect}/{fault.moment}/{fault.course}"


type Requests = Mapping[Moment, Counter[ApiKey]]
"""What a clean run has sent."""


def matrix(client: str, sent: Requests, seed: int) -> Iterator[Scenario]:
    """Each fault for each request. The seed says which requests in a row a brief fault strikes."""
    for moment, request in _places(sent):
        codes = (*ERRORS.get(request, ()), "UNKNOWN")
        for effect in (*codes, *Mishap):
            chance = _chance(seed, f"{client} {request.name} {effect} {moment}")
            times = chance.choice((1, 3) if effect in _SLOW else (1, 3, 4, 6))
            spared = min(chance.choice((0, 0, 1, 2)), sent[moment][request] - 1)
            yield Scenario(client, Fault(request, effect, moment, Course.BRIEF, times, spared))
        for effect in (codes[0], Mishap.CUT, Mishap.HANG):
            yield Scenario(client, Fault(request, effect, moment, Course.STOPPED))
            if moment != Moment.STOP:
                yield Scenario(client, Fault(request, effect, moment, Course.LASTING))


def _places(sent: Requests) -> Iterator[tuple[Moment, ApiKey]]:
    """Each request of the start, and each request once more at the first later moment that has it."""
    steady = {request for request, count in sent[Moment.STEADY].items() if count > 1}
    for moment, requests in {
        Moment.START: sent[Moment.START].keys(),
        Moment.STEADY: steady,
        Moment.RESTART: (sent[Moment.STEADY] + sent[Moment.RESTART]).keys() - steady,
        Moment.STOP: sent[Moment.STOP].keys() - {*sent[Moment.START], *steady, *sent[Moment.RESTART]},
    }.items():
        yield from ((moment, request) for request in sorted(requests))


def sample(scenarios: Sequence[Scenario], seed: int) -> list[Scenario]:
    """One scenario for each request of each client. A scenario more or less does not change the others."""
    shuffled = sorted(scenarios, key=lambda scenario: _chance(seed, scenario.name).random())
    return list({(each.client, each.fault.request): each for each in shuffled}.values())


def _chance(seed: int, name: str) -> random.Random:
    return random.Random(f"{seed} {name}")  # noqa: S311 - no secret
