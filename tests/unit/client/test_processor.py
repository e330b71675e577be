"""Batches, delays and outages, by the rules that the consumer and `deliver` share."""

import asyncio
import itertools
import socket
import sqlite3
from types import SimpleNamespace
from urllib.error import URLError

import aiohttp
import pytest

from messaging.client import Consumer, InvalidMessage, SettingsError, StaleTable, Unavailable
from messaging.client.batches import BATCH_BYTES
from messaging.client.breaker import Breaker
from messaging.client.processor import Processor
from messaging.client.rules import Rules
from messaging.client.steps import Work
from messaging.client.testing import deliver, deliver_async, message
from messaging.client.testing.messages import FakeRecord

NUMBERS = [message(number) for number in range(7)]


def values(messages):
    return [each.value for each in messages]


def with_attributes(error, **attributes):
    for name, value in attributes.items():
        setattr(error, name, value)
    return error


def raising(error):
    def handle(_):
        raise error

    return handle


def pauses_for(errors, **options):
    """Returns the pauses of a message that fails with these errors while other partitions succeed."""
    pauses = []
    breaker = Breaker(100)

    def handle(_):
        breaker.leave(breaker.enter(), worked=True)
        if errors:
            raise errors.pop()

    work = Work(
        rules=Rules(handle=handle, group="g", dead_letters=False, **options),
        breaker=breaker,
        read=lambda *_: message(1),
        begin=handle,
        watch=lambda _: None,
        write_dead_letter=None,
    )
    partition = SimpleNamespace(is_revoked=False, pause=pauses.append, finish=lambda _: None)
    Processor(work, partition).process([FakeRecord(b"", None, [], ("t", 0, 0))])
    return pauses


def test_batches_with_short_outages_keep_their_order_and_only_bad_messages_become_dead_letters():
    calls = itertools.count()
    for is_bad in itertools.product((False, True), repeat=len(NUMBERS)):
        bad = values(itertools.compress(NUMBERS, is_bad))
        written = []

        def handle(batch, bad=bad, written=written):
            if next(calls) % 3 == 0:
                raise ConnectionResetError
            if set(bad) & set(values(batch)):
                raise ValueError
            written += values(batch)

        outcome = deliver(handle, NUMBERS, batch_size=5, attempts=2, retry_delay=600)

        assert written == values(outcome.processed) == [n for n in values(NUMBERS) if n not in bad]
        assert [(dead.message.value, dead.attempts) for dead in outcome.dead_letters] == [(n, 2) for n in bad]


def test_an_outage_while_a_batch_is_halved_leaves_the_rest_waiting():
    errors = [None, InvalidMessage()]

    def handle(_):
        if error := errors.pop() if errors else Unavailable():
            raise error

    outcome = deliver(handle, NUMBERS, batch_size=7)

    assert (outcome.processed, outcome.dead_letters, outcome.waiting) == (NUMBERS[:3], [], NUMBERS[3:])


@pytest.mark.parametrize(("tombstones", "expected"), [(True, [[1, None, 3], [4]]), (False, [[1], [3], [4]])])
def test_a_batch_excludes_other_partitions_replays_for_other_groups_and_unwanted_tombstones(
    tombstones, expected
):
    replayed = message(2, headers={"dlq.group": "other"})
    messages = [message(1), message(4, partition=1), message(None), replayed, message(3)]
    batches = []

    outcome = deliver(batches.append, messages, batch_size=9, tombstones=tombstones)

    assert [values(batch) for batch in batches] == expected
    assert len(outcome.dead_letters) == (not tombstones)


def test_batches_of_large_messages_end_at_the_byte_limit():
    batches = []

    deliver(batches.append, [message(bytes(BATCH_BYTES * n // 2)) for n in (1, 1, 1, 3, 1)], batch_size=9)

    assert [len(batch) for batch in batches] == [2, 1, 1, 1]


def test_a_retry_after_the_handler_changed_its_value_gets_the_original():
    assert deliver(lambda read: read.value.pop() / (read.attempt - 1), [message([1])]).processed


def test_retries_with_a_list_of_delays_repeat_the_last():
    assert pauses_for([ValueError()] * 4, retry_delay=(1, 10, 60)) == [1, 10, 60, 60]


def test_an_outage_that_begins_during_a_delay_does_not_use_up_the_last_attempt():
    assert len(pauses_for([ConnectionError(), ValueError()], attempts=2, retry_delay=60)) == 2


def test_a_message_waits_for_a_stale_table_though_the_handler_succeeds_for_others():
    assert len(pauses_for([StaleTable("it is behind")] * 9)) == 9


def test_an_outage_of_one_message_alone_uses_up_its_attempts_but_a_rate_limit_does_not():
    assert len(pauses_for([with_attributes(OSError(), status=429)] * 9)) == 9
    with pytest.raises(OSError, match="gateway"):
        pauses_for([with_attributes(OSError("gateway"), status=504)] * 9)


@pytest.mark.parametrize(
    ("error", "waits"),
    [
        (URLError(ConnectionRefusedError()), True),
        (with_attributes(ValueError(), __cause__=Unavailable()), True),
        (with_attributes(RuntimeError(), __context__=TimeoutError()), True),
        (ExceptionGroup("", [InvalidMessage(), ExceptionGroup("", [TimeoutError()])]), True),
        (with_attributes(OSError(), __context__=TimeoutError(), __suppress_context__=True), False),
        (with_attributes(InvalidMessage(), __cause__=ConnectionError()), False),
        (with_attributes(sqlite3.IntegrityError(), __context__=ConnectionError()), False),
        (with_attributes(OSError(), status=400, __context__=ConnectionError()), False),
        (FileNotFoundError(), False),
    ],
    ids=repr,
)
def test_a_message_waits_for_a_nested_outage_unless_the_outer_error_blames_the_message(error, waits):
    outcome = deliver(raising(error), [message(1)])

    assert (len(outcome.waiting), len(outcome.dead_letters)) == (waits, not waits)


def test_chosen_outages_replace_the_defaults():
    assert deliver(raising(ValueError(KeyError())), NUMBERS, outages=(KeyError,)).waiting
    assert not deliver(raising(URLError(ConnectionError())), NUMBERS, outages=(KeyError,)).waiting


@pytest.mark.parametrize(
    "options",
    [
        {"batch_wait": 1},
        {"batch_size": 0, "batch_wait": float("nan"), "retry_delay": 60_000},
        {"retry_delay": ()},
        {"retry_delay": 1, "attempts": 1},
        {"retry_delay": "60s", "batch_size": True},
    ],
    ids=str,
)
def test_options_that_are_wrong_or_would_be_ignored_are_all_named(options):
    with pytest.raises((SettingsError, TypeError)) as refused:
        Consumer("orders", "billing", print, **options)

    assert all(name in str(refused.value) for name in options)


def test_with_always_wait_an_outage_uses_no_attempts_while_other_messages_succeed():
    assert len(pauses_for([ConnectionRefusedError()] * 9, always_wait=True)) == 9


def test_a_batch_that_keeps_timing_out_is_halved_until_it_passes():
    def handle(batch):
        if len(batch) > 2:
            raise TimeoutError

    assert deliver(handle, NUMBERS, batch_size=7).processed == NUMBERS
    assert deliver(raising(TimeoutError()), NUMBERS, batch_size=7).waiting == NUMBERS


def test_a_message_that_breaks_the_fallback_for_an_outage_is_a_dead_letter():
    error = with_attributes(ZeroDivisionError(), __context__=ConnectionRefusedError())

    assert deliver(raising(error), [message(0)]).dead_letters


def test_an_error_in_the_body_of_an_aiohttp_request_is_a_dead_letter():
    async def body():
        yield b"first"
        raise KeyError("unit")

    async def post(_):
        async with aiohttp.ClientSession() as session:
            await session.post(f"http://127.0.0.1:{server.getsockname()[1]}", data=body())

    with socket.create_server(("127.0.0.1", 0)) as server:
        assert asyncio.run(deliver_async(post, [message(0)])).dead_letters
