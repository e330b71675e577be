"""Asks a broker's container for the feature levels of its Kafka release."""

from collections.abc import Mapping, Sequence

from messaging.kafka.model import Features
from messaging.operations.upgrade import released_levels
from messaging.stack import Stack, engines
from messaging.stack.containers import StackContainers

_ONCE = (
    "f=/tmp/messaging-release; [ -s $f ] || "
    '{ mkdir $f.$(($(date +%s) / 300)) && "$@" >$f.$$ && mv $f.$$ $f; }; cat $f'
)
"""Keeps a tool's answer in the container, whose image never changes. The tool is a JVM that shares the
broker's memory and outlives the deadline on a busy host, so it starts at most once in 5 minutes."""


def ask(stack: Stack, places: Mapping[str, str], features: Mapping[str, Features]) -> dict[str, int]:
    """Returns the levels by feature. `places` has the address of each broker's Docker host."""

    def run(name: str, command: Sequence[str], variables: Mapping[str, str]) -> str:
        with engines.client_of(places[name]) as client:
            return StackContainers([engines.DockerEngine(client=client)], stack.owner).run(
                name, ["bash", "-c", _ONCE, "-", *command], variables
            )

    return released_levels(run, features)
