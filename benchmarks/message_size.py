"""How many bytes a reading takes on a broker's disk, at several rates of one producer.

python -m benchmarks.message_size. Needs a development platform on the default ports; it deletes its streams.
"""

import random
import sys
import time

from rich.console import Console

from benchmarks.figures import Figures
from messaging.client import Producer
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from tests.support.course import PARTITIONS, Stream

BROKER = Address(host="localhost", port=9092)
REGISTRY = "http://localhost:8081"
RATES = (50, 1_000, 5_000)
SECONDS = 10
SENSORS = 10_000


def main() -> int:
    """Writes at each rate, and prints the table."""
    figures = Figures()
    for rate in RATES:
        with Stream(f"{BROKER.host}:{BROKER.port}", REGISTRY) as stream:
            cluster.configure(BROKER, configs.TOPIC, {stream.name: {"compression.type": "snappy"}})
            _write(stream, rate)
            records = stream.records(stream.name)
            sizes = cluster.log_sizes(BROKER)
        on_disk = sum(sizes[stream.name, partition] for partition in range(PARTITIONS))
        encoded = sum(len(record.key()) + len(record.value()) for record in records)
        figures.note(f"{rate} a second: bytes on disk", on_disk / len(records), "messaging")
        figures.note(f"{rate} a second: bytes of key and value", encoded / len(records), "messaging")
    Console(width=140).print(figures.table())
    return 0


def _write(stream: Stream, rate: int) -> None:
    """Sends evenly spaced readings with the client's default settings."""
    chance = random.Random(rate)  # noqa: S311 - the same readings in each run
    with Producer({"bootstrap.servers": stream.brokers}, {"url": stream.registry}) as producer:
        began = time.monotonic()
        for number in range(rate * SECONDS):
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
