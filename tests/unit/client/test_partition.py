"""A partition's offset never advances past an unprocessed message of a batch."""

import queue
import threading

import pytest

from messaging.client.breaker import Breaker
from messaging.client.partition import AssignedPartition
from messaging.client.reading import Reading
from messaging.client.rules import Rules
from messaging.client.steps import Work
from messaging.client.testing.messages import FakeRecord


def records(offsets, error=None):
    fetched = [FakeRecord(b"x", None, [], ("t", 0, offset)) for offset in offsets]
    for record in fetched:
        record.error = lambda: error
    return fetched


@pytest.fixture
def freed():
    return threading.Event()


@pytest.fixture
def start(request, freed):
    def start(handle, watch=lambda _: None, **options):
        work = Work(
            rules=Rules(handle=handle, group="g", **options),
            breaker=Breaker(5),
            read=Reading(None, plain=True).message,
            begin=handle,
            watch=watch,
            write_dead_letter=None,
        )
        partition = AssignedPartition(work, freed, threading.Event())
        request.addfinalizer(partition.leave)
        return partition

    return start


def test_leaving_with_an_unfilled_batch_at_the_partitions_end_advances_only_past_the_full_batch(start, freed):
    partition = start(lambda _: None, batch_size=3, batch_wait=600)
    partition.put(records(range(5)) + records([6], "end"))
    assert freed.wait(10)

    partition.leave()

    assert partition.join(10)
    assert partition.next == 3


def test_an_unfilled_batch_is_handled_after_batch_wait_and_the_offset_reaches_the_end(start):
    batches = queue.SimpleQueue()
    partition = start(batches.put, batch_size=3, batch_wait=0.01)
    partition.put(records(range(2)) + records([3], "end"))

    assert len(batches.get(timeout=10)) == 2
    partition.leave()
    assert partition.join(10)
    assert partition.next == 3


def test_leaving_during_a_retry_delay_stops_at_once_at_the_failed_offset(start):
    def watch(event):
        if "halved" not in event.reason:
            partition.leave()

    partition = start(
        lambda batch: [1 / (message.offset - 5) for message in batch], watch, batch_size=8, retry_delay=600
    )
    partition.put(records(range(8)))

    assert partition.join(10)
    assert (partition.next, partition.crash) == (5, None)
