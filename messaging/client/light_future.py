"""A future that costs little unless a thread waits for it. Most deliveries have no such thread.

It is completed and read without a lock, so a signal handler cannot stop either. Where two threads meet, each
first writes its own attribute and then reads the other's, so at least one of them notices the meeting.
"""

import asyncio
import logging
import threading
from collections import deque
from collections.abc import Callable, Generator
from concurrent.futures import Future, InvalidStateError
from concurrent.futures._base import PENDING
from contextlib import suppress
from functools import cached_property, partial
from typing import Any, Self
from weakref import WeakValueDictionary

log = logging.getLogger("concurrent.futures")


class LightFuture[Result](Future[Result]):
    """Cannot be cancelled. `Future`'s own state is made when `futures.wait` or a blocking call needs it."""

    __slots__ = ("_callbacks", "_is_done", "_is_waited_for", "_value", "error")
    _state = PENDING
    _value: Result

    def __init__(self) -> None:
        self._is_done = False
        self._is_waited_for = False
        self._callbacks: list[Callable[[Any], object]] | None = None
        """Most futures need no list, and each would be one more object for the garbage collector."""
        self.error: BaseException | None = None
        """What it has failed with, if it is done."""

    def cancel(self) -> bool:
        """Always False."""
        return False

    def cancelled(self) -> bool:
        """Always False."""
        return False

    def done(self) -> bool:
        """Whether it has a result or an error."""
        return self._is_done

    def result(self, timeout: float | None = None) -> Result:
        """Waits for the result. Raises the error, or TimeoutError after `timeout`."""
        if not self._is_done:
            super().exception(timeout)
        if self.error is not None:
            raise self.error
        return self._value

    def exception(self, timeout: float | None = None) -> BaseException | None:
        """Waits until it is done, and returns the error or None. Raises TimeoutError after `timeout`."""
        return self.error if self._is_done else super().exception(timeout)

    def add_done_callback(self, fn: Callable[[Self], object]) -> None:
        """Calls a function with this future once it is done, which may be at once."""
        callbacks = self._callbacks = vars(self).setdefault("_only_list", [])  # threads may add at once
        callbacks.append(fn)
        if self._is_done:
            try:
                callbacks.remove(fn)
            except ValueError:  # the completing thread has taken it
                return
            if self._is_waited_for:
                self._wake_threads()
            self._call(fn, Exception)

    def __await__(self) -> Generator[Any, None, Result]:
        """Waits for the result in an event loop."""
        if not self._is_done:
            loop = asyncio.get_running_loop()
            waiter = loop.create_future()
            wakeups = _wakeups.get(loop) or _wakeups.setdefault(loop, _Wakeups())
            self.add_done_callback(partial(wakeups.add, waiter))
            yield from waiter
        return self.result()

    def set_result(self, result: Result) -> None:
        """Completes it with a result."""
        self._finish(result, None)

    def set_exception(self, exception: BaseException | None) -> None:
        """Completes it with an error."""
        self._finish(None, exception)

    def _finish(self, value: Any, error: BaseException | None) -> None:
        if self._is_done:
            raise InvalidStateError(repr(self))
        self._value = value
        self.error = error
        self._is_done = True
        if self._is_waited_for:
            self._wake_threads()
        while self._callbacks:
            try:
                callback = self._callbacks.pop(0)
            except IndexError:  # the adding thread has taken it back
                return
            self._call(callback, BaseException)  # `sys.exit` must not end the completing thread

    def _call(self, callback: Callable[[Self], object], logged: type[BaseException]) -> None:
        try:
            callback(self)
        except logged:
            log.exception("exception calling callback for %r", self)

    @cached_property
    def _condition(self) -> threading.Condition:  # type: ignore[override]
        """Makes `Future`'s state, whose users all begin with this attribute. Threads may do so at once."""
        self._is_waited_for = True
        initial = vars(Future())
        condition = initial.pop("_condition")
        for name, value in (*initial.items(), ("_condition", condition)):
            vars(self).setdefault(name, value)
        if self._is_done:
            self._wake_threads()
        return self._condition

    def _wake_threads(self) -> None:
        with self._condition:
            if super().done():
                return
            if self.error is None:
                super().set_result(self._value)
            else:
                super().set_exception(self.error)


class _Wakeups:
    """Wakes the tasks of one event loop. Reports come in batches, and one system call serves a batch."""

    def __init__(self) -> None:
        self._waiters: deque[asyncio.Future[None]] = deque()
        self._is_scheduled = False

    def add(self, waiter: asyncio.Future[None], _: object) -> None:
        self._waiters.append(waiter)
        if not self._is_scheduled:
            self._is_scheduled = True
            with suppress(RuntimeError):  # the loop is closed
                waiter.get_loop().call_soon_threadsafe(self._wake)

    def _wake(self) -> None:
        self._is_scheduled = False
        while self._waiters:
            if not (waiter := self._waiters.popleft()).done():
                waiter.set_result(None)


_wakeups: WeakValueDictionary[asyncio.AbstractEventLoop, _Wakeups] = WeakValueDictionary()
