"""Every interface that handles messages beside its peer, in turns, on a running development platform.

Prints the processor time for a message, and how many times as fast as the peer we are. Needs node and npm.
It deletes its topics and subjects.
"""

import argparse
import re
import statistics

from rich.console import Console
from rich.table import Table

from benchmarks.peer_rows import ROWS
from benchmarks.peer_rows.bench import Bench, Sides


def main() -> None:
    """Measures the chosen rows and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each side of a row is measured")
    parser.add_argument("--scale", type=float, default=1, help="multiplies each row's number of messages")
    parser.add_argument("--only", type=re.compile, default="", help="a pattern that a row's name contains")
    parser.add_argument("--port-offset", type=int, default=0, help="the platform's portOffset")
    options = parser.parse_args()
    bench = Bench(options.port_offset, options.scale)
    table = Table(
        "row", "ours, µs", "the peer, µs", "times as fast", "the peer", caption="medians of the rounds"
    )
    try:
        for name, prepare in ROWS.items():
            if options.only.search(name):
                with prepare(bench) as sides:
                    table.add_row(name, *_measure(sides, options.rounds), sides.peer)
    finally:  # a row that fails does not take the others' figures with it
        Console(width=180).print(table)


def _measure(sides: Sides, rounds: int) -> tuple[str, str, str]:
    """Our time, the peer's, and their ratio. Each round has its own ratio, as the machine's speed varies."""
    turns = [(sides.ours(), sides.theirs()) for _ in range(rounds)]
    ours, theirs = map(statistics.median, zip(*turns, strict=True))
    ratios = [peer / own for own, peer in turns]
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if rounds > 1 else ""
    return f"{ours:,.1f}", f"{theirs:,.1f}", f"{statistics.median(ratios):.2f}{spread}"


if __name__ == "__main__":
    main()
