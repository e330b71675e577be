"""After a crash of all brokers, those with damaged logs wait, and `repair` brings every message back.

Takes root and five minutes.
"""

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.cluster.data_folder import HELD_FILE
from tests.support import cluster, harness
from tests.support.faults import files
from tests.support.findings import cure, wait_for_finding

pytestmark = [harness.needs(root=True), pytest.mark.timeout(1800)]
TOPIC = "numbers"
PARTITIONS = range(4)
"""Partitions 1 to 3 are damaged on the broker of that number, and partition 0 on each."""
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


def stored(node):
    logs = (files.data_folder(node) / f"{TOPIC}-{partition}" / f"{0:020}.log" for partition in PARTITIONS)
    return [log.read_bytes() for log in logs]


def is_held(node):
    return (files.data_folder(node) / HELD_FILE).exists()


def end_offsets(kafka):
    consumer = Consumer(kafka | {"group.id": "ends"})
    try:
        return {
            partition: consumer.get_watermark_offsets(TopicPartition(TOPIC, partition), timeout=60)[1]
            for partition in PARTITIONS
        }
    finally:
        consumer.close()


def test_no_message_is_lost_although_each_broker_has_a_damaged_log(production):
    kafka = cluster.QUIET | {"bootstrap.servers": cluster.bootstrap(production)}
    nodes = [production.container(name) for name in cluster.BROKERS]
    write(kafka)
    intact = stored(nodes[0])
    harness.wait_for(lambda: all(stored(node) == intact for node in nodes), "three equal replicas")

    for node in nodes:
        node.pause()  # so that none sees another one fail
    for number, node in enumerate(nodes, 1):
        node.kill()
        node.wait()
        files.change_bit_of_text(node, f"{TOPIC}-{number}", b"number %d;" % DAMAGED)
        files.change_bit_of_text(node, f"{TOPIC}-0", b"number %d;" % (DAMAGED + number))
    for node in nodes:
        node.start()

    def held():
        return [name for name, node in zip(cluster.BROKERS, nodes, strict=True) if is_held(node)]

    harness.wait_for(held, "a broker that waits", 300)
    cure(production, wait_for_finding(production, "held-log", held()[0]))
    cluster.wait_until_healthy(production, 600)

    assert end_offsets(kafka) == dict.fromkeys(PARTITIONS, WRITTEN)
    assert [stored(node) for node in nodes] == [intact] * len(nodes)
