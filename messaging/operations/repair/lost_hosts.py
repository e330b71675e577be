"""Detects hosts that were replaced by empty machines, and what a repair must do about them."""

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress

from messaging.docker import stack_engine
from messaging.docker.stack_engine import EngineMatch, StackEngine
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.model import NO_LEADER
from messaging.kafka.protocol import NodeError
from messaging.stack.containers import HEALTHY_SECONDS, StackContainers
from messaging.stack.state import DockerObject, KnownHost, StackState
from messaging.waiting import until


def replaced_hosts(
    containers: StackContainers, state: StackState, items: Collection[DockerObject]
) -> list[KnownHost]:
    """Returns the hosts that are now empty machines; raises an error for any other change of engine."""
    findings = {}
    for name in sorted(state.hosts.keys() & containers.engines.keys()):
        stored = (item.id for item in state.objects if item.host == name and item.kind == "network")
        engine = StackEngine(
            owner=containers.owner,
            host=name,
            address=containers.engines[name].address,
            id=state.hosts[name].engine,
            network_id=next(stored, ""),
        )
        objects = [item for item in items if item.host == name]
        findings[engine] = engine.judge(
            str(containers.engines[name].client.info().get("ID", "")),
            [item.id for item in objects if item.kind == "network"],
            has_objects=bool(objects),
        )
    if refusals := stack_engine.refusals(findings):
        raise CommandError(f"nothing was changed: {'; '.join(refusals)}")
    return [state.hosts[engine.host] for engine, finding in findings.items() if finding is EngineMatch.EMPTY]


def work_to_redo(
    containers: StackContainers,
    state: StackState,
    missing: Iterable[DockerObject],
    replaced: Iterable[KnownHost],
) -> list[str]:
    """Returns the URNs of the resources that wrote files to missing volumes or prepared replaced hosts."""
    volumes = {
        (containers.engines[item.host].address, item.name)
        for item in missing
        if item.kind == "volume" and item.host in containers.engines
    }
    files = {urn for urn, volume in state.files.items() if volume in volumes}
    return sorted(files.union(*(known.prepared_by for known in replaced)))


def wait_for_quorum(containers: StackContainers, survivors: Sequence[str], majority: int) -> None:
    """Waits until a majority of the controllers has all metadata."""

    def is_caught_up() -> bool:
        with suppress(NodeError):
            quorum = cluster.quorum(containers.nodes(broker=False).look()[0])
            return quorum.leader_id != NO_LEADER and len(quorum.voters) - len(quorum.behind) >= majority
        return False

    if not until(is_caught_up, seconds=HEALTHY_SECONDS):
        raise CommandError(
            f"nothing was created: {', '.join(survivors)} must have all metadata before another controller "
            "starts with an empty disk. `messaging health` says what is wrong"
        )
