"""The backup on the overview, read from the real service's pages."""

import threading
import time

import pytest

from messaging.admin.prometheus import Prometheus
from messaging.backup.store import Damage, Point
from messaging.console.app import create_app
from messaging.console.views import BY_PROMETHEUS, ConsoleCluster
from messaging.services.backup.status import BackupState, status_pages
from messaging.services.http_server import Server

PAGE = "/clusters/dev"


@pytest.fixture
def state():
    point = Point(7, int(time.time() - 130) * 1000)
    return BackupState(store="s3://acme/prod", limit=600, has_registry=False, point=point)


@pytest.fixture
def address(state):
    with Server(status_pages(state), "127.0.0.1", 0) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"http://127.0.0.1:{server.port}"
        server.shutdown()


def client(kafka, **sources):
    return create_app((ConsoleCluster(name="dev", kafka=kafka, registry=None, **sources),)).test_client()


def test_the_overview_shows_the_age_of_the_last_point_and_what_is_wrong(kafka, state, address):
    console = client(kafka, backup=address)
    page = console.get(PAGE).text
    assert ("2 min ago" in page, "The backup" in page) == (True, False)
    assert console.get(f"/api{PAGE}").json["backup"]["point"] == 7

    state.limit, state.problems, state.damage = 60, ["the store is <b>full"], [Damage("points/6 is missing")]

    page = console.get(PAGE).text
    for text in ("is behind", "the store is &lt;b&gt;full", "is damaged", "points/6 is missing"):
        assert text in page


def test_another_server_at_the_address_is_not_taken_for_a_backup(kafka, registry):
    page = client(kafka, backup=registry.url).get(PAGE)

    assert (page.status_code, "Last backup" in page.text) == (200, False)
    assert "does not answer with its status" in page.text
    assert "backup" not in client(kafka).get(PAGE).text.lower()


def test_overview_on_another_host_reads_the_backup_status_from_prometheus(kafka, registry, state):
    state.limit = 60
    series = [
        {"metric": {"__name__": sample.name}, "value": [time.time(), str(sample.value)]}
        for metric in state.collect()
        for sample in metric.samples
    ]
    registry.instead["/api/v1/query"] = (200, {"status": "success", "data": {"result": series}})

    page = client(kafka, backup=BY_PROMETHEUS, prometheus=Prometheus(registry.url)).get(PAGE).text

    assert "2 min ago" in page
    assert "is behind" in page
