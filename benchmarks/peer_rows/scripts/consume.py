# ruff: noqa: T201, PLR0917 - a script, with its output and its arguments
"""Prints a topic's messages, all or some. Arguments: BROKERS REGISTRY TOPIC MESSAGES FORM [FILTER TEXT]."""

import json
import sys
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext


def main(
    brokers: str, registry: str, topic: str, count: str, form: str, by: str = "", text: str = ""
) -> None:
    """The filter is `key`, `field` with NAME=VALUE, or `value` with a part of the value's JSON."""
    deserialize = AvroDeserializer(SchemaRegistryClient({"url": registry}))
    context = SerializationContext(topic, MessageField.VALUE)
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic, "enable.auto.commit": False})
    partitions = consumer.list_topics(topic, 30).topics[topic].partitions
    consumer.assign([TopicPartition(topic, number, 0) for number in partitions])
    field, _, wanted = text.partition("=")
    left = int(count)
    while left:
        messages: list[Any] = consumer.consume(min(left, 1000), 0.1)
        left -= len(messages)
        for message in messages:
            key = message.key().decode()
            if by == "key" and key != text:
                continue
            value: Any = deserialize(message.value(), context)
            if (by == "field" and value[field] != wanted) or (
                by == "value" and text not in json.dumps(value)
            ):
                continue
            partition, offset, timestamp = message.partition(), message.offset(), message.timestamp()[1]
            if form == "json":
                place = {"topic": topic, "partition": partition, "offset": offset, "timestamp": timestamp}
                print(json.dumps(place | {"key": key, "value": value}))
            else:
                print(f"{partition}:{offset}  {timestamp}  {key}  {json.dumps(value)}")
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
