"""A power failure of the host that runs all brokers loses no acknowledged message.

An abrupt shutdown of the file system simulates it, as in file system test suites: data that was only in
memory is lost. Takes root, Docker's daemon, 12 GB of memory and of disk, and ten minutes.
"""

import os
from typing import TYPE_CHECKING

import pytest

from messaging.components.plan.monitoring_files import KAFKA_TARGETS
from messaging.docker.docker_engine import connected
from messaging.docker.files import put_files, read_file
from tests.support import cluster, disks, harness, machines, site_images
from tests.support.cluster import BROKERS, assert_nothing_lost, bootstrap, wait_until_healthy
from tests.support.traffic import Traffic

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    harness.needs("dockerd", "mkfs.ext4", "losetup", "unshare", "nsenter", "ip", root=True),
    # Docker's client leaks a socket when no engine is listening.
    pytest.mark.filterwarnings("ignore:Exception ignored.*socket:pytest.PytestUnraisableExceptionWarning"),
]
BACK_SECONDS = 240
DISK_BYTES = 12 * 1024**3
SMALL_DISK_BYTES = 64 * 1024**2


def lose_power_and_boot(engine: machines.Machine, disk: disks.Disk) -> None:
    disk.lose_power()
    engine.lose_host()
    disk.regain_power()
    engine.start()


def test_a_file_system_that_loses_power_keeps_what_was_synced_and_nothing_else(tmp_path: Path) -> None:
    with disks.new(tmp_path, SMALL_DISK_BYTES) as disk:
        for name in ("synced", "left to the kernel"):
            with (disk.mount / name).open("wb") as file:
                file.write(b"acknowledged")
                file.flush()
                if name == "synced":
                    os.fsync(file.fileno())
        disk.lose_power()
        disk.regain_power()
        files = [path for path in disk.mount.iterdir() if path.is_file() and path.stat().st_size]
        kept = {path.name: path.read_bytes() for path in files}

    assert kept == {"synced": b"acknowledged"}


@pytest.mark.parametrize("folder", ["/etc", "/volume"])
@pytest.mark.parametrize("state", ["running", "created"])
def test_a_power_failure_keeps_a_file_that_was_just_written_into_a_container(
    tmp_path: Path, state: str, folder: str
) -> None:
    with disks.new(tmp_path, DISK_BYTES) as disk, machines.in_place_of_this(disk.mount / "docker") as engine:
        container = harness.client().containers.create(
            site_images.python_image(), ["sleep", "infinity"], volumes=["data:/volume"]
        )
        if state == "running":
            container.start()
        with connected() as client:
            put_files(client, container.id, folder, {"settings": "new"})

        lose_power_and_boot(engine, disk)

        with connected() as client:
            assert read_file(client, container.id, f"{folder}/settings") == "new"


def test_a_power_failure_loses_no_acknowledged_message(tmp_path: Path) -> None:
    with (
        disks.new(tmp_path, DISK_BYTES) as disk,
        machines.in_place_of_this(disk.mount / "docker") as engine,
        cluster.deployed(tmp_path) as workspace,
        Traffic(workspace, bootstrap(workspace), list(BROKERS)) as traffic,
    ):
        with traffic.stretch(settle=BACK_SECONDS, at_least=20_000) as stretch:
            harness.wait_for(lambda: traffic.acknowledged >= 10_000, "half a minute of traffic", 120)
            lose_power_and_boot(engine, disk)
            wait_until_healthy(workspace, BACK_SECONDS)

        assert_nothing_lost(stretch, outage=True)
        assert traffic.gone() == 0
        assert workspace.name("kafka-1") in workspace.execute("prometheus", "cat", KAFKA_TARGETS)
