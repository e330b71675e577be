"""How a build treats files, commands and Docker's client."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from messaging.docker.errors import HostError
from messaging.images import build, catalogue, cli, daemon
from messaging.images.catalogue import IMAGES
from messaging.images.steps import Log

# A fake `docker` that records each command, and the client configuration that it sees.
DOCKER = """\
import json, os, pathlib, sys
configuration = pathlib.Path(os.environ.get("DOCKER_CONFIG", ""), "config.json")
seen = configuration.read_text() if configuration.exists() else ""
with open({calls!r}, "a") as calls:
    calls.write(json.dumps([" ".join(sys.argv[1:]), seen]) + "\\n")
if sys.argv[2:3] == ["ls"]:
    print(*(f"iot-platform/kafka:1-{{one}} 1MB" for one in ("used", "old", "named")), sep="\\n")
if sys.argv[-1].endswith("used"):
    sys.exit("conflict: container 12ab is using it")
"""


class Docker:
    """A stand-in for Docker's client, whose configuration has a proxy."""

    def __init__(self, folder: Path) -> None:
        self._calls = folder / "calls"
        script = folder / "bin" / "docker"
        script.parent.mkdir()
        script.write_text(f"#!{sys.executable}\n{DOCKER.format(calls=str(self._calls))}")
        script.chmod(0o755)
        (folder / "config.json").write_text('{"proxies": {"default": {"httpProxy": "http://a:s3cret@p:1"}}}')

    def calls(self, beginning: str) -> list[tuple[str, str]]:
        """The commands that began like this, each with the configuration that it saw."""
        calls = (json.loads(line) for line in self._calls.read_text().splitlines())
        return [(words, seen) for words, seen in calls if words.startswith(beginning)]


@pytest.fixture
def docker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Docker:
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:/usr/bin:/bin")
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    return Docker(tmp_path)


def test_build_does_not_get_the_proxy_of_the_docker_client(docker: Docker, tmp_path: Path) -> None:
    (tmp_path / "Dockerfile").write_text("FROM scratch\n")
    daemon.build(tmp_path, "a:1", arguments={}, label="LABEL a=b", log=Log(tmp_path / "log"))
    with daemon.container("base"):
        pass

    seen = [*docker.calls("build"), *docker.calls("container run")]
    assert len(seen) == 2
    assert not any("s3cret" in configuration for _, configuration in seen)


def test_prune_keeps_images_that_a_container_uses_or_a_stack_names(
    docker: Docker, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(build, "LOGS", tmp_path)
    monkeypatch.setattr(cli, "PROJECT", tmp_path)
    (tmp_path / "Pulumi.prod.yaml").write_text("kafka: iot-platform/kafka:1-named\n")

    cli.prune()

    assert [words.split(":")[-1] for words, _ in docker.calls("image rm")] == ["1-used", "1-old"]
    assert "container 12ab" in capsys.readouterr().out


@pytest.mark.parametrize("mask", [0o077, 0o002])
def test_file_modes_in_an_image_do_not_depend_on_the_umask(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mask: int
) -> None:
    monkeypatch.setattr(catalogue, "ROOT", tmp_path)
    files = {"": 0o755, "docker": 0o755, "docker/run": 0o755, "docker/plain": 0o644}
    folder = tmp_path / "images" / "haproxy"
    (folder / "docker").mkdir(parents=True)
    for name, mode in files.items():
        if "/" in name:
            (folder / name).touch()
        (folder / name).chmod((0o777 if mode == 0o755 else 0o666) & ~mask)

    build._collect(IMAGES["haproxy"], tmp_path / "work", Log(tmp_path / "log"))

    assert {name: (tmp_path / "work" / name).stat().st_mode & 0o777 for name in files} == files


def test_missing_or_failing_command_raises_an_error_with_the_cause(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = Log(tmp_path / "log")
    with pytest.raises(HostError, match=r"(?s)code 3.*the reason"):
        log.run(["bash", "-c", "echo the reason; exit 3"])

    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(HostError, match="mvn"):
        log.run(["mvn"])


INTERRUPTED = """\
import signal, subprocess, sys
from pathlib import Path
from messaging.images import cli, steps

def terminated_while_waiting(process):
    subprocess.Popen.wait = wait
    Path("ready").read_text()
    signal.raise_signal(signal.SIGTERM)

wait = subprocess.Popen.wait
subprocess.Popen.wait = terminated_while_waiting
cli.app = lambda: steps.Log(Path(sys.argv[1])).run(["bash", "-c", sys.argv[2]])
cli.main()
"""


def test_sigterm_lets_the_running_command_of_a_build_clean_up(tmp_path: Path) -> None:
    log = tmp_path / "log"
    os.mkfifo(tmp_path / "ready")
    command = "trap 'echo tidied up; exit' TERM; echo > ready; while kill -0 $PPID; do sleep 0.1; done"
    environment = {**os.environ, "PYTHONPATH": str(Path(build.__file__).parents[1])}

    subprocess.run(
        [sys.executable, "-c", INTERRUPTED, log, command],
        cwd=tmp_path,
        env=environment,
        timeout=60,
        check=False,
    )

    assert "tidied up\n" in log.read_text()
