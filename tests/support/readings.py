"""Readings of sensors as applications write and read them: from the host, with the registry's serializers."""

import time
from contextlib import closing

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

TOPIC = "sensor-data"
VALUE = SerializationContext(TOPIC, MessageField.VALUE)


def produce(platform, sensor):
    """Writes one reading, and waits until the broker has it."""
    reading = {
        "sensor_id": sensor,
        "timestamp": int(time.time() * 1000),
        "value": 23.5,
        "unit": "celsius",
        "location": "room-101",
        "metadata": {"firmware": "1.4.2"},
    }
    with SchemaRegistryClient({"url": f"http://localhost:{platform.port(8081)}"}) as registry:
        settings = {"auto.register.schemas": False, "use.latest.version": True}
        value = AvroSerializer(registry, None, conf=settings)(reading, VALUE)
    send(platform, TOPIC, value, key=sensor)


def send(platform, topic, value, **more):
    """Writes one message, and waits until the broker has it."""
    failures = []
    producer = Producer({"bootstrap.servers": f"localhost:{platform.port(9092)}", "acks": "all"})
    producer.produce(topic, value, on_delivery=lambda error, _: failures.append(error), **more)
    assert producer.flush(30) == 0
    assert failures == [None]


def consume(platform):
    """The topic's readings, by sensor."""
    consumer = Consumer({"bootstrap.servers": f"localhost:{platform.port(9092)}", "group.id": "test"})
    by_sensor = {}
    with (
        closing(consumer),
        SchemaRegistryClient({"url": f"http://localhost:{platform.port(8081)}"}) as registry,
    ):
        deserialize = AvroDeserializer(registry)
        first, end = consumer.get_watermark_offsets(TopicPartition(TOPIC, 0), timeout=30)
        consumer.assign([TopicPartition(TOPIC, 0, first)])
        for _ in range(first, end):
            message = consumer.poll(30)
            assert message is not None
            assert message.error() is None
            by_sensor[message.key().decode()] = deserialize(message.value(), VALUE)
    return by_sensor
