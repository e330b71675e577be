"""A secured platform under load loses every volume; a new one is restored from the continuous backup.

The new platform has only the project and the store. It runs the commands of the runbook "Recovery by hand".
Before the loss, the old one's brokers restart, its backup service is killed, and its store is away.

Takes Docker on Linux, `weed`, 8 GB of memory and 10 to 30 minutes for each stack. `-s` shows the figures.
"""

import json
import random
import re
import shutil
import threading
import time
from collections import defaultdict
from contextlib import closing, contextmanager
from typing import NamedTuple

import pytest
from confluent_kafka import Consumer, Producer

from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline
from messaging.backup.log.reader import watermarks
from messaging.registry import wire
from messaging.security import credentials
from messaging.stack import Stack
from tests.support import backends, harness, letters
from tests.support.cluster import QUIET
from tests.support.recovery_site import BackedUpSite, bucket, store_at
from tests.support.restore_site import CHECK_OF_NEW_BACKUP, printed

pytestmark = [
    backends.NEEDS_S3,
    pytest.mark.timeout(3600),
    pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated"),  # kafka-python's
]
STREAM = "sensor-data"
RAW = "readings"
GROUP = "billing"
QUEUE = f"{STREAM}.dlq.processing_error"
RATE = 400
"""Messages a second."""
AWAY = 60
"""Seconds for which the store is unreachable."""
TRIMMED = 50
"""Messages that are deleted from the start of each partition of RAW."""


class Message(NamedTuple):
    """All that a restore must keep of a record."""

    timestamp: int
    key: bytes
    value: bytes
    headers: tuple


class Site(BackedUpSite):
    """Has a canary, and connections through which the test reads its Kafka and its store."""

    def __init__(self, folder, stack, s3):
        folder.mkdir()
        super().__init__(folder, stack, s3)
        self.change("canary", enabled=True)
        self.own_store = store_at(self.first, s3 | {"url": s3["direct"]})

    def up(self):
        done = self.workspace.up("--skip-preview", timeout=1200)
        self.connect()
        return done.text

    def connect(self):
        credentials._readings.clear()  # the new platform's broker has the old name
        with pytest.MonkeyPatch.context() as patch:
            for name, value in self.workspace.variables().items():
                patch.setenv(name, value)
            self.platform, self.kafka = Stack(self.workspace.root, self.workspace.stack).platform.connect()
            with self.platform.registry_client() as registry:
                self.schema = wire.WireCodec(registry).newest(f"{STREAM}-value")

    def follow_runbook(self, old):
        """Runs its commands in a checkout that has the old stack's file, and no state."""
        root = self.workspace.root
        stack = self.workspace.stack
        shutil.rmtree(root / ".pulumi")
        shutil.copy(old.workspace.root / f"Pulumi.{stack}.yaml", root)
        self.workspace.instance, self.workspace.offset = old.workspace.instance, old.workspace.offset
        for line in printed("restore.md", "Recovery by hand"):
            if line == CHECK_OF_NEW_BACKUP:
                self.wait_for_own_point()
            own = line.replace("s3://acme-kafka/prod-2", self.first).replace(
                "s3://acme-kafka/prod", old.first
            )
            own = own.replace(" prod", f" {stack}").replace("pulumi up", "pulumi up --yes")
            own = own.replace("--by-hand", "--by-hand --yes")
            with timed(line):
                done = self.workspace.shell(own, timeout=1200)
            report(done.text if "restore" in line else "")
            if "--execute" in line:
                assert self.own_store.newest() is None, "the new backup started too early"
        self.connect()

    def write_keys(self):
        """Writes readings with Avro keys; returns bytes and partition of each such key in the topic."""
        reading = {"timestamp": 1, "value": 1.5, "unit": "K"}
        for number in range(8):
            value = json.dumps(reading | {"sensor_id": f"keyed-{number}"})
            self.run("topic", "produce", STREAM, "--key", f"keyed-{number}", "-v", value)
        partitions = self.messages(STREAM).items()
        return {
            (message.key, partition)
            for partition, by_offset in partitions
            for message in by_offset.values()
            if b"keyed" in message.key
        }

    def command(self, *words, **options):
        """Runs a command on the stack. `tests.support.letters` calls this, too."""
        return self.workspace.command(*words, "--stack", self.workspace.stack, **options)

    def service(self):
        filters = {"name": f"^/{self.workspace.instance}-kafka-backup"}
        (container,) = harness.client().containers.list(all=True, filters=filters)
        return container

    def wait_for_own_point(self):
        """Waits for a restore point that contains every message acknowledged so far."""
        now = time.time() * 1000
        harness.wait_for(lambda: self.own_store.newest().time > now, "a new point", 180, pause=1)

    def messages(self, *topics):
        """The messages of each partition, by offset."""
        known = self.kafka.metadata(Deadline(20), fresh=True).topics
        marks = watermarks(
            self.kafka, [partition for topic in topics for partition in known[topic].online_partitions]
        )
        begin, end = (
            {partition: getattr(mark, side) for partition, mark in marks.items()} for side in ("low", "high")
        )
        by_partition = defaultdict(dict)
        for record in scan(self.kafka.client, begin, end):
            headers = tuple(map(tuple, record.headers))
            message = Message(record.timestamp, record.key, record.value, headers)
            by_partition[record.topic, record.partition][record.offset] = message
        return by_partition

    def schemas(self):
        with self.platform.registry_client() as registry:
            return {
                (subject, number): (registry.version(subject, number), registry.compatibility(subject))
                for subject in registry.subjects()
                for number in registry.versions(subject)
            } | {"global": registry.compatibility()}

    def to_replay(self):
        rows = self.run("dlq", "replay", STREAM, "-o", "json").json()
        return sorted((row["what"], row["messages"], row["group"]) for row in rows)


class Load:
    """Writes Avro to a stream and random bytes to a topic, which a group reads."""

    def __init__(self, site):
        self.acknowledged = defaultdict(dict)
        """Each message with the time of its acknowledgement, by partition and offset."""
        self.failed = []
        self.read = {}
        self._site = site
        self._stop = threading.Event()
        self._stop_reading = threading.Event()
        # Not the reader's own settings: with those, a client that loses its brokers does not look for them.
        address = {"bootstrap.servers": site.kafka.client["bootstrap.servers"]}
        self._client = address | site.kafka.login.librdkafka() | QUIET
        self._threads = [threading.Thread(target=work, daemon=True) for work in (self._write, self._read)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self.stop_reading()
        self._threads[0].join(30)

    def stop_reading(self):
        """Ends the consumer. Once its brokers are lost, it would wait for them for ever when it closes."""
        self._stop_reading.set()
        self._threads[1].join(30)

    def _write(self):
        settings = {"enable.idempotence": True, "compression.type": "lz4", "linger.ms": 50}
        producer = Producer(self._client | settings | {"delivery.timeout.ms": 600_000})
        chance = random.Random(1)  # noqa: S311
        began = time.monotonic()
        number = 0
        while not self._stop.wait(0.05):
            while number < (time.monotonic() - began) * RATE and len(producer) < 10 * RATE:
                number = number + 1
                now = int(time.time() * 1000)
                reading = {"sensor_id": f"s{number}", "timestamp": now, "value": number / 7, "unit": "K"}
                value = self._site.schema.write(reading) if number % 2 else chance.randbytes(number % 900 + 1)
                message = Message(now, b"%d" % number, value, (("trace", chance.randbytes(8)),))
                producer.produce(
                    STREAM if number % 2 else RAW,
                    **message._asdict() | {"headers": [*message.headers]},
                    on_delivery=lambda error, stored, message=message: self._note(error, stored, message),
                )
            producer.poll(0)
        producer.purge()

    def wait_until_flowing(self):
        """Waits until each partition acknowledges a message: a load that has stalled proves nothing."""
        before = {partition: len(written) for partition, written in [*self.acknowledged.items()]}
        harness.wait_for(
            lambda: all(len(self.acknowledged[partition]) > count for partition, count in before.items()),
            "new acknowledgements",
            180,
        )

    def _note(self, error, stored, message):
        if error:
            self.failed.append(error)
        else:
            self.acknowledged[stored.topic(), stored.partition()][stored.offset()] = (time.time(), message)

    def _read(self):
        settings = {"group.id": GROUP, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 1000}
        with closing(Consumer(self._client | settings)) as consumer:
            consumer.subscribe([RAW])
            while not self._stop_reading.is_set():
                for message in consumer.consume(1000, 0.2):
                    if not message.error():
                        self.read[RAW, message.partition()] = message.offset()


@pytest.fixture
def s3():
    with bucket() as s3:
        yield s3


@pytest.fixture
def sites(tmp_path, s3, stack):
    """Two projects that share neither state nor passwords."""
    old, new = (Site(tmp_path / name, stack, s3) for name in ("old", "new"))
    with old.workspace, new.workspace:
        yield old, new


def report(line):
    print(f"{time.strftime('%H:%M:%S')} {line}", flush=True)  # noqa: T201 - the figures are to be reported


@contextmanager
def timed(what):
    began = time.monotonic()
    yield
    report(f"{what}: {time.monotonic() - began:.0f} s")


def prepare(site, load):
    """Makes offsets differ from counts, and adds a group that stands still, dead letters and a schema."""
    harness.wait_for(lambda: len(load.read) == 3 and min(load.read.values()) > 4 * TRIMMED, "traffic", 180)
    site.wait_for_own_point()  # a trim of messages that the backup has not read yet leaves a gap
    site.run("topic", "trim", RAW, "--before", str(TRIMMED), "--yes")
    site.run("group", "reset-offsets", "archive", "--to", str(TRIMMED + 37), "-t", RAW, "--execute")
    letters.write(site, STREAM, 8)
    site.run("dlq", "replay", STREAM, "--where", "database", "--execute")
    letters.write(site, STREAM, 3)
    with site.platform.registry_client() as registry:
        for number in range(3):
            fields = [{"name": f"n{number}", "type": "int", "default": 0}]
            registry.register(
                "audit-value", json.dumps({"type": "record", "name": "Audit", "fields": fields})
            )
        registry.delete_version("audit-value", 2)
        registry.set_compatibility("", "FULL")


def disturb(site, relay):
    """Restarts the brokers, kills the service and takes the store away."""
    with timed("rolling restart"):
        site.change("cluster", heap="480m")
        canary = re.findall("canary during the .*", site.up())
    report(canary)
    assert site.workspace.stack == "dev" or re.search(r"all [\d,]+ probes came back", canary[0]), canary
    site.wait_for_own_point()

    service = site.service()
    service.kill()
    service.wait()
    service.start()
    with timed("next point after the kill"):
        site.wait_for_own_point()

    with relay.away():
        back_at = time.monotonic() + AWAY
        last = site.own_store.newest().number
        harness.wait_for(lambda: time.monotonic() > back_at, "the end of the outage", 2 * AWAY)
        assert site.own_store.newest().number <= last + 1
    with timed("next point after the store was away"):
        site.wait_for_own_point()


def compare(new, load, point, restored):
    """Checks messages and groups; returns how many messages had to come back, and how many did not."""
    needed = lost = 0
    committed = new.kafka.committed([GROUP, "archive"], Deadline(20))
    for partition, written in load.acknowledged.items():
        first = TRIMMED if partition[0] == RAW else 0
        expected = {offset: message for offset, (_, message) in sorted(written.items()) if offset >= first}
        due = sum(written[offset][0] * 1000 < point.time for offset in expected)
        got = [message for message in restored[partition].values() if message.key.isdigit()]
        assert len(got) >= due > 0, partition
        assert got[: len(expected)] == [*expected.values()][: len(got)], partition
        needed = needed + due
        lost = lost + max(0, len(expected) - len(got))
    for group in (GROUP, "archive"):
        assert len(committed[group]) == len(point.groups[group]) == 3
        for topic, number, offset in point.groups[group]:
            last_read = restored[topic, number][committed[group][topic, number] - 1]
            assert last_read == load.acknowledged[topic, number][offset - 1][1], group
    assert set(committed["archive"].values()) == {37}
    return needed, lost


@pytest.mark.parametrize("stack", ["dev", "prod"])
def test_a_new_platform_gets_back_all_that_was_acknowledged_before_the_last_point(sites, s3):
    old, new = sites
    with timed("first platform"):
        old.up()
    old.run("topic", "create", RAW, "-p", "3")
    with Load(old) as load:
        prepare(old, load)
        keys = old.write_keys()
        disturb(old, s3["relay"])
        schemas = old.schemas()
        dead_letters = old.messages(QUEUE)
        to_replay = old.to_replay()
        load.wait_until_flowing()
        old.wait_for_own_point()
        assert load.failed == []
        load.stop_reading()
        lost_at = time.time()
        old.lose(state=False)
    assert old.workspace.remains() == []
    point = old.own_store.newest()

    new.follow_runbook(old)
    new.run("backup", "verify", old.first, "--deep")

    restored = new.messages(STREAM, RAW)
    needed, lost = compare(new, load, point, restored)
    assert new.schemas() == schemas
    assert new.messages(QUEUE) == dead_letters
    assert new.to_replay() == to_replay
    assert sum(count for what, count, _ in to_replay if what.startswith("goes")) == 7
    report(
        f"{needed:,} messages are back; the point was {lost_at - point.time / 1000:.1f} s old, {lost} lost"
    )

    new.wait_for_own_point()
    new.run("backup", "verify", "--deep")
    saved = sum(span.end - span.start for span in new.own_store.newest().spans if span.topic in (STREAM, RAW))
    assert saved == sum(map(len, restored.values())), "the new platform backs up what was restored"
    assert new.write_keys() == keys, "each key has its old bytes and partition"
    assert len(keys) == 8
    assert old.own_store.newest() == point
    new.workspace.pulumi("preview", "--expect-no-changes", timeout=600)
