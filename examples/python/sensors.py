"""A fleet of simulated sensors. Some of their readings are wrong, as `processor.py` explains.

python examples/python/sensors.py --readings 1000

Leaving `with` waits until all readings are delivered, and raises an error if one was refused.
"""
# ruff: noqa: INP001, T201 - a script that talks to people

import argparse
import time

from streams import SENSOR_DATA, SensorDataInput

from messaging.client import Producer

UNREADABLE = b"\0\0\0"


def reading(number: int, sensor: str) -> SensorDataInput:
    """One measurement; of a hundred one is impossible, one fails once, and of a thousand two always fail."""
    fault = "once" if number % 100 == 3 else "always" if number % 500 == 4 else "none"  # noqa: PLR2004
    return {
        "sensor_id": sensor,
        "timestamp": time.time_ns() // 1_000_000,
        "value": -300.0 if number % 100 == 2 else 20 + number % 50 / 10,  # noqa: PLR2004
        "unit": "celsius",
        "metadata": {"number": str(number), "fault": fault},
    }


def main() -> None:
    """Writes readings as fast as they are taken, or at a rate."""
    asked = argparse.ArgumentParser(description=__doc__)
    asked.add_argument("--readings", type=int, default=1000)
    asked.add_argument("--sensors", type=int, default=97)
    asked.add_argument("--rate", type=float, default=0, help="readings a second; 0 for all at once")
    asked.add_argument("--topic", help="another stream of readings than sensor-data")
    asked.add_argument("--brokers", help="else what KAFKA_BOOTSTRAP_SERVERS says, else localhost:9092")
    asked.add_argument("--registry", help="else what SCHEMA_REGISTRY_URL says, else http://localhost:8081")
    given = asked.parse_args()
    kafka = {"bootstrap.servers": given.brokers} if given.brokers else {}
    registry = {"url": given.registry} if given.registry else {}
    stream = given.topic or SENSOR_DATA
    with Producer(kafka, registry) as producer:
        for number in range(given.readings):
            sensor = f"sensor-{number % given.sensors}"
            headers = [("number", str(number).encode()), ("from", b"python")]
            if number % 1000 == 1:
                producer.send_bytes(stream, UNREADABLE, sensor.encode(), headers)
            else:
                producer.send(stream, reading(number, sensor), headers=headers)
            if given.rate:
                time.sleep(1 / given.rate)
    print(f"{given.readings} readings are in {given.topic or SENSOR_DATA.name}")


if __name__ == "__main__":
    main()
