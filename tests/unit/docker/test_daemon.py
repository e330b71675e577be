"""Finding and starting a Docker engine, with a stand-in for dockerd."""

import os
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from messaging.docker.daemon import Daemon, share_processors
from messaging.docker.errors import HostError

if TYPE_CHECKING:
    from pathlib import Path

ANSWERING = """\
import http.server, os, socketserver, sys

class Ping(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
    def log_message(self, *_):
        pass
    def address_string(self):
        return "unix"

arguments = dict(zip(sys.argv[1::2], sys.argv[2::2]))
open(arguments["--pidfile"], "w").write(str(os.getpid()))
print("listening", flush=True)
socketserver.UnixStreamServer(arguments["--host"].removeprefix("unix://"), Ping).serve_forever()
"""
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="dockerd runs on Linux only")
FAILING = "import sys\nprint('failed to mount overlay', flush=True)\nsys.exit(3)\n"


def daemon(folder: Path, program: str, monkeypatch: pytest.MonkeyPatch) -> Daemon:
    monkeypatch.delenv("DOCKER_HOST", raising=False)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    script = folder / "dockerd"
    script.write_text(f"#!{sys.executable}\n{program}")
    script.chmod(0o755)
    return Daemon(
        socket=folder / "docker.sock",
        pid_file=folder / "docker.pid",
        log=folder / "docker.log",
        command=str(script),
        groups=folder,
    )


def test_a_daemon_is_started_once_and_stopped(socket_folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)

    assert engine.ensure() is True
    assert engine.ensure() is False, "one that answers is used as it is"

    engine.stop()

    assert not engine.answers()
    assert "listening" in (socket_folder / "docker.log").read_text()


def test_stale_pid_file_neither_blocks_a_start_nor_gets_its_process_killed(
    socket_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)
    (socket_folder / "docker.pid").write_text(str(os.getpid()))
    engine.stop()

    assert engine.ensure() is True

    engine.stop()


def test_a_daemon_that_dies_is_reported_with_the_end_of_its_log(
    socket_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = daemon(socket_folder, FAILING, monkeypatch)

    with pytest.raises(HostError, match=r"ended with code 3(.|\n)*failed to mount overlay"):
        engine.ensure()


def test_nothing_is_started_without_root(socket_folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(HostError, match="root"):
        engine.ensure()

    assert not (socket_folder / "docker.log").exists()


def test_a_user_outside_the_group_docker_is_told_to_join_it(
    socket_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)
    engine.socket.touch()
    monkeypatch.setattr(os, "access", lambda *_: False)

    with pytest.raises(HostError, match="usermod -aG docker"):
        engine.ensure()


def test_a_daemon_is_stopped_by_another_process_than_the_one_that_started_it(
    socket_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)
    places = {name: str(getattr(engine, name)) for name in ("socket", "pid_file", "log", "groups")}
    starting = (
        "import os, pathlib, messaging.docker.daemon\n"
        "os.geteuid = lambda: 0\n"
        f"places = {{name: pathlib.Path(place) for name, place in {places}.items()}}\n"
        f"assert messaging.docker.daemon.Daemon(command={engine.command!r}, **places).ensure()\n"
    )
    subprocess.run([sys.executable, "-W", "ignore", "-c", starting], check=True)
    assert engine.answers()

    engine.stop()

    assert not engine.answers()


def test_a_daemon_that_someone_else_started_is_never_stopped(
    socket_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = daemon(socket_folder, ANSWERING, monkeypatch)
    engine.ensure()
    engine.stop()
    arguments = ("--host", f"unix://{engine.socket}", "--pidfile", str(engine.pid_file))
    engine.socket.unlink()
    theirs = subprocess.Popen([engine.command, *arguments], stdout=subprocess.PIPE)
    try:
        assert theirs.stdout is not None
        theirs.stdout.readline()

        with pytest.raises(HostError, match=rf"{theirs.pid} was not stopped: it was not started by"):
            engine.stop()

        assert theirs.poll() is None
    finally:
        theirs.kill()
        theirs.communicate()


@pytest.mark.parametrize(
    ("hierarchy", "file", "usual"), [("cpu", "cpu.shares", "1024"), ("", "cpu.weight", "100")]
)
def test_containers_get_more_of_the_processors_than_one_process(socket_folder, hierarchy, file, usual):
    groups = socket_folder / hierarchy
    (groups / "docker").mkdir(parents=True)
    (groups / "cgroup.procs").touch()
    (groups / "docker" / file).write_text(usual)

    share_processors("docker", socket_folder)

    assert int((groups / "docker" / file).read_text()) > 2 * int(usual)


def test_sharing_processors_writes_nothing_without_cgroups(socket_folder):
    share_processors("docker", socket_folder)

    assert not list(socket_folder.iterdir())
