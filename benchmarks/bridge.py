"""How fast the bridge empties Mosquitto's queue into Kafka, and in how much memory.

python -m benchmarks.bridge. It makes a development platform of its own, and removes it.
"""

import re
import tempfile
import time
from contextlib import closing
from pathlib import Path

from rich.console import Console

from benchmarks.figures import Figures
from tests.support import devices, harness

MESSAGES = 50_000


def main() -> None:
    """Prints messages a second, and the most memory that the process has had."""
    figures = Figures()
    with tempfile.TemporaryDirectory() as folder, devices.platform(Path(folder)) as platform:
        bridge = platform.container("mqtt-bridge-dev")
        for _ in range(3):
            with closing(devices.Reader(platform)) as reader:
                bridge.pause()
                devices.publish(platform.port(1883), devices.readings(range(MESSAGES)))
                began = time.monotonic()
                bridge.unpause()
                harness.wait_for(lambda reader=reader: reader.written() >= MESSAGES, "all messages", 120)
                figures.note("messages a second", MESSAGES / (time.monotonic() - began))
            peak = re.findall(r"VmHWM:\s+(\d+)", platform.execute("mqtt-bridge-dev", "cat", "/proc/1/status"))
            figures.note("memory: MiB", int(peak[0]) / 1024)
    Console(width=140).print(figures.table())


if __name__ == "__main__":
    main()
