"""Backups of topics that are in use, and restores into topics with limits."""

import json
import os
import time
import uuid
from contextlib import closing, contextmanager

import pytest
from confluent_kafka import Producer

from messaging.admin import ledger
from messaging.admin.alter import groups, topic_setting
from messaging.admin.timed_reads import Deadline
from messaging.backup import quotas, replays
from messaging.backup.archive import records, snapshot
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.log.reader import LogReader
from messaging.errors import MessagingError
from messaging.kafka import batches, configs, protocol
from messaging.kafka import cluster as nodes
from messaging.registry.client import RegistryClient
from tests.support import harness
from tests.support.backups import Kafka, killed_after, progress, rewritten
from tests.support.older_broker import REDPANDA_24_3, OlderBroker

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
SIZE = "max.message.bytes"
HOUR = 3_600_000


def values_in(file):
    with closing(ArchiveReader(file)) as archive:
        saved = (
            batch for name in archive.names(records.RECORDS) for batch in batches.split(archive.read(name))
        )
        return [record.value for batch in saved for record in batch.records()], records.lost(archive.members)


@contextmanager
def transaction(kafka, topic):
    producer = Producer(kafka.servers | {"transactional.id": topic})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce(topic, b"undecided")
    producer.flush()
    yield producer


@pytest.mark.parametrize(
    ("end", "first"), [("commit_transaction", [b"undecided"]), ("abort_transaction", [])]
)
def test_a_backup_waits_for_an_open_transaction(kafka, end, first):
    topic = kafka.topic()
    with transaction(kafka, topic) as producer:
        kafka.write(topic, [{"value": b"acknowledged"}] * 1000)

        with progress(lambda line: "waiting" in line and getattr(producer, end)(30)):
            file = kafka.back_up(topic)

    assert values_in(file) == (first + [b"acknowledged"] * 1000, [])


def test_backup_reports_records_behind_an_open_transaction_and_exits_with_3(platform, kafka, tmp_path):
    topic = kafka.topic()
    file = tmp_path / "open.backup"
    kafka.write(topic, [{"value": b"before"}])
    with transaction(kafka, topic) as producer:
        kafka.write(topic, [{"value": b"behind"}] * 10)
        words = ("backup", "create", str(file), "--records", "-t", topic, "--wait", "0", "-o", "json")

        done = platform.command("messaging", *words, check=False)

        producer.abort_transaction(30)
    assert (done.code, json.loads(done.out)["lost"]) == (3, 11)
    assert "1 to 11" in done.err
    gap = {"topic": topic, "partition": 0, "from": 1, "to": 11, "openTransaction": True}
    assert values_in(file) == ([b"before"], [gap])
    kafka.delete(topic)
    assert any("1 to 11" in remark for remark in kafka.restore(file))


def test_a_backup_that_is_throttled_by_a_quota_is_complete(kafka, monkeypatch):
    topic = kafka.topic()
    written = [os.urandom(20_000) for _ in range(52)]
    kafka.write(topic, [{"value": value} for value in written], {"batch.num.messages": 1})
    monkeypatch.setattr(protocol, "CLIENT_ID", topic)
    entity = {"client-id": topic}
    throttled = []
    fetch = LogReader._fetch
    monkeypatch.setattr(
        LogReader, "_fetch", lambda *given: throttled.append((answer := fetch(*given)) is None) or answer
    )
    quotas.write(kafka.cluster, [{"entity": entity, "limits": {"consumer_byte_rate": 100_000.0}}])
    try:
        harness.wait_for(
            lambda: entity in [q["entity"] for q in quotas.read(kafka.cluster)], "the quota", 30, pause=0.05
        )
        file = kafka.back_up(topic)
    finally:
        quotas.write(kafka.cluster, [{"entity": entity, "limits": {"consumer_byte_rate": None}}])

    assert values_in(file) == (written, [])
    assert any(throttled)


@pytest.mark.parametrize("codec", ["producer", "snappy"])
def test_a_topic_with_a_small_limit_is_restored_within_it(kafka, codec):
    topic = kafka.topic({SIZE: "5000", "compression.type": codec})
    kafka.write(topic, [{"value": os.urandom(300)} for _ in range(300)], {"batch.num.messages": 10})
    written = kafka.stored(topic)
    file = kafka.back_up(topic)
    kafka.delete(topic)

    remarks = kafka.restore(file)

    assert kafka.stored(topic) == written
    assert not [remark for remark in remarks if SIZE in remark]


def test_records_that_their_topic_would_refuse_today_are_restored_and_its_limits_stay(kafka):
    topic = kafka.topic({"message.timestamp.after.max.ms": str(9 * HOUR)})
    now = int(time.time() * 1000)
    times = (now - 5 * HOUR, now, now + 5 * HOUR)
    kafka.write(topic, [{"value": os.urandom(50_000), "timestamp": at} for at in times])
    limits = {
        SIZE: "1000",
        "message.timestamp.before.max.ms": str(HOUR),
        "message.timestamp.after.max.ms": str(HOUR),
    }
    nodes.configure(kafka.cluster.addresses(Deadline(20))[0], configs.TOPIC, {topic: limits})
    harness.wait_for(lambda: kafka.settings(topic) == limits, "the limits", 30, pause=0.05)
    written = kafka.stored(topic)
    file = kafka.back_up(topic)
    kafka.delete(topic)

    kafka.restore(file)

    assert (kafka.stored(topic), kafka.settings(topic)) == (written, limits)


def test_a_restore_resumes_correctly_with_a_different_batch_size(kafka, monkeypatch):
    topic = kafka.topic()
    kafka.write(topic, [{"value": os.urandom(300)} for _ in range(50)])
    written = kafka.stored(topic)
    file = kafka.back_up(topic)
    kafka.delete(topic)

    with monkeypatch.context() as patch, killed_after(1):
        patch.setattr(batches, "_MOST", 2000)
        with pytest.raises(KeyboardInterrupt):
            kafka.restore(file)
    kafka.restore(file)

    assert kafka.stored(topic) == written


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_a_reverted_topic_setting_applies_to_the_next_write(kafka, is_of_earlier_release):
    topic = kafka.topic()
    group = f"messaging-setting.{topic}.{SIZE}"
    if is_of_earlier_release:
        groups.commit(kafka.cluster, group, {("__consumer_offsets", 0): 0}, "null")
    topic_setting.change(kafka.cluster, topic, SIZE, "0")
    noted = kafka.cluster.notes(group, Deadline(20))

    topic_setting.put_back(kafka.cluster, topic, SIZE)

    assert kafka.settings(topic) == {}
    kafka.write(topic, [{"value": b"1"}], {"retries": 0})
    assert is_of_earlier_release or [*noted] == [(topic, 0)]
    assert not kafka.cluster.notes(group, Deadline(20))


def test_backup_saves_the_original_value_of_a_temporarily_changed_setting(kafka):
    topic = kafka.topic({SIZE: "5000"})
    topic_setting.change(kafka.cluster, topic, SIZE, "9000")

    file = kafka.back_up(topic)

    topic_setting.put_back(kafka.cluster, topic, SIZE)
    with closing(ArchiveReader(file)) as archive:
        assert archive.document(snapshot.TOPICS)[0]["config"] == {SIZE: "5000"}


def test_backup_fails_if_its_topic_is_recreated_meanwhile(kafka, monkeypatch):
    topic = kafka.topic()
    copy = records.copy
    kafka.write(topic, [{"value": b"old"}])

    def copies_the_new_one(*given, **options):
        kafka.delete(topic)
        kafka.topic(name=topic)
        kafka.write(topic, [{"value": b"new"}] * 2)
        copy(*given, **options)

    monkeypatch.setattr(records, "copy", copies_the_new_one)
    with pytest.raises(MessagingError, match="created again"):
        kafka.back_up(topic)


def test_a_topic_with_a_leading_underscore_is_backed_up_if_declared_and_reported_otherwise(kafka, tmp_path):
    declared, other = (kafka.topic(name=f"_backup-{uuid.uuid4().hex[:8]}") for _ in range(2))
    kafka.write(declared, [{"value": b"1"}])
    remarks = []
    with closing(ArchiveWriter(tmp_path / "all.backup")) as writer, progress(remarks.append):
        snapshot.take(kafka.cluster, None, writer, (), records=False, declared=[declared])
        names = {topic["name"] for topic in writer.documents[snapshot.TOPICS]}
    written = kafka.stored(declared)
    file = kafka.back_up(declared)
    kafka.delete(declared)

    kafka.restore(file)

    assert kafka.stored(declared) == written
    assert {name for name in names if name.startswith("_")} == {declared}
    assert any(other in remark for remark in remarks)


def replayed(kafka, queue):
    letters = ledger.read(kafka.cluster, queue, {(queue, 0): 0}).partitions[queue, 0]
    return [letters.was_replayed(offset) for offset in range(3)]


def test_backup_saves_the_replay_state_from_before_it_read_the_end_offsets(kafka, monkeypatch):
    queue = kafka.topic(suffix=".dlq")
    kafka.write(queue, [{"value": b"letter"}] * 3)
    replays.write(kafka.cluster, {(queue, 0): (0, [True, False, False])})

    read_ends = snapshot.ends.read

    def replays_after_the_ends(*given):
        marks = read_ends(*given)
        replays.write(kafka.cluster, {(queue, 0): (0, [True, True, False])})
        return marks

    monkeypatch.setattr(snapshot.ends, "read", replays_after_the_ends)
    file = kafka.back_up(queue)
    kafka.delete(queue)

    kafka.restore(file)

    assert replayed(kafka, queue) == [True, False, False]


def test_restore_rewrites_ids_of_a_record_name_subject_but_not_numeric_keys(platform, kafka):
    topic = kafka.topic()
    old = 200
    subject = f"{topic}-shop.Order"
    schema = json.dumps(
        {"type": "record", "name": "Order", "doc": topic, "fields": [{"name": "n", "type": "int"}]}
    )
    version = {"version": 1, "id": old, "type": "AVRO", "schema": schema, "references": []}
    key = ((old << 24) + 5).to_bytes(8, "big")
    kafka.write(topic, [{"key": key, "value": b"\0" + old.to_bytes(4, "big") + b"\2"}] * 150)
    schemas = [{"subject": subject, "compatibility": "BACKWARD", "versions": [version]}]
    file = rewritten(kafka.back_up(topic), snapshot.SCHEMAS, lambda _: schemas)
    kafka.delete(topic)

    with closing(RegistryClient(f"http://localhost:{platform.port(8081)}")) as registry:
        with pytest.raises(MessagingError, match="restore schemas"):
            kafka.restore(file, registry)
        kafka.restore(file, registry, ("topics", "schemas", "records"), [topic])
        new = registry.latest(subject).id
        registry.delete(subject)

    assert [record[1:3] for record in kafka.stored(topic)] == [
        (key, b"\0" + new.to_bytes(4, "big") + b"\2")
    ] * 150


def test_restore_drops_an_unknown_setting_but_fails_on_a_refused_cleanup_policy(kafka):
    topic = kafka.topic({"retention.ms": "-1"})
    file = kafka.back_up(topic)
    kafka.delete(topic)

    def with_setting(setting):
        return rewritten(
            file, snapshot.TOPICS, lambda topics: [topics[0] | {"config": topics[0]["config"] | setting}]
        )

    with pytest.raises(MessagingError, match="nothing was restored"):
        kafka.restore(with_setting({"cleanup.policy": "keep"}))
    kafka.restore(with_setting({"redpanda.remote.write": "true"}))

    assert kafka.settings(topic) == {"retention.ms": "-1"}


@pytest.mark.parametrize("lacks", [(), (48, 49)], ids=["with quotas", "without quotas"])
def test_a_broker_with_older_requests_is_backed_up_and_restored(platform, tmp_path, lacks):
    newest = {key: version for key, version in REDPANDA_24_3.items() if key not in lacks}
    with closing(OlderBroker(platform.port(9092), newest)) as broker:
        kafka = Kafka(broker.bootstrap, tmp_path)
        queue = kafka.topic({"message.timestamp.type": "LogAppendTime"}, ".dlq")
        readers = [f"{queue}-{number}" for number in range(2)]
        for _ in range(3):
            kafka.write(queue, [{"value": b"letter"}])
        replays.write(kafka.cluster, {(queue, 0): (0, [True, False, True])})
        for offset, group in enumerate(readers, 1):
            groups.commit(kafka.cluster, group, {(queue, 0): offset})
        written = kafka.stored(queue)
        file = kafka.back_up(queue)
        kafka.delete(queue)

        kafka.restore(file, parts=("topics", "records", "offsets"))

        assert (kafka.stored(queue), replayed(kafka, queue)) == (written, [True, False, True])
        assert kafka.settings(queue) == {"message.timestamp.type": "LogAppendTime"}
        offsets = kafka.cluster.committed(readers, Deadline(20))
        assert [offsets[group][queue, 0] for group in readers] == [1, 2]
        assert kafka.cluster.newest([(queue, 0)], Deadline(20)) == {(queue, 0): written[-1][0]}
        for group in readers:
            groups.delete_if_exists(kafka.cluster, group)
        kafka.delete(queue)
    assert not broker.refused
    assert {(0, 7), (9, 7), (10, 3)} <= broker.asked
