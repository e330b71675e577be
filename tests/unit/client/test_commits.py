"""What a consumer commits itself, and how large its commits get."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from messaging.client import commit_pace
from messaging.client.by_key.commits import NotingCommits
from messaging.client.commit_pace import CommitPace
from messaging.client.partition import Position
from messaging.kafka import progress_note
from messaging.kafka.progress_note import MOST_KEYS, Progress

KAFKA = {"auto.commit.interval.ms": 1}


def partition_at(offset, note=""):
    return SimpleNamespace(stored=None, is_deleted=False, position=lambda: Position(offset, note))


def waiting(keys, offset=0):
    return Progress(offset, offset + 1000, {key: offset + key for key in range(keys)})


def join_state(state):
    return f'Group "g" changed join state init -> {state} (state up)'


@pytest.mark.parametrize(("count", "keys"), [(300, MOST_KEYS), (10_000, 5)])
def test_the_notes_of_many_partitions_fit_into_one_commit_and_call_no_waiting_message_finished(count, keys):
    note = waiting(keys).note()
    partitions = {("t", number): partition_at(0, note) for number in range(count)}

    NotingCommits({}).store(SimpleNamespace(store_offsets=lambda **_: None), partitions)

    assert sum(len(partition.stored.note) for partition in partitions.values()) < 500_000
    progress = progress_note.read(*partitions["t", 0].stored)
    assert progress.done_to == len(progress.unfinished)


@pytest.mark.parametrize("count", [1, 100, 101, 270, 1000, 6000])
def test_notes_with_their_share_of_keys_need_no_cut(count):
    keys = progress_note.keys_per_note(count)

    assert 0 < count * len(waiting(keys, 2**62).note()) <= progress_note.BUDGET


@pytest.mark.parametrize(("state", "commits"), [("wait-join", 0), ("steady", 1)])
def test_a_note_is_committed_only_outside_a_rebalance(state, commits):
    consumer, notes = Mock(), NotingCommits(KAFKA)
    notes.note(join_state(state))

    notes.store(consumer, {("t", 0): partition_at(0, waiting(1).note())})

    assert consumer.commit.call_count == commits


def test_an_offset_below_that_of_an_earlier_assignment_is_committed_once():
    consumer, commits = Mock(), CommitPace(KAFKA)

    for offset in (100, 5, 6):
        commits.store(consumer, {("t", 0): partition_at(offset)})

    assert [call.kwargs["offsets"][0].offset for call in consumer.commit.call_args_list] == [5]


@pytest.mark.parametrize(
    ("interval_ms", "steady_at", "finished_at", "commits"),
    [
        pytest.param(300, 0, 0, [10, 20], id="however seldom the loop turns"),
        pytest.param(300, 12, 0, [12, 22], id="after a rebalance"),
        pytest.param(300, 0, 13, [13, 23], id="once a message is finished"),
        pytest.param(25_000, 0, 0, [25], id="not before its interval"),
        pytest.param(0, 0, 0, [], id="unless commits are off"),
    ],
)
def test_each_rest_after_a_timeout_ends_with_a_commit(
    monkeypatch, interval_ms, steady_at, finished_at, commits
):
    second, stored = 0, []
    monkeypatch.setattr(commit_pace, "time", SimpleNamespace(monotonic=lambda: second))
    consumer, pace = Mock(), CommitPace({"auto.commit.interval.ms": interval_ms})
    partition = partition_at(0)
    partition.position = lambda: Position(second) if second >= finished_at else None
    pace.note("GroupCoordinator/1: Timed out 1 in-flight, 0 retry-queued, 0 out-queue")

    for second in range(30):
        pace.note(join_state("wait-join" if second < steady_at else "steady"))
        pace.store(consumer, {("t", 0): partition})
        stored += [second] if partition.stored else []

    assert [call.kwargs["offsets"][0].offset for call in consumer.commit.call_args_list] == commits == stored
