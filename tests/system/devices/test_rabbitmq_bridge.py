"""In production with logins, no message is lost that the stack's MQTT broker has acknowledged to a device.

Takes root, for a disk that can lose its power.
"""

import os
from collections import defaultdict
from contextlib import ExitStack, closing, contextmanager

import pytest

from tests.support import cluster, devices, disks, harness, manual
from tests.support.fleet import Connection, Fleet
from tests.support.stack_broker import READ_ACCESS, Arrivals, StackBroker

pytestmark = harness.needs("mkfs.ext4", "losetup", root=True)
STREAM = "sensor-data"
NAMES = [f"d-{number}" for number in range(18)] + ["d", "d.1"]
WINDOW = 1000
"""Messages that can be on their way to the bridge, and so can arrive twice after a kill."""
DISK_BYTES = 8 * 1024**3


def set_pattern(workspace, pattern):
    entry = {"mqtt": {"topic": pattern}} | READ_ACCESS
    manual.edit(workspace.root / "schemas/streams.yaml", {"streams": {STREAM: entry}})
    workspace.up("--skip-preview", timeout=cluster.UP_SECONDS)


@pytest.fixture(scope="module")
def disk(tmp_path_factory):
    with disks.new(tmp_path_factory.mktemp("disk"), DISK_BYTES) as disk:
        yield disk


@pytest.fixture(scope="module")
def broker(tmp_path_factory, disk):  # the disk must outlast the containers
    with cluster.make(tmp_path_factory.mktemp("rabbitmq"), lean=True) as workspace:
        workspace.change_settings("security", {"profile": "tls+scram"})
        workspace.change_settings("mqtt", {"enabled": True})
        set_pattern(workspace, devices.PATTERN)
        broker = StackBroker(workspace, has_logins=True)
        broker.add(*NAMES)
        broker.wait_for_bridge()
        yield broker


@pytest.fixture
def arrivals(broker):
    with closing(Arrivals(broker, STREAM)) as arrivals:
        yield arrivals


@pytest.fixture
def fleet(broker):
    return Fleet(broker, NAMES)


def wait_for_more(measure, more):
    goal = measure() + more
    harness.wait_for(lambda: measure() >= goal, f"{more} more readings", 300, pause=0.05)


def assert_all_arrive(fleet, arrivals):
    """Waits for each acknowledged reading, checks each device's order, and returns the number of repeats."""

    def read():
        return [(value["sensor_id"], value["timestamp"]) for value in arrivals.values(STREAM)]

    def has_all():
        missing = len(set(fleet.acknowledged) - set(read()))
        assert not missing, f"{missing} of {len(fleet.acknowledged)} acknowledged readings are missing"
        return len(read()) == arrivals.count()

    harness.wait_for(has_all, "the arrival of all acknowledged readings", 180, pause=1)
    readings = read()
    numbers = defaultdict(list)
    for name, number in dict.fromkeys(readings):
        numbers[name].append(number)
    assert numbers == {name: sorted(numbers[name]) for name in NAMES}
    return len(readings) - len(set(readings))


@contextmanager
def kafka_down(broker):
    containers = [broker.workspace.container(name) for name in cluster.BROKERS]
    with ExitStack() as stack:
        for container in containers:
            container.kill()
            stack.callback(container.start)
        yield


def kill_and_start(*containers):
    for container in containers:
        container.kill()
    for container in containers:
        container.start()


def move_to_empty_volume(broker, disk):
    """Replaces the broker's volume by an empty one on the disk, and repairs the stack."""
    (mount,) = (mount for mount in broker.container.attrs["Mounts"] if mount["Name"].endswith("-data"))
    owner = os.stat(mount["Source"])  # noqa: PTH116
    folder = disk.mount / "data"
    folder.mkdir()
    os.chown(folder, owner.st_uid, owner.st_gid)
    os.sync()
    volume = harness.client().volumes.get(mount["Name"])
    broker.container.remove(force=True, v=True)
    volume.remove()
    bound = {"type": "none", "o": "bind", "device": str(folder)}
    harness.client().volumes.create(volume.name, driver_opts=bound, labels=volume.attrs["Labels"])
    broker.messaging("repair", timeout=cluster.UP_SECONDS)


def fail_power_under_traffic(broker, disk, fleet):
    """Cuts the power while acknowledged readings are nowhere but in the broker."""
    broker.bridge.stop()
    with fleet.publishing():
        wait_for_more(lambda: len(fleet.acknowledged), 3000)
        disk.lose_power()
        broker.container.kill()
        disk.regain_power()
        broker.container.start()
        broker.bridge.start()
        wait_for_more(lambda: len(fleet.acknowledged), 500)


def test_kills_of_broker_and_bridge_lose_nothing(broker, fleet, arrivals, record_testsuite_property):
    losses = broker.bridge_status()["losses"]
    with fleet.publishing():
        for victims in ([broker.container], [broker.bridge], [broker.bridge, broker.container]):
            wait_for_more(arrivals.count, 1500)
            kill_and_start(*victims)
            wait_for_more(lambda: len(fleet.acknowledged), 500)

    repeats = assert_all_arrive(fleet, arrivals)
    assert repeats <= 3 * WINDOW
    assert broker.bridge_status()["losses"] == losses
    record_testsuite_property("kills: acknowledged, repeats", (len(fleet.acknowledged), repeats))


def test_a_backlog_outlasts_kills_while_kafka_is_down(broker, fleet, arrivals, record_testsuite_property):
    losses = broker.bridge_status()["losses"]
    with kafka_down(broker):
        fleet.publish(1000)
        with fleet.publishing():
            wait_for_more(lambda: len(fleet.acknowledged), 500)
            kill_and_start(broker.bridge, broker.container)
            wait_for_more(lambda: len(fleet.acknowledged), 500)
    harness.wait_for(arrivals.count, "Kafka's return", 600, pause=1)

    repeats = assert_all_arrive(fleet, arrivals)
    assert broker.bridge_status()["losses"] == losses
    record_testsuite_property("backlog: acknowledged, repeats", (len(fleet.acknowledged), repeats))


def test_a_pattern_that_is_widened_and_moved_neither_doubles_nor_drops(broker, fleet, arrivals):
    cluster.wait_until_healthy(broker.workspace, 300)
    started = broker.container.attrs["State"]["StartedAt"]
    with fleet.publishing():
        wait_for_more(arrivals.count, 200)
        set_pattern(broker.workspace, "devices/{sensor_id}/+")
        wait_for_more(arrivals.count, 200)
    broker.bridge.stop()
    fleet.publish(100, "devices/{name}/other")
    try:
        set_pattern(broker.workspace, "plant/{sensor_id}/readings")
        fleet.publish(10, "plant/{name}/readings")
        with pytest.raises(ConnectionError):
            fleet.publish(1)

        assert assert_all_arrive(fleet, arrivals) == 0
        assert broker.container.attrs["State"]["StartedAt"] == started
    finally:
        set_pattern(broker.workspace, devices.PATTERN)


def test_a_new_volume_gets_the_devices_back_and_a_power_failure_then_loses_nothing(
    broker, disk, fleet, arrivals, record_testsuite_property
):
    move_to_empty_volume(broker, disk)
    fleet.publish(1)
    assert_all_arrive(fleet, arrivals)
    broker.add("stolen")
    stolen = broker.tls("stolen")
    broker.messaging("device", "revoke", "stolen", "--yes")

    fail_power_under_traffic(broker, disk, fleet)

    repeats = assert_all_arrive(fleet, arrivals)
    with pytest.raises(OSError, match=r"closed|SSL|reset"):
        Connection(broker, "stolen", tls=stolen)
    record_testsuite_property("power failure: acknowledged, repeats", (len(fleet.acknowledged), repeats))
