"""How fast devices' readings get through the stack's MQTT broker into Kafka, and in how much memory.

python -m benchmarks.bridge [--against COMMIT]. It makes a development platform, and removes it.

* `backlog`: bridges empty a queue of the stack's RabbitMQ and of a Mosquitto, in turns. Each round starts a
  new container like the platform's bridge.
* `fleet`: under `tls+scram`, all devices connect at once with their certificates, and publish. The broker is
  restarted between the rounds.
"""

import argparse
import io
import json
import re
import resource
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import paho.mqtt
from rich.console import Console

from benchmarks.crowd import Crowd
from benchmarks.figures import Figures
from messaging.components.plan import service_settings
from messaging.conventions import ports
from tests.runner import needs
from tests.support import devices, foreign_cluster, harness, manual, mosquitto
from tests.support.harness import Workspace
from tests.support.stack_broker import READ_ACCESS, Arrivals, StackBroker

BRIDGE = "mqtt-bridge-dev"
_ROUTE_MEMBERS = ("stream", "pattern", "queue", "has_key_schema", "limit")
"""The members of a route that the bridge of every release reads."""
_TICKS_A_SECOND = 100
_MOSQUITTO = """listener {port} {host}
max_inflight_bytes 16777216
persistence true
persistence_location {folder}/
autosave_interval 10
"""


class Side(NamedTuple):
    """A bridge and the broker whose queue it empties."""

    port: int
    """The broker's, on the loopback address."""
    mqtt: dict[str, str]
    """The bridge's settings for that broker; none for the stack's."""
    sources: bytes = b""
    """An archive of the bridge's sources; none for the image's."""


class Backlog:
    """Measures bridges in place of a platform's own."""

    def __init__(self, platform: Workspace, messages: int) -> None:
        self._platform = platform
        self._messages = messages

    def measure(self, sides: dict[str, Side], rounds: int) -> Figures:
        """Lets the sides take turns."""
        figures = Figures()
        readings = devices.readings(range(self._messages))
        settings = json.loads(self._platform.execute(BRIDGE, "cat", service_settings.FILE))
        settings["routes"] = [{name: route[name] for name in _ROUTE_MEMBERS} for route in settings["routes"]]
        settings.pop("stateFolder", None)
        self._platform.container(BRIDGE).stop()
        for _ in range(rounds):
            for label, side in sides.items():
                with self._bridge(side.sources, settings | {"mqtt": side.mqtt or settings["mqtt"]}) as bridge:
                    fill_queue = partial(devices.publish, side.port, readings)
                    for name, value in self._round(bridge, fill_queue).items():
                        figures.note(name, value, label)
        self._platform.container(BRIDGE).start()
        return figures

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
        return {
            "into Kafka, messages a second": self._messages / (emptied - filled),
            "bridge's processor seconds": _processor_seconds(bridge) - used_before,
            "bridge's peak memory, MiB": _memory_mib(bridge, "VmHWM"),
            "into the broker, messages a second": self._messages / (filled - began),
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


def _memory_mib(container: Any, measure: str) -> float:
    """Returns VmRSS or VmHWM of the container's main process."""
    status = container.exec_run(["cat", "/proc/1/status"]).output.decode()
    return int(re.findall(rf"{measure}:\s+(\d+)", status)[0]) / 1024


def measure_backlog(platform: Workspace, folder: Path, arguments: argparse.Namespace) -> Figures:
    """Compares the stack's broker with a Mosquitto that saves its queue every ten seconds."""
    host = foreign_cluster.bridge()
    port = platform.port(3300)
    other = Side(port, {"url": f"mqtt://{host}:{port}", "clientId": "measured"})
    sides = {}
    if commit := arguments.against:
        sources = subprocess.check_output(["git", "archive", commit, "messaging"], cwd=harness.ROOT)
        sides[f"Mosquitto, bridge of {commit}"] = other._replace(sources=sources)
    sides |= {"Mosquitto": other, "the stack's RabbitMQ": Side(platform.port(1883), {})}
    with mosquitto.running(folder, other.port, _MOSQUITTO.format(folder=folder, host=host, port=port)):
        return Backlog(platform, arguments.backlog).measure(sides, arguments.rounds)


def measure_fleet(platform: Workspace, arguments: argparse.Namespace) -> Figures:
    """Gives the platform logins, and measures its own broker and bridge under many connected devices."""
    figures = Figures()
    manual.edit(platform.root / "schemas/streams.yaml", {"streams": {"sensor-data": READ_ACCESS}})
    platform.change_settings("security", {"profile": "tls+scram"})
    platform.up("--skip-preview")
    broker = StackBroker(platform, has_logins=True)
    names = [f"d-{number}" for number in range(arguments.devices)]
    figures.time("`messaging device add`, seconds", lambda: broker.add(*names))
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most_files, len(names) + 1024), most_files))
    messages = len(names) * arguments.each
    with closing(Crowd(names, broker.tls)) as crowd:

        def connect() -> None:
            # Docker's proxy for the loopback address does not survive so many connections.
            (network,) = broker.container.attrs["NetworkSettings"]["Networks"].values()
            crowd.connect(network["IPAddress"], ports.MQTT_TLS)

        connect()
        for _ in range(arguments.rounds):
            broker.container.restart(timeout=120)
            figures.time("from the broker's start until all are connected, seconds", connect)
            figures.note("broker's memory then, MiB", _memory_mib(broker.container, "VmRSS"))
            broker.wait_for_bridge()
            with closing(Arrivals(broker, "sensor-data")) as arrivals:
                began = time.monotonic()
                crowd.publish(arguments.each)
                figures.note("acknowledged, messages a second", messages / (time.monotonic() - began))
                harness.wait_for(lambda: arrivals.count() >= messages, "all messages", 600, pause=0.05)
                figures.note("into Kafka, messages a second", messages / (time.monotonic() - began))
            figures.note("broker's peak memory, MiB", _memory_mib(broker.container, "VmHWM"))
            figures.note("broker's crashes", broker.container.attrs["RestartCount"])
    return figures


def main() -> None:
    """Prints a table for each part."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=("backlog", "fleet"), help="run one part")
    parser.add_argument("--against", metavar="COMMIT", help="also measure this commit's bridge on Mosquitto")
    parser.add_argument("--backlog", type=int, default=50_000, help="readings in the queue")
    parser.add_argument("--devices", type=int, default=5000, help="connected devices")
    parser.add_argument("--each", type=int, default=20, help="readings of each connected device in a round")
    parser.add_argument("--rounds", type=int, default=3, help="rounds of each measurement")
    arguments = parser.parse_args()
    if obstacle := needs.provide("mosquitto"):
        parser.error(obstacle)
    console = Console(width=140)
    with tempfile.TemporaryDirectory() as folder, devices.platform(Path(folder)) as platform:
        if arguments.only != "fleet":
            console.print(measure_backlog(platform, Path(folder), arguments).table())
        if arguments.only != "backlog":
            console.print(measure_fleet(platform, arguments).table())


if __name__ == "__main__":
    main()
