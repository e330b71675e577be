"""The backup service's settings, status and metrics."""

import json
import time

import pytest

from messaging.backup.store import Gap, Point, Span
from messaging.errors import MessagingError
from messaging.services.backup import settings
from messaging.services.backup.service import BackupProgram
from messaging.services.backup.status import BackupState, status_pages
from messaging.services.settings_file import VARIABLE
from tests.support.closed_port import CLOSED_ADDRESS

MINUTE = 60_000


def read(folder, **members):
    file = folder / "settings.json"
    file.write_text(json.dumps(members))
    return settings.read({VARIABLE: str(file)})


def pages(*, minutes=0, complete_minutes=0, gaps=()):
    now = int(time.time() * 1000)
    spans = [
        Span("quiet", 0, "a", 1, 0, 0, complete_at=now - minutes * MINUTE),
        Span("orders", 3, "b", 1, 0, 70, complete_at=now - complete_minutes * MINUTE),
    ]
    gaps = [Gap("orders", 3, 5, 9, point=1, time=now - age * MINUTE) for age in gaps]
    point = Point(7, now - minutes * MINUTE, spans, gaps=gaps)
    return status_pages(BackupState(store="/backup", limit=600, has_registry=False, point=point))


def status_of(served):
    return json.loads(served["/status"]({}).body)


def test_all_faults_of_the_settings_are_named_at_once(tmp_path):
    with pytest.raises(MessagingError) as refusal:
        read(tmp_path, kafka={}, store={"secrit": "hidden"}, everySeconds="1m")

    for name in ("store.to", "store.secrit", "bootstrap.servers", "everySeconds"):
        assert name in str(refusal.value)
    assert "hidden" not in str(refusal.value)


@pytest.mark.parametrize("environment", [{}, {VARIABLE: "/no/such/file"}])
def test_a_missing_file_of_settings_is_named(environment):
    with pytest.raises(MessagingError, match=VARIABLE):
        settings.read(environment)


def test_a_folder_that_is_not_mounted_is_an_error_in_the_status_and_the_service_lives(tmp_path):
    store = {"to": str(tmp_path / "absent")}
    service = BackupProgram(read(tmp_path, kafka={"bootstrap.servers": CLOSED_ADDRESS}, store=store))
    served = service.pages()

    assert 0 < service.round() < 60
    assert store["to"] in status_of(served)["error"]
    assert served["/health"]({}).status == 200
    assert "messaging_backup_last_point_timestamp_seconds 0.0" in served["/metrics"]({}).body.decode()
    assert not (tmp_path / "absent").exists()


def test_a_backup_is_as_old_as_its_oldest_partition():
    assert not status_of(pages(complete_minutes=9))["behind"]
    status = status_of(pages(complete_minutes=11))

    assert status["behind"]
    assert "orders-3" in status["error"]


def test_a_round_that_takes_long_is_not_blamed_on_a_transaction():
    status = status_of(pages(minutes=11, complete_minutes=11))

    assert (status["behind"], status["error"]) == (True, None)


def test_a_gap_is_reported_for_a_day():
    served = pages(gaps=(23 * 60, 25 * 60))

    assert len(status_of(served)["gaps"]) == 1
    assert "messaging_backup_gaps 1.0" in served["/metrics"]({}).body.decode()
