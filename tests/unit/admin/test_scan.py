"""Reads of records and offsets against librdkafka's own in-process brokers, which speak the real protocol."""

import time
from concurrent.futures import Future
from types import SimpleNamespace

import pytest
from confluent_kafka import KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import ConfigEntry

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Watermarks
from messaging.admin.scan import LateError, scan
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError
from messaging.kafka import cluster as nodes
from tests.support.closed_port import CLOSED_ADDRESS

TOPIC = "readings"


@pytest.fixture(scope="module")
def cluster():
    """Three brokers with a topic: 40 records and 3 tombstones."""
    producer = Producer({"bootstrap.servers": "unused:1", "test.mock.num.brokers": 3, "log_level": 0})
    broker = next(iter(producer.list_topics(timeout=10).brokers.values()))
    producer.list_topics(TOPIC, timeout=10)  # creates it
    for number in range(40):
        producer.produce(TOPIC, f"v{number}", "k", partition=0, timestamp=1000 + number, headers={"h": b"1"})
    for _ in range(3):
        producer.produce(TOPIC, None, "k", partition=1)
    assert producer.flush(10) == 0
    yield KafkaReader(f"{broker.host}:{broker.port}")
    del producer


def read(cluster, begin, end, **more):
    begin, end = ({(TOPIC, partition): offset for partition, offset in side.items()} for side in (begin, end))
    return list(scan(cluster.client, begin, end, Deadline(20), **more))


def test_partitions_are_read_from_offset_to_offset_or_to_their_end(cluster):
    records = read(cluster, {0: 10, 1: 1}, {0: 13, 1: 500})
    assert sorted((record.partition, record.offset, record.value) for record in records) == [
        (0, 10, b"v10"),
        (0, 11, b"v11"),
        (0, 12, b"v12"),
        (1, 1, None),
        (1, 2, None),
    ]
    first = next(record for record in records if record.offset == 10)
    assert (first.timestamp, first.key, first.headers) == (1010, b"k", (("h", b"1"),))


def test_scan_returns_at_most_the_limit_from_each_partition(cluster):
    records = read(cluster, {0: 10, 1: 0}, {0: 40, 1: 3}, most=2)
    assert sorted((record.partition, record.offset) for record in records) == [
        (0, 10),
        (0, 11),
        (1, 0),
        (1, 1),
    ]


def test_a_read_ends_at_its_deadline(cluster):
    with pytest.raises(LateError):
        list(scan(cluster.client, {(TOPIC, 0): 0}, {(TOPIC, 0): 40}, Deadline(0)))


def test_metadata_and_watermarks_are_read(cluster):
    metadata = cluster.metadata(Deadline())
    places = metadata.topics[TOPIC].online_partitions
    marks = cluster.watermarks(places, Deadline())
    assert len(metadata.brokers) == 3
    assert [(marks[place].low, marks[place].high) for place in places] == [(0, 40), (0, 3), (0, 0), (0, 0)]


def test_committed_records_are_read_up_to_the_last_stable_offset(cluster):
    ends = cluster.stable_ends([(TOPIC, 0)], Deadline(20))
    records = cluster.scan({(TOPIC, 0): 38}, ends, Deadline(20), 5, committed=True)
    assert (ends, [record.offset for record in records]) == ({(TOPIC, 0): 40}, [38, 39])


def test_watermarks_omit_a_partition_without_an_answer(cluster, monkeypatch):
    answers = {TopicPartition(TOPIC, number): Future() for number in (0, 1)}
    for future, offset in zip(answers.values(), (7, -1001), strict=True):
        future.set_result(SimpleNamespace(offset=offset))
    monkeypatch.setattr(cluster, "_ask", lambda *_: answers)
    assert cluster.watermarks([(TOPIC, 0), (TOPIC, 1)], Deadline()) == {(TOPIC, 0): Watermarks(low=7, high=7)}


def test_offsets_at_asks_for_the_time_and_omits_a_partition_without_a_later_message(cluster, monkeypatch):
    def list_offsets(_method, _deadline, requests):
        answers = {partition: Future() for partition in requests}
        for partition, spec in requests.items():
            offset = 7 if (partition.partition, spec.timestamp) == (0, 5000) else -1
            answers[partition].set_result(SimpleNamespace(offset=offset))
        return answers

    monkeypatch.setattr(cluster, "_ask", list_offsets)
    assert cluster.offsets_at([(TOPIC, 0), (TOPIC, 1)], 5000, Deadline()) == {(TOPIC, 0): 7}


def unknown_twice(cluster, monkeypatch, *, known_to):
    """Lets a topic's first two descriptions fail as unknown, while only these brokers know it."""
    answers = [Future() for _ in range(3)]
    for answer in answers[:2]:
        answer.set_exception(KafkaException(KafkaError(KafkaError.UNKNOWN_TOPIC_OR_PART)))
    answers[2].set_result({"retention.ms": ConfigEntry("retention.ms", "-1", source=1)})
    ports = {broker.port for broker in cluster.metadata(Deadline()).brokers if broker.id in known_to}
    monkeypatch.setattr(cluster, "_ask", lambda *_: {TOPIC: answers.pop(0)})
    monkeypatch.setattr(
        nodes, "configuration", lambda broker, *_: {TOPIC: {}} if broker.port in ports else {}
    )


def test_reading_a_new_topics_settings_waits_for_a_broker_that_is_behind(cluster, monkeypatch):
    unknown_twice(cluster, monkeypatch, known_to=[3])

    (setting,) = cluster.topic_config(TOPIC, Deadline(20))

    assert (setting.name, setting.value) == ("retention.ms", "-1")


def test_reading_the_settings_of_a_topic_that_no_broker_knows_says_so_at_once(cluster, monkeypatch):
    unknown_twice(cluster, monkeypatch, known_to=[])

    with pytest.raises(NotFoundError, match=TOPIC):
        cluster.topic_config(TOPIC, Deadline(20))


def test_reads_without_a_broker_fail_in_time_and_name_the_address():
    cluster = KafkaReader(CLOSED_ADDRESS)
    started = time.monotonic()
    for ask in (cluster.metadata, cluster.groups, lambda deadline: cluster.committed(["g"], deadline)):
        with pytest.raises(ReadError, match=CLOSED_ADDRESS):
            ask(Deadline(1))
    assert time.monotonic() - started < 8
