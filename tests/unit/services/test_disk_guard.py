"""When the disk guard holds producers back, and which quotas it touches. A system test has real brokers."""

import threading

import pytest

from messaging.conventions.disk_guard import COUNTING_RATE, EVERYBODY, HELD_RATE, Entity, changes
from messaging.kafka.protocol import NodeError
from messaging.services.disk_guard.disks import Disk, Growth, least_free
from messaging.services.disk_guard.guard import Guard

MIB = 1024 * 1024
GIB = 1024 * MIB
COUNTED = Entity(client_id="guard")
USERS = {Entity(user="gate"): 1e6, Entity(client_id="gate"): 1e6, Entity("by-hand", "one"): 5e6}


class Brokers:
    """Three brokers with disks of 100 GiB."""

    def __init__(self, rates=()):
        self.free = dict.fromkeys((1, 2, 3), 50 * GIB)
        self.rates = dict(rates)
        self.sizes = {"orders": 0, "doors": 0}

    def disks(self):
        return {broker: None if free is None else Disk(free, 100 * GIB) for broker, free in self.free.items()}

    def topic_sizes(self):
        return dict(self.sizes)

    def produce_rates(self):
        return dict(self.rates)

    def change(self, rates):
        self.rates = {entity: rate for entity, rate in (self.rates | rates).items() if rate is not None}


def holds_at(guard, brokers, **free_gib):
    brokers.free |= {int(name[-1]): free and int(free * GIB) for name, free in free_gib.items()}
    guard.check()
    assert guard.status()["holds"] == (EVERYBODY in brokers.rates)
    return guard.status()["holds"]


@pytest.mark.parametrize(
    ("size", "least"),
    [(400 * MIB, 100 * MIB), (3 * GIB, 512 * MIB), (40 * GIB, 2 * GIB), (4000 * GIB, 5 * GIB)],
)
def test_the_threshold_follows_the_disk_unless_it_is_chosen(size, least):
    assert least_free(size, 0) == least
    assert least_free(size, 7 * GIB) == 7 * GIB


def test_one_full_disk_holds_producers_until_it_has_a_quarter_more_than_the_threshold():
    brokers = Brokers()
    guard = Guard(brokers, 0, COUNTED)

    results = [holds_at(guard, brokers, broker2=free) for free in (5.1, 4.9, 6.2, 6.3, 5.1)]

    assert results == [False, True, True, False, False]


def test_a_hold_covers_users_with_a_quota_and_leaves_all_quotas_as_they_were():
    brokers = Brokers(USERS)
    guard = Guard(brokers, 0, COUNTED)

    holds_at(guard, brokers, broker1=1)
    held = {entity for entity, rate in brokers.rates.items() if rate == HELD_RATE}
    holds_at(guard, brokers, broker1=50)

    assert held == {EVERYBODY, Entity("gate", None)}
    assert brokers.rates == USERS | {COUNTED: COUNTING_RATE}


def test_somebody_elses_quota_in_the_guards_place_is_neither_changed_nor_removed():
    rates = {EVERYBODY: 1e6, COUNTED: 2e6}

    assert changes(rates, holds=True, counted=COUNTED) == changes(rates, holds=False, counted=None) == {}


def test_a_silent_broker_still_counts_and_one_that_has_left_does_not():
    brokers = Brokers()
    guard = Guard(brokers, 0, COUNTED)
    holds_at(guard, brokers, broker3=1)

    assert holds_at(guard, brokers, broker3=None)
    del brokers.free[3]
    assert not holds_at(guard, brokers)


def test_a_new_guard_continues_the_hold_of_a_killed_one():
    brokers = Brokers({EVERYBODY: HELD_RATE})

    assert holds_at(Guard(brokers, 0, COUNTED), brokers, broker1=5.5)


def test_a_guard_that_sees_no_disk_does_not_end_the_hold():
    brokers = Brokers({EVERYBODY: HELD_RATE})
    brokers.free = {1: None}

    with pytest.raises(NodeError):
        Guard(brokers, 0, COUNTED).check()

    assert EVERYBODY in brokers.rates


def test_a_guard_that_is_stopped_leaves_no_quota():
    brokers = Brokers(USERS)
    guard = Guard(brokers, 0, COUNTED)
    holds_at(guard, brokers, broker1=1)
    stop = threading.Event()
    stop.set()

    guard.run(stop)

    assert brokers.rates == USERS


def test_the_status_names_the_topic_that_has_grown_most_before_the_hold():
    brokers = Brokers()
    brokers.sizes["orders"] = 9 * GIB
    guard = Guard(brokers, 0, COUNTED)
    guard.check()
    brokers.sizes["doors"] = GIB

    holds_at(guard, brokers, broker1=1)

    assert guard.status()["growing"] == {"topic": "doors", "bytes": GIB, "seconds": 0, "ageSeconds": 0}


def test_the_status_keeps_the_disks_and_the_topic_when_all_brokers_have_left():
    brokers = Brokers()
    guard = Guard(brokers, 0, COUNTED)
    guard.check()
    brokers.sizes["doors"] = GIB
    holds_at(guard, brokers, broker1=1)
    brokers.free.clear()

    with pytest.raises(NodeError):
        guard.check()

    assert (len(guard.status()["disks"]), guard.status()["growing"]["topic"]) == (3, "doors")


def test_growth_forgets_what_is_long_past():
    growth = Growth()
    for now, size in ((0, 0), (100, 900), (2000, 900), (2100, 905)):
        growth.add(now, {"orders": size})

    assert growth.fastest() == {"topic": "orders", "bytes": 5, "seconds": 100}
