"""Loads the modules that ask services for their status, as the table of services names them."""

from collections.abc import Collection, Iterator
from importlib import import_module
from typing import Any, Protocol, cast

from messaging.cluster.findings import Finding
from messaging.conventions import service_table
from messaging.operations.health.answers import Answers
from messaging.stack import Stack
from messaging.stack.state import DockerObject


class ServiceCheck(Protocol):
    """The functions of such a module. ``status`` is the result of `ask`, or a ``NoAnswer``."""

    def ask(self, stack: Stack, container: DockerObject) -> Any:
        """Returns the status of the service in a container, or raises a ``MessagingError``."""

    def summary(self, status: Any) -> str:
        """Returns the service's line of the health summary."""

    def plain(self, status: Any) -> dict[str, Any]:
        """Returns the member of `health -o json` that is named after the service's role."""

    def judge(self, status: Any, name: str, answers: Answers, at_fault: Collection[str]) -> Iterator[Finding]:
        """Yields the faults of the service in the container ``name``, unless that is already ``at_fault``.

        Kinds that begin with ``ROLE-`` do not count as drift.
        """


def check_of(role: str) -> ServiceCheck:
    """Returns the check of a service whose entry names one."""
    return cast("ServiceCheck", import_module(service_table.entry(role).health))


def judge_services(answers: Answers, at_fault: Collection[str]) -> Iterator[Finding]:
    """Yields the faults that the services report about themselves."""
    for role, service in answers.services.items():
        yield from check_of(role).judge(service.status, service.container, answers, at_fault)
