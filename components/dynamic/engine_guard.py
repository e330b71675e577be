"""EngineGuard: stops `pulumi destroy` on another Docker engine before anything is dropped from the state.

A destroy runs neither the program nor any check, and its preview asks no provider. But it deletes a resource
before everything that the resource depends on. This one depends on all others, so it is the first to go.

It also knows the ids of the stack's networks, which the preflight check cannot: that runs before they exist.
They tell the stack from one of the same name that another state has deployed on another engine.
"""

from collections.abc import Mapping
from typing import Any

from pulumi.dynamic import ReadResult
from pulumi.runtime.rpc import UNKNOWN

from components.dynamic import preflight_facts
from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, without_traceback
from messaging import stack_engine
from messaging.stack_engine import Finding, StackEngine


class EngineGuardProvider(EmptyProvider):
    """Remembers the id of each host's engine, and compares it when it is deleted."""

    called = "{project}-{stack}"

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuses an engine with a namesake of the stack; the preflight check refuses an empty one."""
        return _namesakes(news) if olds else []

    def do(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Notes the engines' ids; a host that does not answer keeps the one that it had."""
        before = {engine.network_id: engine.id for engine in _engines(olds)} if olds else {}
        ids = [
            preflight_facts.engine(engine.address) or before.get(engine.network_id, "")
            for engine in _engines(news)
        ]
        return {
            "engines": ids,
            "machines": [stack_engine.machine_at(host["dockerHost"]) for host in news["hosts"]],
        }

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Fails a refresh on an engine with a namesake of the stack."""
        if refusals := _namesakes(props):
            raise Refusal("; ".join(refusals))
        return ReadResult(id_, props)

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Refuses unless the stack's engines answer."""
        if refusals := stack_engine.check(_engines(_props), must_answer=True):
            raise Refusal(f"nothing was deleted: {'; '.join(refusals)}")


class EngineGuard(DynamicResource, provider=EngineGuardProvider):
    """The ``hosts`` of a stack, each with its ``dockerHost`` and the id of its ``network``."""


def _engines(props: Mapping[str, Any]) -> list[StackEngine]:
    ids = props.get("engines") or [""] * len(props["hosts"])
    machines = props.get("machines") or [""] * len(ids)
    return [
        StackEngine.of({**props, **host, "engine": engine_id, "machine": machine})
        for host, engine_id, machine in zip(props["hosts"], ids, machines, strict=True)
    ]


def _namesakes(props: Mapping[str, Any]) -> list[str]:
    # Only addresses that mean another engine for each operator: a lost host would take long to not answer.
    asked = [
        engine
        for engine in _engines(props)
        if engine.network_id != UNKNOWN and not stack_engine.is_elsewhere(engine.address)
    ]
    return stack_engine.refusals(
        {engine: Finding.NAMESAKE for engine in asked if engine.look() is Finding.NAMESAKE}
    )
