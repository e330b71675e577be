"""Whether a node may stop now, so that its container can be replaced. Pure."""

import enum
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from messaging.cluster import availability
from messaging.kafka.model import Quorum, View
from messaging.kafka.protocol import Address
from messaging.texts.phrases import phrase, stack_key
from messaging.texts.text import counted, short_list

_USUAL_REPLICAS = 3
SHOWN = 8


@dataclass(frozen=True, kw_only=True, slots=True)
class RollNode:
    """A node as the program declares it."""

    id: int
    name: str
    broker: bool
    """Whether it is a broker; otherwise it is only a controller."""
    voter: bool
    wanted: str
    """Hash of everything that its container is built from."""
    cpus: float = 0
    """CPU limit of the container (0: none). `docker update` can change it without changing the label."""

    def is_built(self, container: "NodeContainer") -> bool:
        """Whether the container is up to date, so that it is not replaced."""
        return container.built_from == self.wanted and container.cpus == self.cpus


class Probe(enum.Enum):
    """The result of a health check inside a container."""

    ANSWERS = enum.auto()
    HANGS = enum.auto()
    FAILS = enum.auto()


@dataclass(frozen=True, kw_only=True, slots=True)
class NodeContainer:
    """A node's container as Docker describes it."""

    state: str
    """Docker's status; :data:`MISSING` if there is no container."""
    built_from: str
    """The hash in its label; empty if it has none."""
    cpus: float = 0
    advertised: Address | None = None
    """The address that it advertises to clients outside the Docker network; None for a controller."""
    operators: Address | None = None
    """The address that a secured node advertises to the platform's own programs."""
    inside: Address | None = None
    """Its address on this machine's Docker network; None if it has none."""
    is_off_network: bool = False
    """Whether it runs, but was disconnected from its Docker network."""
    health: str = ""
    """The result of Docker's health check: starting, healthy or unhealthy; empty if it has none."""
    exit_code: int = 0
    restarts: int = 0
    """How often Docker has restarted it since it was last started by a command."""
    exceeded_memory: int = 0
    """Its memory limit in MiB if it was killed for exceeding it; otherwise 0."""
    is_out_of_disk: bool = False
    lacking_room: str = ""
    """What its disk lacks, while Kafka waits for room in the running container."""
    missing_folder: str = ""
    """Its data folder, if its last start failed for lack of it."""
    settings: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    """Its ``image``, its ``command`` and its variables."""
    probe: Probe | None = None
    """None if its health check was not run just now."""

    @property
    def runs(self) -> bool:
        """Whether it may have a running process."""
        return self.state in {"running", "paused"}


MISSING = "missing"


@dataclass(frozen=True, kw_only=True, slots=True)
class NodeFacts:
    """What is known of a node at one moment."""

    container: NodeContainer | None
    """None if Docker does not answer."""
    view: View | str
    """The cluster as the node sees it, or why it does not answer."""
    quorum: Quorum | str
    """The quorum as the node sees it, or why it does not answer."""
    address: Address | None = None
    is_closed: bool = False
    """Whether it has no view because nothing listens at its address."""
    is_slow: bool = False
    """Whether it has no view although it accepted the connection, so that its address is right."""
    is_late: bool = False
    """Whether it has no view because the diagnosis timed out, which proves no fault."""

    @property
    def answers(self) -> bool:
        """Whether its listener answers."""
        return isinstance(self.view, View)

    @property
    def runs(self) -> bool:
        """Whether it has a process that a stop would end."""
        return self.container.runs if self.container else self.answers


@dataclass(frozen=True, kw_only=True, slots=True)
class Verdict:
    """Whether the node may stop, and what to tell the operator."""

    passes: bool
    reasons: tuple[str, ...] = ()
    """Why not, or what the operator should know."""
    nodes: Mapping[str, str] = field(default_factory=dict)
    """For each reason that is about one node, that node's name."""
    summary: str = ""
    """The main reason in a few words, which stay the same while that reason lasts."""
    hopeless: bool = False
    """Whether waiting cannot help, so that the operator must act."""
    advice: str = ""
    """What the operator can do besides repairing the faulty nodes."""
    progress: tuple[int, ...] = ()
    """Numbers that fall while the cluster recovers."""


class _Obstacle(NamedTuple):
    """Why another node cannot be counted on."""

    node: str
    state: str
    detail: str = ""

    def __str__(self) -> str:
        return f"{self.node} {self.state}{self.detail}"


def decide(
    target: RollNode, nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts], *, behind: int = 0
) -> Verdict:
    """Whether the target may stop now, so that its container can be replaced.

    ``behind`` is the number of bytes that replicas out of sync still have to fetch, as far as known.
    """
    own = facts[target.name]
    voters = [node for node in nodes if node.voter]
    running = sum(facts[node.name].runs for node in voters)
    if own.container and own.container.runs and target.is_built(own.container):
        return Verdict(passes=True)
    # Brokers keep serving without controllers, but a stopped broker could not come back.
    if not any(fact.answers for fact in facts.values()) and 2 * running <= len(voters):
        reason = f"only {running} of {len(voters)} controllers run, so no client can be interrupted"
        return Verdict(passes=True, reasons=(reason,) if own.runs else ())
    if own.container and own.container.state == MISSING and own.answers:
        reason = phrase(
            f"this Docker engine knows no container {target.name}, but {own.address} answers for the "
            "cluster, which runs on another engine: DOCKER_HOST or ",
            stack_key("docker.host"),
            " must name that one",
        )
        return Verdict(passes=False, reasons=(reason,), hopeless=True, progress=(1, 0, 0, 0, 0))
    # Silence does not prove that the node is down: it may be starting while Docker does not answer.
    if own.container and not own.container.runs:
        reason = f"{target.name} is {own.container.state}: replacing it repairs it"
        return Verdict(passes=True, reasons=() if own.container.state == MISSING else (reason,))
    return _safe(target, nodes, facts, behind)


def decide_move(
    target: RollNode, nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts], *, behind: int = 0
) -> Verdict:
    """Whether the target may leave its volume behind now. Even if it is down, others must have its data."""
    return _safe(target, nodes, facts, behind, moves=True)


def how_to_add_replicas(least: int, nodes: Sequence[RollNode]) -> str:
    """Say how every topic gets at least this many replicas, and the usual three if the brokers allow it."""
    brokers = sum(node.broker for node in nodes)
    if brokers < least:
        return f"Add brokers first: {least} replicas need {least} brokers"
    copies = max(least, min(_USUAL_REPLICAS, brokers))
    return f"Add replicas first: `messaging rebalance --copies {copies} --execute`"


def move_refusal(target: RollNode, nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts]) -> str:
    """Why the target cannot move to another host, however long one waits; empty if no reason is known."""
    single = {
        partition.name
        for fact in facts.values()
        if isinstance(fact.view, View)
        for partition in availability.only_on(fact.view.partitions, target.id)
        if len(partition.replicas) == 1
    }
    if [node for node in nodes if node.voter] == [target]:
        reason = "it is the only controller. Leave it where it is, or restore a backup into a new stack"
    elif single:
        reason = (
            f"it has the only replica of {short_list(sorted(single), shown=SHOWN)}. "
            f"{how_to_add_replicas(2, nodes)}. Or delete these topics, if their messages may go"
        )
    elif all(fact.container and not fact.runs for fact in facts.values()):
        reason = "no node runs from which it could copy its data. Run `messaging start` first"
    else:
        return ""
    return f"{target.name} cannot move to another host, where it starts with an empty volume: {reason}"


def _safe(
    target: RollNode,
    nodes: Sequence[RollNode],
    facts: Mapping[str, NodeFacts],
    behind: int,
    *,
    moves: bool = False,
) -> Verdict:
    others = [(node, facts[node.name]) for node in nodes if node != target]
    views = {name: fact.view for name, fact in facts.items() if isinstance(fact.view, View)}
    # If Docker does not answer, the quorum shows whether a controller runs.
    down = [(node, fact) for node, fact in others if not fact.runs and (node.broker or fact.container)]
    stuck = [
        _Obstacle(node.name, "is paused" if fact.container.state == "paused" else "is off its Docker network")
        for node, fact in others
        if fact.container and (fact.container.state == "paused" or fact.container.is_off_network)
    ]
    not_back = stuck + [
        _Obstacle(node.name, f"is {fact.container.state if fact.container else f'silent: {fact.view}'}")
        for node, fact in down
        if fact.container is None or node.is_built(fact.container)
    ]
    # They are starting, recovering their logs, or broken.
    silent = [
        _Obstacle(node.name, "runs but is not ready", f": {fact.view}")
        for node, fact in others
        if node.broker and fact.runs and not fact.answers
        if all(obstacle.node != node.name for obstacle in stuck)
    ]
    unknown = [
        _Obstacle(node.name, "has not joined the cluster yet", f", according to {', '.join(unaware)}")
        for node, fact in others
        if node.broker
        and fact.answers
        and (unaware := [name for name, view in views.items() if node.id not in view.broker_ids])
    ]
    quorums = _quorum_obstacles(facts.values(), target.id) if target.voter else []
    in_danger: dict[str, str] = {}
    for view in views.values():
        in_danger = availability.obstacles(view.partitions, target.id) | in_danger
        if moves:
            for partition in availability.only_on(view.partitions, target.id):
                in_danger[partition.name] = f"{partition.name} is in sync on no other broker"
    obstacles = [*not_back, *silent, *unknown]
    reasons = [*map(str, obstacles), *quorums, *list(in_danger.values())[:SHOWN]]
    if len(in_danger) > SHOWN:
        reasons.append(f"{counted(len(in_danger) - SHOWN, 'more partition')} would be at risk, too")
    if not views:
        reasons.append("no node reports the state of the partitions")
    progress = (len(silent) + len(not_back), len(unknown), len(quorums), len(in_danger), behind)
    if not reasons:
        return Verdict(passes=True, reasons=_interrupted(target, views.values()), progress=progress)
    summaries = [
        *(f"{obstacle.node} {obstacle.state}" for obstacle in obstacles),
        *(["the other controllers have not caught up"] if quorums else []),
        *(["replicas on other brokers are not in sync yet"] if in_danger else []),
    ]
    stays = any(fact.container and fact.container.state not in {"restarting", "removing"} for _, fact in down)
    return Verdict(
        passes=False,
        reasons=tuple(reasons),
        nodes={str(obstacle): obstacle.node for obstacle in obstacles},
        summary=next(iter(summaries), reasons[0]),
        hopeless=(stays or bool(stuck)) and not silent,
        advice=_advice(down),
        progress=progress,
    )


def _quorum_obstacles(facts: Iterable[NodeFacts], voter: int) -> list[str]:
    quorums = [fact.quorum for fact in facts if not isinstance(fact.quorum, str)]
    reasons = {availability.quorum_obstacle(quorum, voter) for quorum in quorums}
    return sorted(filter(None, reasons)) if quorums else ["no node reports the state of the controllers"]


def _interrupted(target: RollNode, views: Iterable[View]) -> tuple[str, ...]:
    names = sorted({name for view in views for name in availability.interrupted(view.partitions, target.id)})
    consequence = f"with no spare replica will be unavailable while {target.name} restarts"
    count = counted(len(names), "partition")
    return (f"{count} {consequence}: {short_list(names, shown=SHOWN)}",) if names else ()


def _advice(down: Sequence[tuple[RollNode, NodeFacts]]) -> str:
    for node, fact in down:
        if fact.container and not node.is_built(fact.container):
            return phrase(
                f"{node.name} is down, and this change may repair it. Then restart it first: `pulumi config "
                "set ",
                stack_key("rollFirst"),
                f" {node.name}`, then `pulumi up`",
            )
    return ""


class ProgressTimeout:
    """A timeout that restarts whenever the cluster makes progress."""

    def __init__(self, *, seconds: float, hopeless_seconds: float) -> None:
        """How long to wait without progress; the second value applies if an operator must act."""
        self._seconds = seconds
        self._hopeless_seconds = min(hopeless_seconds, seconds)
        self._best: list[float] = []
        self._since = 0.0

    def is_over(self, verdict: Verdict, waited: float) -> bool:
        """Whether to give up after `waited` seconds."""
        best = self._best or [math.inf] * len(verdict.progress)
        self._best = [min(pair) for pair in zip(verdict.progress, best, strict=True)]
        if self._best != best:
            self._since = waited
        return waited - self._since > (self._hopeless_seconds if verdict.hopeless else self._seconds)
