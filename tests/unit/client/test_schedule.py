"""The decisions of `concurrency`, with a clock of the test's own: what begins when, and what is committed."""

import heapq
import itertools
import json
import random
from collections import Counter, defaultdict
from pathlib import Path

import pytest

from messaging.client.by_key.backlog import Backlog
from messaging.client.by_key.schedule import Schedule
from messaging.client.by_key.throttle import TRIAL_SECONDS, Throttle
from messaging.kafka import progress_note
from messaging.kafka.progress_note import MOST_KEYS, Progress
from tests.support import seeds

SHARED = json.loads((Path(__file__).parent / "progress_notes.json").read_text(encoding="utf-8"))
METADATA_BYTES = 4096
TICK = 0.1


class Record:
    def __init__(self, offset, key, *, is_end=False):
        self.offset, self.key, self.error = lambda: offset, lambda: key, lambda: is_end

    def __len__(self):
        return 0


def end_at(offset):
    return Record(offset, None, is_end=True)


def records(keys, first=0):
    return [Record(offset, key.encode()) for offset, key in enumerate(keys, first)]


def committed(backlog):
    """What the next consumer reads from Kafka."""
    progress = backlog.progress()
    assert len(progress.note()) < METADATA_BYTES
    return progress_note.read(progress.offset, progress.note())


def drain(backlog):
    offsets = []
    while backlog.can_begin:
        backlog.finish(record := backlog.begin())
        offsets.append(record.offset())
    return offsets


class Partition:
    def __init__(self, inherited=None):
        self.backlog = Backlog(inherited, lambda _: True)
        self.is_revoked = False


class Member:
    """A consumer of one partition. `call(record)` returns the call's seconds, and how it ends."""

    def __init__(self, call, concurrency, inherited=None):
        self.now = 0.0
        self.throttle = Throttle(concurrency, 5, lambda: self.now)
        self.schedule = Schedule(self.throttle, lambda: self.now)
        self.partition = Partition(inherited)
        self.call = call
        self.running = []
        self.ties = itertools.count()
        """Orders the calls that end at the same time."""
        self.finished = []
        """Pairs of a time and a record."""

    def fetch(self, events):
        self.partition.backlog.add(events)
        self.schedule.offer(self.partition)

    def step(self):
        while job := self.schedule.take():
            assert job.record.key() is None or all(
                job.record.key() != run[-1].record.key() for run in self.running
            )
            seconds, worked = self.call(job.record)
            heapq.heappush(self.running, (self.now + seconds, next(self.ties), worked, job))
        self.now = min([self.now + TICK, *(run[0] for run in self.running[:1])])
        while self.running and self.running[0][0] <= self.now:
            _, _, worked, job = heapq.heappop(self.running)
            if worked:
                self.schedule.finish(job, worked)
                self.finished.append((self.now, job.record))
            else:
                job.tries.failures += 1
                self.schedule.delay(job, worked, min(5, 0.05 * 2 ** min(job.tries.failures, 9)))

    def run_until(self, is_over, seconds=3600):
        deadline = self.now + seconds
        while not is_over():
            assert self.now < deadline
            self.step()


@pytest.mark.parametrize("seed", seeds.chosen(*range(30)))
def test_no_history_of_failures_kills_and_compaction_skips_or_reorders_a_message(seed):
    draw = random.Random(seed)  # noqa: S311 - repeatable test data
    keys = [*(b"%d" % number for number in range(draw.choice((1, 5, 60, 900)))), b"", None]
    offsets = sorted(draw.sample(range(1500), 1000))  # transactions leave gaps
    log = [Record(offset, draw.choice(keys)) for offset in offsets]
    failing = draw.choice((0.01, 0.2))
    commit = Progress(0, 0)
    finished, repeatable = set(), set()

    def call(record):
        assert record.offset() not in finished - repeatable
        is_down = record.key() in down or draw.random() < failing
        return draw.choice((0.001, 0.05, 0.05, 2)), draw.choice((False, None)) if is_down else True

    for is_last in (*[False] * 12, True):
        down = set() if is_last else set(draw.sample(keys, int(len(keys) * draw.choice((0, 0.05, 0.6)))))
        member = Member(call, draw.choice((1, 8, 64, 1000)), commit)
        unread = [event for event in (*log, end_at(1500)) if event.offset() >= commit.offset]
        durable = 0
        for _ in range(10**6 if is_last else draw.choice((2, 40, 300))):
            count = draw.choice((0, 1, 200))
            member.fetch(unread[:count])
            del unread[:count]
            member.step()
            if draw.random() < 0.1 and member.partition.backlog.progress():
                commit, durable = committed(member.partition.backlog), len(member.finished)
            if not (unread or member.partition.backlog):
                break
        if is_last or draw.random() < 0.6:  # a stop or a rebalance; otherwise a kill
            member.partition.is_revoked = True
            member.run_until(lambda member=member: not member.running)
            if member.partition.backlog.progress():
                commit, durable = committed(member.partition.backlog), len(member.finished)
        for _, record in member.finished:
            earlier = (each for each in log if each.offset() < record.offset() and each.key() == record.key())
            assert record.key() is None or all(each.offset() in finished for each in earlier)
            finished.add(record.offset())
        repeatable -= {record.offset() for _, record in member.finished[:durable]}
        repeatable |= {record.offset() for _, record in member.finished[durable:]}
        if draw.random() < 0.3:
            cleaned_to = draw.randrange(1500)
            newest = {record.key(): record for record in log}
            log = [
                record
                for record in log
                if record.offset() >= cleaned_to or record.key() is None or newest[record.key()] is record
            ]

    assert {record.offset() for record in log} <= finished
    assert commit == Progress(1500, 1500)


def test_a_partition_begins_no_further_key_than_its_note_can_name():
    backlog = Partition().backlog
    backlog.add(records(map(str, range(2 * MOST_KEYS))))
    waiting = []
    while backlog.can_begin:
        if (record := backlog.begin()).offset() % 3:
            waiting.append(record.offset())
        else:
            backlog.finish(record)
    successor = Partition(committed(backlog)).backlog
    successor.add(records(map(str, range(2 * MOST_KEYS)))[1:])

    assert len(waiting) == MOST_KEYS
    assert drain(successor) == [*waiting, *range(waiting[-1] + 1, 2 * MOST_KEYS)]


def waiting_for_a():
    """A backlog that has finished all of `abab` at offsets 10 to 13, but for the key a."""
    backlog = Partition().backlog
    backlog.add(records("abab", 10))
    first = backlog.begin()
    assert drain(backlog) == [11, 13]
    return backlog, first


def test_a_log_that_was_truncated_is_read_again_after_the_unfinished_messages():
    backlog, first = waiting_for_a()

    backlog.add(records("cc", 8))

    assert (backlog.progress(), backlog.can_begin) == (Progress(8, 8), False)
    backlog.finish(first)
    assert drain(backlog) == [12, 8, 9]
    assert (committed(backlog), backlog.held_bytes) == (Progress(10, 10), 0)


@pytest.mark.parametrize("before", [[end_at(11)], records("c", 9)], ids=["shorter", "from earlier"])
def test_a_note_about_another_log_skips_nothing(before):
    successor = Partition(committed(waiting_for_a()[0])).backlog

    successor.add([*before, *records("bbb", 11)])

    assert drain(successor)[-3:] == [11, 12, 13]


@pytest.mark.parametrize("end", ["", "\0"])
def test_the_shared_note_is_read_and_written_as_by_the_other_client(end):
    progress = progress_note.read(SHARED["offset"], SHARED["note"] + end)

    assert progress.note() == SHARED["note"]
    for case in SHARED["records"]:
        assert progress.is_finished(case["key"] and case["key"].encode(), case["offset"]) == case["finished"]


@pytest.mark.parametrize("metadata", [None, *SHARED["ignored"]])
def test_metadata_that_is_no_note_for_this_offset_finishes_nothing(metadata):
    assert progress_note.read(100, metadata) == Progress(100, 100)


def fleet(count, first=0):
    return records((str(offset % 1000) for offset in range(first, first + count)), first)


def test_an_overloaded_service_gets_about_as_many_calls_as_it_takes():
    answers = Counter()

    def call(_):
        is_taken = sum(worked for _, _, worked, _ in member.running) < 8
        answers[is_taken] += 1
        return (0.05, True) if is_taken else (0.001, False)

    member = Member(call, 64)
    member.fetch(fleet(3000))
    member.run_until(lambda: len(member.finished) == 3000)

    assert 3000 / member.now > 0.9 * 8 / 0.05
    assert answers[False] < 0.15 * answers[True]


@pytest.mark.parametrize("failing_seconds", [0.001, 10], ids=["refused", "timed out"])
@pytest.mark.parametrize("pause", [0.005, 3], ids=["busy", "quiet"])
def test_devices_that_are_down_delay_no_other(failing_seconds, pause):
    member = Member(
        lambda record: (failing_seconds, False) if int(record.key()) % 100 == 7 else (0.05, True), 64
    )
    arrived = {}
    for record in fleet(1200):
        member.fetch([record])
        arrived[record] = member.now
        member.run_until(lambda record=record: member.now >= arrived[record] + pause)

    assert len(member.finished) > 1180
    assert max(time - arrived[record] for time, record in member.finished) < 0.2


def test_an_outage_gets_few_calls_and_the_full_rate_returns_after_it():
    calls = defaultdict(int)

    def call(_):
        calls[member.now < 300] += 1
        return (0.001, False) if member.now < 300 else (0.05, True)

    member = Member(call, 64)
    member.fetch(fleet(20_000))
    member.run_until(lambda: len(member.finished) == 20_000)

    assert calls[True] < 64 + MOST_KEYS + 300 / TRIAL_SECONDS
    assert member.now < 300 + 20_000 / 1280 + 10


def test_a_service_whose_calls_all_time_out_above_some_load_is_not_kept_there():
    member = Member(lambda _: (0.2, True) if len(member.running) < 8 else (3, False), 64)
    member.fetch(fleet(3000))

    member.run_until(lambda: len(member.finished) == 3000, seconds=600)


@pytest.mark.parametrize("failing_seconds", [0.001, 3], ids=["refused", "timed out"])
def test_keys_that_were_down_before_a_restart_delay_no_other_after_it(failing_seconds):
    def call(record):
        return (failing_seconds, False) if int(record.key()) % 5 == 0 else (0.05, True)

    first = Member(call, 64)
    first.fetch(fleet(1000))
    first.run_until(lambda: len(first.finished) == 800)
    second = Member(call, 64, committed(first.partition.backlog))

    second.fetch(fleet(2000))

    second.run_until(lambda: len(second.finished) == 800, seconds=5)


def test_the_keys_behind_a_site_that_is_down_go_on():
    member = Member(lambda record: (0.001, False) if int(record.key()) < 200 else (0.05, True), 64)
    member.fetch(fleet(400))

    member.run_until(lambda: len(member.finished) == 200, seconds=20)


def test_a_device_that_is_back_gets_its_message_on_a_quiet_stream():
    member = Member(lambda record: (0.01, record.key() == b"19" and member.now > 100), 64)
    member.fetch(fleet(20))

    member.run_until(lambda: member.finished, seconds=110)


@pytest.mark.parametrize("seed", range(3))
def test_keys_that_are_refused_cost_the_others_no_calls(seed):
    member = Member(lambda record: (0.001, False) if int(record.key()) % 4 == 0 else (0.2, True), 64)
    member.ties = iter(random.Random(seed).random, None)  # noqa: S311 - repeatable test data
    member.fetch(fleet(4000))

    member.run_until(lambda: len(member.finished) == 3000, seconds=1.25 * 3000 * 0.2 / 64)


@pytest.mark.parametrize(("down", "is_failing"), [({b"0"}, False), ({b"0", b"1", b"2"}, True)])
def test_the_throttle_tells_a_waiting_key_from_an_outage_of_all(down, is_failing):
    member = Member(lambda record: (0.001, False) if record.key() in down else (0.05, True), 64)
    member.fetch(fleet(3))

    member.run_until(lambda: member.now > 60)

    assert member.throttle.is_failing == is_failing


def test_partitions_take_turns():
    schedule = Schedule(Throttle(4, 5))
    partitions = [Partition(), Partition()]
    for partition in partitions:
        partition.backlog.add(fleet(100))
        schedule.offer(partition)

    jobs = [*iter(schedule.take, None)]

    assert [job.partition for job in jobs] == partitions * 2
