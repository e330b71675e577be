"""Every interface that handles messages beside its peer, in turns, on a running development platform.

Prints the processor time for a message, and how many times as fast as the peer we are. Needs node, npm and
Mosquitto. It deletes its topics and subjects.
"""

import argparse
import re
import statistics
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from rich.console import Console
from rich.table import Table

from benchmarks.latency import production_with_slow_syncs
from benchmarks.peer_rows import ROWS
from benchmarks.peer_rows.bench import Bench, Sides
from tests.support import cluster as production
from tests.support.faults import slow_sync


def main() -> None:
    """Measures the chosen rows and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each side of a row is measured")
    parser.add_argument("--scale", type=float, default=1, help="multiplies each row's number of messages")
    parser.add_argument("--only", type=re.compile, default="", help="a pattern that a row's name contains")
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    parser.add_argument(
        "--production-sync",
        type=int,
        metavar="MS",
        help="on a production of its own, whose syncs take longer",
    )
    options = parser.parse_args()
    table = Table(
        "row", "ours, µs", "the peer, µs", "times as fast", "the peer", caption="medians of the rounds"
    )
    try:
        with _platform(options.port_offset, options.production_sync) as port_offset:
            bench = Bench(port_offset, options.scale)
            for name, prepare in ROWS.items():
                if options.only.search(name):
                    with prepare(bench) as sides:
                        table.add_row(name, *_measure(sides, options.rounds), sides.peer)
    finally:  # a row that fails does not take the others' figures with it
        Console(width=180).print(table)


@contextmanager
def _platform(port_offset: int, sync_ms: int | None) -> Iterator[int]:
    """The port offset of the running platform, or of a new production."""
    if sync_ms is None:
        yield port_offset
        return
    with tempfile.TemporaryDirectory() as folder, production_with_slow_syncs(Path(folder)) as workspace:
        for broker in production.BROKERS:
            slow_sync.delay(workspace.container(broker), sync_ms)
        yield workspace.offset


def _measure(sides: Sides, rounds: int) -> tuple[str, str, str]:
    """Our time, the peer's, and their ratio. Each round has its own ratio, as the machine's speed varies."""
    turns = [(sides.ours(), sides.theirs()) for _ in range(rounds)]
    ours, theirs = map(statistics.median, zip(*turns, strict=True))
    ratios = [peer / own for own, peer in turns]
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if rounds > 1 else ""
    return f"{ours:,.1f}", f"{theirs:,.1f}", f"{statistics.median(ratios):.2f}{spread}"


if __name__ == "__main__":
    main()
