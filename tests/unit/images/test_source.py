"""The choice between public and built images: the order of precedence, and the record in the site file."""

import gc
import os
import shutil
from typing import TYPE_CHECKING

import pytest
import yaml

from messaging.docker.errors import HostError
from messaging.images import cli, source
from messaging.images.catalogue import IMAGES
from messaging.machine import packages
from tests.fakes import docker_api

if TYPE_CHECKING:
    from pathlib import Path

PINS = yaml.safe_load(source.PINS.read_text())
FOUND = (200, "")
SLOW = (0, "")
NO_HOST = (500, "dial tcp: lookup: no such host")


class Engine:
    """A fake Docker engine. Lookups of Grafana's image get `answers` in turn, and the last one repeats."""

    def __init__(self):
        self.answers = [NO_HOST]
        self.images = []

    def answer(self, path):
        if path.startswith("/images/json"):
            return 200, [{"RepoTags": self.images}, {"RepoTags": None}]
        if "grafana" not in path:
            return 200, {}
        status, message = self.answers.pop(0) if self.answers[1:] else self.answers[0]
        return (status, {"message": message}) if status else docker_api.SILENCE


@pytest.fixture(autouse=True)
def engine(monkeypatch, tmp_path):
    """An engine that cannot reach one registry, on a machine that can build images."""
    engine = Engine()
    with docker_api.serve(engine.answer) as address:
        monkeypatch.setenv("DOCKER_HOST", address)
        monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
        for name in (source.VARIABLE, "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.setattr(source, "_PAUSES", (0, 0, 0))
        monkeypatch.setattr(shutil, "which", lambda name, **_: name)
        monkeypatch.setattr(packages, "IMAGES", ())
        yield engine


@pytest.mark.parametrize(
    "answers",
    [
        [FOUND],
        [SLOW, FOUND],
        [NO_HOST, (503, "Service Unavailable"), FOUND],
        [(429, "slow down")],
        [(500, "toomanyrequests: You have reached your pull rate limit")],
        [(404, "Not Found")],
        [(404, "Path /v1.44/distribution/grafana/grafana:12.1.1/json is not supported")],
    ],
    ids=["at once", "slow", "flaky", "rate limit", "rate limit in words", "older podman", "podman 5"],
)
def test_images_are_public_unless_a_registry_stays_out_of_reach(engine, monkeypatch, answers):
    monkeypatch.setattr(source, "_SECONDS", 1)
    engine.answers = answers

    assert source.decide(None, {})[0] == "registry"


@pytest.mark.parametrize("answer", [NO_HOST, (404, "manifest unknown"), (403, "blocked by the proxy")])
def test_images_are_built_where_one_cannot_be_pulled(engine, answer):
    engine.answers = [answer]

    origin, reason = source.decide(None, {})

    assert origin == "local"
    assert f"{PINS['grafana']}: {answer[1]}" in reason


@pytest.mark.parametrize("prefix", ["", "docker.io/"], ids=["docker", "podman"])
def test_no_registry_is_needed_for_an_image_that_the_engine_has(engine, prefix):
    engine.images = [prefix + PINS["grafana"]]

    assert source.decide(None, {})[0] == "registry"


@pytest.fixture(params=["apt-get", "mvn"], ids=["no Debian", "not root"])
def without_tools(request, engine, monkeypatch):
    monkeypatch.setattr(packages, "IMAGES", [packages.Need(package="maven", command="mvn", why="a test")])
    monkeypatch.setattr(shutil, "which", lambda name, **_: None if name == request.param else name)
    monkeypatch.setattr(os, "geteuid", lambda: 1000)


def test_nothing_is_chosen_where_images_can_be_neither_pulled_nor_built(without_tools):
    with pytest.raises(HostError, match=r"(?s)no such host.*MESSAGING_IMAGE_SOURCE=registry.*(Debian|maven)"):
        source.decide(None, {})


def test_images_that_are_built_already_need_no_tools(engine, without_tools, monkeypatch):
    noted = []
    monkeypatch.setattr(source, "read_site", dict)
    monkeypatch.setattr(source, "write_site", lambda origin, _: noted.append(origin))
    with pytest.raises(HostError, match="must be built"):
        cli.build(chosen="local")

    engine.images = [image.reference for image in IMAGES.values()]
    cli.build()

    assert noted == ["local"]


def test_deciding_names_the_file_that_asks_for_a_missing_keeper_of_logins(tmp_path):
    (tmp_path / "config.json").write_text('{"credsStore": "gone"}')

    with pytest.raises(HostError, match=f"docker-credential-gone.*{tmp_path}/config.json"):
        source.decide(None, {})


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # Docker's library leaves the socket open
def test_deciding_fails_if_the_docker_engine_does_not_answer(monkeypatch, tmp_path):
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/none")

    with pytest.raises(HostError, match="Start it"):
        source.decide(None, {})
    gc.collect()


@pytest.mark.parametrize(
    ("asked", "variable", "noted", "chosen"),
    [
        (None, "", "registry", "registry"),
        (None, "local", "registry", "local"),
        ("registry", "local", "local", "registry"),
        ("auto", "", "registry", "local"),
        ("auto", "registry", "local", "registry"),
        ("auto", "", "Nonsense", "local"),
    ],
)
def test_the_command_line_wins_over_the_environment_and_that_over_an_earlier_decision(
    monkeypatch: pytest.MonkeyPatch, asked: str | None, variable: str, noted: str, chosen: str
) -> None:
    monkeypatch.setenv(source.VARIABLE, variable)

    assert source.decide(asked, {"imageSource": noted})[0] == chosen


@pytest.mark.parametrize("place", ["command line", "environment", "site file"])
def test_unknown_image_source_is_refused(monkeypatch: pytest.MonkeyPatch, place: str) -> None:
    monkeypatch.setenv(source.VARIABLE, "docker" if place == "environment" else "")

    with pytest.raises(HostError, match="docker"):
        source.decide(
            "docker" if place == "command line" else None,
            {"imageSource": "docker"} if place == "site file" else {},
        )


def test_the_public_images_are_pinned_and_of_the_same_kafka_line_as_the_one_built_here() -> None:
    tags = {role: pin.partition(":")[2] for role, pin in yaml.safe_load(source.PINS.read_text()).items()}
    assert all(tag and tag != "latest" for tag in tags.values())

    # Confluent's 8.N is Kafka 4.N.
    built = IMAGES["kafka"].version
    assert tags["kafka"].split(".")[:2] == ["8", built.split(".")[1]]


def test_writing_the_site_file_keeps_its_other_keys(tmp_path: Path) -> None:
    path = tmp_path / ".site.yaml"
    others = {"advertisedHost": "kafka.example.org"}
    path.write_text(yaml.safe_dump(others | {"images": {"kafka": "old:1", "console": "c:1"}}))

    source.write_site("local", {"kafka": "new:2"}, path)

    images = {"kafka": "new:2", "console": "c:1"}
    assert yaml.safe_load(path.read_text()) == others | {"imageSource": "local", "images": images}

    source.write_site("registry", {}, path)
    assert yaml.safe_load(path.read_text()) == others | {"imageSource": "registry"}


@pytest.mark.parametrize("content", [b"a: [", b"- 1", b"a: \xe4\xf6", b"images: [kafka]"])
def test_a_damaged_site_file_is_named(tmp_path: Path, content: bytes) -> None:
    path = tmp_path / ".site.yaml"
    path.write_bytes(content)

    with pytest.raises(HostError, match=str(path)):
        source.read_site(path)
