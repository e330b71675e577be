"""Writes a file's lines, each a key, a tab and JSON. Arguments: BROKERS REGISTRY TOPIC FILE."""

import json
import sys
from pathlib import Path

from confluent_kafka import KafkaError, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext


def main(brokers: str, registry: str, topic: str, file: str) -> None:
    """Encodes by the subject's newest schema, and fails unless Kafka acknowledges every message."""
    newest = {"auto.register.schemas": False, "use.latest.version": True}
    serialize = AvroSerializer(SchemaRegistryClient({"url": registry}), conf=newest)
    context = SerializationContext(topic, MessageField.VALUE)
    producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
    with Path(file).open(encoding="utf-8") as lines:
        for line in lines:
            key, _, text = line.partition("\t")
            producer.produce(topic, serialize(json.loads(text), context), key, on_delivery=_check)
            producer.poll(0)
    producer.flush()


def _check(error: KafkaError | None, _message: object) -> None:
    if error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(*sys.argv[1:])
