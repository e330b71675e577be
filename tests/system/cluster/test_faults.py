"""Rare faults: production's runbooks on a real cluster, and kills at random moments.

Takes Docker, 12 GB of memory and an hour; the full disk takes root.
"""

import os
import random
import threading
import time
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.cluster import observe
from messaging.kafka import cluster as kafka
from messaging.kafka import configs
from tests.support import harness, seeds
from tests.support.cluster import (
    BROKERS,
    INSIDE,
    QUIET,
    SMALL,
    UP_SECONDS,
    assert_never_under_min,
    assert_nothing_lost,
    assert_unnoticed,
    bootstrap,
    broker,
    ids,
    killed,
    set_kafka,
    wait_until_healthy,
)
from tests.support.disks import MEGABYTE, SmallDisk

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.support.harness import Workspace
    from tests.support.traffic import Traffic

IS_LEAN = True
UP = ("pulumi", "up", "--yes", "--skip-preview", "--stack", "prod")
KILLS = 6
ROLL_SECONDS = 60
"""Shorter than a rolling restart on any machine, so that the kill always comes before its end."""
PATIENCE = 120
"""Seconds that the stack waits without progress, in the test of the lagging replica."""
RESERVE = 64 * MEGABYTE
"""With less free space than this, a node on a small disk stops Kafka."""


@pytest.fixture(autouse=True)
def healthy_cluster(production: Workspace) -> None:
    """Waits for a healthy cluster before each test."""
    wait_until_healthy(production, 300)


@pytest.mark.timeout(5400)
def test_a_rolling_restart_that_is_killed_at_a_random_moment_is_finished_by_the_next_up(
    production: Workspace, traffic: Traffic
) -> None:
    seed, *_ = seeds.chosen(random.SystemRandom().randrange(2**32))
    print(f"seed {seed}")  # noqa: T201 - shown if the test fails, to choose the same instants again
    chance = random.Random(seed)  # noqa: S311 - no secret depends on it
    for number in range(KILLS):
        before = ids(production)
        set_kafka(production, "queued.max.requests", 510 + number)
        with traffic.stretch() as stretch:
            run = production.start(*UP)
            at = time.monotonic() + chance.uniform(1, ROLL_SECONDS)
            with killed(run, lambda at=at: time.monotonic() >= at, "its end"):
                production.finish_killed_up(timeout=UP_SECONDS)

        assert_unnoticed(stretch, nodes=3)
        assert not set(ids(production)) & set(before)
        production.pulumi("preview", "--expect-no-changes")


@pytest.mark.parametrize("name", BROKERS * 3)
def test_killing_brokers_repeatedly_loses_nothing(production: Workspace, traffic: Traffic, name: str) -> None:
    with traffic.stretch() as stretch:
        production.container(name).kill("SIGKILL")
        harness.wait_for(lambda: production.container(name).status == "exited", "its end")
        production.container(name).start()

    assert_nothing_lost(stretch)
    assert stretch.most_down == 1, stretch


def test_repair_restores_a_lost_quorum_and_loses_nothing(production: Workspace, traffic: Traffic) -> None:
    def code() -> int:
        return production.command("messaging", "health", "--stack", "prod", check=False).code

    for name in BROKERS[:2]:
        production.container(name).kill("SIGKILL")
    harness.wait_for(lambda: code() == 4, "the alarm")
    with traffic.stretch(settle=180) as stretch:
        production.command("messaging", "repair", "--stack", "prod", timeout=UP_SECONDS)

    assert_nothing_lost(stretch, outage=True)


def test_a_rolling_restart_with_a_stopped_broker_is_refused_until_roll_first_names_it(
    production: Workspace, traffic: Traffic
) -> None:
    before = ids(production)
    last = production.name("kafka-3")
    production.container("kafka-3").stop(timeout=60)
    set_kafka(production, "queued.max.requests", 800)

    for refused in (
        production.pulumi("preview", check=False),
        production.up("--skip-preview", check=False, timeout=UP_SECONDS),
    ):
        assert refused.code != 0
        assert f"pulumi config set messaging:rollFirst {last}" in refused.text
    assert ids(production) == before

    production.configure("rollFirst", last)
    with traffic.stretch() as stretch:
        production.up(timeout=UP_SECONDS)
    production.pulumi("config", "rm", "messaging:rollFirst")

    assert_nothing_lost(stretch)
    assert stretch.most_down == 1, stretch
    assert not set(ids(production)) & set(before)
    production.pulumi("preview", "--expect-no-changes")


class Behind:
    """A topic whose replica on broker 1 is out of sync, and catches up at a rate that the test sets.

    Kafka never throttles an in-sync replica. So broker 1 is stopped while the topic is filled, and has much
    to copy when it returns. The throttle is set on the leader, which is not restarted: a starting broker
    may copy everything before it learns of its own throttle.
    """

    name = "slow"

    def __init__(self, workspace: Workspace) -> None:
        self._addresses = {number: broker(workspace, number) for number in (1, 2, 3)}
        self._admin = AdminClient({"bootstrap.servers": bootstrap(workspace)} | QUIET)
        self._producer = Producer({"bootstrap.servers": bootstrap(workspace), "acks": "1"} | QUIET)
        settings = {"min.insync.replicas": "2", "leader.replication.throttled.replicas": "0:2"}
        topic = NewTopic(self.name, num_partitions=1, replica_assignment=[[2, 3, 1]], config=settings)
        self._admin.create_topics([topic])[self.name].result(30)
        self._brake("1")
        workspace.container("kafka-1").stop(timeout=60)
        self.write(120 * MEGABYTE)
        workspace.container("kafka-1").start()
        harness.wait_for(self._all_but_it_are_in_sync, "only that replica out of sync", 120)

    def write(self, size: int) -> None:
        """Writes `size` bytes of incompressible data."""
        for _ in range(size // 100_000):
            self._producer.produce(self.name, os.urandom(100_000))
            self._producer.poll(0)
        assert self._producer.flush(60) == 0

    def write_until(self, stop: threading.Event) -> None:
        """Writes faster than the replica may copy, so that it never catches up."""
        while not stop.wait(1):
            self.write(200_000)

    def catch_up_in(self, seconds: float) -> None:
        """Sets the throttle so that broker 1 catches up in about `seconds`."""
        left = observe.bytes_behind(self._addresses, [kafka.read_view(self._addresses[2])])
        self._brake(str(int(left / seconds)))

    @property
    def in_sync(self) -> set[int]:
        """Brokers whose replica is in sync."""
        partitions = kafka.read_view(self._addresses[2]).partitions
        return next(set(partition.in_sync) for partition in partitions if partition.topic == self.name)

    def remove(self) -> None:
        """Removes the throttle and the topic."""
        self._brake(None)
        self._admin.delete_topics([self.name])[self.name].result(30)

    def _brake(self, rate: str | None) -> None:
        change = {"leader.replication.throttled.rate": rate}
        kafka.configure(self._addresses[2], configs.BROKER, {"2": change})

    def _all_but_it_are_in_sync(self) -> bool:
        views = [kafka.read_view(address) for address in self._addresses.values()]
        return all(
            [partition.name for partition in view.partitions if partition.missing] == [f"{self.name}-0"]
            for view in views
        )


@pytest.fixture
def behind(production: Workspace) -> Iterator[Behind]:
    """A partition at min.insync.replicas, while all brokers run."""
    topic = Behind(production)
    yield topic
    with suppress(Exception):
        topic.remove()


@pytest.fixture
def short_ready_timeout(production: Workspace) -> Iterator[None]:
    """Sets the stack's timeout to `PATIENCE` for one test. That alone changes no resource."""
    production.change_settings("cluster", {"readyTimeout": f"{PATIENCE}s"})
    yield
    production.change_settings("cluster", {"readyTimeout": SMALL["readyTimeout"]})


@pytest.mark.usefixtures("short_ready_timeout")
def test_a_rolling_restart_stops_at_a_partition_at_min_isr_but_waits_if_it_is_catching_up(
    production: Workspace, traffic: Traffic, behind: Behind
) -> None:
    before = ids(production)
    set_kafka(production, "queued.max.requests", 900)
    stop = threading.Event()
    writing = threading.Thread(target=behind.write_until, args=[stop])

    with traffic.stretch(whole=False) as stretch:
        writing.start()
        try:
            stopped = production.command(*UP, check=False, timeout=UP_SECONDS)
        finally:
            stop.set()
            writing.join()

    first, *others = ids(production)
    assert stopped.code != 0, stopped.text
    assert f"{behind.name}-0" in stopped.text
    assert first != before[0], "what the partition does not need was replaced"
    assert others == before[1:]
    assert_nothing_lost(stretch)
    assert_never_under_min(stretch)
    assert behind.in_sync == {2, 3}, "nobody has helped it meanwhile"

    behind.catch_up_in(2 * PATIENCE)
    with traffic.stretch() as stretch:
        began = time.time()
        production.command(*UP, timeout=UP_SECONDS)

    replaced = min(
        datetime.fromisoformat(production.container(name).attrs["Created"]) for name in BROKERS[1:]
    )
    # The margin is for Pulumi's start and the broker's stop.
    assert replaced.timestamp() - began > PATIENCE + 30, (
        "the replica caught up too soon to outlast the timeout"
    )
    assert_unnoticed(stretch, nodes=2)
    assert ids(production)[0] == first, "what was done is not done again"
    assert not set(ids(production)[1:]) & set(before)


@pytest.fixture
def small_disk(production: Workspace, tmp_path: Path) -> Iterator[SmallDisk]:
    """A small disk for kafka-3, whose replicas are in sync."""
    disk = SmallDisk(production, tmp_path / "disk", megabytes=400)
    try:
        wait_until_healthy(production, 120)
        yield disk
    finally:
        production.container("kafka-3").remove(force=True, v=True)
        disk.unmount()


def fill(workspace: Workspace, disk: SmallDisk, topic: str) -> None:
    """Writes to a topic with three copies until kafka-3 has stopped for lack of room."""
    workspace.container("kafka-disk-guard").stop()  # it would hold the producer back; `repair` starts it
    admin = AdminClient({"bootstrap.servers": bootstrap(workspace)} | QUIET)
    settings = {"min.insync.replicas": "2", "segment.bytes": "16777216"}
    admin.create_topics([NewTopic(topic, 1, 3, config=settings)])[topic].result(30)
    producer = Producer({"bootstrap.servers": bootstrap(workspace), "acks": "all"} | QUIET)
    for _ in range(2 * 400):
        for _ in range(10):
            producer.produce(topic, os.urandom(100_000))
        assert producer.flush(60) == 0
        if disk.free < RESERVE:
            break
    harness.wait_for(
        lambda: b"Kafka waits for room" in workspace.container("kafka-3").logs(), "its stop", 120
    )


@harness.needs("mount", "umount", root=True)
def test_a_full_disk_stops_one_broker_loses_nothing_and_is_repaired_once_there_is_room(
    production: Workspace, traffic: Traffic, small_disk: SmallDisk
) -> None:
    def health() -> harness.Run:
        return production.command("messaging", "health", "--stack", "prod", check=False)

    with traffic.stretch(settle=180) as stretch:
        fill(production, small_disk, "filler")
        harness.wait_for(lambda: health().code == 3, "the alarm")
        sick = health()
        full = small_disk.used
        assert production.container("kafka-3").attrs["RestartCount"] == 0, "it has crashed"

        less = ("--topic", "filler", "--add-config", "retention.bytes=16777216")
        production.execute("kafka-1", "kafka-configs", *INSIDE, "--alter", *less)
        small_disk.grow(megabytes=600)
        production.command("messaging", "repair", "--stack", "prod", timeout=UP_SECONDS)

    assert production.name("kafka-3") in sick.out, sick.text
    assert_nothing_lost(stretch)
    assert_never_under_min(stretch)
    # Kafka checks retention 30 s after a start, then every 5 minutes, and deletes files a minute later.
    harness.wait_for(lambda: small_disk.used < full / 2, "room on the disk", 180)
