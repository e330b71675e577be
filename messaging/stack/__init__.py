"""One deployed stack: its files, its state, its containers and the connection to its Kafka.

The clients of Kafka and Docker are imported late, because shell completion waits for this module.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import TYPE_CHECKING, Any

from messaging.errors import CommandError
from messaging.stack import pulumi_cli, state_file
from messaging.stack import state as states
from messaging.stack.project import StackFiles

if TYPE_CHECKING:
    from messaging.stack.connection import Connection, Platform
    from messaging.stack.containers import StackContainers


class Stack(StackFiles):
    """A stack with what is deployed of it. Each property is read once."""

    @cached_property
    def resources(self) -> Sequence[Mapping[str, Any]]:
        """The resources in the state; empty if the stack was never deployed.

        A state file is read directly, because starting Pulumi takes longer than most commands.
        """
        if (resources := state_file.read_file(self.folder, self.name)) is not None:
            return resources
        self.require_file()
        return (pulumi_cli.deployment(self.name) or {}).get("resources") or ()

    @cached_property
    def outputs(self) -> Mapping[str, Any]:
        """The outputs; empty if the stack was never deployed."""
        return state_file.outputs_in(self.resources)

    @cached_property
    def state(self) -> states.State:
        """The state as Pulumi exports it, with the operations that a run has left pending."""
        return states.read(self.name)

    def read_unlocked(self) -> states.State:
        """Read the state anew; raise an error if a run holds the stack's lock."""
        return states.read_unlocked(self.name, self.owner.project)

    def reloaded(self) -> Stack:
        """Return the same stack with nothing cached but its secrets."""
        stack = Stack(self.folder, self.name)
        if "secrets" in vars(self):
            stack.secrets = self.secrets
        return stack

    @cached_property
    def platform(self) -> Platform:
        """The addresses and logins of the stack's Kafka and Schema Registry."""
        from messaging.stack.connection import Platform

        return Platform.of_stack(self, self.outputs)

    def connect(self) -> Connection:
        """Connect to the stack's Kafka."""
        return self.platform.connect()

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
        # A stack on one host needs no state for this.
        addresses = engines.addresses(self, self.resources if self.section("hosts") else ())
        with engines.connected_to(addresses) as (connected, silent):
            if silent and not partly:
                raise CommandError("; ".join(containers.unanswered(silent)))
            yield containers.StackContainers(connected, owner, silent, self.name)
