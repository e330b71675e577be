"""A consumer with `concurrency`, on a mock broker and in the test kit."""

import asyncio
import subprocess
import sys
import threading
from concurrent.futures import Future
from contextlib import closing
from functools import partial

import confluent_kafka
import pytest
from confluent_kafka import KafkaError, TopicPartition

from messaging.client import Consumer, InvalidMessage, SettingsError, Unavailable
from messaging.client.by_key.backlog import RECORD
from messaging.client.partition import MOST_HELD
from messaging.client.testing import deliver, deliver_async, message
from messaging.kafka import progress_note
from tests.support.harness import wait_for
from tests.unit.client.conftest import ROOT

PRODUCE = 0
OFFSET_COMMIT = 8
SIZE_LIMITS = {
    KafkaError.OFFSET_METADATA_TOO_LARGE: "offset.metadata.max.bytes",
    KafkaError.INVALID_COMMIT_OFFSET_SIZE: "message.max.bytes",
}
DEVICES = [f"device-{number}" for number in range(64)]


def in_event_loop(consumer):
    asyncio.run(consumer.run_async())


@pytest.fixture
def committed(broker, topic):
    def committed():
        with closing(confluent_kafka.Consumer(broker.kafka | {"group.id": topic})) as reader:
            (commit,) = reader.committed([TopicPartition(topic, 0)], 10)
        return progress_note.read(commit.offset, commit.metadata)

    return committed


def except_key(key, done, error=Unavailable):
    def handle(received):
        if received.key == key:
            raise error
        done.append(received.offset)

    return handle


def test_plain_handlers_of_one_partition_run_at_once(start, send_keys):
    together = threading.Barrier(len(DEVICES), timeout=30)
    done = []
    send_keys(DEVICES * 2)

    start(lambda received: done.append((together.wait(), received.offset)), concurrency=len(DEVICES))

    wait_for(lambda: len(done) == 2 * len(DEVICES), "all messages")
    assert sorted(offset for _, offset in done[: len(DEVICES)]) == [*range(len(DEVICES))]


def behind_plain_function(handle):
    def plain(received):
        return handle(received)

    return plain


# A plain function needs a thread for a moment, which it may still have when its coroutine has begun.
@pytest.mark.parametrize(("wrap", "at_once", "threads"), [(partial, 20, 8), (behind_plain_function, 5, 30)])
def test_async_calls_hold_no_thread(start, send_keys, wrap, at_once, threads):
    before = threading.active_count()
    calls = []
    release = Future()

    async def handle(received):
        calls.append(received)
        await asyncio.wrap_future(release)

    start(wrap(handle), concurrency=100, run=in_event_loop)
    try:
        for count in range(at_once, 101, at_once):
            send_keys([None] * at_once)
            wait_for(lambda count=count: len(calls) == count, "the calls")

        assert threading.active_count() - before < threads
    finally:
        release.set_result(None)


@pytest.mark.parametrize(
    ("error", "options"), [(Unavailable, {}), (ValueError, {"retry_delay": 600})], ids=["outage", "retry"]
)
def test_a_waiting_message_holds_its_key_and_a_restart_repeats_nothing(start, send_keys, error, options):
    done = []
    send_keys(["down", "up"] * 50)
    consumer, running = start(except_key("down", done, error), concurrency=1, **options)
    wait_for(lambda: len(done) == 50, "the other key's messages")
    consumer.stop()
    running.result(30)

    start(except_key(None, done), concurrency=8)

    wait_for(lambda: 98 in done, "the waiting key's messages")
    assert done == [*range(1, 100, 2), *range(0, 100, 2)]


def test_the_note_is_committed_while_the_offset_stands_still_also_after_a_failure(
    start, send_keys, broker, committed
):
    done = []
    send_keys(["down", "up"])
    start(except_key("down", done), concurrency=8)
    wait_for(lambda: committed().done_to == 2, "the first note")
    broker.refuse(OFFSET_COMMIT, KafkaError.UNKNOWN, KafkaError.UNKNOWN)

    send_keys(["up"])

    wait_for(lambda: committed().done_to == 3, "the second note")
    assert committed().offset == 0


@pytest.mark.parametrize("code", SIZE_LIMITS)
def test_brokers_that_refuse_notes_get_offsets_alone(start, send_keys, broker, committed, caplog, code):
    send_keys(["up", "down", "up"])
    broker.refuse(OFFSET_COMMIT, code)

    start(except_key("down", []), concurrency=8)

    wait_for(lambda: SIZE_LIMITS[code] in caplog.text, "the warning")
    wait_for(lambda: committed() == progress_note.Progress(1, 1), "a commit without a note")


def test_a_partition_begins_no_more_keys_than_its_share_of_the_notes_can_list(start, send_keys, monkeypatch):
    monkeypatch.setattr(progress_note, "BUDGET", 100)
    keys = progress_note.keys_per_note(1)
    events = []
    send_keys(DEVICES)

    start(lambda _: 1 / 0, concurrency=64, attempts=1000, retry_delay=0.01, watch=events.append)

    wait_for(lambda: len(events) >= 3 * keys, "some retries")
    assert {event.offset for event in events} <= {*range(keys)}


def test_a_dead_letter_that_is_refused_holds_only_its_key(start, send_keys, broker, committed):
    done, events = [], []
    send_keys(["bad", "good"])
    broker.refuse(PRODUCE, *[KafkaError.TOPIC_AUTHORIZATION_FAILED] * 2)

    start(
        except_key("bad", done, InvalidMessage),
        concurrency=1,
        watch=lambda event: events.append((event.kind, [*done])),
    )

    wait_for(lambda: committed().offset == 2, "both messages")
    assert (events[0], events[-1]) == (("stuck", []), ("dead letter", [1]))


def test_without_dead_letters_the_consumer_ends_and_its_successor_begins_with_that_message(start, send_keys):
    done = []
    send_keys(["bad", "good", "good"])
    _, running = start(except_key("bad", done, ValueError), concurrency=8, dead_letters=False, attempts=3)
    with pytest.raises(ValueError, match=r"^$"):
        running.result(30)

    start(except_key(None, done), concurrency=8)

    wait_for(lambda: 0 in done, "the bad message")
    assert done == [1, 2, 0]


def test_a_busy_key_that_waits_pauses_its_partition_and_lets_it_go_on(start, send_keys):
    count = 2 * MOST_HELD // RECORD
    is_up = threading.Event()
    done = []

    def handle(received):
        if not is_up.is_set():
            raise Unavailable
        done.append(received.offset)

    send_keys(["busy"] * count)
    consumer, _ = start(handle, concurrency=8)
    wait_for(
        lambda: any(partition.paused for partition in consumer._reader._partitions.values()), "the pause"
    )
    assert not any(partition.holds(1.2) for partition in consumer._reader._partitions.values())
    wait_for(lambda: "no message" in consumer.health(stalled_after=0.3).reason, "a standstill")

    is_up.set()

    wait_for(lambda: len(done) >= count, "all messages")
    assert done == [*range(count)]


def test_a_consumer_whose_event_loop_is_closed_ends_without_committing(broker, topic, send_keys, committed):
    program = f"""
import asyncio
from messaging.client import Consumer
from tests.support.harness import wait_for
loop, calls = asyncio.new_event_loop(), []
async def handle(message):
    calls.append(message)
    await loop.create_future()
consumer = Consumer(*[{topic!r}] * 2, handle, kafka={broker.kafka}, plain=True, concurrency=64)
running = loop.create_task(consumer.run_async())
while len(calls) < 64:
    loop.run_until_complete(asyncio.wait([running], timeout=0.01))
loop.close()
wait_for(lambda: not consumer.health().alive, "the consumer's end", 30)
"""
    send_keys(DEVICES)

    subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, check=True)

    progress = committed()
    assert progress.offset == 0
    assert not any(progress.is_finished(key.encode(), offset) for offset, key in enumerate(DEVICES))


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"concurrency": 0}, SettingsError),
        ({"concurrency": 1001}, SettingsError),
        ({"concurrency": 8, "batch_size": 10}, SettingsError),
        ({"concurrency": "8"}, TypeError),
        ({"concurrency": True}, TypeError),
    ],
)
def test_consumer_and_test_kit_refuse_a_wrong_concurrency(options, error):
    with pytest.raises(error, match="concurrency"):
        Consumer("topic", "group", print, **options)
    with pytest.raises(error, match="concurrency"):
        deliver(print, [], **options)


def test_the_test_kit_lets_only_a_waiting_message_s_key_wait():
    keys = [{"site": 1, "id": "down"}, "up", {"id": "down", "site": 1}, "bad", "bad", None, None]
    given = [message(number, key=key) for number, key in enumerate(keys)]

    def handle(received):
        if error := {0: Unavailable, 3: InvalidMessage, 5: Unavailable}.get(received.value):
            raise error

    outcome = deliver(handle, given, concurrency=4)

    assert [each.value for each in outcome.processed] == [1, 4, 6]
    assert [each.value for each in outcome.waiting] == [0, 2, 5]
    assert [each.message.value for each in outcome.dead_letters] == [3]


def test_the_test_kit_gets_all_messages_through_an_overloaded_service():
    running = set()

    async def handle(received):
        if len(running) >= 4:
            raise Unavailable
        running.add(received.key)
        await asyncio.sleep(0.005)
        running.remove(received.key)

    given = [message(1, key=key) for key in DEVICES * 2]

    assert asyncio.run(deliver_async(handle, given, concurrency=32)).processed == given


def test_the_test_kit_calls_a_handler_for_several_keys_at_once():
    async def scenario():
        together = asyncio.Barrier(3)
        given = [message(1, key=key) for key in "abcabc"]
        return await deliver_async(lambda _: asyncio.wait_for(together.wait(), 20), given, concurrency=3)

    assert len(asyncio.run(scenario()).processed) == 6
