"""Wraps every private name of Pulumi's SDK that the program uses. A test bans such names elsewhere.

If the SDK no longer has a name, code that only saves time or improves a message is skipped. All other code
raises an error that names the SDK's version, because checks that protect data depend on it.
"""

import asyncio
import atexit
import os
import re
import traceback
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module, metadata
from types import FrameType
from typing import Any, NoReturn

import pulumi
from pulumi.runtime import mocks, resource, settings, stack

from messaging.components.runtime import monitor

ERROR_WAS_SHOWN = 32
"""The exit code that tells Pulumi's language host that the error was already printed."""
_GONE = (AttributeError, ImportError)

# From 3.279 on, Pulumi's language host catches this class, which earlier SDKs lack. Without it, each error of
# a program ends as an AttributeError with three tracebacks.
vars(settings).setdefault("_ErrorAlreadyReported", type("ErrorAlreadyReported", (Exception,), {}))


@contextmanager
def _needed_to(purpose: str) -> Iterator[None]:
    try:
        yield
    except _GONE as error:
        raise pulumi.RunError(
            f"the components cannot {purpose} with pulumi {metadata.version('pulumi')}: {error}. Install an "
            "earlier release of the package pulumi, or a later one of iot-platform-messaging"
        ) from None


def tune() -> None:
    """Removes needless work. Call it before the first resource is declared."""
    # The SDK waits for an answer to each of its messages for `--debug`, several for each resource.
    pulumi.log.debug = lambda *_, **__: None
    # Call stacks would be two fifths of a state, and their paths differ between operators.
    with suppress(*_GONE):
        resource._get_stack_trace = import_module("pulumi.runtime.proto.source_pb2").StackTrace
    monitor.wrap(monitor.Step.POSITIONS, RegisterResource=_without_position)
    wait_for_calls_first()


def _without_position(send: monitor.Send, request: Any) -> Any:
    """The root resource has recorded its call stack already, but not yet sent it."""
    with suppress(ValueError):
        request.ClearField("sourcePosition")
        request.ClearField("stackTrace")
    return send(request)


def wait_for_calls_first() -> None:
    """Keeps the SDK's wait at the end of a program from taking quadratic time.

    It waits for pending calls, and then for outputs. No registration has begun by then, so it finds no call,
    and looks at all outputs again whenever one of them resolves. With one pending call it lets the
    registrations begin, and waits for those.
    """
    with suppress(*_GONE):
        settings._get_rpc_manager().rpcs.append(asyncio.ensure_future(asyncio.sleep(0)))


def is_mocked() -> bool:
    """Returns whether the program runs with Pulumi's mocks instead of Pulumi's engine."""
    return isinstance(settings.get_monitor(), mocks.MockMonitor)


def wait_for[T](value: Awaitable[T]) -> T:
    """Runs the event loop until a value is there, so that no Output reaches a broker's container."""
    with _needed_to("wait for an Output"):
        wait: Callable[[Awaitable[T]], T] = import_module("pulumi.runtime.sync_await")._sync_await
    return wait(value)


def forget_failure(error: BaseException) -> None:
    """Keeps the SDK from raising an Output's error again at the program's end, in place of a better one."""
    with suppress(*_GONE):
        outputs = settings.SETTINGS.outputs
        outputs.difference_update([task for task in outputs if task.done() and task.exception() is error])


def is_protected(parent: pulumi.Resource) -> bool:
    """Returns whether a resource has the option ``protect``, which its children's data then get."""
    with _needed_to("see whether a parent is protected"):
        return bool(parent._protect)


def disown(parent: pulumi.Resource, child: pulumi.Resource) -> None:
    """Lets resources that depend on ``parent`` proceed without waiting for ``child``."""
    with _needed_to("guard against a destroy on another Docker engine"):
        parent._childResources.discard(child)


def surround_transformations(
    parent: pulumi.Resource, first: pulumi.ResourceTransformation, last: pulumi.ResourceTransformation
) -> None:
    """Runs two transformations for a resource's children, before and after all of the user's."""
    with _needed_to("keep transformations from restarting brokers"):
        parent._transformations = [first, *parent._transformations, last]


def is_running(root: Any) -> bool:
    """Returns whether the program is still running: the SDK has not yet registered the stack's outputs."""
    with _needed_to("check a program's streams at its end"):
        return not root._outputs_registered


def before_stack_transforms(check: Callable[[], None]) -> None:
    """Calls a function before the SDK waits for all registrations, as it does for a new stack transform."""
    with suppress(*_GONE):
        wait = getattr(stack._wait_for_pending_rpcs, "own", stack._wait_for_pending_rpcs)

        def checked() -> None:
            check()
            wait()

        checked.own = wait  # type: ignore[attr-defined]
        stack._wait_for_pending_rpcs = checked


def is_inside_apply() -> bool:
    """Returns whether the caller runs in a callback of ``Output.apply``."""
    return any(module == "pulumi.output" and "apply.<locals>" in name for module, name in _callers())


def is_inline() -> bool:
    """Returns whether the automation API runs the program in its caller's process. Ask in its main thread."""
    return any(module.startswith("pulumi.automation") for module, _ in _callers())


def blocking_call() -> FrameType | None:
    """Returns the frame in which the program waits for the event loop, as an invoke does; None if none."""
    for frame, _ in reversed([*traceback.walk_stack(None)]):
        if frame.f_globals.get("__name__") == "pulumi.runtime.sync_await":
            return frame
    return None


def _callers() -> Iterator[tuple[str, str]]:
    for frame, _ in traceback.walk_stack(None):
        yield frame.f_globals.get("__name__", ""), frame.f_code.co_qualname


def stop(reason: str, *, inline: bool) -> NoReturn:
    """Ends the program from one of the SDK's threads or callbacks, where an exception becomes a traceback."""
    if inline:
        raise pulumi.RunError(reason)
    pulumi.log.error(reason)
    atexit._run_exitfuncs()
    os._exit(ERROR_WAS_SHOWN)


def camel_case(name: str) -> str:
    """Returns the engine's name of an argument in snake case; any other name stays."""
    is_snake_case = re.fullmatch(r"[a-z]+(_[a-z]+)+", name)
    return re.sub(r"_(.)", lambda match: match[1].upper(), name) if is_snake_case else name
