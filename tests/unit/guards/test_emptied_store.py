"""The backup service reports restore points that have vanished from its store while it was stopped."""

import json
import tempfile
from pathlib import Path
from uuid import UUID

import pytest

from messaging.backup.log.brokers import Brokers
from messaging.backup.rounds.rounds import RoundOutcome, Rounds
from messaging.backup.store.layout import point_name, topic_id
from messaging.kafka.model import Metadata
from messaging.services.backup import settings
from messaging.services.backup.service import BackupProgram
from messaging.services.settings_file import VARIABLE
from tests.unit.guards.saved import save

TOPIC_ID = UUID(int=1)


@pytest.fixture
def start(store, monkeypatch, tmp_path_factory):
    """Returns a function that starts the service, always in the same container."""
    container = tmp_path_factory.mktemp("container")
    layout = Metadata(cluster_id="cluster", brokers={}, topics={}, ids={"orders": TOPIC_ID})

    def write_point(rounds, *_):
        save(rounds._store, cluster_id="cluster", topic_id=topic_id(TOPIC_ID))
        return RoundOutcome(point=rounds._store.newest(), records=0, bytes=0, problems=())

    def start(to=store.location.to):
        file = container / "settings.json"
        file.write_text(json.dumps({"kafka": {"bootstrap.servers": "kafka-1:9092"}, "store": {"to": to}}))
        return BackupProgram(settings.read({VARIABLE: str(file)}))

    monkeypatch.setattr(tempfile, "tempdir", str(container))
    monkeypatch.setattr(Brokers, "layout", lambda _: layout)
    monkeypatch.setattr(Rounds, "_round", write_point)
    return start


def damage_after(service, cycles=1):
    for _ in range(cycles):
        service.round()
    status = service.state.status()
    assert status["error"] is None
    return status["damage"]


def delete_points(store, *numbers):
    store.objects.delete([point_name(number) for number in numbers])


@pytest.mark.parametrize(("deleted", "lost"), [((1, 2, 3), "all its"), ((2, 3), "after number 1")])
def test_points_that_vanish_while_the_service_is_stopped_are_reported_once(store, start, deleted, lost):
    assert not damage_after(start(), cycles=3)
    delete_points(store, *deleted)

    (damage,) = damage_after(start(), cycles=2)

    assert lost in damage
    assert "up to number 3" in damage


@pytest.mark.parametrize("deleted", [(), (3,)], ids=["nothing", "a damaged newest point"])
def test_a_restart_reports_no_loss_if_at_most_the_newest_point_was_deleted(store, start, deleted):
    damage_after(start(), cycles=3)
    delete_points(store, *deleted)

    assert not damage_after(start())


def test_a_new_location_is_not_a_loss(start, tmp_path_factory):
    damage_after(start(), cycles=3)

    assert not damage_after(start(str(tmp_path_factory.mktemp("other"))))


def test_the_backup_goes_on_if_its_note_can_be_neither_read_nor_written(start):
    damage_after(start())
    (note,) = Path(tempfile.gettempdir()).glob("messaging-backup-*")
    note.write_text("[1")
    assert not damage_after(start())
    note.unlink()
    note.mkdir()

    assert not damage_after(start())
