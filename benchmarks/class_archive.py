"""What the class archive of the built Kafka image saves when a broker of an idle production starts.

The other side has only Java's own archive. Needs built images and Docker; it makes a copy of the project with
its own names and ports, and removes it again.
"""

import argparse
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any

from rich.console import Console

from benchmarks.figures import Figures
from benchmarks.roll_comparison import is_in_sync
from messaging.components.plan.blueprint import GRACE_SECONDS
from tests.support import cluster as production
from tests.support import harness

_TICKS_A_SECOND = 100


def main() -> None:
    """Prints a table with a column for each side."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="starts of each side")
    rounds = parser.parse_args().rounds
    figures = Figures()
    with tempfile.TemporaryDirectory() as folder, production.deployed(Path(folder)) as workspace:
        broker = workspace.container(production.BROKERS[0])
        sides = {"with the archive": broker, "without it": _without_archive(broker)}
        broker.stop(timeout=GRACE_SECONDS)
        for side, container in [*sides.items()] * rounds:
            began = time.monotonic()
            container.start()
            harness.wait_for(partial(is_in_sync, workspace, 1), "the broker's return", 300)
            figures.note("seconds until it is in sync", time.monotonic() - began, side)
            ticks = _output(container, "grep -h '(java)' /proc/[0-9]*/stat").split()[13:15]
            figures.note("its processor seconds", sum(map(int, ticks)) / _TICKS_A_SECOND, side)
            container.stop(timeout=GRACE_SECONDS)
    Console(width=140).print(figures.table())


def _without_archive(broker: Any) -> Any:
    """Creates a container that can take the broker's place. Of two archives, Java uses the later one."""
    own = _output(broker, "ls /usr/lib/jvm/*/lib/server/classes.jsa").split()[0]
    config = broker.attrs["Config"]
    networks = broker.attrs["NetworkSettings"]["Networks"]
    aliases = {name: {"Aliases": [broker.name, *network["Aliases"]]} for name, network in networks.items()}
    twin = config | {
        "Env": [*config["Env"], f"KAFKA_GC_LOG_OPTS=-XX:SharedArchiveFile={own}"],
        "HostConfig": broker.attrs["HostConfig"],
        "NetworkingConfig": {"EndpointsConfig": aliases},
    }
    created = broker.client.api.create_container_from_config(twin, f"{broker.name}-twin")
    return broker.client.containers.get(created["Id"])


def _output(container: Any, line: str) -> str:
    return str(container.exec_run(["bash", "-c", f"{line} 2>/dev/null"]).output.decode())


if __name__ == "__main__":
    main()
