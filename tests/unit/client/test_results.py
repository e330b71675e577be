"""Whatever a handler or `watch` returns is waited for, or refused."""

import asyncio
import sqlite3
import subprocess
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager
from multiprocessing import Process
from multiprocessing.pool import ThreadPool
from unittest.mock import MagicMock

import pytest

from messaging.client import InvalidMessage, SettingsError
from messaging.client.testing import deliver, deliver_async, message


def refuse(_=None):
    raise InvalidMessage("no")


async def refuse_async(_=None):
    refuse()


async def returning(work):
    return work


class Request:
    def __await__(self):
        return refuse_async().__await__()


def generator(_):
    yield


async def async_generator(_):
    yield


WORK = {
    "coroutine": lambda _: refuse_async(),
    "awaitable": lambda _: Request(),
    "executor": lambda loop: loop.run_in_executor(None, refuse),
    "task": lambda loop: loop.create_task(refuse_async()),
    "concurrent future": lambda loop: asyncio.run_coroutine_threadsafe(refuse_async(), loop),
    "collections": lambda _: [1, (returning(2), {"a": Request(), "b": Request()})],
    "result of a coroutine": lambda _: returning([Request()]),
}
REFUSED = {
    "generator": (generator, "yield"),
    "async generator": (async_generator, "yield"),
    "returned generator": (lambda _: [refuse_async(), generator(1)], "yield"),
    "awaited generator": (lambda _: returning(async_generator(1)), "yield"),
    "map": (lambda _: map(refuse, [1]), "return a list"),
    "running loop": (lambda _: asyncio.get_running_loop().run_in_executor(None, refuse), "async def"),
    "gather": (lambda _: asyncio.gather(), "async def"),
}


@pytest.mark.parametrize("form", WORK)
def test_returned_work_that_fails_makes_a_dead_letter(form):
    async def main():
        loop = asyncio.get_running_loop()
        return await deliver_async(lambda _: WORK[form](loop), [message(1)])

    (letter,) = asyncio.run(main()).dead_letters

    assert (letter.error_class, letter.attempts) == ("validation_error", 1)


@pytest.mark.parametrize("form", REFUSED)
def test_work_that_would_never_run_is_refused_with_advice(form):
    handle, advice = REFUSED[form]

    with pytest.raises((TypeError, SettingsError), match=advice):
        asyncio.run(deliver_async(handle, [message(1)]))


@pytest.mark.parametrize("function", [refuse_async, lambda _: Request(), lambda _: [refuse_async()]])
@pytest.mark.parametrize("name", ["handle", "watch"])
def test_an_awaitable_without_an_event_loop_is_refused(name, function):
    with pytest.raises(SettingsError, match=f"{name}.*deliver_async"):
        deliver(**{"handle": refuse, name: function}, messages=[message(1)])


def test_a_list_with_a_failed_future_waits_for_the_others_too():
    class Lazy(Future):
        def result(self):
            self.set_result(None)

    last = Lazy()
    with ThreadPoolExecutor() as pool:
        outcome = deliver(lambda _: [pool.submit(refuse), last], [message(1)])

    assert outcome.dead_letters
    assert last.done()


def test_return_values_without_pending_work_count_as_success():
    circle = []
    circle.append(circle)
    with closing(sqlite3.connect(":memory:")) as database:
        results = [database.execute("SELECT 1"), MagicMock(), circle, False]
        assert deliver(lambda _: results, [message(1)]).processed


def test_a_plain_handler_that_blocks_leaves_the_event_loop_free():
    async def main():
        loop = asyncio.get_running_loop()
        answered = threading.Event()

        def handle(_):
            loop.call_soon_threadsafe(answered.set)
            assert answered.wait(10)

        return await deliver_async(handle, [message(1)], attempts=1)

    assert asyncio.run(main()).processed


def test_an_async_watch_runs_and_its_error_is_only_logged(caplog):
    async def watch(event):
        raise LookupError(f"no pager for a {event.kind}")

    outcome = asyncio.run(deliver_async(refuse, [message(1), message(2)], watch=watch))

    assert len(outcome.dead_letters) == 2
    assert "no pager for a dead letter" in caplog.text


@pytest.mark.parametrize(
    "collect", [lambda future: {future: 1}, lambda future: {1: future}.values()], ids=["keys", "a view"]
)
def test_a_failed_future_in_a_dict_makes_a_dead_letter(collect):
    with ThreadPoolExecutor() as pool:
        assert deliver(lambda _: collect(pool.submit(refuse)), [message(1)]).dead_letters


def test_returning_a_pools_result_or_an_unentered_context_manager_is_refused():
    @contextmanager
    def unentered(_):
        yield

    with ThreadPool(1) as pool:
        for handle in (unentered, lambda _: pool.apply_async(refuse), lambda _: pool.imap(refuse, [1])):
            with pytest.raises(SettingsError):
                deliver(handle, [message(1)])


def test_a_returned_process_is_refused_until_it_has_ended():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process, pytest.raises(SettingsError):
        deliver(lambda _: process, [message(1)])

    assert deliver(lambda _: process, [message(1)]).processed


def test_a_returned_process_of_asyncio_or_multiprocessing_is_refused():
    async def run():
        process = await asyncio.create_subprocess_exec("cat", stdin=subprocess.PIPE)
        try:
            await deliver_async(lambda _: process, [message(1)])
        finally:
            await process.communicate(b"")

    with pytest.raises(SettingsError):
        asyncio.run(run())
    with pytest.raises(SettingsError):
        deliver(lambda _: Process(), [message(1)])


def test_a_returned_thread_is_refused_until_it_has_ended():
    may_end = threading.Event()
    thread = threading.Thread(target=may_end.wait, daemon=True)
    thread.start()

    with pytest.raises(SettingsError):
        deliver(lambda _: [thread], [message(1)])
    may_end.set()
    thread.join()

    assert deliver(lambda _: thread, [message(1)]).processed
