"""Which locks the `pulumi` command removes from a state in a folder."""

import json
from types import SimpleNamespace

import pytest

from messaging.wrapper import killed_saves


@pytest.fixture
def locks(tmp_path):
    folder = tmp_path / ".pulumi/locks/organization/shop/prod"
    folder.mkdir(parents=True)
    return folder


@pytest.fixture
def clear(tmp_path, monkeypatch):
    def run(meanwhile=lambda: None):
        monkeypatch.setattr(killed_saves, "time", SimpleNamespace(sleep=lambda _: meanwhile()))
        backend = tmp_path.as_uri()
        killed_saves.clear(SimpleNamespace(checkout=backend, chosen=backend, project="shop"))

    return run


def test_only_a_lock_that_is_both_cut_off_and_unfinished_is_removed(locks, clear):
    unfinished = {"a.json.1.tmp": "", "b.json.1.tmp": "{}", "e.json.1.tmp": '{"pid": 4'}
    for name, content in (unfinished | {"c.json": "", "d.json": "{}", "d.json.attrs": ""}).items():
        (locks / name).write_text(content)

    clear()

    assert sorted(file.name for file in locks.iterdir()) == ["b.json.1.tmp", "c.json", "d.json"]
    assert json.loads((locks / "c.json").read_text())["username"] == "unknown"
    assert (locks / "d.json").read_text() == "{}"


def test_a_lock_stays_if_its_run_fills_it_meanwhile(locks, clear):
    lock = locks / "a.json.1.tmp"
    lock.touch()

    clear(meanwhile=lambda: lock.write_text("{}"))

    assert lock.exists()
