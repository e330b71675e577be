"""Stops and starts a stack, or one of its Docker hosts without interrupting clients."""

import logging
from collections.abc import Callable, Collection
from dataclasses import dataclass
from operator import attrgetter

from messaging.cluster import maintenance, observe
from messaging.cluster.findings import with_stack
from messaging.cluster.leadership import LeaderRebalance
from messaging.cluster.roll import NodeFacts, ProgressTimeout, RollNode, Verdict
from messaging.errors import CommandError
from messaging.kafka.model import View
from messaging.stack import state as states
from messaging.stack.containers import StackContainers, unanswered
from messaging.stack.state import StackState
from messaging.waiting import until

log = logging.getLogger(__name__)

TIMES_IN_A_ROW = 4
"""After a hard kill the others still count a node as in sync for a moment."""
PAUSE_SECONDS = 0.4
PATIENCE_SECONDS = 60.0
"""How long to wait without any progress."""
HOPELESS_SECONDS = 12.0
"""How long to wait if the cause needs an operator's action."""


def require_containers(containers: StackContainers, host: str) -> None:
    """Raises an error if a host is named that cannot be reached, or if there are no containers."""
    if host and host in containers.silent:
        raise CommandError(*unanswered({host: containers.silent[host]}))
    if host and host not in containers.engines:
        names = ", ".join(filter(None, (*containers.engines, *containers.silent)))
        choices = f"There are: {names}" if names else "The stack has a single one: leave --host out"
        raise CommandError(f"there is no host {host}. {choices}")
    if not containers.states(host):
        raise CommandError(f"there are no containers here: run `pulumi up --stack {containers.stack}`")


def stop(containers: StackContainers, host: str = "") -> list[str]:
    """Stops containers and returns their names. A `host` is stopped once the cluster can do without it."""
    if host:
        containers.confirm()
        refusal = f"host {host} was not stopped: its nodes are needed"
        _wait(
            containers,
            containers.kafka_nodes(host),
            maintenance.may_stop,
            f"waiting to stop host {host}",
            refusal,
        )
    return containers.stop(host)


def start(containers: StackContainers, host: str = "") -> list[str]:
    """Starts containers and returns their names. For a `host`, waits until its brokers are in sync."""
    if host and containers.kafka_nodes(host):
        before = containers.states()
        if all(before[name] != "running" for name in containers.kafka_nodes()):
            raise CommandError(
                "all Kafka nodes are stopped, and one host alone cannot start. Start all: "
                f"`messaging start --stack {containers.stack}`"
            )
    statuses = containers.states(host)
    containers.start(statuses)
    if host:
        refusal = f"host {host} runs, but is not in sync"
        _wait(
            containers,
            containers.kafka_nodes(host),
            maintenance.have_caught_up,
            f"waiting for host {host}",
            refusal,
        )
        # Without this, the next host to stop could lead half of all partitions.
        NodeWatcher(containers, states.read(containers.stack)).move_leaders_back()
    return [name for name, status in statuses.items() if status != "running"]


def wait_to_replace(containers: StackContainers, names: Collection[str]) -> None:
    """Waits at the gate of a rolling restart for the Kafka nodes among these containers."""
    declared = states.read(containers.stack).declared
    if not declared.complete:
        return
    for name in sorted(declared.nodes.intersection(names)):
        refusal = f"nothing was repaired: a killed run has left {name}, and clients need it now"
        _wait(containers, [name], maintenance.may_replace, f"waiting to remove {name}", refusal)


def _wait(
    containers: StackContainers,
    names: Collection[str],
    decide: Callable[..., Verdict],
    waiting: str,
    refusal: str,
) -> None:
    if names:
        NodeWatcher(containers, states.read(containers.stack)).wait(names, decide, waiting, refusal)


@dataclass(frozen=True, slots=True)
class NodeWatcher:
    """Looks at a stack's Kafka nodes, and waits for them."""

    containers: StackContainers
    state: StackState
    patience_seconds: float = PATIENCE_SECONDS

    def look(self) -> tuple[list[RollNode], dict[str, NodeFacts]]:
        """Returns the Kafka nodes in the state, and their status."""
        declared = self.state.declared
        nodes = self.containers.nodes()
        unknown = self.containers.unknown_nodes(self.state)
        ids = {name: broker for broker, name in declared.brokers.items()} | dict(nodes.ids)
        facts = nodes.facts(declared.nodes - nodes.ids.keys() - unknown.keys(), unknown)
        return [
            RollNode(
                id=ids.get(name, -1),
                name=name,
                broker=name in declared.brokers.values(),
                voter=name in declared.voters,
                wanted=fact.container.built_from if fact.container else "",
                cpus=fact.container.cpus if fact.container else 0,
            )
            for name, fact in facts.items()
        ], facts

    def judge(self, names: Collection[str], decide: Callable[..., Verdict]) -> Verdict:
        """Returns the verdict on some nodes at this moment."""
        nodes, facts = self.look()
        addresses = {node.id: address for node in nodes if (address := facts[node.name].address)}
        views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
        return decide(names, nodes, facts, behind=observe.bytes_behind(addresses, views))

    def wait(
        self, names: Collection[str], decide: Callable[..., Verdict], waiting: str, refusal: str
    ) -> None:
        """Waits until the verdict on some nodes passes; raises an error if there is no progress."""
        patience = ProgressTimeout(seconds=self.patience_seconds, hopeless_seconds=HOPELESS_SECONDS)

        def refuse(verdict: Verdict, waited: float) -> None:
            if patience.is_over(verdict, waited):
                text = "\n  - ".join((f"{refusal}. After {waited:.0f} s:", *verdict.reasons))
                raise CommandError(with_stack(text, self.containers.stack))

        def report(verdict: Verdict, waited: float) -> None:
            log.info("%s (%.0f s): %s", waiting, waited, "; ".join(verdict.reasons[:3]))

        until(
            lambda: self.judge(names, decide),
            pause=PAUSE_SECONDS,
            done=attrgetter("passes"),
            times=TIMES_IN_A_ROW,
            give_up=refuse,
            progress=report,
            every=5,
        )

    def move_leaders_back(self, leaving: str = "") -> None:
        """Elects the preferred leaders, except on the broker `leaving`, which stops next."""
        ids = {node.name: node.id for node in self.look()[0]}
        leaders = LeaderRebalance(ids, ids.get(leaving))
        until(lambda: not leaders.move_batch(self.look()[1]), pause=PAUSE_SECONDS)
