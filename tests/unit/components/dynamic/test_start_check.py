"""Tests the start check with a fake Docker engine. Its answers were compared with those of real Kafka."""

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any
from unittest.mock import Mock

import docker.errors
import pytest

from messaging.components.dynamic import start_check
from messaging.docker.commands import TIMED_OUT
from messaging.docker.docker_engine import DockerEngineError

if TYPE_CHECKING:
    from collections.abc import Iterator

FINE = "Found log directory:\n  /data\n\nFound problem:\n  /data is not formatted.\n"
THROWN = (
    'Exception in thread "main" org.apache.kafka.common.config.ConfigException: {}\n\tat kafka.X.y(X:1)\n'
)


class Engine:
    """A fake Docker engine whose containers print the given answers."""

    def __init__(self, *answers: str, has_image: bool = True, code: int = 0) -> None:
        self.answers = list(answers)
        self.has_image = has_image
        self.made: list[dict[str, Any]] = []
        self.removed = 0
        self.code = code

    def create_host_config(self, **options: Any) -> dict[str, Any]:
        return options

    def create_container(self, _image: str, **options: Any) -> dict[str, str]:
        assert self.has_image
        self.made.append(options)
        return {"Id": "c1"}

    def inspect_image(self, _image: str) -> None:
        if not self.has_image:
            raise docker.errors.ImageNotFound("no such image")

    def pull(self, _image: str, **_: Any) -> list[dict[str, str]]:
        self.has_image = True
        return [{"status": "Pull complete"}]

    def start(self, _container: str) -> None: ...

    def containers(self, **_: Any) -> list[Any]:
        return []

    def attach_socket(self, *_: Any) -> Mock:
        return Mock()

    def exec_create(self, *_: Any, **__: Any) -> dict[str, str]:
        return {"Id": "e1"}

    def exec_inspect(self, _command: str) -> dict[str, int]:
        return {"ExitCode": self.code}

    def exec_start(self, _command: str) -> bytes:
        return self.answers.pop(0).encode()

    def remove_container(self, _container: str, **_: Any) -> None:
        self.removed += 1


def ask(monkeypatch: pytest.MonkeyPatch, engine: Engine, *, pull: bool = False, **changed: str) -> list[str]:
    @contextmanager
    def connected(_address: str) -> Iterator[Engine]:
        yield engine

    monkeypatch.setattr(start_check, "connected", connected)
    environment = {"KAFKA_NODE_ID": "1"} | changed
    return start_check.faults("", "i:1", environment, list(changed), pull=pull)


def test_valid_settings_pass_in_a_temporary_container_without_a_network(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    engine = Engine(FINE)

    assert ask(monkeypatch, engine) == []
    assert engine.made[0]["host_config"]["network_mode"] == "none"
    assert engine.removed == 1


def test_invalid_setting_is_reported_with_kafkas_message(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = Engine(THROWN.format("Invalid value 0 for queued.max.requests"))

    (fault,) = ask(monkeypatch, engine, KAFKA_QUEUED_MAX_REQUESTS="0")

    assert "Invalid value 0 for queued.max.requests" in fault


def test_misspelled_setting_is_reported_with_the_correct_name(monkeypatch: pytest.MonkeyPatch) -> None:
    known = '<a id="brokerconfigs_num.io.threads">\n<a id="brokerconfigs_log.retention.ms">\n'

    (fault,) = ask(monkeypatch, Engine(FINE + known), KAFKA_NUM_IO_TREADS="4", KAFKA_MY_PLUGIN_KEY="5")

    assert "num.io.treads" in fault
    assert "num.io.threads" in fault


def test_check_is_inconclusive_if_the_image_lacks_kafkas_tools(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(start_check.InconclusiveError, match="kafka-storage: command not found"):
        ask(monkeypatch, Engine("bash: kafka-storage: command not found"))


def test_check_that_reaches_its_time_limit_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(DockerEngineError, match="i:1"):
        ask(monkeypatch, Engine("", code=TIMED_OUT))


def test_missing_image_is_an_error_unless_pull_is_set(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(DockerEngineError, match="i:1"):
        ask(monkeypatch, Engine(FINE, has_image=False))
    assert ask(monkeypatch, Engine(FINE, has_image=False), pull=True) == []


@pytest.mark.parametrize("is_listed", [True, False])
def test_unknown_setting_passes_with_a_warning_if_kafka_lists_its_settings(
    monkeypatch: pytest.MonkeyPatch, *, is_listed: bool
) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(start_check, "warn_once", warnings.append)
    names = ("num.io.threads", "log.retention.ms", "log.retention.hours") if is_listed else ()
    engine = Engine(FINE + "".join(f'<a id="brokerconfigs_{name}">\n' for name in names))
    changed = {"KAFKA_NUM_IO_THREADS": "4", "KAFKA_LISTENER_NAME_APPS_SSL_CLIENT_AUTH": "required"}

    assert ask(monkeypatch, engine, pull=False, KAFKA_LOG_RETENTION_DAYS="3", **changed) == []

    assert len(warnings) == is_listed
    assert all("log.retention.days" in warning and "log.retention.ms" in warning for warning in warnings)
