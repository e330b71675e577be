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

T = TypeVar("T")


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
    # The SDK waits for every Output, also after an error.
    at_end(lambda: ended.set_result(None), also_after_error=True)
    waiting: pulumi.Output[None] = pulumi.Output.from_input(ended)
    return waiting.apply(lambda _: compute())


def is_inside_apply() -> bool:
    """Returns whether the caller runs in a callback of ``Output.apply``."""
    return any(
        frame.f_globals.get("__name__") == "pulumi.output" and "apply.<locals>" in frame.f_code.co_qualname
        for frame, _ in traceback.walk_stack(None)
    )
