"""Processes readings, with the faults that a real application has. Ctrl-C ends it, and nothing is lost.

python examples/python/processor.py
messaging dlq list
"""
# ruff: noqa: INP001, T201 - a script that talks to people

import argparse
import logging
from functools import partial

from streams import SENSOR_DATA, SensorData

from messaging.client import Consumer, InvalidMessage, Message

ABSOLUTE_ZERO = -273.15


def process(message: Message[SensorData], *, mended: bool = False) -> None:
    """Says what it read."""
    reading = message.value
    fault = (reading["metadata"] or {}).get("fault")
    if reading["unit"] == "celsius" and reading["value"] < ABSOLUTE_ZERO:
        raise InvalidMessage(f"{reading['value']} °C is colder than anything")
    if not mended and (fault == "always" or (fault == "once" and message.attempt == 1)):
        raise RuntimeError(f"attempt {message.attempt} fails on purpose")
    # In one piece: partitions are processed side by side.
    print(
        f"{message.partition}:{message.offset} {reading['sensor_id']} {reading['value']}\n",
        end="",
        flush=True,
    )


def main() -> None:
    """Reads until it is told to stop."""
    asked = argparse.ArgumentParser(description=__doc__)
    asked.add_argument("--group", default="processor")
    asked.add_argument("--topic", help="another stream of readings than sensor-data")
    asked.add_argument("--brokers", help="else what KAFKA_BOOTSTRAP_SERVERS says, else localhost:9092")
    asked.add_argument("--registry", help="else what SCHEMA_REGISTRY_URL says, else http://localhost:8081")
    asked.add_argument("--mended", action="store_true", help="what always failed works")
    given = asked.parse_args()
    kafka = {"bootstrap.servers": given.brokers} if given.brokers else {}
    registry = {"url": given.registry} if given.registry else {}
    logging.basicConfig(level=logging.WARNING, format="%(message)s")
    Consumer(
        given.topic or SENSOR_DATA,
        given.group,
        partial(process, mended=given.mended),
        kafka=kafka | {"session.timeout.ms": 10_000},
        registry=registry,
        service="processor.py",
    ).run()


if __name__ == "__main__":
    main()
