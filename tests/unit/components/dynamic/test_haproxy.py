"""When a configuration counts as taken up. Writing and signalling are shown on a real HAProxy."""

import io
import tarfile
from contextlib import contextmanager

import docker.errors
import pytest

from components.dynamic import haproxy
from components.dynamic.haproxy import RELOAD, LoadBalancerConfigProvider
from components.dynamic.provider import Refusal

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
        """Whether no signal can be sent."""
        self.unheard = 0
        """So many signals are not listened to."""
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


def taken_up(engine, monkeypatch):
    """The engine after an update to what is wanted."""

    @contextmanager
    def connected(_configured):
        yield engine

    monkeypatch.setattr(haproxy, "connected", connected)
    LoadBalancerConfigProvider().update("lb", WANTED, WANTED)
    assert engine.file == WANTED["config"]
    return engine


@pytest.mark.parametrize("file", ["only two, version b", WANTED["config"]], ids=["lies there", "put right"])
def test_what_was_altered_and_taken_up_under_the_same_version_is_taken_up_anew(monkeypatch, file):
    engine = taken_up(Docker(file=file, used="only two, version b"), monkeypatch)

    assert engine.signals == [RELOAD]
    assert engine.used == WANTED["config"]


@pytest.mark.parametrize("file", ["all three, version a", None])
def test_what_has_another_version_is_taken_up_by_one_signal(monkeypatch, file):
    engine = taken_up(Docker(file=file, used="all three, version a"), monkeypatch)

    assert engine.signals == [RELOAD]
    assert engine.used == WANTED["config"]


@pytest.mark.parametrize("used", ["all three, version a", "only two, version b"])
def test_a_signal_that_cannot_be_sent_is_told(monkeypatch, used):
    engine = Docker(file=used, used=used)
    engine.deaf = True

    with pytest.raises(Refusal, match="the load balancer lb cannot reload"):
        taken_up(engine, monkeypatch)


def test_a_signal_that_was_not_heard_is_sent_again(monkeypatch, clock):
    engine = Docker(file=None, used="all three, version a")
    engine.unheard = 1

    taken_up(engine, monkeypatch)

    assert len(engine.signals) == 2
    assert 1003 <= clock.now < 1004


def test_one_that_is_never_taken_up_is_given_up(monkeypatch):
    engine = Docker(file=None, used="all three, version a")
    engine.unheard = 1000

    with pytest.raises(Refusal, match="docker logs lb"):
        taken_up(engine, monkeypatch)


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
