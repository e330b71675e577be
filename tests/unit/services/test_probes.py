"""How the canary counts its probes as read, failed, lost or pending."""

import pytest

from messaging.components.dynamic.canary_report import describe
from messaging.services.probes import Probes


class Clock:
    now = 100.0

    def __call__(self):
        return self.now


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def probes(clock):
    return Probes(clock)


def value(probes, name, **labels):
    texts = {label: str(text) for label, text in labels.items()}
    return probes.registry.get_sample_value(f"messaging_canary_{name}", texts)


def outcomes(probes, since=0):
    summary = probes.summary(since, 1000)
    return {name: summary[name] for name in ("read", "failed", "lost", "pending") if summary[name]}


def test_a_probe_counts_for_the_broker_that_led_its_partition(probes):
    for leader in (1, 2, 2):
        number = probes.begin_round({0: leader})
        probes.acknowledged(0, number, number)
        probes.read(0, number)

    assert [value(probes, "read_total", partition=0, broker=broker) for broker in (1, 2)] == [1, 2]


def test_a_probe_may_be_read_before_it_is_acknowledged_and_counts_once(probes):
    number = probes.begin_round({0: 1})
    probes.read(0, number)
    probes.read(0, number)
    probes.acknowledged(0, number, number)

    assert outcomes(probes) == {"read": 1}
    assert value(probes, "acknowledged_total", partition=0, broker=1) == 1


def test_late_probe_counts_as_read_and_not_as_lost(probes, clock):
    number = probes.begin_round({0: 1})
    probes.acknowledged(0, number, number)
    clock.now += 11
    probes.give_up(30)
    assert outcomes(probes) == {"pending": 1}

    probes.read(0, number)

    assert outcomes(probes) == {"read": 1}
    assert probes.summary(0, 1000)["slowestSeconds"] == 11


def test_skipped_probe_is_lost_only_if_it_was_acknowledged(probes):
    acknowledged, acknowledged_later, refused, last = (probes.begin_round({0: 1}) for _ in range(4))
    probes.acknowledged(0, acknowledged, acknowledged)
    probes.read(0, last)
    probes.acknowledged(0, acknowledged_later, acknowledged_later)
    probes.refused(0, refused)

    assert outcomes(probes) == {"read": 1, "lost": 2, "failed": 1}
    assert value(probes, "lost_total", partition=0, broker=1) == 2


def test_skipped_probe_is_not_lost_if_only_the_producer_took_it_for_acknowledged(probes):
    presumed, later = (probes.begin_round({0: 1}) for _ in range(2))
    probes.acknowledged(0, presumed, None)
    probes.acknowledged(0, later, 7)
    probes.read(0, later)

    assert outcomes(probes) == {"read": 1, "failed": 1}


def test_silent_partition_is_reported_while_another_one_works(probes, clock):
    for _ in range(130):
        number = probes.begin_round({0: 1, 1: -1})
        clock.now += 1
        probes.acknowledged(0, number, number)
        probes.read(0, number)
        probes.give_up(30)

    assert [value(probes, "silence_seconds", partition=number) for number in (0, 1)] == [0, 130]
    assert outcomes(probes) == {"read": 130, "failed": 101, "pending": 29}
    assert outcomes(probes, since=clock.now - 10) == {"read": 10, "pending": 10}

    probes.begin_round({0: 1})
    assert value(probes, "silence_seconds", partition=1) is None, "a partition that is gone raises no alert"


def test_summary_after_a_rolling_restart_warns_of_failed_and_lost_probes(probes, clock):
    def line(seconds):
        return describe(probes.summary(clock.now - seconds, clock.now), seconds)

    assert "no probes" in line(60)
    number = probes.begin_round({0: 1, 1: 2})
    clock.now += 60
    for partition in (0, 1):
        probes.read(partition, number)
    assert "restart (60 s): all 2 probes came back" in line(60)
    assert "the last 60 s of" in line(90)

    lost = probes.begin_round({0: 1, 1: 2})
    probes.acknowledged(0, lost, lost)
    probes.refused(1, lost)
    probes.read(0, probes.begin_round({0: 1}))
    assert line(60).startswith("warning")
    assert [
        words for words in ("3 of 5", "1 failed", "1 acknowledged but lost") if words not in line(60)
    ] == []


@pytest.mark.parametrize(("topic_id", "lost"), [("same", 400), ("new", 0)])
def test_log_truncation_counts_as_lost_probes_unless_the_topic_was_recreated(probes, topic_id, lost):
    probes.count_truncations(lambda: "same")
    for offset in (908, 909, 510, 511):
        number = probes.begin_round({0: 1})
        probes.acknowledged(0, number, offset)
        probes.read(0, number)
    for _ in range(2):
        probes.count_truncations(lambda: topic_id)

    assert value(probes, "lost_total", partition=0, broker=1) == lost
    assert outcomes(probes) == {"read": 4} | ({"lost": lost} if lost else {})
