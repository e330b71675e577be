"""An old site that comes back after its recovery is noticed, and its messages can be fetched."""

import json
import shutil
import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from typer.testing import CliRunner

from messaging.admin.backup_status import BackupStatus
from messaging.admin.cluster import KafkaReader
from messaging.backup.archive.archive import ArchiveReader
from messaging.backup.restore import source
from messaging.backup.rounds.rounds import Rounds
from messaging.backup.store import Point, Span, expire, marks, verify
from messaging.cli.main import app
from messaging.conventions import cluster_ids, tokens
from messaging.conventions.naming import Owner
from messaging.conventions.recovered import Recovered
from messaging.errors import MessagingError
from messaging.kafka import batches
from messaging.kafka.connections import Connections
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.health import backup, diagnosis, old_site
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import DiagnosisDeadline
from messaging.operations.recovery import retirement
from messaging.security import client_settings
from messaging.services.backup.service import BackupProgram
from messaging.services.backup.settings import BackupProgramSettings
from tests.support.stores import MINUTE, batch
from tests.unit.backup.log_batches import read

OWNER = Owner(project="messaging", stack="prod", instance="")
OLD = OWNER.cluster_id()
NEW = cluster_ids.successor(OLD)


def add(store, letters, *, is_anew=False, at=0, **changes):
    """Adds a point with a message for each letter, in one batch. With None, the topic is deleted."""
    previous = store.newest()
    number = previous.number + 1 if previous else 1
    at = at or number * MINUTE
    spans = []
    if letters is not None:
        span = previous.spans[0] if previous and not is_anew else Span("orders", 0, "", number, 0, 0)
        spans = [replace(span, **{"end": span.end + len(letters), "complete_at": at} | changes)]
        data = batch(span.end, [letter.encode() for letter in letters])
        store.add_piece(spans[0].folder, span.end, spans[0].end, len(letters), data)
    topics = [{"name": "orders", "partitions": 2, "replicas": 1, "config": {}} for _ in spans]
    documents = {"topics": store.add_document(topics, previous)}
    return store.add_point(Point(number, at, spans, documents=documents, cluster_id=OLD), previous)


def retire(store, point, cluster_id=NEW):
    return retirement.mark(store, point, cluster_id=cluster_id, to="/new")


def run(verb, store, *words):
    return CliRunner().invoke(
        app, ["backup", verb, store.location.to, *map(str, words)], catch_exceptions=False
    )


def letters_in(file):
    with closing(ArchiveReader(file)) as archive:
        log = source.of_archive(archive).log(("orders", 0))
        values = [
            row[3] for row in read(batches.pieces([batch.data for batch in log.batches()], log.start, {}, {}))
        ]
        assert log.total == len(values)
        return b"".join(values).decode()


def is_reported(store, created="2020-01-01T00:00:00.123456789Z"):
    stack = SimpleNamespace(
        owner=OWNER,
        recovered=Recovered(cluster_id=NEW, old_store=store.location.to),
        resources=[{"type": tokens.CLUSTER_IDENTITY, "created": created}],
    )
    answer = DiagnosisDeadline(60).ask(old_site.ask, stack, list).answer()
    findings = diagnosis.judge(Answers(stack="prod", old_site=answer)).findings
    return any(finding.subject == "old site" for finding in findings)


@pytest.fixture
def file(tmp_path):
    return tmp_path / "stranded.backup"


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        ([("de", {}), ("f", {})], "def"),
        ([("de", {}), ("f", {"start": 5})], "def"),
        ([("d", {}), ("abcde", {"is_anew": True})], "de"),
        ([("abXY", {"is_anew": True})], "XY"),
        ([("de", {}), ("abcXY", {"is_anew": True}), ("Z", {})], "deXYZ"),
        ([("d", {}), ("ab", {"is_anew": True, "topic_id": "other"})], "dab"),
        ([("de", {}), (None, {})], "de"),
    ],
    ids=["appended", "retention", "read anew", "power cut", "later power cut", "created again", "deleted"],
)
def test_stranded_saves_exactly_the_messages_after_the_recovered_point(store, file, later, expected):
    retire(store, add(store, "abc"))
    for letters, changes in later:
        add(store, letters, **changes)
    expire(store, keep=1)

    result = run("stranded", store, file, "-o", "json")

    assert (result.exit_code, json.loads(result.stdout)["topics"]) == (0, {"orders": len(expected)})
    assert letters_in(file) == expected
    assert not verify(store, deep=True).damage


def test_stranded_needs_only_the_mark_if_the_points_were_deleted(store, file):
    retire(store, add(store, "abc"))
    for folder in ("points", "records", "documents"):
        shutil.rmtree(Path(store.location.to, folder))
    add(store, "abcde", at=9 * MINUTE)

    assert is_reported(store)
    run("stranded", store, file)
    assert letters_in(file) == "de"


def test_stranded_names_damage_and_partitions_that_are_behind(store, file):
    retire(store, add(store, "abc"))
    add(store, "d")
    add(store, "e", complete_at=1)
    store.objects.delete([piece.name for piece in store.stored() if piece.first == 3])

    result = run("stranded", store, file)

    assert (result.exit_code, result.stdout.count("incomplete: orders-0"), letters_in(file)) == (3, 2, "e")
    with pytest.raises(MessagingError, match="already exists"):
        run("stranded", store, file)


def test_health_reports_new_points_until_all_are_fetched(store, file):
    recovered = add(store, "a")
    add(store, "b")
    retire(store, recovered)
    assert not is_reported(store)
    add(store, "c")
    retire(store, recovered)
    run("stranded", store, file, "--dry-run")
    run("stranded", store, file, "--after", "@1970-01-01T00:03")
    assert is_reported(store)

    run("stranded", store, file)

    assert (letters_in(file), is_reported(store)) == ("bc", False)
    add(store, "d")
    assert is_reported(store)
    shutil.rmtree(store.location.to)
    assert not is_reported(store)


def test_a_store_that_cannot_be_marked_is_watched_and_fetched_as_advised(store, file):
    Path(store.location.to, "holds").touch()
    words = retire(store, add(store, "a")).split()
    assert not is_reported(store)
    add(store, "b", at=int(time.time() * 1000))

    assert is_reported(store)
    assert not is_reported(store, created="2200-01-01T00:00:00Z")
    with pytest.raises(MessagingError, match="--after"):
        run("stranded", store, file)
    run("stranded", store, file, "--after", words[words.index("--after") + 1])
    assert letters_in(file) == "b"


def test_only_the_platforms_own_recovery_leaves_a_mark_which_status_and_plan_name(store):
    point = add(store, "a")
    store.objects.put("retired/notes", b"[]")
    retire(store, point, cluster_ids.first("messaging", "staging", ""))
    assert marks.read(store) == retirement.warnings(store) == []

    retire(store, point)

    assert NEW in retirement.warnings(store)[0]
    assert retirement.warnings(store, NEW) == []
    assert "this store is retired" in run("status", store).stdout
    assert json.loads(run("status", store, "-o", "json").stdout)["retired"]["newStore"] == "/new"


@pytest.mark.parametrize(
    ("answering", "is_retired"),
    [([OLD], True), ([NEW, OLD], True), ([NEW, "silent", "silent-too"], True), ([NEW], False)],
    ids=["old", "reused address", "old without its quorum", "new"],
)
def test_only_the_old_service_reports_the_mark_and_it_goes_on_saving(
    store, monkeypatch, answering, is_retired
):
    def addresses(reader, _):
        """As librdkafka does, it stays with the cluster that has answered first."""
        return [Address(host=reader.client["bootstrap.servers"].partition(":")[0], port=1)]

    def read_view(address):
        if address.host.startswith("silent"):
            raise NodeError("no answer")
        return SimpleNamespace(cluster_id=address.host)

    retire(store, add(store, None))
    copy = Mock(side_effect=MessagingError("Kafka is away"))
    monkeypatch.setattr(KafkaReader, "addresses", addresses)
    monkeypatch.setattr("messaging.backup.rounds.own_brokers.read_view", read_view)
    monkeypatch.setattr(
        Connections,
        "_ask",
        lambda _, broker, *__: SimpleNamespace(
            cluster_id=broker.host, controller_id=1, brokers=[], topics=[]
        ),
    )
    monkeypatch.setattr(Rounds, "_round", copy)
    access = client_settings.access({"bootstrap.servers": ",".join(f"{host}:1" for host in answering)})
    service = BackupProgram(
        BackupProgramSettings(
            access=access, store={"to": store.location.to}, every=1, keep=1, behind=1, declared=()
        )
    )

    service.round()

    status = BackupStatus.of_json(json.dumps(service.state.status()))
    kinds = [finding.kind for finding in backup.judge(status, "kafka-backup", Answers(stack="prod"), ())]
    metrics = {family.name: family.samples[0].value for family in service.state.collect()}
    assert copy.called == (OLD in answering)
    assert ("backup-retired" in kinds) == metrics["messaging_backup_retired"] == is_retired
