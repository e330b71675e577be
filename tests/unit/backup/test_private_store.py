"""Only the owner of a store's folder can read the backup in it."""

import os

import pytest

from messaging.backup.store import Location, Store
from tests.support.stores import steady


def open_to_others(folder):
    """The files that users other than the owner can read, if they can enter the folder."""
    files = (path.relative_to(folder) for path in folder.rglob("*") if path.is_file())
    return [
        file
        for file in files
        if all((folder / part).stat().st_mode & 0o077 for part in (file, *file.parents))
    ]


@pytest.fixture
def store(tmp_path):
    tmp_path.chmod(0o755)
    before = os.umask(0o022)
    yield Store.open(Location(str(tmp_path)))
    os.umask(before)


def test_a_new_backup_is_closed(store, tmp_path):
    steady(store, 2)

    assert open_to_others(tmp_path) == []


def test_the_services_first_check_closes_an_earlier_releases_backup_and_nothing_else(store, tmp_path):
    steady(store, 2)
    (tmp_path / "notes.txt").touch()
    for path in tmp_path.rglob("*"):
        path.chmod(0o755)
    assert len(open_to_others(tmp_path)) > 1

    store.check()

    assert [file.name for file in open_to_others(tmp_path)] == ["notes.txt"]


@pytest.mark.skipif(os.geteuid() != 0, reason="takes root")
def test_the_owner_can_read_what_root_has_written(store, tmp_path):
    os.chown(tmp_path, 1000, 1000)

    store.objects.put("holds/1-2-a", b"")

    assert {path.stat().st_uid for path in tmp_path.rglob("*")} == {1000}
