"""Disk sizes and versions are None unless the brokers report them."""

import threading
from types import SimpleNamespace

import pytest

from messaging.admin import brokers
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.kafka.cluster import features, log_sizes
from messaging.kafka.model import Features, PartitionMetadata, TopicMetadata
from messaging.kafka.protocol import NodeError
from tests.fakes.kafka_reader import FakeKafka
from tests.support.closed_port import CLOSED_ADDRESS

BROKERS = tuple(SimpleNamespace(id=number, host="127.0.0.1", port=number) for number in (1, 2, 3))


@pytest.mark.parametrize(
    ("second", "of_brokers", "of_both", "total"),
    [
        ({2: {("both", 0): 20}}, {1: 15, 2: 20, 3: 0}, 30, 35),
        ({}, {1: 15, 2: None, 3: 0}, None, None),
        ({2: {}}, {1: 15, 2: None, 3: 0}, None, None),
    ],
    ids=["answers", "is silent", "refuses"],
)
def test_a_size_that_lacks_a_replica_is_unknown(second, of_brokers, of_both, total):
    kafka = FakeKafka(brokers=BROKERS)
    kafka.add_topic("first")
    partition = PartitionMetadata(id=0, leader=1, replicas=(1, 2), isr=(1, 2))
    kafka.topics["both"] = TopicMetadata(name="both", partitions=(partition,))
    kafka.answers[log_sizes] = {1: {("first", 0): 5, ("both", 0): 10}, 3: {}} | second

    sizes = brokers.disk_sizes(kafka, Deadline())

    assert (sizes.brokers, sizes.topics, sizes.total) == (of_brokers, {"first": 5, "both": of_both}, total)


def test_a_version_is_named_only_if_its_metadata_level_is_known():
    kafka = FakeKafka(brokers=BROKERS)
    levels = {1: {"metadata.version": 21}, 2: {"metadata.version": 99}, 3: {}}
    kafka.answers[features] = {key: Features(supported=level, finalized={}) for key, level in levels.items()}

    assert brokers.versions(kafka, Deadline()) == {1: "3.9", 2: "metadata level 99", 3: None}


def test_a_broker_that_hangs_or_refuses_does_not_hold_up_the_others(monkeypatch):
    reader = KafkaReader(CLOSED_ADDRESS)
    released = threading.Event()
    monkeypatch.setattr(reader, "metadata", lambda _: SimpleNamespace(brokers=BROKERS))

    def ask(address):
        if address.port == 1:
            released.wait(30)
            waited.append(address)
        if address.port == 2:
            raise NodeError("not allowed")
        return "answer"

    waited = []
    answers = reader.ask_brokers(ask, Deadline(60))
    assert not waited, "it has waited for the silent broker"
    released.set()

    assert answers == {3: "answer"}
