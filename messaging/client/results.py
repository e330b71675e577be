"""Waits for the work that a handler or callback returns, or refuses what would never run."""

import asyncio
import inspect
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import (
    AsyncGenerator,
    Awaitable,
    Callable,
    Coroutine,
    Generator,
    Iterator,
    KeysView,
    ValuesView,
)
from concurrent.futures import CancelledError
from contextlib import suppress
from multiprocessing.process import BaseProcess
from types import CoroutineType
from typing import Any, NoReturn

from messaging.client import outages, responses
from messaging.client.delivery import Delivery
from messaging.client.errors import Abandoned, SettingsError
from messaging.client.threads import in_event_loop

POLL_SECONDS = 0.1
"""How often a waiting thread checks whether the event loop is closed."""
_TURN_SECONDS = 0.002
"""How long handlers that never suspend may keep the event loop's other tasks waiting."""
_LAZY = (Generator, AsyncGenerator, map, filter)
"""Iterators that defer their work. Not all do: a database cursor has done its work already."""
_COLLECTIONS = (list, tuple, set, frozenset, deque, dict, KeysView, ValuesView)
_SCALARS = frozenset((type(None), bool, int, float, str, bytes))
_NEEDS_LOOP = ("no running event loop", "There is no current event loop", "Non-thread-safe operation")
"""How asyncio's errors begin when it is used outside its loop; they have no class of their own."""
_NOT_ITERATED = "whose work runs only when it is iterated: remove `yield`, or return a list"
_INJECT = "inject must write its headers before it returns: use a plain `def`, without `async` or `yield`"
type _Started = tuple[Any, asyncio.AbstractEventLoop | None]
"""A future that a thread can wait for, and the loop on which it depends."""


def is_async(function: Callable[[Any], Any]) -> bool:
    """Whether calling it only makes a coroutine, and so cannot block."""
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)


def generator_fault(name: str, function: object) -> str:
    """The error message for a function with `yield`; empty for any other function."""
    is_generator = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    return f"{name} is a generator, {_NOT_ITERATED}" if is_generator else ""


def check_inject(inject: object) -> None:
    """Raises a TypeError for a function whose headers would come after the message is sent."""
    if not callable(inject) or inspect.iscoroutinefunction(inject) or generator_fault("inject", inject):
        raise TypeError(_INJECT)


def refuse_pending_inject(result: object) -> None:
    """Raises a TypeError if `inject` has returned unfinished work."""
    if result is not None and (pending := _pending([result], {}, [])):
        _close(pending)
        raise TypeError(_INJECT)


class Deliveries(list[Delivery]):
    """Comes among the futures of a call, before these deliveries, if nothing else is left of its work."""


class Caller:
    """Calls an application's function, and waits until all its work is done."""

    def __init__(
        self,
        name: str,
        function: Callable[[Any], Any],
        loop: asyncio.AbstractEventLoop | None,
        is_stopping: Callable[[], bool],
        async_call: str,
    ) -> None:
        """Awaitables run in `loop`. Without a loop they are refused, and the error suggests `async_call`."""
        self._name = name
        self._function = function
        self._loop = loop
        self._is_stopping = is_stopping
        self._async_call = async_call
        self._turn_ends = 0.0
        if loop is None and inspect.iscoroutinefunction(function):
            raise SettingsError(f"{name} is async, so it needs an event loop: use `await {async_call}`")

    def call(self, argument: Any) -> None:
        """Calls the function, and waits for the work that it returns.

        Raises the work's error, an ExceptionGroup for several, or Abandoned if the work cannot be finished.
        An HTTP response with a failure counts as its error.
        """
        older = sys.exception()
        try:
            for _ in self.begin(argument) or ():
                pass
        except Exception as error:
            outages.detach(error, older)
            raise

    def begin(self, argument: Any) -> Iterator[Any] | None:
        """Calls the function, and returns the futures of its work; None if it has returned nothing.

        Asking for the next future waits until the last one is done, and raises as `call` does.
        """
        try:
            result = self._function(argument)
        except RuntimeError as error:
            if str(error).startswith(_NEEDS_LOOP):
                self._refuse(
                    f"uses asyncio, but a plain function runs outside the event loop ({error}): "
                    f"write it as `async def`, and use `await {self._async_call}`"
                )
            raise
        if type(result) is CoroutineType and in_event_loop():
            task = self._task_of(result)
            if not task.done() or task.cancelled():
                return self._after(task)
            result = task.result()
        return None if result is None else self._finish([result])

    def follow_in_loop(self, futures: Iterator[Any]) -> None:
        """Asks for one future after another in the event loop, up to the first that only a thread can await.

        What `futures` passes to `begin` meanwhile starts at once, without a change of threads.
        """
        with suppress(CancelledError):  # before it began: the calling thread goes on by itself
            self._result(*self._start(_follow(futures)))

    def _task_of(self, coroutine: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        now = time.monotonic()
        is_own_turn = now < self._turn_ends
        if not is_own_turn:
            self._turn_ends = now + _TURN_SECONDS
        return asyncio.Task(coroutine, loop=self._loop, eager_start=is_own_turn)

    def _after(self, task: asyncio.Task[Any]) -> Iterator[Any]:
        yield task
        if task.cancelled():
            raise Abandoned if self._is_stopping() else CancelledError
        if (result := task.result()) is not None:
            yield from self._finish([result])

    def _finish(self, results: list[Any]) -> Iterator[Any]:
        """Waits for all parts even after one has failed, or the next attempt would overlap with them."""
        seen: dict[int, object] = {}
        errors: list[Exception] = []
        while results:
            failed: list[Any] = []
            pending = _pending(results, seen, failed)
            if pending and not (errors or failed) and {*map(type, pending)} == {Delivery}:
                yield Deliveries(pending)
                started: list[_Started] = [(delivery, None) for delivery in pending]
            else:
                self._check(pending)
                started = [self._start(work) for work in (*pending, *self._raise_for(failed, errors))]
            results = []
            for future, loop in started:
                yield future
                try:
                    if type(result := self._result(future, loop)) not in _SCALARS:
                        results.append(result)
                except Exception as error:  # noqa: BLE001 - raised below
                    errors.append(error)
        if errors:
            raise ExceptionGroup(f"the work of {self._name} failed", errors) if errors[1:] else errors[0]

    def _raise_for(self, failed: list[Any], errors: list[Exception]) -> list[Awaitable[None]]:
        """Adds the errors of failed responses; returns work for those that only the event loop can read."""
        pending: list[Awaitable[None]] = []
        for response in failed:
            if self._loop and responses.needs_loop(response):
                pending.append(_raise_in_loop(response))
                continue
            try:
                responses.raise_for(response)
            except Exception as error:  # noqa: BLE001 - the caller raises it
                errors.append(error)
        return pending

    def _check(self, pending: list[Any]) -> None:
        for work in pending:
            if isinstance(work, _LAZY):
                problem = _NOT_ITERATED
            elif refusal := _refusal(work):
                problem = refusal
            elif not _is_blocking_future(work) and self._loop_of(work) is None:
                problem = f"which needs a running event loop: use `await {self._async_call}`"
            else:
                continue
            _close(pending)
            self._refuse(f"returned an object of type {type(work).__name__}, {problem}")

    def _loop_of(self, work: Any) -> asyncio.AbstractEventLoop | None:
        if asyncio.isfuture(work) and (own := work.get_loop()) is not self._loop:
            return own if own.is_running() else None
        return self._loop

    def _start(self, work: Any) -> _Started:
        if _is_blocking_future(work) or (loop := self._loop_of(work)) is None:
            return work, None
        coroutine = _awaited(work)
        try:
            return asyncio.run_coroutine_threadsafe(coroutine, loop), loop
        except RuntimeError:
            _close([coroutine, work])
            self._abandon()

    def _result(self, future: Any, loop: asyncio.AbstractEventLoop | None) -> Any:
        if loop is not None and not future.done():
            done = threading.Event()
            future.add_done_callback(lambda _: done.set())
            while not done.wait(0 if loop.is_closed() else POLL_SECONDS):
                if loop.is_closed():
                    self._abandon()
        try:
            return future.result()
        except CancelledError:
            if self._is_stopping():
                raise Abandoned from None
            raise

    def _abandon(self) -> NoReturn:
        if self._is_stopping():
            raise Abandoned from None
        self._refuse("returned work of an event loop that is now closed: stop the consumer before that loop")

    def _refuse(self, problem: str) -> NoReturn:
        raise Abandoned from SettingsError(f"{self._name} {problem}")


def _pending(results: list[Any], seen: dict[int, object], failed: list[Any]) -> list[Any]:
    """Finds futures, awaitables and generators, also inside collections. Adds failed responses to `failed`.

    Each is listed only once, because some return themselves as their result.
    """
    pending = []
    for result in results:
        if type(result) in _SCALARS or id(result) in seen:
            continue
        seen[id(result)] = result
        if type(result) is Delivery:
            pending.append(result)
        elif isinstance(result, _COLLECTIONS):
            results.extend([*result, *result.values()] if isinstance(result, dict) else result)
        elif isinstance(result, (Awaitable, *_LAZY)) or _is_blocking_future(result) or _refusal(result):
            pending.append(result)
        elif responses.is_failure(result):
            failed.append(result)
    return pending


def _refusal(work: object) -> str:
    """Why the standard library's other kinds of unfinished work are refused; empty for anything else."""
    kind = type(work)
    if kind.__module__ == "multiprocessing.pool":
        return "whose work may still run: wait for it with `.get()` or `list(...)`"
    if kind.__module__ == "contextlib" and kind.__name__.endswith("GeneratorContextManager"):
        return "whose work runs only when it is entered: use it in a `with` block"
    if isinstance(work, subprocess.Popen) and work.returncode is None:
        return "which may still run: use `subprocess.run(..., check=True)`"
    if isinstance(work, asyncio.subprocess.Process) and work.returncode is None:
        return "which may still run: await its `.communicate()`, and check its `returncode`"
    if isinstance(work, BaseProcess) and work.exitcode is None:
        return "which has not ended: return the future of `ProcessPoolExecutor.submit` instead"
    if isinstance(work, threading.Thread) and (work.is_alive() or work.ident is None):
        return "which has not ended: return the future of `ThreadPoolExecutor.submit` instead"
    return ""


def _is_blocking_future(work: object) -> bool:
    """Whether `result()` waits for it, as with `concurrent.futures` and the libraries that imitate it."""
    kind = type(work)
    return hasattr(kind, "result") and hasattr(kind, "done") and not asyncio.isfuture(work)


async def _awaited(work: Awaitable[Any]) -> Any:
    older = sys.exception()  # the event loop may have been started inside `except`
    try:
        return await work
    except Exception as error:
        outages.detach(error, older)
        raise


async def _follow(futures: Iterator[Any]) -> None:
    for future in futures:
        if not isinstance(future, asyncio.Task | Delivery):
            return
        with suppress(Exception, SystemExit, asyncio.CancelledError):  # `futures` looks at the result
            await future
        if not future.done():  # this task is cancelled, and a delivery cannot be
            return


async def _raise_in_loop(response: object) -> None:
    responses.raise_for(response)


def _close(pending: list[Any]) -> None:
    """Prevents Python's warning about coroutines that were never awaited: the refusal says more."""
    for work in pending:
        if asyncio.iscoroutine(work):
            work.close()
