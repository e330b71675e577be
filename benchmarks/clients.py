"""The client libraries beside bare loops over the same Kafka clients, in one run.

Prints records a second and what a record takes of a processor, without and with error handling, and what it
takes when ten times as many arrive. Needs the images, Docker, node and npm. It makes a copy of the project
with its own names and ports and removes it.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from rich.console import Console

from benchmarks.figures import Figures
from messaging.client import Producer
from tests.support import harness
from tests.support.course import Stream, build_node_client

READERS = {
    "Python": [sys.executable, "-m", "benchmarks.reader"],
    "Node.js": ["node", "benchmarks/reader.js"],
}
REGISTRY_CLIENT = "@kafkajs/confluent-schema-registry@3.9.0"
"""The Schema Registry client of the bare kafkajs loop."""
RATES = (1_000, 10_000)


def main() -> int:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="how often each figure is measured")
    parser.add_argument("--records", type=int, default=200_000, help="how many records a round reads")
    parser.add_argument("--seconds", type=int, default=10, help="of each rate, and of its warm-up")
    options = parser.parse_args()
    figures = Figures()
    build_node_client()
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["npm", "install", "--silent", "--prefix", folder, REGISTRY_CLIENT], check=True)
        os.environ["NODE_PATH"] = f"{folder}/node_modules"
        with harness.new_workspace(Path(folder), f"b{int(time.time()) % 100000}") as workspace:
            workspace.up()
            addresses = f"localhost:{workspace.port(9092)}", f"http://localhost:{workspace.port(8081)}"
            with Stream(*addresses) as stream:
                _side_by_side(figures, stream, options.rounds, options.records)
            for _ in range(options.rounds):
                for rate in RATES:
                    with Stream(*addresses) as stream:
                        _at_a_rate(figures, stream, rate, options.seconds)
    Console(width=140).print(figures.table())
    return 0


def _side_by_side(figures: Figures, stream: Stream, rounds: int, records: int) -> None:
    skip = records // 10
    write_readings(stream, skip + records)
    for _ in range(rounds):
        for language in READERS:
            for side in ("bare", "messaging"):
                result = _result_of(_reader(language, side, stream, skip, records))
                figures.note(f"{language}: records/s", result["rate"], side)
                figures.note(f"{language}: µs of a processor a record", result["busy"], side)


def _at_a_rate(figures: Figures, stream: Stream, rate: int, seconds: int) -> None:
    """All languages read the same records at the same time."""
    half = rate * seconds
    running = {language: _reader(language, "messaging", stream, half, half) for language in READERS}
    write_readings(stream, 2 * half, rate)
    for language, reader in running.items():
        name = f"{language}, {rate} records/s: µs of a processor a record"
        figures.note(name, _result_of(reader)["busy"], "messaging")


def _reader(language: str, kind: str, stream: Stream, skip: int, records: int) -> subprocess.Popen[str]:
    arguments = [stream.brokers, stream.registry, stream.name]
    return subprocess.Popen(
        [*READERS[language], kind, *arguments, str(skip), str(records)],
        cwd=harness.ROOT,
        stdout=subprocess.PIPE,
        text=True,
    )


def _result_of(reader: subprocess.Popen[str]) -> dict[str, float]:
    output, _ = reader.communicate(timeout=300)
    return dict(json.loads(output))


def write_readings(stream: Stream, records: int, rate: int = 0) -> None:
    """Writes valid readings of a few sensors: `rate` a second, or at full speed if it is 0."""
    reading = {"value": 21.5, "unit": "celsius", "metadata": {"floor": "2"}}
    with Producer({"bootstrap.servers": stream.brokers}, {"url": stream.registry}) as producer:
        began = time.perf_counter()
        for number in range(records):
            if rate:
                time.sleep(max(0.0, began + number / rate - time.perf_counter()))
            key = {"sensor_id": f"sensor-{number % 97}", "timestamp": 1_797_720_000_000 + number}
            producer.send(stream.name, reading | key)


if __name__ == "__main__":
    sys.exit(main())
