"""A delivery has no lock, and still works with all that takes a `concurrent.futures.Future`."""

import asyncio
import itertools
import sys
import threading
from concurrent import futures
from functools import partial

import pytest

from messaging.client.light_future import LightFuture


def interleaved(step, work, other):
    """Runs `other` in a thread before that line of `work`, and returns whether `work` has so many lines."""
    lines = itertools.count()
    thread = threading.Thread(target=other)

    def trace(frame, event, _):
        is_ours = frame.f_globals["__name__"] == LightFuture.__module__
        if event == "line" and next(lines) == step:
            thread.start()
            thread.join(0.02)  # it may wait for `work`
        return trace if is_ours else None

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    finally:
        sys.settrace(before)
    if thread.ident:
        thread.join()
    return thread.ident is not None


def with_callback(future, results):
    future.add_done_callback(lambda done: results.append(done.result(0)))


def with_result(future, results):
    results.append(future.result(0.5))


def with_wait(future, results):
    results.extend(done.result(0) for done in futures.wait([future], 0.5).done)


@pytest.mark.parametrize("read", [with_callback, with_result, with_wait])
@pytest.mark.parametrize("is_waited_for", [False, True])
def test_a_reader_gets_the_result_once_at_whichever_line_of_the_completion_it_comes(read, is_waited_for):
    for step in itertools.count():
        future, results = LightFuture(), []
        if is_waited_for:
            futures.wait([future], 0)
        if not interleaved(step, lambda: future.set_result(7), lambda: read(future, results)):  # noqa: B023
            break
        assert results == [7], step
    assert step > 3


@pytest.mark.parametrize("read", [with_callback, with_result, with_wait])
def test_a_reader_gets_the_result_once_at_whichever_of_its_lines_the_completion_comes(read):
    for step in range(2 if read is with_callback else 8):
        future, results = LightFuture(), []
        assert interleaved(step, lambda: read(future, results), lambda: future.set_result(7))  # noqa: B023
        assert results == [7], step


def test_the_functions_of_concurrent_futures_tell_results_errors_and_pending_futures_apart():
    written, refused, pending = (LightFuture() for _ in range(3))
    written.set_result(1)
    threading.Timer(0.01, refused.set_exception, [KeyError()]).start()

    assert futures.wait([written, refused, pending], 10, futures.FIRST_EXCEPTION).not_done == {pending}
    assert {*futures.as_completed([written, refused], 0)} == {written, refused}
    with pytest.raises(KeyError):
        refused.result()
    with pytest.raises(TimeoutError):
        pending.result(0)
    with pytest.raises(futures.InvalidStateError):
        written.set_result(2)


def test_two_threads_keep_their_callbacks_at_whichever_line_they_meet():
    for step in range(3):
        future, results = LightFuture(), []
        add = partial(with_callback, future, results)
        assert interleaved(step, add, add)
        future.set_result(7)
        assert results == [7, 7], step


def test_callbacks_run_in_their_order_also_after_one_has_failed(caplog):
    future, calls = LightFuture(), []
    for callback in (lambda _: calls.append(1), lambda _: 1 / 0, sys.exit, lambda _: calls.append(2)):
        future.add_done_callback(callback)

    future.set_result(0)

    assert calls == [1, 2]
    assert "ZeroDivisionError" in caplog.text


@pytest.mark.parametrize("awaitable", [asyncio.ensure_future, asyncio.wrap_future])
def test_tasks_get_their_results_from_another_thread_though_one_is_cancelled(awaitable):
    pending = [LightFuture() for _ in range(50)]

    def complete():
        for number, future in enumerate(pending):
            future.set_result(number)

    async def main():
        cancelled, *others = map(awaitable, pending)
        await asyncio.sleep(0)
        cancelled.cancel()
        threading.Thread(target=complete).start()
        return await asyncio.wait_for(asyncio.gather(*others), 10)

    assert asyncio.run(main()) == [*range(1, 50)]


def test_a_future_is_completed_quietly_after_the_loop_that_awaited_it_is_closed(caplog):
    future = LightFuture()
    with pytest.raises(TimeoutError):
        asyncio.run(asyncio.wait_for(future, 0.001))

    future.set_result(1)

    assert not caplog.records
