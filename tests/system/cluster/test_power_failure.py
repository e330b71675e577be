"""A power failure of the host that runs all brokers loses no acknowledged message.

An abrupt shutdown of the file system simulates it, as in file system test suites: data that was only in
memory is lost. Takes root, Docker's daemon, 12 GB of memory and of disk, and ten minutes.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from tests.support import cluster, disks, harness, machines
from tests.support.cluster import BROKERS, assert_nothing_lost, bootstrap, wait_until_healthy
from tests.support.traffic import Traffic

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    harness.needs("dockerd", "mkfs.ext4", "losetup", "unshare", "nsenter", "ip", root=True),
    # Docker's client leaks a socket when no engine is listening.
    pytest.mark.filterwarnings("ignore:Exception ignored in.*socket:pytest.PytestUnraisableExceptionWarning"),
]
BACK_SECONDS = 240
DISK_BYTES = 12 * 1024**3
SMALL_DISK_BYTES = 64 * 1024**2


def test_a_file_system_that_loses_power_keeps_what_was_synced_and_nothing_else(tmp_path: Path) -> None:
    with disks.new(tmp_path, SMALL_DISK_BYTES) as disk:
        for name in ("synced", "left to the kernel"):
            with (disk.mount / name).open("wb") as file:
                file.write(b"acknowledged")
                file.flush()
                if name == "synced":
                    os.fsync(file.fileno())
        disk.lose_power()
        disk.detach()
        disk.attach()
        files = [path for path in disk.mount.iterdir() if path.is_file() and path.stat().st_size]
        kept = {path.name: path.read_bytes() for path in files}

    assert kept == {"synced": b"acknowledged"}


def test_a_power_failure_loses_no_acknowledged_message(tmp_path: Path) -> None:
    with (
        disks.new(tmp_path, DISK_BYTES) as disk,
        machines.in_place_of_this(disk.mount / "docker") as engine,
        cluster.deployed(tmp_path) as workspace,
        Traffic(workspace, bootstrap(workspace), list(BROKERS)) as traffic,
    ):
        with traffic.stretch(settle=BACK_SECONDS, at_least=20_000) as stretch:
            harness.wait_for(lambda: traffic.acknowledged >= 10_000, "half a minute of traffic", 120)
            disk.lose_power()
            engine.lose_host()
            disk.detach()
            disk.attach()
            engine.start()
            wait_until_healthy(workspace, BACK_SECONDS)

        assert_nothing_lost(stretch, outage=True)
        assert traffic.gone() == 0
