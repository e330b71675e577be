"""How fast the bridge empties a queue of Mosquitto and of RabbitMQ into Kafka, and in how much memory.

python -m benchmarks.bridge [--against COMMIT]. It makes a development platform and the RabbitMQ of
examples/devices, and removes them. Each round starts a new container like the platform's bridge, and a
commit's bridge takes turns with it in the same image.
"""

import argparse
import io
import json
import re
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import paho.mqtt
from rich.console import Console

from benchmarks.figures import Figures
from messaging.components.plan import service_settings
from tests.runner import needs
from tests.support import devices, harness, rabbitmq
from tests.support.fleet import Fleet
from tests.support.harness import Workspace

BRIDGE = "mqtt-bridge-dev"
DEVICES = 500
_ROUTE_MEMBERS = ("stream", "pattern", "queue", "has_key_schema", "limit")
"""The members of a route that the bridge of every release reads."""
_TICKS_A_SECOND = 100


class Benchmark:
    """Measures bridges in place of a platform's own."""

    def __init__(self, platform: Workspace, sides: dict[str, bytes], messages: int, rounds: int) -> None:
        """`sides` has an archive of sources for each column; an empty one means the image's."""
        self.figures = Figures()
        self._platform = platform
        self._sides = sides
        self._messages = messages
        self._rounds = rounds

    def measure(self, broker: str, fill_queue: Callable[[], None]) -> None:
        """Runs all rounds on the broker that the platform uses now."""
        settings = json.loads(self._platform.execute(BRIDGE, "cat", service_settings.FILE))
        settings["routes"] = [{name: route[name] for name in _ROUTE_MEMBERS} for route in settings["routes"]]
        settings.pop("stateFolder", None)
        self._platform.container(BRIDGE).stop()
        for _ in range(self._rounds):
            for side, sources in self._sides.items():
                with self._bridge(sources, settings) as bridge:
                    for name, value in self._round(bridge, fill_queue).items():
                        self.figures.note(f"{broker}: {name}", value, side)

    def _round(self, bridge: Any, fill_queue: Callable[[], None]) -> dict[str, float]:
        with closing(devices.Reader(self._platform)) as reader:
            used_before = _processor_seconds(bridge)
            bridge.pause()
            began = time.monotonic()
            fill_queue()
            filled = time.monotonic()
            bridge.unpause()
            harness.wait_for(lambda: reader.written() >= self._messages, "all messages", 300, pause=0.05)
            emptied = time.monotonic()
        peak = re.findall(r"VmHWM:\s+(\d+)", bridge.exec_run(["cat", "/proc/1/status"]).output.decode())
        return {
            "into Kafka, messages a second": self._messages / (emptied - filled),
            "bridge's processor seconds": _processor_seconds(bridge) - used_before,
            "bridge's peak memory, MiB": int(peak[0]) / 1024,
            "from devices, messages a second": self._messages / (filled - began),
        }

    @contextmanager
    def _bridge(self, sources: bytes, settings: dict[str, Any]) -> Iterator[Any]:
        model = self._platform.container(BRIDGE).attrs
        bridge = harness.client().containers.create(
            model["Image"],
            model["Config"]["Cmd"],
            name=self._platform.name("measured-bridge"),
            environment=dict.fromkeys(service_settings.ENVIRONMENT, "/measured/settings.json"),
            working_dir="/measured",  # `python -m` looks here first
            network=next(iter(model["NetworkSettings"]["Networks"])),
            mem_limit=model["HostConfig"]["Memory"],
        )
        try:
            bridge.put_archive("/", _files(settings))
            if sources:
                bridge.put_archive("/measured", sources)
            bridge.start()
            harness.wait_for(lambda: b"connected to" in bridge.logs(), "the bridge's connection")
            yield bridge
            bridge.stop()
        finally:
            bridge.remove(force=True, v=True)


def _files(settings: dict[str, Any]) -> bytes:
    """Returns an archive with the settings, and with the MQTT client that earlier bridges import."""
    text = json.dumps(settings).encode()
    entry = tarfile.TarInfo("measured/settings.json")
    entry.size = len(text)
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        archive.add(Path(paho.mqtt.__file__).parents[1], "measured/paho")
        archive.addfile(entry, io.BytesIO(text))
    return content.getvalue()


def _processor_seconds(container: Any) -> float:
    user, system = container.exec_run(["cat", "/proc/1/stat"]).output.split()[13:15]
    return (int(user) + int(system)) / _TICKS_A_SECOND


def main() -> None:
    """Prints a table with a column for each bridge."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", metavar="COMMIT", help="also measure the bridge of this commit")
    parser.add_argument("--each", type=int, default=40, help=f"readings of each of the {DEVICES} devices")
    parser.add_argument("--rounds", type=int, default=3, help="rounds for each bridge and broker")
    arguments = parser.parse_args()
    if obstacle := needs.provide("rabbitmq"):
        parser.error(obstacle)
    sides = {}
    if commit := arguments.against:
        sides[commit] = subprocess.check_output(["git", "archive", commit, "messaging"], cwd=harness.ROOT)
    sides["this checkout"] = b""
    readings = devices.readings(range(arguments.each * DEVICES), DEVICES)
    with tempfile.TemporaryDirectory() as folder, devices.platform(Path(folder)) as platform:
        benchmark = Benchmark(platform, sides, len(readings), arguments.rounds)
        benchmark.measure("Mosquitto", lambda: devices.publish(platform.port(1883), readings))
        with rabbitmq.running(Path(folder)) as broker:
            names = [f"d-{number}" for number in range(DEVICES)]
            broker.add(names)
            broker.connect(platform)
            benchmark.measure("RabbitMQ", lambda: Fleet(broker, names).publish(arguments.each))
    Console(width=140).print(benchmark.figures.table())


if __name__ == "__main__":
    main()
