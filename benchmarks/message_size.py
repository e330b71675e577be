"""How many bytes a reading takes on a broker's disk, at several rates of one producer.

Needs a running development platform; it deletes its streams.
"""

import argparse
import random
import sys
import time

from rich.console import Console

from benchmarks.figures import Figures
from messaging.client import Producer
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from tests.support.course import PARTITIONS, Stream

RATES = (50, 1_000, 5_000)
SENSORS = 10_000


def main() -> int:
    """Writes at each rate, and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=10, help="how long it writes at each rate")
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    options = parser.parse_args()
    broker = Address(host="localhost", port=9092 + options.port_offset)
    registry = f"http://localhost:{8081 + options.port_offset}"
    figures = Figures()
    for rate in RATES:
        with Stream(f"{broker.host}:{broker.port}", registry) as stream:
            cluster.configure(broker, configs.TOPIC, {stream.name: {"compression.type": "snappy"}})
            _write(stream, rate, options.seconds)
            records = stream.records(stream.name)
            sizes = cluster.log_sizes(broker)
        on_disk = sum(sizes[stream.name, partition] for partition in range(PARTITIONS))
        encoded = sum(len(record.key()) + len(record.value()) for record in records)
        figures.note(f"{rate} a second: bytes on disk", on_disk / len(records), "messaging")
        figures.note(f"{rate} a second: bytes of key and value", encoded / len(records), "messaging")
    Console(width=140).print(figures.table())
    return 0


def _write(stream: Stream, rate: int, seconds: float) -> None:
    """Sends evenly spaced readings with the client's default settings."""
    chance = random.Random(rate)  # noqa: S311 - the same readings in each run
    with Producer({"bootstrap.servers": stream.brokers}, {"url": stream.registry}) as producer:
        began = time.monotonic()
        for number in range(int(rate * seconds)):
            if (early := began + number / rate - time.monotonic()) > 0:
                time.sleep(early)
            sensor = chance.randrange(SENSORS)
            reading = {
                "sensor_id": f"sensor-{sensor:05}",
                "timestamp": int(time.time() * 1000),
                "value": round(chance.gauss(21, 4), 2),
                "unit": "celsius",
                "location": f"hall-{sensor % 40}",
            }
            producer.send(stream.name, reading)


if __name__ == "__main__":
    sys.exit(main())
