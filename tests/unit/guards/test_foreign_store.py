"""A platform that was made anew neither writes to its predecessor's backup nor lets it expire."""

import time
from contextlib import suppress
from unittest.mock import Mock
from uuid import UUID

import pytest

from messaging import waiting
from messaging.backup.log.brokers import Brokers
from messaging.backup.rounds.rounds import Rounds
from messaging.backup.store.layout import topic_id
from messaging.errors import MessagingError
from messaging.kafka.model import Metadata
from messaging.security import client_settings
from messaging.services.backup.service import BackupProgram
from messaging.services.backup.settings import BackupProgramSettings
from tests.unit.guards.saved import save

SAVED_ID = UUID(int=1)


class WaitsError(Exception):
    """Ends a wait that would last for ever."""


@pytest.mark.parametrize(
    ("cluster_id", "live_id", "is_own"),
    [("cluster", SAVED_ID, True), ("cluster", UUID(int=2), False), ("other", SAVED_ID, False)],
    ids=["the same cluster", "the same stack, made anew", "another stack"],
)
def test_the_service_writes_and_deletes_only_in_its_own_store(
    store, monkeypatch, cluster_id, live_id, is_own
):
    for _ in range(3):
        save(store, cluster_id="cluster", topic_id=topic_id(SAVED_ID))
    layout = Metadata(cluster_id=cluster_id, brokers={}, topics={}, ids={"orders": live_id})
    copy = Mock(side_effect=MessagingError("Kafka is away"))
    monkeypatch.setattr(Brokers, "layout", lambda _: layout)
    monkeypatch.setattr(Rounds, "_round", copy)
    monkeypatch.setattr(waiting.time, "sleep", Mock(side_effect=WaitsError))
    access = client_settings.access({"bootstrap.servers": "kafka-1:9092"})
    service = BackupProgram(
        BackupProgramSettings(
            access=access, store={"to": store.location.to}, every=1, keep=1, behind=1, declared=()
        )
    )

    service.round()
    with suppress(WaitsError):
        service.upkeep()

    assert copy.called is is_own
    assert (store.numbers() == [1, 2, 3]) is not is_own


def test_a_clock_that_jumps_ahead_expires_no_restore_point(store, monkeypatch):
    for _ in range(3):
        save(store, cluster_id="cluster", topic_id=topic_id(SAVED_ID))
    layout = Metadata(cluster_id="cluster", brokers={}, topics={}, ids={"orders": SAVED_ID})
    monkeypatch.setattr(Brokers, "layout", lambda _: layout)
    monkeypatch.setattr(Rounds, "_round", Mock(side_effect=MessagingError("Kafka is away")))
    monkeypatch.setattr(time, "time", lambda: store.point(1).time / 1000)
    access = client_settings.access({"bootstrap.servers": "kafka-1:9092"})
    service = BackupProgram(
        BackupProgramSettings(
            access=access, store={"to": store.location.to}, every=1, keep=30, behind=1, declared=()
        )
    )
    service.round()

    monkeypatch.setattr(time, "time", lambda: store.point(3).time / 1000)
    service.upkeep()

    assert store.numbers() == [1, 2, 3]
