"""Writes 20 messages a second and reads them again; prints when each was sent, acknowledged and read.

With a registry it uses the platform's clients. With the output of `client-config`, it uses confluent-kafka.
"""

import argparse
import json
import runpy
import select
import sys
import threading
import time
from functools import partial

import confluent_kafka

from messaging.client import Consumer, Producer

TICK_SECONDS = 0.05
KEYS = 20


def note(event, number):
    print(f"{event} {number} {time.time()}\n", end="", flush=True)  # noqa: T201 - the test reads it


def done(number, error, *_):
    note("refused" if error else "acknowledged", number)


def own_clients(given, read):
    kafka = {"bootstrap.servers": given.brokers}
    registry = {"url": given.registry}
    producer = Producer(kafka, registry)
    consumer = Consumer(given.topic, given.key, lambda got: read(got.value), kafka=kafka, registry=registry)

    def send(reading):
        delivery = producer.send(given.topic, reading)
        delivery.add_done_callback(lambda _: done(reading["timestamp"], delivery.exception()))

    return send, consumer.run


def plain_clients(given, read):
    printed = runpy.run_path(given.config)
    brokers = {"bootstrap.servers": given.brokers}
    producer = confluent_kafka.Producer(printed["producer"] | brokers)
    group = {"group.id": given.key}
    consumer = confluent_kafka.Consumer(printed["consumer"] | brokers | group)

    def send(reading):
        report = partial(done, reading["timestamp"])
        producer.produce(given.topic, json.dumps(reading), reading["sensor_id"], on_delivery=report)

    def run():
        consumer.subscribe([given.topic])
        while True:
            producer.poll(0)
            record = consumer.poll(TICK_SECONDS)
            if record is not None and not record.error():
                read(json.loads(record.value()))
                consumer.store_offsets(record)

    return send, run


def main():
    arguments = argparse.ArgumentParser()
    for name in ("--registry", "--config", "brokers", "topic", "key"):
        arguments.add_argument(name)
    given = arguments.parse_args()

    def read(reading):
        if reading["sensor_id"].startswith(given.key):
            note("read", reading["timestamp"])

    def write():
        number = 0
        while not select.select([sys.stdin], [], [], TICK_SECONDS)[0]:
            note("sent", number)
            sensor = f"{given.key}-{number % KEYS}"
            send({"sensor_id": sensor, "timestamp": number, "value": 20.0, "unit": "celsius"})
            number += 1

    send, run = (plain_clients if given.config else own_clients)(given, read)
    threading.Thread(target=write, daemon=True).start()
    run()


main()
