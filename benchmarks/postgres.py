"""Rows into PostgreSQL by both clients: one INSERT a message, batches, and a bare loop with the same batches.

The three take turns, each with one connection and an empty table of examples/postgres. Needs node, npm, and
PostgreSQL's programs or micromamba. Without --on, it makes a platform with its own ports, and removes it.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import psycopg
from rich.console import Console

from benchmarks.figures import Figures
from messaging.client import Producer
from tests.runner import needs
from tests.support import backends, examples, harness
from tests.support.course import Stream, build_node_client

WRITERS = {
    "Python": [sys.executable, "-m", "benchmarks.postgres_writer"],
    "Node.js": ["node", "benchmarks/postgres_writer.js"],
}
SHARES = {"single": 0.01, "batches": 1, "bare": 1}
"""How much of the stream each side writes, to keep a run short."""


def main() -> int:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--rows", type=int, default=100_000, help="how many rows a round writes in batches")
    parser.add_argument("--on", nargs=2, metavar=("BROKERS", "REGISTRY"), help="a platform that is running")
    options = parser.parse_args()
    if missing := needs.provide("postgres"):
        parser.error(missing)
    os.environ["PATH"] = needs.search_path(["postgres"])
    build_node_client()
    figures = Figures()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stream = stack.enter_context(Stream(*(options.on or _platform(stack, folder))))
        server = stack.enter_context(backends.postgres_server(fsync=True))
        example = examples.copy("postgres", folder)
        # More than is measured: the last batches of a stream wait for messages that never come.
        _write_readings(stream, options.rows * 5 // 4)
        for _ in range(options.rounds):
            for language, command in WRITERS.items():
                results = {
                    side: _measure([*command, side], int(options.rows * share), stream, server, example)
                    for side, share in SHARES.items()
                }
                _note(figures, language, results)
    Console(width=180).print(figures.table())
    return 0


def _platform(stack: ExitStack, folder: Path) -> tuple[str, str]:
    workspace = harness.new_workspace(folder, f"b{int(time.time()) % 100000}")
    stack.callback(workspace.remove)
    workspace.up()
    return f"localhost:{workspace.port(9092)}", f"http://localhost:{workspace.port(8081)}"


def _measure(
    command: list[str], rows: int, stream: Stream, server: backends.Postgres, example: Path
) -> dict[str, float]:
    variables = examples.environment(stream) | server.variables | {"NODE_PATH": f"{example}/node_modules"}
    skip = rows // 10
    with psycopg.connect(server.url, autocommit=True) as database:
        database.execute((example / "table.sql").read_text())
        database.execute("CHECKPOINT")
        printed = subprocess.check_output(
            [*command, stream.name, str(skip), str(rows)], cwd=harness.ROOT, env=variables, timeout=120
        )
        [(written,)] = database.execute("SELECT count(*) FROM readings")
        database.execute("DROP TABLE readings")
    if written < skip + rows:
        sys.exit(f"{' '.join(command)} counted {skip + rows} rows, but the table has only {written}")
    return dict(json.loads(printed))


def _note(figures: Figures, language: str, results: dict[str, dict[str, float]]) -> None:
    for side, result in results.items():
        figures.note(f"{language}: rows/s", result["rate"], side)
        figures.note(f"{language}: µs of the client's processor a row", result["busy"], side)
    share = results["batches"]["rate"] / results["bare"]["rate"]
    figures.note(f"{language}: rows/s as a share of the bare loop's", share, "batches")


def _write_readings(stream: Stream, records: int) -> None:
    reading = {"value": 21.5, "unit": "celsius", "metadata": {"floor": "2"}}
    with Producer({"bootstrap.servers": stream.brokers}, {"url": stream.registry}) as producer:
        for number in range(records):
            key = {"sensor_id": f"sensor-{number % 97}", "timestamp": 1_797_720_000_000 + number}
            producer.send(stream.name, reading | key)


if __name__ == "__main__":
    sys.exit(main())
