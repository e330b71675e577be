"""``messaging stop --host`` and ``start --host``: one Docker host goes, and comes back, unnoticed."""

import logging
import time
from collections.abc import Callable

from messaging.errors import CommandError
from messaging.kafka import maintenance, observe
from messaging.kafka.cluster import View
from messaging.kafka.leadership import LeaderRebalance
from messaging.kafka.roll import Fact, Node, Patience, Verdict
from messaging.naming import BROKER, CONTROLLER
from messaging.stack import state as states
from messaging.stack.containers import StackOnHost
from messaging.stack.state import State

log = logging.getLogger(__name__)

TIMES_IN_A_ROW = 4
"""After a hard kill the others still count a node as in sync for a moment."""
PAUSE_SECONDS = 0.4
NEXT_WORD_SECONDS = 5.0
PATIENCE_SECONDS = 60.0
"""For so long nothing may get better."""
HOPELESS_SECONDS = 12.0
"""The same where a person must act."""

_Decision = Callable[..., Verdict]


def stop_host(stack: StackOnHost, host: str) -> list[str]:
    """Stops what runs on a host once clients and the quorum can do without it; the containers' names."""
    stack.confirm()
    names = _kafka_on(stack, host)
    refusal = f"host {host} was not stopped: its nodes are needed"
    _wait(stack, names, maintenance.may_stop, f"waiting to stop host {host}", refusal)
    return stack.stop(host)


def start_host(stack: StackOnHost, host: str) -> list[str]:
    """Starts what a host has; once its brokers are in sync and lead again, the containers' names."""
    names = _kafka_on(stack, host)
    running = {name for name, status in stack.states().items() if status == "running"}
    if names and running.isdisjoint(stack.nodes().ids):
        raise CommandError(
            "all Kafka nodes are stopped, and one host alone cannot start. Start all: "
            f"`messaging start --stack {stack.stack}`"
        )
    started = stack.start(host)
    refusal = f"host {host} runs, but is not in sync"
    _wait(stack, names, maintenance.are_back, f"waiting for host {host}", refusal)
    _bring_leaders_home(stack)
    return started


def _kafka_on(stack: StackOnHost, host: str) -> set[str]:
    return {
        item.name
        for item in stack.items()
        if item.kind == "container" and item.host == host and item.role in {BROKER, CONTROLLER}
    }


def _wait(stack: StackOnHost, names: set[str], decide: _Decision, waiting: str, refusal: str) -> None:
    """Until the decision about these nodes passes several times in a row; an error if nothing gets better."""
    state = states.read(stack.stack)
    patience = Patience(seconds=PATIENCE_SECONDS, hopeless_seconds=HOPELESS_SECONDS)
    began = last_note = time.monotonic()
    passed = 0 if names else TIMES_IN_A_ROW
    while passed < TIMES_IN_A_ROW:
        nodes, facts = _look(stack, state)
        verdict = decide(names, nodes, facts, behind=_behind(nodes, facts))
        passed = passed + 1 if verdict.passes else 0
        now = time.monotonic()
        if not verdict.passes and patience.is_over(verdict, now - began):
            reasons = "".join(f"\n  - {reason}" for reason in verdict.reasons)
            raise CommandError(f"{refusal}. After {now - began:.0f} s:{reasons}")
        if not verdict.passes and now - last_note > NEXT_WORD_SECONDS:
            last_note = now
            log.info("%s (%.0f s): %s", waiting, now - began, "; ".join(verdict.reasons[:3]))
        time.sleep(PAUSE_SECONDS)


def _bring_leaders_home(stack: StackOnHost) -> None:
    """Moves leaders back to their preferred brokers; else the next host to stop could lead half of them."""
    state = states.read(stack.stack)
    nodes, facts = _look(stack, state)
    leaders = LeaderRebalance({node.name: node.id for node in nodes})
    while leaders.move_batch(facts):
        time.sleep(PAUSE_SECONDS)
        _, facts = _look(stack, state)


def _look(stack: StackOnHost, state: State) -> tuple[list[Node], dict[str, Fact]]:
    """All Kafka nodes that the state knows, and how they are."""
    declared, nodes, unknown = state.declared, stack.nodes(), stack.unknown_nodes(state)
    ids = {name: broker for broker, name in declared.brokers.items()} | dict(nodes.ids)
    facts = nodes.facts(declared.nodes - nodes.ids.keys() - unknown.keys(), unknown)
    return [
        Node(
            id=ids.get(name, -1),
            name=name,
            broker=name in declared.brokers.values(),
            voter=name in declared.voters,
            wanted=fact.container.built_from if fact.container else "",
            cpus=fact.container.cpus if fact.container else 0,
        )
        for name, fact in facts.items()
    ], facts


def _behind(nodes: list[Node], facts: dict[str, Fact]) -> int:
    """Bytes that replicas out of sync have still to fetch, as far as anybody knows."""
    addresses = {node.id: address for node in nodes if (address := facts[node.name].address)}
    return observe.bytes_behind(
        addresses, [fact.view for fact in facts.values() if isinstance(fact.view, View)]
    )
