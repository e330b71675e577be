"""Runs blocking work beside an event loop, or beside a thread that must not wait for it."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future

in_event_loop: Callable[[], object] = asyncio._get_running_loop  # noqa: SLF001 - asyncio exports it
"""True if the caller runs in an event loop, and must not block. It does not raise."""


def in_thread[Result](work: Callable[[], Result]) -> asyncio.Future[Result]:
    """Runs a function in its own daemon thread, as the loop's thread pool belongs to the application."""
    return asyncio.wrap_future(started(work))


def started[Result](work: Callable[[], Result]) -> Future[Result]:
    """Runs a function in its own daemon thread, for which the program's exit does not wait."""
    done: Future[Result] = Future()
    done.set_running_or_notify_cancel()

    def run() -> None:
        try:
            done.set_result(work())
        except BaseException as error:  # noqa: BLE001 - the returned future raises it
            done.set_exception(error)

    threading.Thread(target=run, name="messaging-work", daemon=True).start()
    return done
