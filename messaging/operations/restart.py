"""Restarts Kafka's nodes one after another without a change, by the rules of an update's gates."""

import logging
from collections.abc import Callable, Collection, Iterator
from contextlib import AbstractContextManager, contextmanager

from messaging.cluster import maintenance
from messaging.cluster.roll import Verdict
from messaging.conventions import tokens
from messaging.docker.helpers import expiring_lock
from messaging.errors import CommandError
from messaging.operations.maintenance import HOPELESS_SECONDS, PATIENCE_SECONDS, NodeWatcher
from messaging.stack import Stack
from messaging.stack.containers import GRACE_SECONDS, StackContainers
from messaging.waiting import until

log = logging.getLogger(__name__)

_TURN_SECONDS = 2 * GRACE_SECONDS
"""The time after which the restart lock of a killed command expires."""


class RollingRestart:
    """The restart of some nodes, or of all."""

    def __init__(
        self,
        stack: Stack,
        containers: StackContainers,
        names: Collection[str],
        while_stopped: Callable[[], None] | None = None,
    ) -> None:
        """Raises a CommandError if an update runs, or if a node is unknown or stopped."""
        self._while_stopped = while_stopped
        state = stack.read_unlocked()
        containers.confirm(state)
        self._stack = stack
        self._containers = containers
        self._watcher = NodeWatcher(containers, state, _ready_timeout(stack))
        nodes, facts = self._watcher.look()
        names = [containers.owner.full_name(name, facts) for name in names]
        if unknown := sorted(set(names) - facts.keys()):
            raise CommandError(f"there is no Kafka node {', '.join(unknown)}. There are: {', '.join(facts)}")
        self.order = [name for name in maintenance.restart_order(nodes, facts) if not names or name in names]
        self._controllers = {node.name for node in nodes if not node.broker}
        if stopped := [name for name in self.order if not facts[name].runs]:
            raise CommandError(
                f"nothing was restarted, because these nodes do not run: {', '.join(stopped)}. "
                f"`messaging health --stack {stack.name}` says how to start them"
            )

    def verdict(self, name: str) -> Verdict:
        """Returns whether a node could restart at this moment."""
        return self._watcher.judge([name], maintenance.may_replace)

    def run(self) -> None:
        """Restarts the nodes; returns when they are in sync and lead their partitions again."""
        for position, name in enumerate(self.order):
            later = self.order[position + 1 :]
            with self._naming_rest([name, *later]):
                self._restart(name)
            with self._naming_rest(later):
                self._wait_until_back(name)
            self._watcher.move_leaders_back(leaving=later[0] if later else "")

    def _restart(self, name: str) -> None:
        until(
            lambda: self._try_restart(name),
            progress=lambda *_: log.info("waiting to restart %s: another restart has its turn", name),
        )

    def _try_restart(self, name: str) -> bool:
        refusal = f"{name} was not restarted: that would interrupt clients now"
        self._watcher.wait([name], maintenance.may_replace, f"waiting to restart {name}", refusal)
        with turn(self._containers) as is_ours:
            if not is_ours:
                return False
            # An update or another restart may have waited for the same moment.
            self._stack.read_unlocked()
            verdict = self.verdict(name)
            if not verdict.passes:
                return False
            log.info("restarting %s", ": ".join((name, *verdict.reasons)))
            client = self._containers.engine(name).client
            if self._while_stopped:
                client.stop(name, GRACE_SECONDS)
                self._while_stopped()
                client.start(name)
            else:
                # One request, so that Docker starts the node again even if this command is killed.
                client.restart(name, timeout=GRACE_SECONDS)
        return True

    def _wait_until_back(self, name: str) -> None:
        if name in self._controllers:
            self._containers.wait_for([name])  # it has no listener that could be asked
        logs = f"`messaging logs {name} --stack {self._stack.name}`"
        refusal = f"{name} was restarted, but is not in sync: see {logs}"
        self._watcher.wait([name], maintenance.have_caught_up, f"waiting for {name}", refusal)

    @contextmanager
    def _naming_rest(self, names: Collection[str]) -> Iterator[None]:
        """Extends an error's message with the command that continues with these nodes."""
        try:
            yield
        except CommandError as error:
            if not names:
                raise
            platform = self._stack.component and f" --platform {self._stack.component}"
            command = f"messaging restart {' '.join(names)} --stack {self._stack.name}{platform}"
            raise CommandError(f"{error}\nWhen that is resolved, continue with `{command}`") from None


def require_spare(stack: Stack, name: str) -> None:
    """Raises a CommandError unless a node's gate would pass now, or within a few seconds."""
    with stack.containers(partly=True) as containers:
        watcher = NodeWatcher(containers, stack.state, HOPELESS_SECONDS)
        refusal = f"replacing {name} would interrupt clients now"
        watcher.wait([name], maintenance.may_replace, f"waiting to replace {name}", refusal)


def _ready_timeout(stack: Stack) -> float:
    """Returns the deployed ``cluster.readyTimeout``."""
    gates = (resource["inputs"] for resource in stack.resources if resource["type"] == tokens.BROKER_GATE)
    return next((float(gate["timeoutSeconds"]) for gate in gates), PATIENCE_SECONDS)


def turn(containers: StackContainers) -> AbstractContextManager[bool]:
    """Yields whether this is the only command that may stop a node now. Operators on all machines see it."""
    node = min(containers.kafka_nodes())
    client = containers.engine(node).client
    image = client.inspect_container(node)["Image"]
    return expiring_lock(client, image, f"{node}-restart-lock", seconds=_TURN_SECONDS)
