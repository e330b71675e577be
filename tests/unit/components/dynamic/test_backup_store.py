"""The check of the backup's store without a Docker engine. The shard `backup` has one."""

from dataclasses import replace

import pytest

from messaging.components.dynamic import provider
from messaging.components.dynamic.backup_store import BackupStoreProvider
from messaging.conventions import tokens
from messaging.report.changes import Impact, changes
from messaging.report.preview import SAME, UPDATE, Diagnostic, Step

# Docker's library leaves the socket of a failed connection to the garbage collector, whenever that runs.
pytestmark = pytest.mark.filterwarnings("ignore:unclosed <socket.socket:ResourceWarning")


@pytest.fixture
def inputs(tmp_path):
    store = dict.fromkeys(("endpoint", "region", "authority", "accessKey", "secret", "host", "owner"), "")
    return store | {
        "to": str(tmp_path / "backup"),
        "dockerHost": f"unix://{tmp_path}/absent.sock",
        "container": "kafka-backup",
        "image": "i/services:1",
        "network": "iot-platform",
        "previewing": True,
        "keepSeconds": 14 * 86400.0,
    }


def test_preview_without_docker_reports_an_unchecked_store_and_creates_nothing(inputs, tmp_path, capsys):
    checked = BackupStoreProvider().check({}, inputs)

    assert checked.failures == []
    assert f"{tmp_path}/backup is not checked" in capsys.readouterr().out
    assert list(tmp_path.iterdir()) == []


def test_an_update_does_not_accept_a_new_store_unchecked(inputs):
    (failure,) = BackupStoreProvider().check({}, inputs | {"previewing": False}).failures

    assert inputs["to"] in failure.reason


@pytest.mark.parametrize("previewing", [True, False])
def test_without_an_engine_an_old_store_keeps_its_owner_and_shows_no_change(inputs, previewing):
    store = BackupStoreProvider()
    olds = inputs | {"owner": "501:20"}

    checked = store.check(olds, inputs | {"previewing": previewing, "image": "i/services:2"})

    assert checked.failures == []
    assert not store.diff("id", olds, checked.inputs).changes


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "[::1]"])
def test_loopback_endpoint_is_refused(inputs, host):
    bucket = {"to": "s3://acme", "endpoint": f"http://{host}:9000"}

    (failure,) = BackupStoreProvider().check({}, inputs | bucket).failures

    assert "backup.endpoint" in failure.reason


@pytest.mark.parametrize(
    ("change", "deletes"),
    [
        ({"keepSeconds": 360.0}, True),
        ({"keepSeconds": 3e6}, False),
        ({"keepSeconds": 360.0, "to": "/new"}, False),
    ],
)
def test_shorter_keep_is_reported_in_the_preview_and_in_the_change_report(
    inputs, capsys, monkeypatch, change, deletes
):
    monkeypatch.setattr(provider, "_shown", set())
    BackupStoreProvider().check(inputs, inputs | change)
    diagnostics = [Diagnostic(severity="info", text=capsys.readouterr().out)]
    step = Step(operation=UPDATE, urn="urn::store", type=tokens.BACKUP_STORE, old=inputs, new=inputs | change)

    # First, only the provider's message shows the change. Second, only the step's inputs show it.
    for reported in (changes([replace(step, operation=SAME, old={})], diagnostics), changes([step])):
        assert [
            "14 days -> 6 minutes" in review.warning for review in reported if review.kind is Impact.SHORTEN
        ] == [True] * deletes
