"""A table's load of a million small keys, beside a consumer of the same stream with an empty handler.

Needs a running development platform, node and npm. It creates a stream of its own, and removes it.
"""

import argparse
import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import confluent_kafka
from rich.console import Console

from benchmarks.figures import Figures
from messaging.client.codec import Codec
from messaging.registry.client import RegistryClient
from tests.support import harness
from tests.support.course import Stream, build_node_client

READERS = {
    "Python": [sys.executable, str(Path(__file__).with_name("table_reader.py"))],
    "Node.js": ["node", str(Path(__file__).with_name("table_reader.js"))],
}
SIDES = {"consumer": "consumer", "table by name": "name", "table by handle": "handle"}
_AT_ONCE = 50_000


def main() -> None:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--keys", type=int, default=1_000_000, help="each has one message")
    parser.add_argument("--port-offset", type=int, default=0, help="that of the platform")
    options = parser.parse_args()
    addresses = f"127.0.0.1:{9092 + options.port_offset}", f"http://127.0.0.1:{8081 + options.port_offset}"
    figures = Figures()
    build_node_client()
    with Stream(*addresses) as stream:
        _write(stream, options.keys)
        for _ in range(options.rounds):
            for language, command in READERS.items():
                for side, kind in SIDES.items():
                    arguments = [kind, *addresses, _definition(stream), str(options.keys)]
                    done = subprocess.run([*command, *arguments], stdout=subprocess.PIPE, check=True)
                    cost = json.loads(done.stdout)
                    figures.note(f"{language}: µs of a processor a key", cost["busy"] / options.keys, side)
                    figures.note(f"{language}: peak memory, MiB", cost["kibibytes"] / 1024, side)
    Console(width=160).print(figures.table())


def _definition(stream: Stream) -> str:
    files = {"value": "sensor-data.avsc", "key": "sensor-data-key.avsc"}
    schemas = {
        part: {"type": "AVRO", "schema": (harness.ROOT / "schemas" / file).read_text()}
        for part, file in files.items()
    }
    return json.dumps({"name": stream.name, "version": 1, "queues": [], "settings": {}, **schemas})


def _write(stream: Stream, keys: int) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": stream.brokers, "enable.idempotence": True})
    with closing(RegistryClient(stream.registry)) as registry:
        codec = Codec(registry)
        for number in range(keys):
            reading = {"sensor_id": f"s{number}", "timestamp": number, "value": 21.5, "unit": "celsius"}
            producer.produce(stream.name, *codec.write(stream.name, reading, None))
            if number % _AT_ONCE == 0:
                producer.flush()
    producer.flush()


if __name__ == "__main__":
    main()
