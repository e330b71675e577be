"""A topic whose stored bytes a test damages."""

import os
import uuid

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.kafka import cluster as kafka
from messaging.kafka.protocol import Address
from tests.support import cluster
from tests.support.faults import files

COUNT = 60
MIDDLE = 30


class Ledger:
    """A topic with one partition of numbered messages, each in a batch of its own."""

    def __init__(self, platform, brokers, settings=None):
        self.platform = platform
        self.topic = f"ledger.{uuid.uuid4().hex[:6]}"
        self.partition = f"{self.topic}-0"
        self.address = Address(host="localhost", port=platform.port(9092))
        self._settings = {"bootstrap.servers": str(self.address)} | cluster.QUIET
        self.values = [b"payment %04d " % number + os.urandom(1000) for number in range(COUNT)]
        admin = AdminClient(self._settings)
        config = {"compression.type": "producer"} | (settings or {})
        topic = NewTopic(self.topic, 1, replica_assignment=[brokers], config=config)
        admin.create_topics([topic])[self.topic].result(60)
        producer = Producer(self._settings | {"enable.idempotence": True})
        for value in self.values:
            producer.produce(self.topic, value)
            assert not producer.flush(60)

    def _consumer(self):
        return Consumer(self._settings | {"group.id": self.topic, "enable.auto.commit": False})

    def read(self, start=0, count=None):
        consumer = self._consumer()
        consumer.assign([TopicPartition(self.topic, 0, start)])
        try:
            return [message.value() for message in consumer.consume(count or COUNT - start, 60)]
        finally:
            consumer.close()

    def commit(self, offset):
        consumer = self._consumer()
        try:
            consumer.commit(offsets=[TopicPartition(self.topic, 0, offset)], asynchronous=False)
        finally:
            consumer.close()

    def damage_batch(self, node):
        files.change_bit_of_text(self.platform.container(node), self.partition, b"payment %04d" % MIDDLE)

    def stored(self, node):
        folder = files.data_folder(self.platform.container(node)) / self.partition
        return b"".join(file.read_bytes() for file in sorted(folder.glob("*.log")))

    def replicas(self):
        return next(
            part for part in kafka.read_view(self.address).partitions if part.topic == self.topic
        ).replicas

    def repair(self, *options, **more):
        stack = self.platform.stack
        return self.platform.command(
            "messaging", "repair", "--stack", stack, "--replica", self.partition, *options, **more
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        admin = AdminClient(self._settings)
        admin.delete_topics([self.topic])[self.topic].result(60)
