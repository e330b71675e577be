"""Dry runs of :mod:`messaging.operations.maintenance`: what it would stop or start, or why it would not."""

from messaging.cluster.maintenance import may_stop
from messaging.errors import CommandError
from messaging.operations.maintenance import NodeWatcher
from messaging.stack import state as states
from messaging.stack.containers import StackContainers

_WITH_PROCESS = {"running", "paused", "restarting"}


def would_stop(containers: StackContainers, host: str) -> list[str]:
    """Returns the containers to stop. For a `host`, waits until the cluster can do without it."""
    containers.confirm()
    if host and (nodes := containers.kafka_nodes(host)):
        watcher = NodeWatcher(containers, states.read(containers.stack))
        refusal = f"host {host} would not be stopped: its nodes are needed"
        watcher.wait(nodes, may_stop, f"waiting until host {host} could stop", refusal)
    return [name for name, status in reversed(containers.states(host).items()) if status in _WITH_PROCESS]


def would_start(containers: StackContainers, host: str) -> list[str]:
    """Returns the containers to start."""
    containers.confirm()
    if host and containers.kafka_nodes(host):
        statuses = containers.states()
        if all(statuses[name] != "running" for name in containers.kafka_nodes()):
            raise CommandError(
                f"host {host} would not be started: all Kafka nodes are stopped, and one host alone cannot "
                f"start. Start all: `messaging start --stack {containers.stack}`"
            )
    return [name for name, status in containers.states(host).items() if status != "running"]
