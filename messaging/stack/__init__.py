"""One deployed stack: its files, its state, its containers and the connection to its Kafka."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import TYPE_CHECKING, Any

from messaging.errors import CommandError

if TYPE_CHECKING:
    from pathlib import Path

    from messaging.naming import Owner
    from messaging.stack.connection import Connection, Platform
    from messaging.stack.containers import StackContainers
    from messaging.stack.state import State


class Stack:
    """A stack of the project in a folder. Each property is read once."""

    def __init__(self, folder: Path, name: str) -> None:
        self.folder = folder
        self.name = name

    @cached_property
    def config(self) -> Mapping[str, Any]:
        """The configuration, by keys without prefix."""
        from messaging.stack import project

        return project.configuration_of(self.name)

    @cached_property
    def owner(self) -> Owner:
        """The owner of the stack's Docker objects."""
        from messaging.stack import project

        return project.owner_of(self.name)

    @property
    def uses_existing_cluster(self) -> bool:
        """Whether somebody else runs the brokers."""
        from messaging.stack import project

        return project.runs_elsewhere(self.name)

    @cached_property
    def resources(self) -> Sequence[Mapping[str, Any]]:
        """The resources in the state; empty if the stack was never deployed."""
        from messaging.stack import project

        return project.resources_of(self.name)

    @cached_property
    def outputs(self) -> Mapping[str, Any]:
        """The outputs; empty if the stack was never deployed."""
        from messaging.stack import project

        return project.outputs_of(self.name)

    @cached_property
    def state(self) -> State:
        """The state as Pulumi exports it."""
        from messaging.stack import state

        return state.read(self.name)

    @cached_property
    def platform(self) -> Platform:
        """The addresses and logins of the stack's Kafka and Schema Registry."""
        from messaging.stack import project

        return project.platform_of(self.name)

    def read_unlocked(self) -> State:
        """Read the state anew; raise an error if a run holds the stack's lock."""
        from messaging.stack import state

        return state.settled(self.name)

    def reloaded(self) -> Stack:
        """Return the same stack with nothing cached."""
        return Stack(self.folder, self.name)

    def connect(self) -> Connection:
        """Connect to the stack's Kafka."""
        from messaging.stack import connection

        return connection.connect()

    @contextmanager
    def containers(self, *, partly: bool = False) -> Iterator[StackContainers]:
        """Connect to the stack's Docker hosts. All must answer, unless the caller can work `partly`."""
        from messaging.stack import containers, engines

        owner = self.owner
        if self.uses_existing_cluster:
            raise CommandError(
                f"the brokers of the stack {self.name} are run by somebody else (messaging:kafka.brokers). "
                "Ask the cluster's operator to do this. `messaging health` shows its status"
            )
        with engines.connected_to(engines.engines_of(self.name)) as (connected, silent):
            if silent and not partly:
                raise CommandError("; ".join(containers.unanswered(silent)))
            yield containers.StackContainers(connected, owner, silent, self.name)
