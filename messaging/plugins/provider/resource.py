"""The interface of a resource, and the context of a call.

`service` translates Pulumi's protocol to these terms; the plugins implement them.
"""

import json
import os
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from messaging.plugins.provider.schema import ResourceType, Schema, diff
from messaging.plugins.provider.values import Values
from messaging.waiting import until

AS_OFFICIAL = "MESSAGING_PLUGINS_AS_OFFICIAL"


class ProviderError(Exception):
    """An error with a message that says what is wrong, where, and what to do."""


class Unfinished(ProviderError):
    """A resource exists, but not as declared; the next run updates it."""

    def __init__(self, message: str, identifier: str, outputs: Values) -> None:
        super().__init__(message)
        self.id = identifier
        self.outputs = outputs


class Call(NamedTuple):
    """The cancellation and the time limit of a call from Pulumi's engine."""

    cancelled: threading.Event
    """Set when the user cancels the run."""
    seconds: float = 0.0
    """The program's time limit for this call; 0 for the resource's default."""

    def wait_for(
        self, condition: Callable[[], bool], otherwise: str, *, seconds: float, every: float = 0.1
    ) -> None:
        """Waits until a condition is true.

        ``otherwise`` describes the problem until then. The program's time limit has priority over
        ``seconds``.
        """
        seconds = self.seconds or seconds
        if not until(condition, seconds=seconds, pause=every, give_up=lambda *_: self.cancelled.is_set()):
            when = "cancelled while" if self.cancelled.is_set() else f"after {seconds:g} s"
            raise ProviderError(f"{when} {otherwise}")


class Resource[System](ABC):
    """A kind of resource in a system: a Docker engine or a Kafka cluster.

    Methods raise `ProviderError` if the system fails.
    """

    def __init__(self, type_: ResourceType, system: System) -> None:
        self.type = type_
        self.system = system

    def diff(self, olds: Values, news: Values, ignored: Collection[str] = ()) -> dict[str, bool]:
        """Properties that differ between old outputs and new inputs; True if one forces a replacement."""
        return diff(self.type["properties"], olds, news, ignored)

    def preview(self, news: Values) -> None:  # noqa: B027 - optional for subclasses
        """Raises an error if a creation or a change cannot be planned with these inputs."""

    def refusal(self, declared: Values, olds: Values, news: Values) -> str:  # noqa: ARG002 - for subclasses
        """Why the resource must not be changed, given its last declared inputs; empty if it may."""
        return ""

    @abstractmethod
    def create(self, inputs: Values, call: Call) -> tuple[str, Values]:
        """Creates it and returns id and outputs; raises `Unfinished` if it exists, but not as declared."""

    @abstractmethod
    def read(self, identifier: str, known: Values) -> Values | None:
        """Returns its present outputs, or None if it is gone; ``known`` has the last outputs, if any."""

    def update(self, identifier: str, olds: Values, news: Values, call: Call) -> Values:  # noqa: ARG002
        """Changes it in place and returns its outputs; not called if every change replaces it."""
        return olds | news

    @abstractmethod
    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Deletes it; a missing resource is not an error."""


class Package:
    """All resources of a plugin, as described by the ``schema.json`` beside its module."""

    def __init__(self, module: str, system: Any, kinds: Sequence[type[Resource[Any]]]) -> None:
        self.system = system
        self.schema: Schema = json.loads(Path(module).with_name("schema.json").read_text())
        named = {kind.__name__: kind for kind in kinds}  # named like their types
        self.resources = {
            token: named[token.rpartition(":")[2]](type_, system)
            for token, type_ in self.schema["resources"].items()
        }

    def configure(self, config: Values) -> None:
        """Takes the provider's configuration."""
        self.system.config = config


def imitates_official() -> bool:
    """Returns whether to adopt and refuse only what the official plugins do.

    System tests ask for that, so that a guard of the plugins cannot hide a missing one of the program.
    """
    return bool(os.environ.get(AS_OFFICIAL))
