"""Tells a stack's own Docker engine from any other.

On another engine, Pulumi finds none of the stack's containers and volumes, and drops them from the state as
deleted. The program, the ``pulumi`` command and ``messaging repair`` all refuse that by the rules here.
"""

import os
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, Self

from messaging.conventions.naming import Owner
from messaging.docker.docker_engine import DockerEngineError, address_of, connected
from messaging.docker.helpers import remove_abandoned
from messaging.texts.phrases import phrase, stack_key

LOST = "MESSAGING_LOST_ENGINE"
"""The environment variable that names a stack whose Docker engine is gone for good."""


class EngineMatch(Enum):
    """What answers at a host's address."""

    OWN = auto()
    EMPTY = auto()
    """Another engine, which has nothing of the stack."""
    NAMESAKE = auto()
    """Another engine, on which another state has deployed a stack with the same names."""


@dataclass(frozen=True, kw_only=True, slots=True)
class StackEngine:
    """The Docker engine of one host, as a stack's state has it."""

    owner: Owner
    host: str = ""
    """Empty for the only host of a stack."""
    address: str = ""
    """Empty for the engine that the environment names."""
    id: str = ""
    network_id: str = ""
    """The id of the stack's network on that Docker engine; empty if it is not known."""
    machine: str = ""
    """Its host name and data folder, if known: machines cloned from one image may share the engine's id."""

    @classmethod
    def of(cls, inputs: Mapping[str, Any]) -> Self:
        """Read the engine from a resource's inputs."""
        return cls(
            owner=Owner(
                project=inputs["project"],
                stack=inputs["stack"],
                instance=inputs["instance"],
                recovered_id=inputs.get("recoveredId", ""),
            ),
            host=inputs.get("host", ""),
            address=inputs.get("dockerHost", ""),
            id=inputs.get("engine", ""),
            network_id=inputs.get("network", ""),
            machine=inputs.get("machine", ""),
        )

    def judge(self, engine_id: str, network_ids: Collection[str], *, has_objects: bool) -> EngineMatch:
        """Judge an engine by its id, and by the networks and other objects that have the stack's labels.

        The id alone is not enough: an engine that was installed again on the old data has a new one, and
        Podman has a new one in each answer.
        """
        if engine_id == self.id or self.network_id in network_ids:
            return EngineMatch.OWN
        if self.network_id and network_ids:
            return EngineMatch.NAMESAKE
        return EngineMatch.OWN if has_objects or not self.id else EngineMatch.EMPTY

    def look(self) -> EngineMatch | DockerEngineError:
        """Judge the engine that now answers at the address.

        This precedes each update and deletion, so on the stack's own engine it also removes the abandoned
        helper containers, which could block those.
        """
        labels: dict[str, Any] = {"label": [f"{key}={value}" for key, value in self.owner.labels().items()]}
        try:
            with connected(self.address) as client:
                information = client.info()
                networks = [network["Id"] for network in client.networks(filters=labels)]
                has_objects = bool(
                    networks
                    or client.containers(all=True, filters=labels)
                    or client.volumes(labels)["Volumes"]
                )
                is_clone = self.machine not in {"", _machine(information)}
                engine_id = "" if is_clone else str(information.get("ID", ""))
                match = self.judge(engine_id, networks, has_objects=has_objects)
                if match is EngineMatch.OWN:
                    remove_abandoned(client)
        except DockerEngineError as error:
            return error
        return match

    def refusal(self, finding: EngineMatch) -> str:
        """Say that the stack is on another engine, and what to do."""
        host = f"host {self.host} of " if self.host else ""
        namesake = ", which has a different stack of the same name" if finding is EngineMatch.NAMESAKE else ""
        way = (
            f"Run this on a machine where {self.address} leads to the stack's engine"
            if self.address
            else phrase(
                "Select the stack's engine with DOCKER_HOST or `docker context use`, or name it in ",
                stack_key("docker.host"),
            )
        )
        return phrase(
            f"{host}the stack {self.owner.stack} is on another Docker engine than the one at "
            f"{address_of(self.address)}{namesake}. ",
            way,
            ". If its engine is gone for good, see docs/production.md#another-engine",
        )


def machine_at(address: str) -> str:
    """The host name and data folder of the engine at an address; empty if it does not answer."""
    with suppress(DockerEngineError), connected(address) as client:
        return _machine(client.info())
    return ""


def _machine(information: Mapping[str, Any]) -> str:
    return f"{information.get('Name')}:{information.get('DockerRootDir')}"


def is_given_up(stack: str) -> bool:
    """Whether the user has said that the stack's engine is gone for good."""
    return os.environ.get(LOST) == stack


def is_remote(address: str) -> bool:
    """Whether an address names an engine on another machine, whoever uses it."""
    return bool(address) and not address.startswith("unix://")


def refusals(findings: Mapping[StackEngine, EngineMatch]) -> list[str]:
    """Return why a command must not work on the engines that answer; empty if it may.

    One of several hosts may be empty: its machine was replaced. This is accepted only if another host is the
    stack's own, and if the address means the same machine for every operator.
    """
    has_own = EngineMatch.OWN in findings.values()
    return [
        engine.refusal(finding)
        for engine, finding in findings.items()
        if finding is not EngineMatch.OWN
        and not (finding is EngineMatch.EMPTY and has_own and is_remote(engine.address))
        and not is_given_up(engine.owner.stack)
    ]


def check(engines: Sequence[StackEngine], *, must_answer: bool) -> list[str]:
    """Ask all engines of a stack, and return why a command must not work on them."""
    engines = [engine for engine in engines if not is_given_up(engine.owner.stack)]
    with ThreadPoolExecutor(len(engines) or 1) as pool:
        answers = dict(zip(engines, pool.map(StackEngine.look, engines), strict=True))
    findings = {engine: answer for engine, answer in answers.items() if isinstance(answer, EngineMatch)}
    silent = [
        f"host {engine.host}: {answer}" if engine.host else str(answer)
        for engine, answer in answers.items()
        if must_answer and engine not in findings
    ]
    return [*refusals(findings), *silent]
