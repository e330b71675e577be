"""EngineGuard: stops `pulumi destroy` on the wrong Docker engine before anything leaves the state.

A destroy runs neither the program nor any check. But this resource depends on all others, so Pulumi deletes
it first.

It also stores the ids of the stack's networks, which do not exist yet when the preflight check runs. They
distinguish the stack from another of the same name on another engine.

The engine's own id is not enough, because Podman gives another one in each answer. A hook before the deletion
would need `--run-program`.
"""

from collections.abc import Mapping
from typing import Any

from pulumi.dynamic import ReadResult

from messaging.components.dynamic import preflight_facts
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, without_traceback
from messaging.docker import stack_engine
from messaging.docker.stack_engine import EngineMatch, StackEngine
from messaging.texts.phrases import join_phrases, phrase


class EngineGuardProvider(EmptyProvider):
    """Records the id of each host's Docker engine, and checks the ids on delete."""

    id_format = "{project}-{stack}"

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse an engine with another stack of this name; the preflight check refuses an empty one."""
        return _namesakes(news) if olds else []

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Record the engines' ids; a host that does not answer keeps its previous id."""
        before = {engine.network_id: engine.id for engine in _engines(olds)} if olds else {}
        ids = [
            preflight_facts.engine(engine.address) or before.get(engine.network_id, "")
            for engine in _engines(news)
        ]
        machines = [stack_engine.machine_at(host["dockerHost"]) for host in news["hosts"]]
        return {"engines": ids, "machines": machines}

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Fail a refresh on an engine with another stack of this name."""
        if refusals := _namesakes(props):
            raise Refusal(join_phrases("; ", refusals))
        return ReadResult(id_, props)

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Refuses unless the stack's engines answer."""
        if refusals := stack_engine.check(_engines(_props), must_answer=True):
            raise Refusal(phrase("nothing was deleted: ", join_phrases("; ", refusals)))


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
    # Skip fixed remote addresses: they are the same for all operators, and a lost host costs a long timeout.
    engines = [
        engine
        for engine in _engines(props)
        if isinstance(engine.network_id, str)  # a preview does not know the id of a new network
        and not stack_engine.is_remote(engine.address)
    ]
    return stack_engine.refusals(
        {engine: EngineMatch.NAMESAKE for engine in engines if engine.look() is EngineMatch.NAMESAKE}
    )
