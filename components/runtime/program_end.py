"""Runs code when the user's program has ended, and has therefore declared all its resources.

The event loop does not signal that moment: a synchronous invoke runs it mid-program. The SDK registers the
stack's outputs right after the program, so this module hooks into that.
"""

import asyncio
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

import pulumi
from pulumi.runtime import settings
from pulumi.runtime.stack import wait_for_rpcs

from messaging.components.runtime import monitor, sdk

BLOCKED_SECONDS = 20
"""A call that blocks the program for this long gets a warning, at the latest after twice that time."""

_awaited: set[asyncio.Future[None]] = set()


def at_end(action: Callable[[], None], *, also_after_error: bool = False) -> None:
    """Calls ``action`` when the program has ended. It may declare resources.

    Under Pulumi's mocks no program ends, so it is called as soon as the event loop runs.
    """
    stack: Any = settings.get_root_resource()
    if stack is None or not sdk.is_running(stack):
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


def after_exit(action: Callable[[], None]) -> None:
    """Calls ``action`` after the last registration, but only if the program ends with ``sys.exit(0)``.

    Call it before any ``at_end`` whose action declares resources.
    """
    stack: Any = settings.get_root_resource()
    if stack is None or not sdk.is_running(stack):
        return
    register_outputs = stack.register_outputs

    def act_last(outputs: Any) -> None:
        register_outputs(outputs)
        if isinstance(error := sys.exception(), SystemExit) and not error.code:
            sdk.wait_for(wait_for_rpcs())
            sdk.wait_for(asyncio.to_thread(action))  # the program's transforms need the event loop

    stack.register_outputs = act_last


def value_at_end[T](compute: Callable[[], T]) -> pulumi.Output[T]:
    """Returns what ``compute`` gives when the program has ended. The program must not wait for it."""
    ended: asyncio.Future[None] = asyncio.get_event_loop().create_future()
    _awaited.add(ended)
    ended.add_done_callback(_awaited.discard)
    sdk.before_stack_transforms(_refuse_endless_wait)
    monitor.once_per_run(_BlockedCallWatch)
    # The SDK waits for every Output, also after an error.
    at_end(lambda: ended.set_result(None), also_after_error=True)
    waiting: pulumi.Output[None] = pulumi.Output.from_input(ended)
    return waiting.apply(lambda _: compute())


def _refuse_endless_wait() -> None:
    """Raises if an Output waits for the program's end. A new stack transform would wait for it for ever."""
    if any(ended.get_loop() is asyncio.get_event_loop() for ended in [*_awaited] if not ended.done()):
        raise pulumi.RunError(
            "a transform for the whole stack is registered after a KafkaPlatform or a Client, whose "
            "resources wait for the end of the program. Register it before them"
        )


class _BlockedCallWatch:
    """Warns once if one call blocks the program for long, while Outputs wait for the program's end.

    It raises no error, because an Output does not tell what it waits for: the call may just as well wait for
    a machine that takes minutes to create.
    """

    def __init__(self) -> None:
        self._look_later(None)
        at_end(lambda: self._timer.cancel(), also_after_error=True)  # noqa: PLW0108 - the timer changes

    def _look_later(self, call: FrameType | None) -> None:
        self._timer = asyncio.get_event_loop().call_later(BLOCKED_SECONDS, self._look, call)

    def _look(self, earlier_call: FrameType | None) -> None:
        # A blocking call runs the event loop, so it is on this callback's stack.
        call = sdk.blocking_call()
        if call is None or call is not earlier_call:
            self._look_later(call)
            return
        pulumi.log.warn(
            f"a call has blocked the program for over {BLOCKED_SECONDS} seconds. If it takes a client's "
            "envs, or an output of a stream or platform with HAProxy, it may never return: those resolve "
            "only when the program has ended. Then press Ctrl-C, and call the function's `_output` form"
        )
