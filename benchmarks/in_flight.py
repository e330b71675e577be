"""How fast both producers write bursts, without and with network latency.

Needs a running development platform without security, node and npm. It deletes its topics and subjects.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from itertools import product
from pathlib import Path

from rich.console import Console

from benchmarks.earlier import build_earlier_clients
from benchmarks.figures import Figures
from tests.support import harness
from tests.support.course import Stream, build_node_client
from tests.support.kafka_relay import KafkaRelay

WRITERS = {
    "Python": [sys.executable, "-m", "benchmarks.burst_writer"],
    "Node.js": ["node", "benchmarks/burst_writer.js"],
}
SIDES: dict[str, dict[str, object]] = {"default": {}}
LATENCIES_MS = (0, 20)


def main() -> None:
    """Prints acknowledged messages a second. The sides take turns."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--seconds", type=float, default=1.5, help="how long each time")
    parser.add_argument(
        "--bursts", type=int, nargs="+", default=[100, 20_000], help="messages between waits for answers"
    )
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    parser.add_argument("--against", metavar="COMMIT", help="also its producers, with their defaults")
    options = parser.parse_args()
    port = 9092 + options.port_offset
    figures = Figures()
    build_node_client()
    with (
        tempfile.TemporaryDirectory() as folder,
        Stream(f"127.0.0.1:{port}", f"http://127.0.0.1:{8081 + options.port_offset}") as stream,
    ):
        checkouts = {harness.ROOT: SIDES}
        if options.against:
            build_earlier_clients(options.against, Path(folder, "earlier"))
            checkouts[Path(folder, "earlier")] = {options.against: {}}
        turns = product(WRITERS, LATENCIES_MS, options.bursts, range(options.rounds), checkouts.items())
        for language, latency, burst, _, (checkout, sides) in turns:
            with KafkaRelay(port, latency / 1000) as relay:
                job = {
                    "turns": [{"bootstrap.servers": relay.brokers, **own} for own in sides.values()],
                    "registry": {"url": stream.registry},
                    "topic": stream.name,
                    "burst": burst,
                    "seconds": options.seconds,
                }
                rates = subprocess.check_output([*WRITERS[language], json.dumps(job)], cwd=checkout)
            for side, rate in zip(sides, rates.split(), strict=True):
                figures.note(f"{language}, {latency} ms, bursts of {burst:,}: messages/s", float(rate), side)
    Console(width=180).print(figures.table())


if __name__ == "__main__":
    main()
