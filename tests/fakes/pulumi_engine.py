"""A fake of Pulumi's engine that records what a program registers."""

import asyncio
import runpy
import signal
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pulumi
from google.protobuf import empty_pb2, json_format
from pulumi.runtime import mocks, rpc, stack

from messaging.components.mocks import Mocks
from tests.support.harness import ROOT

if TYPE_CHECKING:
    from collections.abc import Callable

STACK_TYPE = "pulumi:pulumi:Stack"


@dataclass(frozen=True)
class Registered:
    """One resource as the program registered it."""

    type: str
    name: str
    parent: str
    """The parent's name; empty for the stack itself."""
    parent_type: str
    inputs: dict[str, Any]
    options: dict[str, Any]
    """The request itself: protect, dependencies, deletedWith and whatever else the engine would see."""
    custom: bool

    def depends_on(self) -> set[str]:
        """Returns the names of the resource's dependencies, without its provider."""
        return {urn.rpartition("::")[2] for urn in self.options.get("dependencies", [])}


@dataclass
class PulumiEngine(mocks.MockMonitor):
    """A fake of Pulumi's engine, which records all registrations and lets every operation succeed."""

    registered: list[Registered] = field(default_factory=list)
    outputs: dict[str, dict[str, Any]] = field(default_factory=dict)
    """Registered outputs, by the name of the component or stack."""

    def __post_init__(self) -> None:
        super().__init__(Mocks())

    def of_type(self, token: str) -> list[Registered]:
        """All resources whose type ends with `token`, such as ``container:Container``."""
        return [resource for resource in self.registered if resource.type.endswith(token)]

    def named(self, name: str) -> Registered:
        """The one resource with this name."""
        matches = [
            resource for resource in self.registered if resource.name == name and resource.type != STACK_TYPE
        ]
        assert len(matches) == 1, f"{len(matches)} resources are named {name}"
        return matches[0]

    def run(self, program: Callable[[], object]) -> None:
        """Runs a program to its end; errors inside any resource or apply are raised here."""

        def body() -> None:
            program()

        pulumi.runtime.test(body)()  # type: ignore[no-untyped-call]  # the SDK's decorator is untyped

    def run_project(self) -> None:
        """Runs the project's own program."""
        before = signal.getsignal(signal.SIGINT)
        try:
            self.run(lambda: runpy.run_path(str(ROOT / "__main__.py"), run_name="__main__"))
        finally:
            signal.signal(signal.SIGINT, before)
        root = pulumi.runtime.get_root_resource()
        assert isinstance(root, stack.Stack)
        self.outputs[f"{pulumi.get_project()}-{pulumi.get_stack()}"] = dict(root.outputs)

    def RegisterResource(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        *_, parent_type, parent = (request.parent or "::").split("::")
        self.registered.append(
            Registered(
                type=request.type,
                name=request.name,
                parent=parent,
                parent_type=parent_type.rpartition("$")[2],
                inputs=rpc.deserialize_properties(request.object),
                options=json_format.MessageToDict(request),
                custom=request.custom,
            )
        )
        return self._in_own_loop(super().RegisterResource, request)

    def ReadResource(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        return self._in_own_loop(super().ReadResource, request)

    @staticmethod
    def _in_own_loop(answer: Callable[[Any], Any], request: Any) -> Any:
        """Answers in a temporary event loop: the mock would create one in each thread and leave it open."""
        loop = asyncio.new_event_loop()
        asyncio.set_event_loop(loop)
        try:
            return answer(request)
        finally:
            asyncio.set_event_loop(None)
            loop.close()

    def RegisterResourceOutputs(self, request: Any) -> Any:  # noqa: N802 - the protocol's name
        self.outputs[request.urn.rpartition("::")[2]] = rpc.deserialize_properties(request.outputs)
        return empty_pb2.Empty()
