"""After a crash of all brokers, only damage on the elected one loses messages, and the runbook names them.

Takes root and five minutes.
"""

import re

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import cluster, harness, runbooks
from tests.support.faults import files

pytestmark = [harness.needs(root=True), pytest.mark.timeout(1800)]
TOPIC = "numbers"
PARTITIONS = range(4)
"""Partitions 1 to 3 are damaged on the broker of that number, so one is on whichever Kafka elects."""
WRITTEN = 30
DAMAGED = 10


@pytest.fixture
def production(tmp_path):
    with cluster.deployed(tmp_path, lean=True) as workspace:
        yield workspace


def write(kafka):
    admin = AdminClient(kafka)
    admin.create_topics([NewTopic(TOPIC, len(PARTITIONS), 3)])[TOPIC].result(60)
    failures = []
    producer = Producer(kafka | {"acks": "all", "enable.idempotence": True})
    for number in range(WRITTEN):
        for partition in PARTITIONS:
            value = b"number %d;" % number
            producer.produce(
                TOPIC, value, partition=partition, on_delivery=lambda error, _: failures.append(error)
            )
        assert producer.flush(60) == 0
    assert not any(failures)


def has_saved_high_watermarks(node):
    lines = (files.data_folder(node) / "replication-offset-checkpoint").read_text().splitlines()
    return all(f"{TOPIC} {partition} {WRITTEN}" in lines for partition in PARTITIONS)


def end_offsets(kafka):
    consumer = Consumer(kafka | {"group.id": "ends"})
    try:
        return {
            partition: consumer.get_watermark_offsets(TopicPartition(TOPIC, partition), timeout=60)[1]
            for partition in PARTITIONS
        }
    finally:
        consumer.close()


def test_the_runbooks_check_names_exactly_the_messages_that_are_lost(production):
    kafka = cluster.QUIET | {"bootstrap.servers": cluster.bootstrap(production)}
    nodes = [production.container(name) for name in cluster.BROKERS]
    write(kafka)
    harness.wait_for(lambda: all(map(has_saved_high_watermarks, nodes)), "the high watermarks on disk")

    for node in nodes:
        node.pause()  # so that none sees another one fail
    for number, node in enumerate(nodes, 1):
        node.kill()
        node.wait()
        files.change_bit_of_text(node, f"{TOPIC}-{number}", b"number %d;" % DAMAGED)
    for node in nodes:
        node.start()
    cluster.wait_until_healthy(production, 600)
    (check,) = runbooks.blocks("Messages may be lost")
    lines = runbooks.run(production, check).out

    elected = dict(re.findall(rf"UNCLEAN partition change for {TOPIC}-(\d) .*leader: -?\d -> (\d)", lines))
    cut = {int(partition) for partition, broker in elected.items() if partition == broker}
    named = re.findall(rf"Truncating {TOPIC}-(\d) to offset {DAMAGED} below high watermark {WRITTEN}", lines)
    assert len(elected) == len(PARTITIONS), lines
    assert cut, lines
    assert end_offsets(kafka) == {number: DAMAGED if number in cut else WRITTEN for number in PARTITIONS}
    assert set(map(int, named)) == cut, lines
