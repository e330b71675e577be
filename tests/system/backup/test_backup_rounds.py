"""Rounds of the continuous backup on a real Kafka. test_backup_service.py has the slow cases."""

import itertools
import json
import shutil
import socket
import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from messaging.admin.alter import groups
from messaging.admin.ledger import Ledger
from messaging.backup import replays
from messaging.backup.log import brokers
from messaging.backup.restore import points
from messaging.backup.rounds import copying
from messaging.backup.rounds.rounds import ForeignHistoryError
from messaging.backup.store import StoreError
from messaging.backup.store.objects import Objects
from messaging.registry.client import RegistryClient
from messaging.services.backup import settings
from messaging.services.backup.service import BackupProgram
from messaging.services.settings_file import VARIABLE
from messaging.streams.dead_letters import queue_names
from tests.support import harness
from tests.support.older_broker import OlderBroker
from tests.support.registry_gate import gate
from tests.support.rounds import Site, numbered, span_of

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
SMALL_BATCHES = {"batch.num.messages": 10}


@pytest.fixture
def site(platform, tmp_path, monkeypatch):
    monkeypatch.setattr(copying, "TRANSACTION_SECONDS", 0.1)
    with closing(Site(f"localhost:{platform.port(9092)}", tmp_path)) as opened:
        yield opened


def fail_at(site, monkeypatch, count, *, arrives):
    """Makes the store fail at one write, before or after it has arrived. Returns the names that arrive."""
    put = type(site.store.objects).put
    written = []
    counter = itertools.count()

    def failing(name, data, **options):
        fails = not name.startswith("unfinished") and next(counter) == count
        if arrives or not fails:
            put(site.store.objects, name, data, **options)
            written.append(name)
        if fails:
            raise StoreError("the store is away")

    monkeypatch.setattr(site.store.objects, "put", failing)
    return written


def test_each_point_has_the_records_groups_and_settings_of_its_time(site):
    topic = site.topic(settings={"retention.ms": "7200000"})
    rounds = site.start()
    site.write(topic, numbered(0, 100))
    groups.commit(site.cluster, topic, {(topic, 0): 40})
    first = rounds.take()
    site.write(topic, numbered(100, 150))
    groups.delete_if_exists(site.cluster, topic)
    second = rounds.take()
    quiet = rounds.take()

    assert site.values(first.point, topic) == numbered(0, 100)
    assert site.values(quiet.point, topic) == numbered(0, 150)
    assert [outcome.records for outcome in (first, second, quiet)] == [100, 50, 0]
    assert (first.point.groups, second.point.groups) == ({topic: [[topic, 0, 40]]}, {})
    (saved,) = site.store.document(quiet.point.documents["topics"])
    assert saved.pop("inherited")["cleanup.policy"] == "delete"
    assert saved == {"name": topic, "partitions": 1, "replicas": 1, "config": {"retention.ms": "7200000"}}
    assert span_of(quiet.point, topic).complete_at == quiet.point.time
    assert not quiet.problems


@pytest.mark.parametrize("arrives", [False, True])
def test_a_round_that_fails_at_any_write_is_resumed_without_duplicates(site, monkeypatch, arrives):
    monkeypatch.setattr(brokers, "BYTES", 2048)
    topic = site.topic()
    rounds = site.start()
    values = []
    written = []
    for count in range(5):
        values += site.write(topic, numbered(len(values), len(values) + 30, 150), SMALL_BATCHES)
        written.append(fail_at(site, monkeypatch, count, arrives=arrives))
        try:
            rounds.take()
        except StoreError:
            rounds = site.start() if count % 2 else rounds
            rounds.take()
        assert site.values(site.store.newest(), topic) == values

    pieces = [name for name in itertools.chain(*written) if name.startswith("records/")]
    assert sum(int(Path(name).name.split("-")[2]) for name in pieces) == len(values)
    assert not site.damage()


def test_only_committed_records_are_saved_and_an_open_transaction_holds_up_only_its_partition(site):
    topic = site.topic()
    other = site.topic("-other")
    rounds = site.start()
    with site.transaction(topic, b"aborted") as producer:
        producer.abort_transaction(60)
        before = site.write(topic, [b"before"])
        harness.wait_for(lambda: site.values(rounds.take().point, topic) == before, "the abort")
        producer.begin_transaction()
        producer.produce(topic, b"late")
        producer.flush(60)
        site.write(topic, [b"behind"])
        site.write(other, [b"free"])
        held = rounds.take().point
        producer.commit_transaction(60)

    assert (site.values(held, topic), site.values(held, other)) == ([b"before"], [b"free"])
    assert span_of(held, topic).complete_at < span_of(held, other).complete_at == held.time
    harness.wait_for(
        lambda: site.values(rounds.take().point, topic) == [b"before", b"late", b"behind"], "the commit"
    )


def test_a_recreated_topic_is_saved_from_its_start_and_earlier_points_keep_the_old_one(site):
    topic = site.topic()
    rounds = site.start()
    groups.commit(site.cluster, topic, {(topic, 0): 5})
    site.write(topic, numbered(0, 10))
    old = rounds.take().point
    site.delete(topic)
    site.write(site.topic(), numbered(100, 115))
    new = rounds.take().point

    assert (site.values(old, topic), site.values(new, topic)) == (numbered(0, 10), numbered(100, 115))
    assert not new.gaps
    assert not new.groups


@pytest.mark.parametrize("is_older", [False, True])
def test_a_topic_that_is_recreated_during_a_round_is_not_mixed_with_the_old_one(site, monkeypatch, is_older):
    topic = site.topic()
    run = copying.Copier.run
    with closing(OlderBroker(int(site.bootstrap.split(":")[1]), dict.fromkeys(range(99), 11))) as older:
        rounds = site.start(bootstrap=older.bootstrap if is_older else None)
        site.write(topic, numbered(0, 10))
        rounds.take()
        site.write(topic, numbered(10, 20))

        def made_anew_first(*arguments):
            monkeypatch.setattr(copying.Copier, "run", run)
            site.delete(topic)
            site.write(site.topic(), numbered(100, 130), SMALL_BATCHES)
            run(*arguments)

        monkeypatch.setattr(copying.Copier, "run", made_anew_first)
        during = rounds.take()
        after = rounds.take()

    assert site.values(during.point, topic) == numbered(0, 10)
    assert "deleted" in during.problems[0]
    assert site.values(after.point, topic) == numbered(100, 130)


@pytest.mark.parametrize("is_killed", [False, True])
def test_records_that_kafka_deleted_before_they_were_read_are_a_gap(site, monkeypatch, is_killed):
    topic = site.topic()
    rounds = site.start()
    site.write(topic, numbered(0, 10))
    first = rounds.take().point
    site.write(topic, numbered(10, 50))
    site.trim(topic, 25)  # within a batch
    if is_killed:
        fail_at(site, monkeypatch, 0, arrives=True)
        with pytest.raises(StoreError):
            rounds.take()
    second = rounds.take().point
    site.trim(topic, 40)  # these are saved
    third = rounds.take().point

    assert [(gap.first, gap.next) for gap in third.gaps] == [(10, 25)]
    assert site.values(first, topic) == numbered(0, 10)
    assert site.values(second, topic) == numbered(25, 50)
    assert site.values(third, topic) == numbered(40, 50)
    assert not site.damage()


def test_a_replay_counts_only_once_its_stream_is_saved(site):
    stream = site.topic()
    rounds = site.start()
    queue = site.topic(queue_names("")[0])
    site.write(queue, numbered(0, 3))
    with site.transaction(stream, b"open") as producer:
        replays.write(site.cluster, {(queue, 0): (0, [True, False, True])})
        assert not rounds.take().point.replays
        producer.abort_transaction(60)

    harness.wait_for(lambda: rounds.take().point.replays, "the replay")
    ((*partition, first, note),) = rounds.newest.replays
    assert partition == [queue, 0]
    assert [Ledger(first, note).was_replayed(offset) for offset in range(3)] == [True, False, True]


def test_a_registry_that_is_down_holds_up_no_record_and_its_last_schemas_stay(site, platform):
    topic = site.topic()
    with closing(RegistryClient(f"http://localhost:{platform.port(8081)}")) as registry:
        rounds = site.start(registry)
        harness.wait_for(lambda: rounds.take().point.schemas_at, "the schemas")
    site.write(topic, [b"new"])
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with closing(RegistryClient(f"http://127.0.0.1:{closed.getsockname()[1]}")) as absent:
            outcome = site.start(absent).take()

    assert site.values(outcome.point, topic) == [b"new"]
    assert "schemas are not backed up" in outcome.problems[0]
    assert outcome.point.schemas_at == rounds.newest.schemas_at
    subjects = site.store.document(outcome.point.documents["schemas"])
    assert "sensor-data-value" in {subject["subject"] for subject in subjects}


def test_a_point_has_its_records_while_the_registry_hangs_and_a_later_one_gets_the_schemas(site, platform):
    def warns_of_schemas(point):
        return any("schemas" in text for _, text in points.source(site.store, point).warnings)

    topic = site.topic()
    with (
        gate(f"http://localhost:{platform.port(8081)}", hangs=True) as (url, opened),
        closing(RegistryClient(url)) as registry,
    ):
        rounds = site.start(registry)
        opened.set()
        harness.wait_for(lambda: rounds.take().point.schemas_at, "the schemas")
        opened.clear()
        site.write(topic, [b"new"])
        assert site.values(rounds.take().point, topic) == [b"new"]
        assert warns_of_schemas(rounds.take().point)

        opened.set()
        site.write(topic, [b"newer"])
        harness.wait_for(lambda: not warns_of_schemas(rounds.take().point), "a point with current schemas")


def test_a_platform_that_shares_no_topic_id_with_the_store_writes_nothing(site):
    topic = site.topic()
    rounds = site.start(sees_internal=False)
    site.write(topic, [b"history"])
    rounds.take()
    site.delete(topic)
    site.topic()
    before = {*site.store.objects.list("")}

    for service in (rounds, site.start(sees_internal=False)):
        with pytest.raises(ForeignHistoryError, match="messaging restore"):
            service.take()
    assert {*site.store.objects.list("")} == before


def test_two_services_on_one_store_continue_from_each_others_points(site):
    topic = site.topic()
    first = site.start()
    second = site.start()
    first.take()
    site.write(topic, numbered(0, 10))
    second.take()
    site.write(topic, numbered(10, 20))

    outcome = first.take()

    assert (outcome.point.number, outcome.records) == (3, 10)
    assert site.values(outcome.point, topic) == numbered(0, 20)
    assert not site.damage()


def test_a_damaged_partition_is_read_again_over_several_rounds(site, monkeypatch, tmp_path):
    monkeypatch.setattr(brokers, "BYTES", 2048)
    topic = site.topic()
    rounds = site.start(every=0.002)
    values = site.write(topic, numbered(0, 200, 150), SMALL_BATCHES)
    rounds.take()
    (tmp_path / next(site.store.stored()).name).unlink()
    damage = site.damage()

    assert rounds.take(damage).point.pending
    restarted = site.start()
    point = restarted.take().point

    assert not point.pending
    assert site.values(point, topic) == values
    assert not restarted.take(damage).records


def test_saved_group_offsets_never_run_ahead_of_the_saved_output(site):
    source = site.topic("-in")
    results = site.topic("-out")
    site.write(source, numbered(0, 30))

    def saved_after(offset, rounds):
        groups.commit(site.cluster, source, {(source, 0): offset})
        ((*_, saved),) = rounds.take().point.groups[source]
        return saved

    rounds = site.start()
    with site.transaction(results, b"open") as first:
        assert saved_after(5, rounds) == 0
        with site.transaction(results, b"open") as second:
            first.commit_transaction(60)
            # A transaction is open at all times, yet the group's saved offset advances.
            harness.wait_for(lambda: saved_after(10, rounds) == 5, "the earlier offset")
            assert saved_after(20, site.start()) == 5
            second.abort_transaction(60)
    harness.wait_for(lambda: saved_after(20, rounds) == 20, "the present offset")


@pytest.fixture
def service(site, tmp_path_factory, monkeypatch):
    """Starts the service without its threads: tests call its steps."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path_factory.mktemp("temporary")))

    def start(keep=3600):
        file = tmp_path_factory.mktemp("service") / "settings.json"
        store = {"to": site.store.location.to}
        file.write_text(json.dumps({"kafka": site.servers, "store": store, "keepSeconds": keep}))
        started = BackupProgram(settings.read({VARIABLE: str(file)}))
        started._rounds = site.start()
        return started

    return start


def reported(service, platform, site):
    """What the service's status and metrics say of damage, and the exit codes of `status` and `verify`."""
    (metric,) = (family for family in service.state.collect() if family.name == "messaging_backup_damaged")
    commands = [("messaging", "backup", word, site.store.location.to) for word in ("status", "verify")]
    codes = [platform.command(*words, check=False).code for words in commands]
    return len(service.state.status()["damage"]), metric.samples[0].value, *codes


def test_a_store_that_was_emptied_is_reported_also_after_a_restart(site, service, platform, tmp_path):
    site.write(site.topic(), [b"history"])
    running = service()
    running.round()
    for folder in tmp_path.iterdir():
        shutil.rmtree(folder)
    for _ in range(2):
        running.round()
    assert reported(running, platform, site) == (1, 1, 4, 4)

    again = service()
    for step in (again.round, again.upkeep, again.round):
        step()
    assert reported(again, platform, site) == (1, 1, 4, 4)


def test_a_piece_that_turns_out_damaged_is_reported_and_saved_again(site, service, platform, tmp_path):
    topic = site.topic()
    running = service()
    for value in numbered(0, 9):
        site.write(topic, [value])
        running.round()
    piece = sorted(tmp_path.glob("records/*/*/*/*"))[2]
    content = piece.read_bytes()
    piece.write_bytes(content[:-5])
    running.upkeep()
    running.round()
    assert site.values(site.store.newest(), topic) == numbered(0, 9)

    again = service()
    for step in (again.round, again.upkeep, again.round):
        step()
    assert reported(again, platform, site) == (1, 1, 4, 4), "earlier points still need it"
    piece.write_bytes(content)
    again.upkeep()
    again.round()
    assert reported(again, platform, site) == (0, 0, 0, 0)


def test_a_partition_that_was_never_saved_is_named(site, service, platform):
    topic = site.topic()
    running = service()
    with site.transaction(topic, b"open") as producer:
        running.round()
        producer.abort_transaction(60)

    status = platform.command(
        "messaging", "backup", "status", site.store.location.to, "-o", "json", check=False
    )

    assert (status.code, status.json()["completeAt"]) == (3, None)
    assert status.json()["unsaved"] == running.state.status()["unsaved"] == [f"{topic}-0"]


@pytest.mark.parametrize("is_ours", [True, False])
def test_a_shorter_keep_frees_a_full_store_but_not_that_of_another_platform(
    site, service, monkeypatch, is_ours
):
    site.topic()
    first = site.start().take().point
    for _ in range(3):
        later = replace(
            first,
            number=first.number + 1,
            time=first.time + 60_000,
            cluster_id=first.cluster_id if is_ours else "other",
        )
        first = site.store.add_point(later, first)
    monkeypatch.setattr(time, "time", lambda: first.time / 1000)
    monkeypatch.setattr(Objects, "put", Mock(side_effect=StoreError("is full")))
    running = service(keep=61)
    running.round()
    assert running.state.status()["error"]

    if is_ours:
        running.upkeep()

    assert (running._rounds.is_ours, site.store.numbers()) == (
        is_ours,
        [2, 3, 4] if is_ours else [1, 2, 3, 4],
    )
