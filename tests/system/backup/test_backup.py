"""Backup archives on a real cluster: their contents, the gaps that they report, and exact restores."""

import json
import os
import socket
import time
import uuid
from contextlib import closing
from functools import partial

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient
from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.admin.alter import groups, topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup import contents
from messaging.backup.archive import records
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.log.reader import LogReader
from messaging.backup.log.writer import LogWriter
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.restoring import Restore
from messaging.backup.restore.schemas import DELETED, SchemaRestore
from messaging.backup.restore.source import of_archive
from messaging.backup.restore.target import TargetTopic
from messaging.kafka.model import TopicMetadata
from messaging.kafka.protocol import NodeConnection, NodeError
from messaging.registry.client import RegistryClient
from tests.support import letters
from tests.support.backups import killed_after
from tests.support.harness import ROOT

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
HEADERS = [("null", None), ("empty", b""), ("again", b"1"), ("again", b"2"), ("binary", bytes(range(256)))]
DAY = 86_400_000
RELEASED = ROOT / "tests" / "data" / "released"


@pytest.fixture
def run(platform):
    """Runs `messaging` and returns its stdout, or its stderr with `fails=True`."""

    def command(*words, fails=False):
        done = platform.command("messaging", *words, check=not fails)
        assert "Traceback" not in done.text
        assert (done.code != 0) == fails, done.text
        return done.err if fails else done.out

    return command


@pytest.fixture
def cluster(platform):
    return KafkaReader(f"localhost:{platform.port(9092)}", None, call_seconds=10)


@pytest.fixture
def producer(platform):
    settings = {"message.max.bytes": 25_000_000, "compression.type": "lz4"}
    return Producer({"bootstrap.servers": f"localhost:{platform.port(9092)}", **settings})


@pytest.fixture
def topic(run):
    name = f"b-{uuid.uuid4().hex[:8]}"
    run("topic", "create", name, "-p", "1", "-c", "max.message.bytes=21000000")
    yield name
    run("topic", "delete", name, "--yes")


def stored(cluster, topic):
    """The records of a topic's only partition, without their offsets."""
    with closing(LogReader(cluster)) as log:
        marks = cluster.watermarks([(topic, 0)], Deadline(10))[topic, 0]
        messages = []
        at = marks.low
        end = marks.high
        while at < end:
            fetched = log.read((topic, 0), at)
            committed = fetched.committed()
            at = fetched.following(at)
            messages += [
                (record.timestamp, record.key, record.value, record.headers)
                for batch in committed
                for record in batch.records()
            ]
    return messages


def test_records_of_all_kinds_come_back_byte_for_byte(run, cluster, producer, topic, tmp_path):
    for number in range(300):
        producer.produce(topic, f"{number}", key=f"{number % 7}", headers=HEADERS)
    producer.produce(topic, None, key=b"")
    producer.produce(topic, os.urandom(12_000_000))
    producer.produce(topic, b"\0\0\0\0\1" + bytes(20_000_000))
    producer.flush()
    written = stored(cluster, topic)
    file = str(tmp_path / "topic.backup")
    assert len(written) == 303
    run("backup", "create", file, "--records", "-t", topic)
    run("topic", "delete", topic, "--yes")

    run("restore", file, "--only", "topics,records", "--execute")

    assert stored(cluster, topic) == written


def test_a_replayed_dead_letter_is_not_replayed_again_after_a_restore(platform, run, topic, tmp_path):
    queue = f"{topic}.dlq.processing_error"
    file = str(tmp_path / "letters.backup")
    run("topic", "create", queue, "-p", "1")
    letters.write(platform, topic, 5)
    run("topic", "trim", queue, "--before", "1", "--yes")
    run("dlq", "replay", topic, "--key", "letter-3", "--execute")
    run("backup", "create", file, "--records", "-t", queue)
    run("topic", "delete", queue, "--yes")

    run("restore", file, "--only", "topics,records,offsets", "--execute")

    rows = json.loads(run("dlq", "replay", topic, "--execute", "-o", "json"))
    run("topic", "delete", queue, "--yes")
    assert [row["messages"] for row in rows] == [3]
    back = [json.loads(line)["key"] for line in run("topic", "consume", topic, "-o", "json").splitlines()]
    assert sorted(back) == ["letter-1", "letter-2", "letter-3", "letter-4"]


def test_a_resumed_backup_reports_records_that_were_deleted_before_it_read_them(
    run, producer, topic, tmp_path
):
    for number in range(100):
        producer.produce(topic, f"{number}")
        if number == 39:
            producer.flush()
    producer.flush()
    first = tmp_path / "first.backup"
    second = tmp_path / "second.backup"
    run("backup", "create", str(first), "--records", "-t", topic)
    with closing(ArchiveReader(first)) as archive, closing(ArchiveWriter(second)) as interrupted:
        for name in ("platform.json", "groups.json", "replays.json", "topics.json"):
            interrupted.add(name, archive.document(name))
    run("topic", "trim", topic, "--before", "40", "--yes")

    assert "0 to 39" in run("backup", "create", str(second), "--records", "-t", topic, fails=True)

    about = json.loads(run("backup", "inspect", str(second), "-o", "json"))
    assert about["lost"] == [{"topic": topic, "partition": 0, "from": 0, "to": 39}]
    run("topic", "delete", topic, "--yes")
    steps = json.loads(run("restore", str(second), "--only", "topics,records", "--execute", "-o", "json"))
    assert steps[-1]["count"] == 60


def test_a_topic_that_is_deleted_while_its_backup_is_made_is_named(cluster, tmp_path, caplog):
    caplog.set_level("INFO", "messaging")
    with closing(ArchiveWriter(tmp_path / "deleted.backup")) as writer:
        records.copy(cluster, writer, [["deleted", 0, 5, 9]])

        assert records.lost(writer.names) == [{"topic": "deleted", "partition": 0, "from": 5, "to": 8}]
    deleted = TopicMetadata(name="deleted", partitions=())
    read = partial(contents.topic_entry, cluster)
    assert not [*contents.of_each(cluster, [deleted], read)]
    assert "deleted is not in the backup" in caplog.messages[-1]


def test_a_batch_whose_answer_was_lost_is_written_once(cluster, topic, monkeypatch):
    ask = NodeConnection.ask
    lost = []

    def loses_the_first(connection, request, response):
        answer = ask(connection, request, response)
        if "Produce" in type(request).__name__ and not lost:
            lost.append(answer)
            raise NodeError("the connection broke")
        return answer

    monkeypatch.setattr(NodeConnection, "ask", loses_the_first)
    builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, batch_size=1024)
    builder.append(0, time.time_ns() // 1_000_000, b"k", b"v", [])
    with closing(LogWriter(cluster)) as log:
        producer = log.new_producer()
        for sequence in range(2):
            log.write((topic, 0), bytes(builder.build()), producer, sequence)

    assert lost
    assert cluster.watermarks([(topic, 0)], Deadline(10))[topic, 0].high == 2


@pytest.fixture
def take_away(run, topic, tmp_path):
    """A function that backs up the topic, empties it, and returns the archive."""

    def backup():
        file = tmp_path / "topic.backup"
        run("backup", "create", str(file), "--records", "-t", topic)
        run("topic", "trim", topic, "--before", "end", "--yes")
        return file

    return backup


def test_a_resumed_restore_does_not_repeat_a_batch_that_was_in_flight(
    run, cluster, topic, take_away, monkeypatch
):
    for value in ("1", "2"):
        run("topic", "produce", topic, "-v", value)
    written = stored(cluster, topic)
    file = take_away()

    def restore():
        admin = AdminClient(cluster.client)
        with closing(ArchiveReader(file)) as archive:
            Restore(
                RestoreJob(of_archive(archive), cluster, admin, None, parts={"records"}, chosen=[topic])
            ).execute()

    with killed_after(1), pytest.raises(KeyboardInterrupt):
        restore()
    # While a replica lags, the leader has the batch and does not show it yet.
    monkeypatch.setattr(TargetTopic, "done", lambda *_: 0)
    monkeypatch.setattr(TargetTopic, "record_faults", lambda _: ())
    restore()

    assert stored(cluster, topic) == written


@pytest.mark.parametrize("is_killed", [False, True])
def test_restore_keeps_timestamps_in_a_topic_with_log_append_time(run, cluster, topic, take_away, is_killed):
    setting = ("message.timestamp.type", "LogAppendTime")
    run("topic", "config", topic, "--set", "=".join(setting))
    run("topic", "produce", topic, "-v", "1")
    written = stored(cluster, topic)
    file = take_away()
    if is_killed:
        topic_setting.change(cluster, topic, setting[0], "CreateTime")

    run("restore", str(file), "--only", "records", "-t", topic, "--execute")

    assert stored(cluster, topic) == written
    settings = json.loads(run("topic", "config", topic, "-o", "json"))
    assert setting in {(row["setting"], row["value"]) for row in settings}


def test_restoring_a_topic_registers_only_its_own_schemas(run, registry, topic, tmp_path):
    subjects = [f"{topic}-value", f"{topic}-other"]
    for number, subject in enumerate(subjects):
        field = f'{{"name":"n","type":"int","default":{number}}}'
        registry.register(subject, f'{{"type":"record","name":"R","fields":[{field}]}}')
    run("topic", "produce", topic, "-v", '{"n": 1}')
    file = str(tmp_path / "all.backup")
    run("backup", "create", file, "--records")
    run("topic", "trim", topic, "--before", "end", "--yes")
    for subject in subjects:
        registry.delete(subject)

    run("restore", file, "--only", "schemas,records", "-t", topic, "--execute")

    registered = registry.subjects()
    registry.delete(subjects[0])
    assert registered & {*subjects} == {subjects[0]}


@pytest.mark.parametrize(
    "written",
    [
        ("JSON", '{"$schema":"http://json-schema.org/draft-07/schema#","type":"array"}'),
        ("PROTOBUF", 'syntax = "proto3";\nmessage M {\n  string a = 1;\n}\n'),
    ],
)
def test_restore_brings_back_json_and_protobuf_schemas(run, registry, topic, tmp_path, written):
    kind, schema = written
    subject = f"{topic}-value"
    before = registry.register(subject, schema, kind=kind)
    run("backup", "create", str(tmp_path / "all.backup"))
    registry.delete(subject)

    run("restore", str(tmp_path / "all.backup"), "--only", "schemas", "-t", topic, "--execute")

    after = registry.latest(subject)
    registry.delete(subject)
    assert (after.kind, after.text) == (kind, before.text)


def test_restoring_records_older_than_the_retention_is_refused_without_keep_old(
    run, cluster, producer, topic, tmp_path
):
    run("topic", "config", topic, "--set", "retention.ms=-1")
    then = int(time.time() * 1000) - 10 * DAY
    for number in range(100):
        producer.produce(topic, f"{number}", timestamp=then + number)
    producer.flush()
    groups.commit(cluster, f"{topic}-reader", {(topic, 0): 60})
    file = str(tmp_path / "old.backup")
    run("backup", "create", file, "--records", "-t", topic)
    run("topic", "delete", topic, "--yes")
    run("topic", "create", topic, "-p", "1", "-c", f"retention.ms={7 * DAY}")

    refusal = run("restore", file, "--only", "records", "--execute", fails=True)
    assert "--keep-old" in refusal
    assert f"{topic}-reader has not read 40 " in refusal
    plan = run("restore", file, "--only", "records", "--accept-loss")
    run("restore", file, "--only", "records", "--keep-old", "--execute")

    assert "--keep-old" in plan
    assert "100" in plan
    (about,) = json.loads(run("topic", "describe", topic, "-o", "json"))
    assert (about["settings"]["retention.ms"], about["messages"]) == ("-1", 100)
    assert "message.timestamp.before.max.ms" not in about["settings"]


def test_backup_of_an_internal_topic_is_refused(run, tmp_path):
    error = run("backup", "create", str(tmp_path / "x"), "-t", "__consumer_offsets", fails=True)

    assert "__consumer_offsets" in error
    assert "delete" not in error


def test_a_backup_of_the_first_release_with_backups_is_restored(run):
    file = str(RELEASED / "format-1.backup")
    topic = "released-readings"
    try:
        run("restore", file, "--execute")

        lines = run("topic", "consume", topic, "-o", "json").splitlines()
        values = [json.loads(line)["value"]["n"] for line in lines]
        assert sorted(values, key=int) == [*range(20), *(str(number) for number in range(20, 30))]
        (lag, *_) = json.loads(run("group", "lag", "released-billing", "-o", "json"))
        assert lag["lag"] == 11
    finally:
        run("group", "delete", "released-billing", "--yes")
        run("topic", "delete", topic, "--yes")
        run("schema", "delete", topic, "--yes")


@pytest.fixture
def registry(platform):
    with closing(RegistryClient(f"http://localhost:{platform.port(8081)}")) as client:
        yield client


@pytest.fixture
def history(registry):
    """A backed-up subject whose versions are incompatible with each other, and a deleted schema."""
    name = f"Schema{uuid.uuid4().hex[:8]}"
    texts = [
        f'{{"type":"record","name":"{name}","fields":[{{"name":"n","type":"{kind}"}}]}}'
        for kind in ("int", "string", "boolean", "bytes")
    ]
    versions = [
        {"version": number, "id": 70_000 + number, "schema": text, "references": []}
        for number, text in enumerate(texts, 1)
    ]
    subject = f"{name}-value"
    yield {"subject": subject, "compatibility": "FORWARD", "versions": versions[:3]}, versions[3]
    registry.delete(subject)


def test_restore_registers_incompatible_versions_and_a_deleted_schema(registry, history):
    subject, deleted = history
    name = subject["subject"]

    SchemaRestore(registry, [subject], [deleted]).register()

    assert [registry.version(name, number).text for number in registry.versions(name)] == [
        version["schema"] for version in subject["versions"]
    ]
    assert registry.compatibility(name) == "FORWARD"
    again = SchemaRestore(registry, [subject], [deleted])
    assert not again.missing
    assert registry.by_id(again.ids[deleted["id"]]).text == deleted["schema"]
    assert DELETED not in registry.subjects()


def test_restore_skips_a_deleted_schema_that_cannot_be_registered(registry, history):
    subject, deleted = history
    gone = deleted | {"schema": '{"type":"array","items":"Gone"}', "references": [["Gone", "gone-value", 1]]}
    schemas = SchemaRestore(registry, [subject], [gone])

    schemas.register()

    assert len(registry.versions(subject["subject"])) == 3
    assert gone["id"] not in schemas.ids


def test_a_resumed_schema_restore_completes_the_versions_and_resets_the_level(registry, history):
    subject, _ = history
    registry.set_compatibility(subject["subject"], "NONE")
    registry.register(subject["subject"], subject["versions"][0]["schema"])

    SchemaRestore(registry, [subject], []).register()

    assert len(registry.versions(subject["subject"])) == 3
    assert registry.compatibility(subject["subject"]) == "FORWARD"


def test_restoring_into_a_recreated_subject_keeps_its_newest_schema(registry, history):
    subject, _ = history
    name = subject["subject"]
    today = subject["versions"][-1]["schema"]
    registry.register(name, today)

    SchemaRestore(registry, [subject], []).register()

    assert registry.latest(name).text == today
    ids = SchemaRestore(registry, [subject], []).ids
    assert [registry.by_id(ids[version["id"]]).text for version in subject["versions"]] == [
        version["schema"] for version in subject["versions"]
    ]


def test_a_backup_with_the_registry_down_names_its_partial_file_and_can_be_resumed(
    platform, run, topic, tmp_path
):
    file = tmp_path / "late.backup"
    brokers = ("--brokers", f"localhost:{platform.port(9092)}")
    create = ("backup", "create", str(file), "-t", topic)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        error = run(
            *brokers, "--registry", f"http://127.0.0.1:{closed.getsockname()[1]}", *create, fails=True
        )
    [unfinished] = tmp_path.iterdir()
    assert str(unfinished) in error

    run(*brokers, "--registry", f"http://localhost:{platform.port(8081)}", *create)
    assert list(tmp_path.iterdir()) == [file]
    assert topic in run("backup", "inspect", str(file))
