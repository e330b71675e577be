"""The pure decisions of a paced producer: lanes, turns, and changes of layout."""

from collections import Counter
from random import Random

import pytest

from messaging.client import settings
from messaging.client.delivery import Delivery, Unseen
from messaging.client.pacing.flood import DRAIN_SECONDS, MOST_PER_SECOND, Flood
from messaging.client.pacing.lanes import DIRECT
from messaging.client.pacing.layout import ANY, LANES, LaneDealer, Layout, murmur2
from messaging.client.pacing.schedule import HOLD_SECONDS, LATE_SECONDS, Backlog, Schedule
from messaging.client.pacing.topic import BUSY_SECONDS, Pressure, Routing
from messaging.client.sending.message import Outgoing

TWO = Layout(leaders=(1, 2), lanes=(0, 1))
THREE = Layout(leaders=(1, 2, 3), lanes=(0, 1, 2))


def delivery():
    return Delivery("readings", Unseen())


def message(key=b"k"):
    return Outgoing(delivery(), b"", key, None)


def handed(schedule, now, **options):
    return [batch.messages for batch in schedule.due(now, **options)]


@pytest.mark.parametrize(
    ("key", "of_java"), [(b"21", -973932308), (b"abc", 479470107), (b"foobar", -790332482)]
)
def test_keys_are_hashed_as_kafka_does(key, of_java):
    assert murmur2(key) == of_java & 0x7FFFFFFF


def test_messages_without_a_key_share_the_lane_of_a_single_partition():
    single = Layout(leaders=(1,), lanes=(0,))

    assert {single.partition_of(*given) for given in ((None, None), (b"k", None), (None, 0))} == {0}
    assert TWO.partition_of(None, None) == TWO.partition_of(b"k", 2) == ANY


@pytest.mark.parametrize("brokers", [1, 3, 5])
def test_each_brokers_partitions_are_spread_evenly_and_keep_their_lanes(brokers):
    dealer = LaneDealer()
    leaders = [number % brokers for number in range(2 * LANES * brokers)]

    layout = dealer.layout("readings", leaders)

    assert set(Counter(zip(leaders, layout.lanes, strict=True)).values()) == {2}
    assert dealer.layout("readings", [0] * (len(leaders) + 1)).lanes[:-1] == layout.lanes


def test_a_connection_has_one_batch_at_a_time_and_batches_grow_meanwhile():
    schedule = Schedule()
    first, second, elsewhere = Backlog(lane=0, leader=1), Backlog(lane=0, leader=1), Backlog(lane=0, leader=2)
    schedule.add(first, "a1", 0)
    (batch,) = schedule.due(0)
    for backlog, name in ((second, "b1"), (first, "a2"), (second, "b2"), (elsewhere, "c1")):
        schedule.add(backlog, name, 0.01)

    assert handed(schedule, 0.02) == [["c1"]]
    batch.is_answered = True
    assert handed(schedule, 0.03) == [["b1", "b2"]]
    assert handed(schedule, 0.04, everything=True) == [["a2"]]


def test_a_partition_without_answers_holds_up_its_neighbour_only_once():
    schedule = Schedule()
    offline, healthy = Backlog(lane=0, leader=1), Backlog(lane=0, leader=1)
    schedule.add(offline, "a1", 0)
    handed(schedule, 0)
    now = LATE_SECONDS + 0.1

    for number in range(3):
        schedule.add(offline, f"a{number + 2}", now)
        schedule.add(healthy, "b", now)
        batches = [*schedule.due(now)]
        batches[-1].is_answered = True

        assert [batch.messages for batch in batches] == [[f"a{number + 2}"], ["b"]]


def test_a_connection_keeps_one_batch_at_a_time_if_all_answers_are_late():
    """As on full processors, where more requests would only make each slower."""
    schedule = Schedule()
    backlogs = [Backlog(lane=0, leader=1) for _ in range(3)]
    under_way, most = [], []
    for step in range(600):
        now = step / 10
        for backlog in backlogs:
            schedule.add(backlog, step, now)
        while under_way and now - under_way[0].sent_at > 2 * LATE_SECONDS:
            schedule.note_answer(under_way.pop(0), now)
        under_way += schedule.due(now)
        most.append(len(under_way))

    assert max(most[100:]) == 1


@pytest.mark.parametrize("seed", range(20))
def test_each_message_leaves_once_in_its_order_and_soon(seed):
    draw = Random(seed)  # noqa: S311
    schedule = Schedule()
    backlogs = [Backlog(lane=draw.randrange(2), leader=1) for _ in range(12)]
    added, left, unanswered = [], [], []
    for step in range(400):
        now = step * 0.05
        if step < 300:
            backlog = draw.choice(backlogs)
            backlog.leader = draw.choice([backlog.leader] * 9 + [2])
            added.append((backlogs.index(backlog), now))
            schedule.add(backlog, added[-1], now)
        if unanswered and draw.random() < seed / 20:
            unanswered.pop(draw.randrange(len(unanswered))).is_answered = True
        for batch in schedule.due(now):
            unanswered.append(batch)
            left += batch.messages
            assert now - batch.messages[0][1] < HOLD_SECONDS + 0.1

    assert sorted(left, key=lambda entry: entry[0]) == sorted(added)


@pytest.mark.parametrize(
    ("gap", "wait", "is_paced"), [(0.01, 0.2, True), (0.01, 0.03, False), (0.3, 0.2, False), (0.01, 9, False)]
)
def test_only_a_topic_whose_messages_keep_waiting_is_paced(gap, wait, is_paced):
    pressure = Pressure()
    sent = []
    for number in range(round(6 * BUSY_SECONDS / gap)):
        now = number * gap
        while sent and sent[0][0] + wait <= now:
            sent.pop(0)[1].set_result(0)
        sent.append((now, delivery()))
        verdict = pressure.note(sent[-1][1], now)

    assert verdict is is_paced


@pytest.mark.parametrize(("share", "waits"), [(0.5, False), (2, True)])
def test_a_flood_waits_briefly_for_the_end_of_pacing(share, waits):
    flood = Flood()
    rate = round(MOST_PER_SECOND * share)
    for number in range(rate):
        flood.note(number / rate)

    assert (flood.is_on, flood.must_wait(1), flood.must_wait(1 + DRAIN_SECONDS)) == (waits, waits, False)


def test_a_key_changes_lanes_only_after_its_earlier_messages_are_answered_and_holds_up_no_other_partition():
    routing = Routing()
    keys = {TWO.partition_of(key, None): key for key in (b"%d" % number for number in range(9))}
    earlier = [delivery(), delivery()]
    for each in earlier:
        each.key = keys[0]
    later = message(keys[0])
    routing.switch(TWO, earlier)

    assert routing.backlog_of(later) is None
    assert routing.backlog_of(message(keys[1])).lane == TWO.lanes[1]
    assert routing.backlog_of(message(key=None)).lane == DIRECT
    earlier[1].set_result(0)
    assert routing.take_released() == []
    earlier[0].set_result(1)

    assert (routing.take_released(), routing.is_switching) == ([later], False)
    assert (routing.backlog_of(later).lane, later.delivery.chosen_partition) == (TWO.lanes[0], 0)
    assert not routing.take_leaders(THREE)


@pytest.mark.parametrize(
    "own",
    [
        {"linger.ms": 5},
        {"partitioner": "consistent"},
        {"enable.idempotence": "false"},
        {"queue.buffering.max.messages": 10},
        {"delivery.timeout.ms": 2000},
    ],
)
def test_an_applications_own_settings_win_over_pacing(own):
    assert settings.may_pace({"compression.type": "zstd"})
    assert not settings.may_pace(own)
