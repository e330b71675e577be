"""Removes needless work from Pulumi's Python SDK, and records the declared resources for the engine guard.

The SDK has no settings for this, so the module uses its private names. The SDK's version is pinned, and this
module's tests fail if a newer one behaves differently.
"""

import asyncio
from typing import Any

import pulumi
from pulumi.runtime import mocks, resource, settings
from pulumi.runtime.proto import source_pb2

declared: list[pulumi.CustomResource] = []
"""The resources that were declared since :func:`tune`, without components."""


def tune() -> None:
    """Patches the SDK. Call it before the first resource is declared."""
    # The SDK waits for an answer to each of its messages for `--debug`, several for each resource.
    pulumi.log.debug = lambda *_, **__: None
    # Call stacks would be two fifths of a state, and their paths differ between operators.
    resource._get_stack_trace = source_pb2.StackTrace  # noqa: SLF001
    _forget_position_of_stack()
    declared.clear()
    pulumi.runtime.register_stack_transformation(_record)
    # After the program, the SDK waits for pending calls, and then for outputs. No registration has begun by
    # then, so it finds no call, and looks at all outputs again whenever one of them resolves: the time is
    # quadratic. With one pending call it lets the registrations begin, and waits for those.
    settings._get_rpc_manager().rpcs.append(asyncio.ensure_future(asyncio.sleep(0)))  # noqa: SLF001


def is_mocked() -> bool:
    """Returns whether the program runs with Pulumi's mocks instead of an engine."""
    return isinstance(settings.get_monitor(), mocks.MockMonitor)


def _forget_position_of_stack() -> None:
    """Drops the call stack of the root resource, which the SDK has recorded but not yet sent."""
    monitor: Any = settings.get_monitor()
    register = monitor.RegisterResource

    def without_position(request: Any) -> Any:
        request.ClearField("sourcePosition")
        request.ClearField("stackTrace")
        return register(request)

    monitor.RegisterResource = without_position


def _record(args: pulumi.ResourceTransformationArgs) -> None:
    if isinstance(args.resource, pulumi.CustomResource):
        declared.append(args.resource)
