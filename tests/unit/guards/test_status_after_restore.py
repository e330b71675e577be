"""`backup status` does not vouch for restored messages that the backup service has not seen yet."""

import json
from dataclasses import asdict, replace
from types import SimpleNamespace
from uuid import UUID

import pytest
from typer.testing import CliRunner

from messaging.backup.log.brokers import Brokers
from messaging.backup.store import Notes
from messaging.backup.store.layout import topic_id
from messaging.backup.store.restores import TopicRestore
from messaging.cli import context
from messaging.cli.main import app
from messaging.conventions.naming import OFFSETS_TOPIC
from messaging.kafka.model import Metadata
from messaging.stack import backup_limit
from tests.support.stores import MINUTE
from tests.unit.guards.saved import save

ID = UUID(int=7)
ENDED = TopicRestore(topic="orders", topic_id=topic_id(ID), since=MINUTE, until=2 * MINUTE)


def take_point(store, *known, logs=None):
    save(
        store,
        logs,
        topic_id=topic_id(ID),
        cluster_id="cluster",
        notes={Notes.RESTORES: [*map(asdict, known)]},
    )


@pytest.fixture
def backup(project, store, kafka, monkeypatch):
    """Runs a command on the stack's own store, which has one point."""

    def layout(_):
        topics = kafka.metadata(None).topics
        return Metadata(cluster_id="cluster", brokers={}, topics=topics, ids=dict.fromkeys(topics, ID))

    kafka.add_topic(OFFSETS_TOPIC)
    monkeypatch.setattr(Brokers, "layout", layout)
    monkeypatch.setattr(context, "connect", lambda _: SimpleNamespace(cluster=kafka))
    monkeypatch.setattr(backup_limit, "writes_to", lambda *_: True)
    monkeypatch.setattr("messaging.cli.restore._is_backed_up", lambda _: True)
    take_point(store)
    words = store.location.to, "-o", "json"
    return lambda verb: CliRunner().invoke(app, ["backup", verb, *words], catch_exceptions=False)


def test_status_ends_with_3_from_a_restore_until_the_next_point(backup, restore, store):
    assert backup("status").exit_code == 0

    restore("--execute")

    assert backup("status").exit_code == 3
    assert "before the restore of orders" in backup("verify").stdout
    take_point(store, ENDED)
    assert backup("status").exit_code == 0


def test_the_empty_platforms_point_is_not_the_newest_complete_one(backup, restore, store):
    restore("--execute")
    take_point(store, logs={("orders", 0): b""})

    assert json.loads(backup("status").stdout)["newestComplete"]["number"] == 1


def test_a_copy_beside_a_topic_does_not_change_the_exit_code(backup, restore):
    restore("-t", "orders:copy", "--execute")

    assert backup("status").exit_code == 0


def test_status_works_without_kafka_and_says_what_it_cannot_tell(backup, kafka):
    kafka.down = "Kafka is away"

    done = backup("status")

    assert done.exit_code == 0
    assert (
        "cannot tell whether a restore has run since the newest restore point: Kafka is away" in done.stderr
    )


def test_status_names_a_topic_once_after_repeated_restores(backup, store):
    take_point(store, replace(ENDED, topic_id="deleted"), ENDED)

    assert "the restore of orders had not ended" in backup("status").stdout
