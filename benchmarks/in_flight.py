"""What one request in flight costs both producers, without and with network latency.

Needs a running development platform without security, node and npm. It deletes its topics and subjects.
"""

import argparse
import json
import subprocess
import sys
from itertools import product

from rich.console import Console

from benchmarks.figures import Figures
from tests.support import harness
from tests.support.course import Stream, build_node_client
from tests.support.kafka_relay import KafkaRelay

WRITERS = {
    "Python": [sys.executable, "-m", "benchmarks.burst_writer"],
    "Node.js": ["node", "benchmarks/burst_writer.js"],
}
SIDES = {"default": {}, "one in flight": {"max.in.flight.requests.per.connection": 1}}
LATENCIES_MS = (0, 20)
BURSTS = (100, 20_000)
"""How many messages a writer sends before it waits for their acknowledgements."""
SECONDS = 1.5


def main() -> None:
    """Prints acknowledged messages a second. The two sides take turns."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    options = parser.parse_args()
    port = 9092 + options.port_offset
    figures = Figures()
    build_node_client()
    with Stream(f"127.0.0.1:{port}", f"http://127.0.0.1:{8081 + options.port_offset}") as stream:
        for language, latency, burst in product(WRITERS, LATENCIES_MS, BURSTS):
            sides = [*SIDES] * options.rounds
            with KafkaRelay(port, latency / 1000) as relay:
                job = {
                    "turns": [{"bootstrap.servers": relay.brokers, **SIDES[side]} for side in sides],
                    "registry": {"url": stream.registry},
                    "topic": stream.name,
                    "burst": burst,
                    "seconds": SECONDS,
                }
                rates = subprocess.check_output([*WRITERS[language], json.dumps(job)], cwd=harness.ROOT)
            for side, rate in zip(sides, rates.split(), strict=True):
                figures.note(f"{language}, {latency} ms, bursts of {burst:,}: messages/s", float(rate), side)
    Console(width=140).print(figures.table())


if __name__ == "__main__":
    main()
