"""Tests of the refusals and protections that keep data. No real time passes in them."""

import os
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from messaging import waiting
from messaging.backup.restore import filling
from messaging.backup.store import Location, Store
from messaging.cli import context
from messaging.cli import restore as restore_command
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection
from tests.fakes.clock import Clock
from tests.fakes.stream_writer import StreamWriter
from tests.fakes.writable_kafka import WritableKafka


@pytest.fixture(autouse=True)
def _new_run(monkeypatch):
    monkeypatch.setattr(waiting, "time", Clock())
    monkeypatch.setattr(filling, "time", Clock())
    monkeypatch.setattr("messaging.components.dynamic.provider._run", {})
    monkeypatch.setattr("messaging.components.dynamic.provider._last_reasons", {})
    monkeypatch.setattr("messaging.components.dynamic.provider._shown", set())


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "fsync", lambda _: None)
    (tmp_path / "store").mkdir()
    return Store.open(Location(str(tmp_path / "store")))


@pytest.fixture
def kafka(monkeypatch):
    return WritableKafka(monkeypatch)


@pytest.fixture
def bridge():
    return StreamWriter("orders", "readings")


@pytest.fixture
def restore(project, store, kafka, bridge, monkeypatch):
    """Runs `messaging restore` from the store into the cluster, and raises its error."""
    monkeypatch.setattr(restore_command, "writers_of", bridge.writers_of)
    monkeypatch.setattr(Stack, "all_resources", ())  # reading the state would start Pulumi's CLI
    monkeypatch.setattr(ClusterConnection, "admin_client", lambda _: kafka)

    def run(*options, location=store.location.to, registry=None, is_super_user=False):
        platform = SimpleNamespace(
            registry_client=lambda _: nullcontext(registry), is_super_user=is_super_user
        )
        monkeypatch.setattr(context, "connect", lambda _: ClusterConnection(platform, kafka))
        return CliRunner().invoke(restore_command.app, [location, *options], catch_exceptions=False)

    return run
