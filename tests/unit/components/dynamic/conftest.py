"""A fake clock and fake brokers for the tests of dynamic providers."""

import pytest

from messaging import waiting
from messaging.kafka import cluster
from tests.fakes.broker_settings import Brokers


class Time:
    """A clock that advances only in ``sleep``, which returns at once."""

    now = 1000.0

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds


@pytest.fixture(autouse=True)
def _new_run(monkeypatch):
    """Forgets what the providers' process keeps during one run."""
    monkeypatch.setattr("messaging.components.dynamic.provider._run", {})
    monkeypatch.setattr("messaging.components.dynamic.provider._last_reasons", {})
    monkeypatch.setattr("messaging.components.dynamic.provider._shown", set())


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    fake = Time()
    monkeypatch.setattr(waiting, "time", fake)
    return fake


@pytest.fixture
def brokers(monkeypatch):
    """Two fake brokers whose ``log.retention.ms`` is 5."""
    fake = Brokers()
    monkeypatch.setattr(cluster, "configuration", fake.configuration)
    monkeypatch.setattr(cluster, "configure", fake.configure)
    monkeypatch.setattr(cluster, "own_settings", fake.own_settings)
    monkeypatch.setattr(cluster, "check_cluster_id", fake.check_cluster_id)
    monkeypatch.setattr(cluster, "read_view", fake.read_view)
    monkeypatch.setattr(cluster, "settings_rejection", fake.tried)
    return fake
