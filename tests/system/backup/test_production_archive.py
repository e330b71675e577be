"""A production platform is backed up, destroyed, recreated and restored, and has the same data again.

Takes Docker, 8 GB of memory and ten minutes.
"""

import datetime as dt
import json
import os
import shlex
import threading
from contextlib import closing, contextmanager
from decimal import Decimal

import pytest
from confluent_kafka import Producer

from messaging import client
from messaging.admin.cluster import KafkaReader
from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline
from messaging.backup.archive import records as partitions
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from messaging.registry.client import RegistryClient, SchemaReference
from tests.support import cluster, harness, letters
from tests.support.backups import Kafka, killed_after

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
PLACE = """{"type": "record", "name": "PartitionId", "namespace": "kinds", "fields": [
    {"name": "site", "type": "string"}, {"name": "floor", "type": ["null", "int"], "default": null}]}"""
ORDER = """{"type": "record", "name": "Order", "namespace": "kinds", "fields": [
    {"name": "id", "type": "string"},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]}},
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "place", "type": ["null", "kinds.PartitionId"], "default": null},
    {"name": "buyer", "type": [
        {"type": "record", "name": "Person", "fields": [{"name": "name", "type": "string"}]},
        {"type": "record", "name": "Company", "fields": [{"name": "number", "type": "long"}]}]}]}"""
KEY = '{"type": "record", "name": "OrderKey", "fields": [{"name": "id", "type": "string"}]}'
HEADERS = [("null", None), ("empty", b""), ("again", b"1"), ("again", b"2"), ("binary", bytes(range(256)))]
TOPICS = {
    "bulk": ["-p", "1", "-c", "max.message.bytes=13000000"],
    "compacted": [
        *("-p", "1", "-c", "cleanup.policy=compact", "-c", "segment.ms=1000"),
        *("-c", "min.cleanable.dirty.ratio=0.001", "-c", "max.compaction.lag.ms=1000"),
    ],
    "headers": ["-p", "2"],
    "orders": ["-p", "3"],
    "orders.dlq.processing_error": ["-p", "2"],
    "stamped": ["-p", "1", "-c", "message.timestamp.type=LogAppendTime"],
    "transactions": ["-p", "1"],
}


class Platform:
    """Reads a running platform's messages, consumer groups and dead letters."""

    def __init__(self, workspace):
        self.workspace = workspace
        self.servers = {"bootstrap.servers": cluster.bootstrap(workspace)}
        self.registry_url = f"http://localhost:{workspace.port(8081)}"
        self._kafka = KafkaReader(self.servers["bootstrap.servers"], None, call_seconds=20)

    def command(self, *words, **options):
        """Runs a command on the stack. `tests.support.letters` calls this, too."""
        return self.workspace.command(*words, "--stack", "prod", **options)

    def run(self, *words):
        return self.command("messaging", *words).out

    def end(self, topic):
        """The offset of the next record of a topic with one partition."""
        return self._kafka.watermarks([(topic, 0)], Deadline(5))[topic, 0].high

    def records(self, names=tuple(TOPICS)):
        """The records of each partition, with the texts of their schemas in place of ids."""
        topics = self._kafka.metadata(Deadline(20), fresh=True).topics
        places = [place for name in names for place in topics[name].online_partitions]
        marks = self._kafka.watermarks(places, Deadline(20))
        begin, end = (
            {place: getattr(mark, side) for place, mark in marks.items()} for side in ("low", "high")
        )
        by_partition = {place: [] for place in places}
        with closing(RegistryClient(self.registry_url)) as registry:
            texts = {}

            def named(data):
                if not data or data[0] or len(data) < 5:
                    return data
                number = int.from_bytes(data[1:5], "big")
                if number not in texts:
                    texts[number] = registry.by_id(number)
                return (texts[number].text, data[5:]) if texts[number] else data

            for message in scan(self.servers, begin, end):
                has_schemas = message.topic.startswith("orders") and b"letter" not in (message.key or b"")
                parts = (
                    (named(message.key), named(message.value))
                    if has_schemas
                    else (message.key, message.value)
                )
                by_partition[message.topic, message.partition].append(
                    (message.offset, message.timestamp, *parts, message.headers)
                )
        # Kafka may compact more at any time.
        return by_partition | {
            place: [*{record[2]: record for record in by_partition[place]}.values()]
            for place in places
            if place[0] == "compacted"
        }

    def unread(self, records):
        """The records that each group has yet to read."""
        standing = self._kafka.committed(["billing", "archive"], Deadline(20))
        return {
            (group, place): [record[1:] for record in records[place] if record[0] >= offset]
            for group, places in standing.items()
            for place, offset in places.items()
        }

    def letters(self):
        """How many dead letters a replay would send, and why it would skip the others."""
        rows = json.loads(self.run("dlq", "replay", "orders", "-o", "json"))
        return sorted((row["what"], row["messages"], row["group"]) for row in rows)


class ProductionKafka(Kafka):
    """Topics of one test on several brokers, which do not all learn of a change at the same moment."""

    def delete(self, *topics):
        super().delete(*topics)
        for topic in topics:
            self.wait_for_brokers(topic, exists=False)

    def wait_for_brokers(self, topic, *, exists):
        """Waits until all brokers know that a topic was created or deleted, and so does the shared reader."""

        def all_agree():
            brokers = self.cluster.addresses(Deadline(20))
            listed = [topic in nodes.configuration(broker, configs.TOPIC, [topic]) for broker in brokers]
            return all(listed) if exists else not any(listed)

        harness.wait_for(all_agree, f"the change of {topic} on all brokers", 30, pause=0.05)
        self.cluster.metadata(Deadline(20), fresh=True)  # the reader's cache can be older than the change


def fill(platform):
    """Writes records of all kinds, sets the offsets of two groups, and replays some dead letters."""
    for name, settings in TOPICS.items():
        platform.run("topic", "create", name, *settings)
    with closing(RegistryClient(platform.registry_url)) as registry:
        registry.register("orders-place", PLACE)
        place = SchemaReference(name="kinds.PartitionId", subject="orders-place", version=1)
        registry.register("orders-value", ORDER, [place])
        registry.register("orders-key", KEY)
    with client.Producer(platform.servers, {"url": platform.registry_url}) as producer:
        for number in range(300):
            buyer = {"kinds.Company": {"number": number}} if number % 2 else {"kinds.Person": {"name": "Jo"}}
            order = {
                "id": f"order-{number}",
                "state": "PAID" if number % 3 else "OPEN",
                "price": Decimal(number) / 100,
                "at": dt.datetime(2026, 1, 31, tzinfo=dt.UTC),
                "place": {"site": "north", "floor": number} if number % 5 else None,
                "buyer": buyer,
            }
            producer.send("orders", order)
    plain = Producer(platform.servers | {"acks": "all", "message.max.bytes": 13_000_000})
    for number in range(8):
        plain.produce("bulk", os.urandom(12_000_000), key=f"{number}")
        plain.flush()
    for number in range(200):
        plain.produce("headers", None if number % 9 == 0 else f"{number}", key=f"{number}", headers=HEADERS)
        plain.produce("stamped", f"{number}", key=f"{number}", timestamp=1_000_000_000_000 + number)
    plain.flush()
    platform.run("group", "reset-offsets", "billing", "--to", "+37", "-t", "orders", "--execute")
    in_transactions(platform.servers)
    platform.run("group", "reset-offsets", "archive", "--to", "+25", "-t", "transactions", "--execute")
    compact(platform, plain)
    letters.write(platform, "orders", 8)
    platform.run("dlq", "replay", "orders", "--where", "database", "--execute")
    letters.write(platform, "orders", 2, replays=3)
    platform.run("dlq", "replay", "orders", "--key", "letter-2", "--execute")
    letters.write(platform, "orders", 3)


def in_transactions(servers):
    """Writes committed and aborted records, in turn."""
    producer = Producer(servers | {"transactional.id": "test"})
    producer.init_transactions(30)
    for number in range(20):
        producer.begin_transaction()
        for place in range(5):
            producer.produce("transactions", f"{number}-{place}", key=f"{place}")
        producer.flush()
        end = producer.abort_transaction if number % 3 == 1 else producer.commit_transaction
        end(30)


def compact(platform, producer):
    """Writes three keys again and again, and waits until Kafka has kept the last of each."""
    for number in range(3000):
        producer.produce("compacted", f"{number}", key=f"{number % 3}")
    producer.flush()

    def is_compacted():
        # Only a segment that is followed by another one is compacted.
        producer.produce("compacted", b"last", key=b"last")
        producer.flush()
        (about,) = json.loads(platform.run("topic", "describe", "compacted", "-o", "json"))
        return about["messages"] < 1000

    harness.wait_for(is_compacted, "the compaction", 180, pause=3)


@contextmanager
def lagging(workspace):
    """Suspends one broker after another, alternately for less and for more than its session timeout."""
    over = threading.Event()

    def halt():
        for number in range(1_000_000):
            broker = workspace.container(cluster.BROKERS[number % 3])
            broker.exec_run(["bash", "-c", "kill -STOP -1"])
            over.wait((1, 6)[number % 2])
            broker.exec_run(["bash", "-c", "kill -CONT -1"])
            if over.wait(5):
                return

    halting = threading.Thread(target=halt)
    halting.start()
    try:
        yield
    finally:
        over.set()
        halting.join()


@pytest.mark.timeout(2400)
def test_an_interrupted_restore_into_a_new_platform_brings_back_records_offsets_and_dead_letters(
    production, tmp_path
):
    platform = Platform(production)
    file = str(tmp_path / "platform.backup")
    fill(platform)
    records = platform.records()
    unread = platform.unread(records)
    dead = platform.letters()
    assert {what.partition(":")[0] for what, *_ in dead} == {"goes", "skipped"}
    platform.run("backup", "create", file, "--records")
    production.pulumi("state", "unprotect", "--all", "--yes")
    production.pulumi("destroy", "--yes", timeout=cluster.UP_SECONDS)
    production.up(timeout=cluster.UP_SECONDS)

    restore = ("messaging", "restore", file, "--execute", "--stack", "prod")
    with lagging(production):
        with cluster.killed(production.start(*restore), lambda: platform.end("bulk") > 2, "half of it"):
            pass
        production.command(*restore, timeout=900)

    platform = Platform(production)
    restored = platform.records()
    for place, original in records.items():
        assert [one[1:] for one in restored[place]] == [one[1:] for one in original], place
    assert platform.unread(restored) == unread
    assert platform.letters() == dead


def test_a_backup_keeps_a_key_whose_old_record_is_compacted_away_while_it_runs(
    production, tmp_path, monkeypatch
):
    kafka = ProductionKafka(cluster.bootstrap(production), tmp_path)
    copy = partitions.copy
    eager = {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.001"}
    topic = kafka.topic(eager)
    kafka.write(topic, [{"key": b"a", "value": b"old"}, {"key": b"b", "value": b"only"}])

    def is_compacted():
        kafka.write(topic, [{"key": b"other", "value": b"closes a segment"}])
        return b"old" not in [record[2] for record in kafka.stored(topic)]

    def copies_late(*given, **options):
        kafka.write(topic, [{"key": b"a", "value": b"new"}])
        harness.wait_for(is_compacted, "the compaction", 180, pause=2)
        copy(*given, **options)

    monkeypatch.setattr(partitions, "copy", copies_late)
    file = kafka.back_up(topic)
    kafka.delete(topic)
    kafka.restore(file)

    restored = {key: value for _, key, value, _ in kafka.stored(topic)}
    kafka.delete(topic)
    assert (restored[b"a"], restored[b"b"]) == (b"new", b"only")


@pytest.mark.timeout(1200)
def test_a_restore_while_a_broker_is_down_keeps_the_replicas_and_health_reports_what_is_lacking(
    production, tmp_path
):
    platform = Platform(production)
    kafka = ProductionKafka(cluster.bootstrap(production), tmp_path)
    topic = "sensor-data"

    def metadata():
        return kafka.cluster.metadata(Deadline(20), fresh=True)

    def findings(kind):
        report = platform.command("messaging", "health", "--timeout", "30", "-o", "json", check=False)
        return [finding for finding in report.json()["findings"] if finding["kind"] == kind]

    numbers = range(len(metadata().topics[topic].partitions))
    kafka.write(topic, [{"value": b"saved", "partition": number} for number in numbers])
    saved = [kafka.stored(topic, number) for number in numbers]
    file = kafka.back_up(topic)
    restore = ("restore", str(file), "--only", "topics,records", "--execute")
    kafka.delete(topic)
    production.container(cluster.BROKERS[2]).stop(timeout=60)
    try:
        harness.wait_for(lambda: len(metadata().brokers) == 2, "a cluster without the third broker", 60)
        platform.run(*restore)
        platform.run("topic", "create", "widest", "-r", "5", "--at-most")
    finally:
        platform.run("repair")

    assert metadata().topics[topic].replication == 3
    assert metadata().topics["widest"].replication == 3
    assert kafka.settings(topic)["min.insync.replicas"] == "2"
    assert [kafka.stored(topic, number) for number in numbers] == saved

    kafka.delete(topic)
    platform.run("topic", "create", topic, "-p", str(len(numbers)), "-r", "2", "-c", "retention.ms=-1")
    kafka.wait_for_brokers(topic, exists=True)
    with killed_after(1), pytest.raises(KeyboardInterrupt):
        kafka.restore(file)
    (unfinished,) = findings("restore-unfinished")
    assert topic in unfinished["cause"]
    platform.run(*restore)
    assert not findings("restore-unfinished")

    (few,) = (finding for finding in findings("few-replicas") if f"{topic} (2 of 3)" in finding["cause"])
    production.command(*shlex.split(few["cure"]), timeout=600)
    assert not findings("few-replicas")

    # The other tests share the platform, and need the topic as it was deployed.
    kafka.delete(topic, "widest")
    platform.run("topic", "create-iot-topics")
