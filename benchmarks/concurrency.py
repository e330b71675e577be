"""Both consumers with `concurrency=64` on one partition with 1,000 keys.

Needs a running development platform, node and npm. It creates streams of its own, and removes them.
"""

import argparse
import json
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from rich.console import Console

from benchmarks.figures import Figures
from messaging.client import Producer
from tests.support import harness
from tests.support.course import Stream, build_node_client

_PYTHON = [sys.executable, str(Path(__file__).with_name("keyed_reader.py"))]
READERS = {
    "Python": (_PYTHON, {}),
    "Python, async": (_PYTHON, {"isAsync": True}),
    "Node.js": (["node", str(Path(__file__).with_name("keyed_reader.js"))], {}),
}
KEYS = 1000
SLOW: dict[str, Any] = {"seconds": 0.05, "options": {"concurrency": 64}}
RATE = 167
"""Messages a second while some fail. A key's next message then comes after its bad one is a dead letter."""
WARM_UP_SECONDS = 8
"""Long enough for a new group to get its partitions."""


def main() -> None:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--backlog", type=int, default=10_000, help="how many messages a round measures")
    parser.add_argument("--seconds", type=float, default=15, help="how long the waits are measured")
    parser.add_argument("--port-offset", type=int, default=0, help="that of the platform")
    options = parser.parse_args()
    addresses = f"127.0.0.1:{9092 + options.port_offset}", f"http://127.0.0.1:{8081 + options.port_offset}"
    figures = Figures()
    build_node_client()
    with Stream(*addresses) as stream:
        _write(stream, options.backlog * 2)
        for _ in range(options.rounds):
            for name in READERS:
                _read_backlog(figures, name, stream, options.backlog)
                with Stream(*addresses) as live:
                    wait = _wait_of_good(name, live, options.seconds)
                figures.note(f"{name}, 1 % fail: p99 wait of the others, s", wait)
    Console(width=160).print(figures.table())


def _read_backlog(figures: Figures, name: str, stream: Stream, count: int) -> None:
    slow = _result(_reader(name, stream, skip=count // 10, last=count // 10 + count, **SLOW))
    figures.note(f"{name}, 50 ms, 64 at once: messages/s", count / slow["seconds"])
    figures.note(f"{name}, 50 ms, 64 at once: µs of a processor a message", slow["busy"] / count * 1e6)


def _wait_of_good(name: str, stream: Stream, seconds: float) -> float:
    warm_up = min(WARM_UP_SECONDS, seconds)
    skip, last = (int(RATE * until * 0.99) for until in (warm_up, warm_up + seconds))
    reader = _reader(name, stream, skip=skip, last=last, measuresWaits=True, **SLOW)
    _write(stream, int(RATE * (warm_up + seconds + 1)), RATE)
    return float(statistics.quantiles(_result(reader)["waits"], n=100)[-1])


def _reader(name: str, stream: Stream, **own: Any) -> subprocess.Popen[str]:
    command, of_reader = READERS[name]
    job = {"seconds": 0, "options": {}, "isAsync": False, "measuresWaits": False, **of_reader, **own}
    job |= {
        "topic": stream.name,
        "kafka": {"bootstrap.servers": stream.brokers},
        "registry": {"url": stream.registry},
    }
    return subprocess.Popen([*command, json.dumps(job)], cwd=harness.ROOT, stdout=subprocess.PIPE, text=True)


def _result(reader: subprocess.Popen[str]) -> dict[str, Any]:
    return dict(json.loads(reader.communicate(timeout=300)[0]))


def _write(stream: Stream, count: int, rate: int = 0) -> None:
    """Writes to the first partition: at full speed, or at `rate` with one bad message in a hundred."""
    with Producer({"bootstrap.servers": stream.brokers}, {"url": stream.registry}) as producer:
        began = time.perf_counter()
        for number in range(count):
            if rate:
                time.sleep(max(0.0, began + number / rate - time.perf_counter()))
            unit = "bad" if rate and number % 100 == 0 else "celsius"
            reading = {
                "sensor_id": f"sensor-{number % KEYS}",
                "timestamp": number,
                "value": 21.5,
                "unit": unit,
            }
            producer.send(stream.name, reading, partition=0)


if __name__ == "__main__":
    main()
