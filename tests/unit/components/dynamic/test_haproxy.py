"""Tests when HAProxy's configuration counts as loaded. Other tests write to and signal a real HAProxy."""

import io
import tarfile
from contextlib import contextmanager

import docker.errors
import pytest

from messaging.components.dynamic import haproxy
from messaging.components.dynamic.haproxy import RELOAD, LoadBalancerConfigProvider
from messaging.components.dynamic.provider import Refusal

WANTED = {
    "container": "lb",
    "containerId": "1",
    "dockerHost": "",
    "path": "/etc/kafka-lb/haproxy.cfg",
    "config": "all three, version b",
    "version": "b",
    "versionUrl": "http://127.0.0.1:8404/version",
}


class Docker:
    """An engine with one load balancer, whose version is the last letter of its configuration."""

    def __init__(self, file, used):
        self.file = file
        self.used = used
        self.signals = []
        self.deaf = False
        """Whether sending a signal fails."""
        self.unheard = 0
        """How many signals HAProxy ignores before it reloads."""
        self._next = ""

    def get_archive(self, _name, _path):
        if self.file is None:
            raise docker.errors.NotFound("no such file")
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w") as archive:
            entry = tarfile.TarInfo("haproxy.cfg")
            entry.size = len(self.file)
            archive.addfile(entry, io.BytesIO(self.file.encode()))
        return iter([buffer.getvalue()]), {}

    def put_archive(self, _name, _folder, content):
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            member = archive.extractfile(archive.getmembers()[0])
            assert member
            self._next = member.read().decode()

    def inspect_container(self, _name):
        return {"State": {"Restarting": False}}

    def exec_create(self, _name, command, **_):
        return {"Id": RELOAD if command[-1] == RELOAD else command[0]}

    def exec_start(self, command):
        if command == "mv":
            self.file = self._next
        if command == RELOAD:
            self.signals.append(command)
            if len(self.signals) > self.unheard:
                self.used = self.file
        return self.used[-1].encode() if command == "bash" else b""

    def exec_inspect(self, command):
        return {"ExitCode": int(self.deaf and command == RELOAD)}


def update_config(engine, monkeypatch):
    """Runs an update to ``WANTED``, and returns the fake Docker engine."""

    @contextmanager
    def connected(_configured):
        yield engine

    monkeypatch.setattr(haproxy, "connected", connected)
    LoadBalancerConfigProvider().update("lb", WANTED, WANTED)
    assert engine.file == WANTED["config"]
    return engine


@pytest.mark.parametrize("file", ["only two, version b", WANTED["config"]], ids=["lies there", "put right"])
def test_update_reloads_a_manually_edited_configuration_with_the_same_version(monkeypatch, file):
    engine = update_config(Docker(file=file, used="only two, version b"), monkeypatch)

    assert engine.signals == [RELOAD]
    assert engine.used == WANTED["config"]


@pytest.mark.parametrize("file", ["all three, version a", None])
def test_update_loads_a_new_version_with_one_signal(monkeypatch, file):
    engine = update_config(Docker(file=file, used="all three, version a"), monkeypatch)

    assert engine.signals == [RELOAD]
    assert engine.used == WANTED["config"]


@pytest.mark.parametrize("used", ["all three, version a", "only two, version b"])
def test_update_fails_if_the_signal_cannot_be_sent(monkeypatch, used):
    engine = Docker(file=used, used=used)
    engine.deaf = True

    with pytest.raises(Refusal, match="the load balancer lb cannot reload"):
        update_config(engine, monkeypatch)


def test_update_repeats_an_ignored_signal(monkeypatch, clock):
    engine = Docker(file=None, used="all three, version a")
    engine.unheard = 1

    update_config(engine, monkeypatch)

    assert len(engine.signals) == 2
    assert 1003 <= clock.now < 1004


@pytest.mark.parametrize(("host", "command"), [("", "docker"), ("ssh://b", "docker --host ssh://b")])
def test_update_fails_if_haproxy_never_loads_the_configuration(monkeypatch, host, command):
    monkeypatch.setitem(WANTED, "dockerHost", host)
    engine = Docker(file=None, used="all three, version a")
    engine.unheard = 1000

    with pytest.raises(Refusal, match=f"{command} logs lb"):
        update_config(engine, monkeypatch)


def test_another_text_or_another_container_is_a_change():
    provider = LoadBalancerConfigProvider()
    inputs = {
        "container": "none-of-this-name",
        "containerId": "1",
        "dockerHost": "unix:///nonexistent",
        "path": "/etc/x.cfg",
        "config": "a",
        "version": "1",
    }

    assert provider.diff("id", inputs, inputs | {"config": "b"}).changes
    assert provider.diff("id", inputs, inputs | {"containerId": "2"}).changes
    assert provider.diff("id", inputs, inputs | {"config": "b"}).replaces == []
