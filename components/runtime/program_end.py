"""Runs code when the user's program has ended, and so has declared all that it will.

The event loop cannot tell: a synchronous invoke runs it in the middle of the program. The SDK registers the
stack's outputs right after the program, so this module hooks into that.
"""

import asyncio
import sys
import traceback
from collections.abc import Callable
from typing import Any, TypeVar

import pulumi
from pulumi.runtime import settings
from pulumi.runtime import stack as sdk_stack

T = TypeVar("T")

_awaited: set[asyncio.Future[None]] = set()
_wait_for_registrations = sdk_stack._wait_for_pending_rpcs  # noqa: SLF001


def at_end(action: Callable[[], None], *, also_after_error: bool = False) -> None:
    """Calls ``action`` when the program has ended. It may declare resources.

    Under Pulumi's mocks no program ends, so it is called as soon as the event loop runs.
    """
    stack: Any = settings.get_root_resource()
    if stack is None or stack._outputs_registered:  # noqa: SLF001 - the SDK has no public name for it
        pulumi.Output.from_input(None).apply(lambda _: action())
        return
    register_outputs = stack.register_outputs

    def act_first(outputs: Any) -> None:
        error = sys.exception()
        try:
            if also_after_error or error is None or (isinstance(error, SystemExit) and not error.code):
                action()
        finally:
            register_outputs(outputs)

    stack.register_outputs = act_first


def value_at_end(compute: Callable[[], T]) -> pulumi.Output[T]:
    """Returns what ``compute`` gives when the program has ended. The program must not wait for it."""
    ended: asyncio.Future[None] = asyncio.get_event_loop().create_future()
    _awaited.add(ended)
    ended.add_done_callback(_awaited.discard)
    sdk_stack._wait_for_pending_rpcs = _wait_unless_endless  # noqa: SLF001
    # The SDK waits for every Output, also after an error.
    at_end(lambda: ended.set_result(None), also_after_error=True)
    waiting: pulumi.Output[None] = pulumi.Output.from_input(ended)
    return waiting.apply(lambda _: compute())


def _wait_unless_endless() -> None:
    """Replaces the SDK's wait before a new stack transform, which would hang on what waits for the end."""
    if any(not ended.done() for ended in _awaited):
        raise pulumi.RunError(
            "a transform for the whole stack is registered after a KafkaPlatform or a Client, whose "
            "resources wait for the end of the program. Register it before them"
        )
    _wait_for_registrations()


def is_inside_apply() -> bool:
    """Returns whether the caller runs in a callback of ``Output.apply``."""
    return any(
        frame.f_globals.get("__name__") == "pulumi.output" and "apply.<locals>" in frame.f_code.co_qualname
        for frame, _ in traceback.walk_stack(None)
    )
