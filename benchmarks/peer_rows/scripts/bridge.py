# ruff: noqa: T201 - it says when it is ready
"""Forwards JSON from MQTT to Kafka until it is ended. Arguments: BROKERS REGISTRY TOPIC MQTT_PORT."""

import json
import sys

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion


def main(brokers: str, registry: str, topic: str, port: str) -> None:
    """Acknowledges a message to the MQTT broker once Kafka has it."""
    newest = {"auto.register.schemas": False, "use.latest.version": True}
    serialize = AvroSerializer(SchemaRegistryClient({"url": registry}), conf=newest)
    context = SerializationContext(topic, MessageField.VALUE)
    producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
    client = Client(CallbackAPIVersion.VERSION2, topic, clean_session=False, manual_ack=True)

    def forward(_client: Client, _data: object, message: MQTTMessage) -> None:
        def acknowledge(error: object, _record: object) -> None:
            if error:
                sys.exit(str(error))
            client.ack(message.mid, message.qos)

        producer.produce(topic, serialize(json.loads(message.payload), context), on_delivery=acknowledge)

    client.on_message = forward
    client.on_subscribe = lambda *_: print("subscribed", flush=True)
    client.connect("127.0.0.1", int(port))
    client.subscribe("sensors/+", qos=1)
    client.loop_start()
    while True:
        producer.poll(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
