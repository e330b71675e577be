"""Finds a Docker engine that answers, or starts a daemon that outlives this process.

It only stops a daemon that it started itself, which has a label. :mod:`messaging.machine.packages` installs
Docker.
"""

import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from messaging.docker.errors import HostError

START_TIMEOUT = 90.0
"""Seconds until a started daemon must answer. Restoring containers after a crash takes the longest."""
STOP_TIMEOUT = 120.0
"""Seconds until a daemon is killed. It gives a broker 60 of them to stop."""
CGROUPS = Path("/sys/fs/cgroup")
_OURS = "com.iotplatform.messaging.started-by=host"
_SHARES = ("cpu/{}/cpu.shares", 4 * 1024), ("{}/cpu.weight", 4 * 100)
"""CPU weight of all containers together, for cgroups v1 and v2: that of four other processes."""


@dataclass(kw_only=True)
class Daemon:
    """A local Docker daemon: its paths, and how to ping, start and stop it."""

    socket: Path = Path("/var/run/docker.sock")
    pid_file: Path = Path("/var/run/docker.pid")
    log: Path = Path("/var/log/docker-messaging.log")
    data_root: Path | None = None
    """Folder for images, containers and volumes; None for Docker's default."""
    command: str = "dockerd"
    groups: Path = CGROUPS
    """Where the kernel shows its control groups."""
    _process: subprocess.Popen[bytes] | None = field(default=None, init=False, repr=False)

    def answers(self) -> bool:
        """Whether an engine answers ``/_ping`` at the socket."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(5)
            try:
                connection.connect(str(self.socket))
                connection.sendall(b"GET /_ping HTTP/1.0\r\n\r\n")
                return b" 200 " in connection.recv(64)
            except OSError:
                return False

    def is_ours(self) -> bool:
        """Whether the daemon runs, and :meth:`ensure` has started it."""
        return _OURS in self._running()

    def ensure(self) -> bool:
        """Makes sure that an engine answers. Returns whether this call started it."""
        if self.answers():
            return False
        if os.path.exists(self.socket) and not os.access(self.socket, os.W_OK):  # noqa: PTH110 - never raises
            raise HostError(
                f"You may not use the Docker engine at {self.socket}. Join its group (`sudo usermod -aG "
                'docker "$USER"`, then log in again), or set DOCKER_HOST to an engine of your own.'
            )
        if os.geteuid() != 0 or shutil.which(self.command) is None:
            reason = "starting one requires root" if os.geteuid() else f"`{self.command}` is not installed"
            raise HostError(
                f"No Docker engine answers at {self.socket}, and {reason}. Install or start one: Docker "
                "Desktop, `colima start`, `sudo systemctl start docker` or `systemctl --user start "
                "podman.socket`. If yours runs elsewhere, set DOCKER_HOST."
            )
        starts = not self._running()  # an existing daemon is still starting: a second one would fail
        self._process = self._start() if starts else None
        deadline = time.monotonic() + START_TIMEOUT
        while not self.answers():
            if self._process and self._process.poll() is not None:
                raise HostError(f"dockerd ended with code {self._process.returncode}. {self._log_tail()}")
            if time.monotonic() > deadline:
                raise HostError(f"dockerd did not answer within {START_TIMEOUT:.0f} s. {self._log_tail()}")
            time.sleep(0.2)
        return starts

    def stop(self) -> None:
        """Stops the daemon of the pid file, if :meth:`ensure` started it, in this process or another."""
        if not (command := self._running()):
            return
        pid = int(self.pid_file.read_text())
        if _OURS not in command:
            raise HostError(
                f"dockerd with pid {pid} was not stopped: it was not started by "
                "`python3 -m messaging.machine docker`"
            )
        os.kill(pid, signal.SIGTERM)
        deadline = time.monotonic() + STOP_TIMEOUT
        while self._running():
            if time.monotonic() > deadline:
                os.kill(pid, signal.SIGKILL)
            time.sleep(0.2)
        if self._process:
            self._process.wait()

    def _running(self) -> str:
        """The command line of the pid file's daemon; empty if it ended, or if another process has its pid."""
        try:
            command = Path(f"/proc/{int(self.pid_file.read_text())}/cmdline").read_text()
        except (OSError, ValueError):
            return ""
        return command if "dockerd" in command else ""

    def _start(self) -> subprocess.Popen[bytes]:
        sys.stderr.write(f"starting Docker; its output is in {self.log}\n")
        command = [self.command, "--host", f"unix://{self.socket}", "--pidfile", str(self.pid_file)]
        command += ["--label", _OURS]
        if self.data_root is not None:
            command += ["--data-root", str(self.data_root)]
        share_processors("docker", self.groups)
        self.pid_file.unlink(missing_ok=True)
        self.log.parent.mkdir(parents=True, exist_ok=True)
        with self.log.open("ab") as log:
            return subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )

    def _log_tail(self) -> str:
        lines = self.log.read_text(errors="replace").splitlines()[-20:] if self.log.exists() else []
        return "\n".join([f"The end of {self.log}:", *(f"  {line}" for line in lines)])


def share_processors(group: str, root: Path = CGROUPS) -> None:
    """Gives the containers of an engine a fair share of the processors, where a machine has no systemd.

    Without it, all of them together get as much as any one process outside, and brokers miss their deadlines.
    """
    for template, share in _SHARES:
        file = root / template.format(group)
        if file.parent.parent.joinpath("cgroup.procs").exists():
            with suppress(OSError):  # a machine that does not allow this runs its containers all the same
                file.parent.mkdir(exist_ok=True)
                if file.exists():
                    file.write_text(str(share))
