"""Writes a stream into PostgreSQL, and prints the cost of a row. The environment names all servers.

python -m benchmarks.postgres_writer single|batches|bare TOPIC SKIP ROWS
"""

import io
import json
import os
import sys
import uuid
from contextlib import closing
from typing import Any

import confluent_kafka
import fastavro

from benchmarks.meter import Meter
from examples.postgres import sink
from messaging.client import Consumer, Message

BATCH = 500
INSERT_ONE = (
    "INSERT INTO readings VALUES ($1, to_timestamp($2 / 1000.0), $3, $4, $5, $6) ON CONFLICT DO NOTHING"
)


def single(database: sink.Database, topic: str, meter: Meter) -> None:
    """One plain INSERT a message."""

    def handle(message: Message) -> None:
        *fields, metadata = message.value.values()
        database.execute(INSERT_ONE, [*fields, json.dumps(metadata)])
        if not meter.count():
            consumer.stop()

    consumer = Consumer(topic, uuid.uuid4().hex, handle)
    consumer.run()


def batches(database: sink.Database, topic: str, meter: Meter) -> None:
    """The example's handler."""

    def handle(messages: list[Message]) -> None:
        sink.store(database.execute, messages)
        if not all(meter.count() for _ in messages):
            consumer.stop()

    consumer = Consumer(topic, uuid.uuid4().hex, handle, batch_size=BATCH, batch_wait=0.2)
    consumer.run()


def bare(database: sink.Database, topic: str, meter: Meter) -> None:
    """The example's statement after confluent-kafka and fastavro, with no registry and no error handling."""
    schema = fastavro.schema.load_schema("schemas/sensor-data.avsc")
    settings = {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group.id": uuid.uuid4().hex,
        "auto.offset.reset": "earliest",
        "fetch.queue.backoff.ms": 10,  # by default, it rests for a second once its queue was full
    }
    with closing(confluent_kafka.Consumer(settings)) as consumer:
        consumer.subscribe([topic])
        while True:
            values = [io.BytesIO(record.value()[5:]) for record in consumer.consume(BATCH, 0.2)]
            readings: list[Any] = [fastavro.schemaless_reader(value, schema) for value in values]
            database.execute(sink.INSERT, [sink.as_json(readings)])
            if not all(meter.count() for _ in readings):
                return


def main() -> None:
    """Writes the requested number of rows, and prints one line of JSON."""
    side, topic, skip, rows = sys.argv[1:]
    write = {"single": single, "batches": batches, "bare": bare}[side]
    with closing(sink.Database()) as database:
        write(database, topic, Meter(int(skip), int(rows)))


if __name__ == "__main__":
    main()
