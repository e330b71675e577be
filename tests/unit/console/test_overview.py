"""The data of the console's overviews: cluster health, topic lists, dead letters and formatting."""

import threading

import pytest

from messaging.admin import dead_letters, formats, timed_reads, topics
from messaging.admin.messages import Query, read
from messaging.admin.model import ConfigEntry, Watermarks
from messaging.admin.timed_reads import Deadline, gather
from messaging.console.views import overview
from messaging.kafka.model import PartitionMetadata, TopicMetadata


def entry(name, value, *, default=True):
    return ConfigEntry(name=name, value=value, source="s", default=default, read_only=False)


def test_overview_names_an_absent_broker_and_counts_affected_partitions(kafka):
    kafka.add_topic("well")
    kafka.config = (entry("process.roles", "controller,broker"),)
    assert overview(kafka, Deadline())["healthy"]
    away = (
        PartitionMetadata(id=0, leader=1, replicas=(1, 3), isr=(1,)),
        PartitionMetadata(id=1, leader=None, replicas=(3,), isr=()),
    )
    kafka.topics["t"] = TopicMetadata(name="t", partitions=away)
    result = overview(kafka, Deadline())
    (broker,) = result["brokers"]
    assert (result["healthy"], result["absent"], result["under_replicated"], result["offline"]) == (
        False,
        [3],
        2,
        1,
    )
    assert (broker["roles"], broker["leaders"], broker["replicas"]) == (["broker", "controller"], 2, 2)
    detail = topics.detail(kafka, "t", Deadline())
    assert (detail["messages"], [row["offsets"] is None for row in detail["partitions"]]) == (
        None,
        [False, True],
    )


def test_topic_list_is_filtered_and_paginated_and_hides_internal_topics(kafka):
    for name in ("Orders", "orders.dlq", "_schemas", *(f"t{number:03}" for number in range(205))):
        kafka.add_topic(name)

    def listed(search, page=1, *, internal=False):
        result = topics.list_topics(kafka, search, page, Deadline(), internal=internal)
        return result["found"], result["hidden"], result["page"], len(result["rows"])

    assert listed("ORDERS") == (2, 0, 1, 2)
    assert listed("_") == (0, 1, 1, 0)
    assert listed("_", internal=True) == (1, 0, 1, 1)
    assert listed("t0", 9) == (100, 0, 1, 100)
    assert listed("", 9) == (207, 1, 3, 7)


def test_topic_list_folds_queues_into_their_stream_if_it_is_listed(kafka):
    for name in ("sensor-data", "sensor-data.dlq", "sensor-data.dlq.poison", "my-sensor", "lost.dlq"):
        kafka.add_topic(name)
    for queue in ("sensor-data.dlq", "sensor-data.dlq.poison", "lost.dlq"):
        kafka.add_record(queue, b"v")

    def listed(search, **more):
        result = topics.list_topics(kafka, search, 1, Deadline(), internal=False, **more)
        return {row["name"]: row["dead_letters"] for row in result["rows"]}

    assert listed("", queues=False) == {"sensor-data": 2, "my-sensor": None, "lost.dlq": None}
    assert listed("Sensor*", queues=False) == {"sensor-data": 2}
    assert listed("*.dlq", queues=False) == {"sensor-data.dlq": None, "lost.dlq": None}
    assert len(listed("")) == 5


def test_topic_configuration_lists_overrides_before_defaults(kafka):
    kafka.add_topic("t")
    kafka.config = (entry("a", "1"), entry("b", "2", default=False), entry("c", "3"))
    assert [setting.name for setting in topics.configuration(kafka, "t", Deadline())] == ["b", "a", "c"]


@pytest.mark.parametrize(
    ("topic", "owner"),
    [
        ("a.dlq", ("a", "general")),
        ("a.b.dlq.validation_error", ("a.b", "validation_error")),
        ("a", None),
        (".dlq", None),
        ("a.dlq.other", None),
    ],
)
def test_queue_is_recognized_by_its_suffix(topic, owner):
    assert dead_letters.stream_of(topic) == owner


def test_dead_letter_summary_counts_by_class_and_reports_unreadable_offsets(kafka):
    for topic in ("a", "a.dlq", "a.dlq.dlq", "b"):
        kafka.add_topic(topic)
    for timestamp in (7, 9):
        kafka.add_record("a.dlq.poison", b"x", timestamp=timestamp)
    (stream,) = dead_letters.summarize(kafka, Deadline())["streams"]
    assert (stream["stream"], stream["exists"], stream["messages"]) == ("a", True, 2)
    assert [
        (queue["error_class"], queue["exists"], queue["messages"], queue["newest"])
        for queue in stream["queues"]
    ] == [
        ("general", True, 0, None),
        ("validation_error", False, None, None),
        ("processing_error", False, None, None),
        ("poison", True, 2, 9),
    ]
    kafka.no_offsets = "the leader is away"
    result = dead_letters.summarize(kafka, Deadline())
    assert result["problem"] == "the leader is away"
    assert result["streams"][0]["queues"][0]["messages"] is None


def test_headers_of_a_dead_letter_become_columns(kafka):
    values = {"error.class": "E", "source.topic": "t", "source.partition": "2", "source.offset": "9" * 40}
    headers = tuple((f"dlq.{name}", value.encode()) for name, value in values.items())
    kafka.add_record("t.dlq", b"v", headers=(*headers, ("trace", b"1")))
    (letter,) = dead_letters.letters(read(kafka, None, "t.dlq", Query(), Deadline()))
    assert (letter["error_class"], letter["source_topic"], letter["source_partition"]) == ("E", "t", 2)
    assert (letter["source_offset"], letter["service"]) == (None, None)


def test_gather_returns_the_other_results_if_one_reader_is_late(monkeypatch):
    monkeypatch.setattr(timed_reads, "Deadline", lambda: Deadline(0.05))
    release = threading.Event()
    result = gather({"late": lambda _: release.wait(), "good": lambda _: 1})
    release.set()
    assert (result["late"].value, bool(result["late"].error), result["good"].value) == (None, True, 1)


def test_numbers_sizes_and_times_are_formatted_readably():
    assert (formats.number(1_234_567), formats.number(None)) == ("1\u202f234\u202f567", "\u2013")
    assert [formats.size(count) for count in (9, 2048, 5 << 20)] == ["9 B", "2.0 KiB", "5.0 MiB"]
    assert [formats.moment(ms) for ms in (1_700_000_000_123, 2**62)] == [
        "2023-11-14 22:13:20.123",
        str(2**62),
    ]
    ages = [formats.ago(1_000_000_000, 1_000_000 + seconds) for seconds in (0, 59, 3600, 200_000, -5)]
    assert ages == ["just now", "59 s ago", "60 min ago", "2.3 days ago", ""]
    assert formats.plain(Watermarks(low=1, high=3)) == {"low": 1, "high": 3, "count": 2}
