"""The MQTT bridge beside the plainest script. Each is a whole process, and empties a queue of a Mosquitto."""

import json
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path

import requests

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.processes import ENVIRONMENT, expect, microseconds, script, stored
from benchmarks.peer_rows.samples import SMALL
from tests.runner import needs
from tests.support import devices, harness, mosquitto

_READINGS = 20_000

type _Running = AbstractContextManager[subprocess.Popen[str]]


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


@contextmanager
def _started(words: list[str], ready: str, **variables: str) -> Iterator[subprocess.Popen[str]]:
    """Yields a process once it has printed this text."""
    with subprocess.Popen(words, env=ENVIRONMENT | variables, stdout=subprocess.PIPE, text=True) as process:
        try:
            if not any(ready in line for line in process.stdout or ()):
                raise RuntimeError(f"{words} has ended before it was ready")
            yield process
        finally:
            process.kill()


@contextmanager
def _ours(bench: Bench, topic: str, port: int, folder: Path) -> Iterator[subprocess.Popen[str]]:
    pages = _free_port()
    settings = {
        "kafka": {"bootstrap.servers": bench.brokers, "schema.registry.url": bench.registry},
        "mqtt": {"url": f"mqtt://127.0.0.1:{port}", "clientId": topic},
        "routes": [{"stream": topic, "queue": f"{topic}.dlq", "pattern": "sensors/+", "limit": 10**6}],
        "stateFolder": str(folder),
        "host": "127.0.0.1",
        "port": pages,
    }
    file = folder / "settings.json"
    file.write_text(json.dumps(settings), encoding="utf-8")
    words = [sys.executable, "-u", "-m", "messaging.services.bridge"]
    with _started(words, "connected to", MESSAGING_SETTINGS_FILE=str(file)) as bridge:
        status = f"http://127.0.0.1:{pages}/status"
        harness.wait_for(lambda: requests.get(status, timeout=30).json()["connected"], "its subscription")
        yield bridge


def _theirs(bench: Bench, topic: str, port: int, _folder: Path) -> _Running:
    return _started(script("bridge", bench.brokers, bench.registry, topic, port), "subscribed")


def _forwarding(bench: Bench, start: Callable[[Bench, str, int, Path], _Running]) -> float:
    readings = [(f"sensors/{key}", json.dumps(value)) for key, value in SMALL.keyed(bench.scaled(_READINGS))]
    port = _free_port()
    with (
        tempfile.TemporaryDirectory() as folder,
        mosquitto.running(Path(folder), port, "max_inflight_messages 1000"),
        bench.stream(SMALL, partitions=1) as topic,
    ):

        def forward() -> None:
            with start(bench, topic, port, Path(folder)) as bridge:
                bridge.send_signal(signal.SIGSTOP)
                devices.publish(port, readings)
                bridge.send_signal(signal.SIGCONT)
                harness.wait_for(lambda: stored(bench, topic) >= len(readings), "all readings", 300)

        cost = microseconds(forward, len(readings))
        expect(stored(bench, topic), len(readings))
        return cost


@contextmanager
def _bridge(bench: Bench) -> Iterator[Sides]:
    if obstacle := needs.provide("mosquitto"):
        raise RuntimeError(f"the bridge's row needs Mosquitto: {obstacle}")
    peer = "a script with paho-mqtt, confluent-kafka and AvroSerializer"
    yield Sides(partial(_forwarding, bench, _ours), partial(_forwarding, bench, _theirs), peer)


ROWS: dict[str, Row] = {f"MQTT bridge: {SMALL}": _bridge}
