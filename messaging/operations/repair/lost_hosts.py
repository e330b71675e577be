"""What a repair has to know of machines and disks that are lost: what begins anew there, and when it may."""

import time
from collections.abc import Collection, Iterable
from contextlib import suppress

from messaging import stack_engine
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.availability import NO_LEADER
from messaging.kafka.protocol import NodeError
from messaging.naming import data_volume
from messaging.stack.containers import HEALTHY_SECONDS, PAUSE_SECONDS, StackOnHost
from messaging.stack.state import Item, State
from messaging.stack.state_hosts import KnownHost
from messaging.stack_engine import Finding, StackEngine


def refuse_another_engine(host: StackOnHost, state: State) -> None:
    """Raises an error if the state has the stack on other Docker engines than those that answer."""
    replaced_in(host, state, host.items())


def replaced_in(host: StackOnHost, state: State, items: Collection[Item]) -> list[KnownHost]:
    """Hosts that are other machines than before; an error unless they can be taken for replaced ones."""
    findings = {}
    for name in sorted(state.hosts.keys() & host.engines.keys()):
        stored = (item.id for item in state.objects if item.host == name and item.kind == "network")
        engine = StackEngine(
            owner=host.owner,
            host=name,
            address=host.engines[name].address,
            id=state.hosts[name].engine,
            network_id=next(stored, ""),
        )
        there = [item for item in items if item.host == name]
        findings[engine] = engine.judge(
            str(host.engines[name].client.info().get("ID", "")),
            [item.id for item in there if item.kind == "network"],
            has_objects=bool(there),
        )
    if refusals := stack_engine.refusals(findings):
        raise CommandError(f"nothing was changed: {'; '.join(refusals)}")
    return [state.hosts[engine.host] for engine, finding in findings.items() if finding is Finding.EMPTY]


def done_again(
    host: StackOnHost, state: State, gone: Iterable[Item], replaced: Iterable[KnownHost]
) -> list[str]:
    """URNs of what Pulumi takes for done, though it was on volumes or machines that are gone."""
    volumes = {
        (host.engines[item.host].address, item.name)
        for item in gone
        if item.kind == "volume" and item.host in host.engines
    }
    files = {urn for urn, place in state.files.items() if place in volumes}
    return sorted(files.union(*(known.prepared_by for known in replaced)))


def wait_for_quorum(host: StackOnHost, state: State, gone: Iterable[Item]) -> None:
    """Waits until most controllers have everything, if one of the others is to begin with an empty disk.

    Its vote could otherwise make one the leader that lacks what was agreed.
    """
    missing = {item.name for item in gone}
    voters = state.declared.voters
    able = {voter for voter in voters if missing.isdisjoint({voter, data_volume(voter)})}
    is_emptied = any(data_volume(voter) in missing for voter in voters)
    if not (is_emptied and state.declared.complete and len(able) > len(voters) // 2):
        return
    end = time.monotonic() + HEALTHY_SECONDS
    while True:
        with suppress(NodeError):
            quorum = cluster.quorum(host.nodes(broker=False).look()[0])
            if quorum.leader_id != NO_LEADER and len(quorum.voters) - len(quorum.behind) > len(voters) // 2:
                return
        if time.monotonic() > end:
            raise CommandError(
                f"nothing was made again: {', '.join(sorted(able))} must have all metadata before another "
                "controller begins with an empty disk. `messaging health` says what is wrong"
            )
        time.sleep(PAUSE_SECONDS)
