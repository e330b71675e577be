"""The check of the backup's store without a Docker engine. tests/long/test_backup_stack.py has one."""

import gc
import warnings

import pytest

from components.dynamic.backup_store import BackupStoreProvider


@pytest.fixture
def inputs(tmp_path):
    store = dict.fromkeys(("endpoint", "region", "authority", "accessKey", "secret", "host", "owner"), "")
    yield store | {
        "to": str(tmp_path / "backup"),
        "dockerHost": f"unix://{tmp_path}/absent.sock",
        "container": "kafka-backup",
        "image": "i/services:1",
        "network": "iot-platform",
        "previewing": True,
    }
    with warnings.catch_warnings(action="ignore", category=ResourceWarning):
        gc.collect()  # Docker's library leaves the socket of a failed connection open


def test_a_preview_without_an_engine_says_so_and_creates_nothing(inputs, tmp_path, capsys):
    checked = BackupStoreProvider().check({}, inputs)

    assert checked.failures == []
    assert f"{tmp_path}/backup is not checked" in capsys.readouterr().out
    assert list(tmp_path.iterdir()) == []


def test_an_update_does_not_accept_a_new_store_unchecked(inputs):
    (failure,) = BackupStoreProvider().check({}, inputs | {"previewing": False}).failures

    assert inputs["to"] in failure.reason


@pytest.mark.parametrize("previewing", [True, False])
def test_without_an_engine_an_old_store_keeps_its_owner_and_shows_no_change(inputs, previewing):
    provider, olds = BackupStoreProvider(), inputs | {"owner": "501:20"}

    checked = provider.check(olds, inputs | {"previewing": previewing, "image": "i/services:2"})

    assert checked.failures == []
    assert not provider.diff("id", olds, checked.inputs).changes


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "[::1]"])
def test_an_endpoint_that_no_container_reaches_is_refused(inputs, host):
    bucket = {"to": "s3://acme", "endpoint": f"http://{host}:9000"}

    (failure,) = BackupStoreProvider().check({}, inputs | bucket).failures

    assert "backup.endpoint" in failure.reason
