"""Reaches a Docker engine on another machine: OpenSSH forwards its socket to one on this machine.

One SSH connection for each engine serves all processes of a user, and ends a minute after the last request.
Keys, ports and jump hosts are the user's own ``~/.ssh/config``. Docker's Python library would need another
implementation of SSH, and would log in for each request.

The `docker` command logs in for each connection, too: with a dozen containers, the SSH server refuses some.
The socket's path differs between operators, so the state must never have it.
"""

import fcntl
import hashlib
import re
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import IO, Self

from messaging.docker.daemon import Daemon
from messaging.docker.errors import HostError, UnreachableError

FOLDER = Path(".ssh", "messaging")
"""In the user's home: where the connections' sockets are."""
IDLE_SECONDS = 60
_CONNECT_SECONDS = 15
_ADDRESS = re.compile(
    # Nothing begins with a dash, which would make it an option.
    r"ssh://((?P<user>[^\s:@/-][^\s:@/]*)@)?(\[(?P<ipv6>[\da-fA-F:]+)\]|(?P<host>\w[\w.-]*))(:(?P<port>\d+))?/?"
    r"(?P<socket>(?<=/)[\w./-]+)?",
    re.ASCII,
)
_NO_SOCKET = 61
_NO_RIGHTS = 62
_UNREACHABLE = {
    "Could not resolve hostname": "there is no such host. Check its name in the address, or in ~/.ssh/config",
    "Connection refused": "it refuses the connection. Check the port, and that its SSH server runs",
}
"""OpenSSH's errors for an unreachable host, each with advice."""
_REFUSALS = {
    "REMOTE HOST IDENTIFICATION HAS CHANGED": "its SSH host key is not the known one. Only if the machine "
    "was reinstalled, remove the old key with `ssh-keygen -R HOST`",
    "Host key verification failed": "its SSH host key is unknown. Run `{login}` once, compare the "
    "fingerprint and accept it",
    "Permission denied": "it accepts none of your SSH keys. Load the right one with `ssh-add`, or name it in "
    "~/.ssh/config, until `{login}` logs in without a prompt",
}
"""OpenSSH's errors about host keys and logins, each with advice."""


def ssh_options(address: str) -> list[str]:
    """Options with which another program's ``ssh`` shares the connection; the same for every user."""
    return ["-oBatchMode=yes", f"-oControlPath=~/{FOLDER}/{_name(address)}"]


def _name(address: str) -> str:
    return hashlib.sha256(address.encode()).hexdigest()[:12]


@dataclass(kw_only=True, eq=False)
class Tunnel:
    """A forwarded socket, and the SSH connection that carries it."""

    control: Path
    """The socket by which OpenSSH shares its connection."""
    user: str
    host: str
    port: str
    remote: str
    """The engine's socket on its machine."""
    _attempt: threading.Lock = field(default_factory=threading.Lock)
    _failed: tuple[float, HostError] | None = None

    @classmethod
    @cache
    def to(cls, address: str) -> Self:
        """The tunnel to the engine at ``ssh://[USER@]HOST[:PORT][/SOCKET]``, not opened yet."""
        match = _ADDRESS.fullmatch(address)
        if match is None:
            shown = re.sub(r"(//[^:/]*):.*@", r"\1:***@", address, flags=re.DOTALL)
            raise HostError(
                f"{shown} is not the address of a Docker engine: it must be like ssh://ops@10.0.0.1 or "
                "ssh://ops@10.0.0.1:2222/run/user/1000/docker.sock, without a password"
            )
        return cls(
            control=Path.home() / FOLDER / _name(address),
            user=match["user"] or "",
            host=match["host"] or match["ipv6"],
            port=match["port"] or "",
            remote=f"/{match['socket'] or 'var/run/docker.sock'}",
        )

    @property
    def local(self) -> Path:
        """Where the engine answers on this machine while the tunnel is open."""
        return self.control.with_suffix(".docker")

    def open(self) -> None:
        """Opens the tunnel if needed; it stays open for at least a minute."""
        if self._is_open():
            return
        requested_at = time.monotonic()
        with self._attempt:
            if self._failed and self._failed[0] > requested_at:
                raise self._failed[1]  # this thread has waited for that attempt, so it shares the error
            try:
                self._open_once()
            except HostError as error:
                self._failed = time.monotonic(), error
                raise

    @contextmanager
    def held(self) -> Iterator[None]:
        """Opens the tunnel, and keeps it open within the block, even while idle."""
        self.open()
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(self.control))
            yield

    def close(self) -> None:
        """Ends the SSH connection, even if other processes use it."""
        self._ssh("-Oexit")

    def output_of(self, command: str) -> bytes:
        """Runs a shell command on the host, and returns its output; empty if it fails or hangs."""
        self.open()
        try:
            done = self._ssh(command=command, seconds=_CONNECT_SECONDS)
        except subprocess.TimeoutExpired:
            return b""
        return b"" if done.returncode else done.stdout

    def _is_open(self) -> bool:
        return self._is_connected() and self.local.exists()

    def _is_connected(self) -> bool:
        """Whether SSH's process answers. The check resets its idle timer."""
        with socket.socket(socket.AF_UNIX) as connection:
            try:
                connection.connect(str(self.control))
            except OSError:
                return False
        return True

    def _open_once(self) -> None:
        """Opens the tunnel under a file lock, unless another process has opened it meanwhile."""
        try:
            self.control.parent.parent.mkdir(mode=0o700, exist_ok=True)
            self.control.parent.mkdir(mode=0o700, exist_ok=True)
            lock = self.control.with_suffix(".lock").open("w")
        except OSError as error:
            raise HostError(f"no SSH connection can be kept in {self.control.parent}: {error}") from None
        with lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if self._is_open():
                return
            # A command that ended during its login has left a connection, which lacks only the forwarding.
            if not self._is_connected():
                self.local.unlink(missing_ok=True)  # OpenSSH leaves it, and it would signal an open tunnel
                self.control.unlink(missing_ok=True)  # with a socket there, `ssh` would never return
                self._connect(lock)
            try:
                self._forward()
            except BaseException:
                self.close()  # only a new login gets the rights that are granted meanwhile
                raise

    def _connect(self, lock: IO[str]) -> None:
        """Logs in. ``ssh`` holds the lock as its input until then, even if this process ends before."""
        options = {
            "BatchMode": "yes",
            "ClearAllForwardings": "yes",  # the user's own, whose ports may be taken
            "ConnectTimeout": _CONNECT_SECONDS,
            "ControlMaster": "yes",
            "ControlPersist": IDLE_SECONDS,
            "LogLevel": "ERROR",
            "ServerAliveInterval": 5,
            "StreamLocalBindUnlink": "yes",
        }
        words = [f"-o{name}={value}" for name, value in options.items()]
        command = ["ssh", "-NT", f"-S{self.control}", *words, *self._destination()]
        with tempfile.TemporaryFile("w+") as errors:  # a pipe would stay open as long as the connection
            try:
                done = subprocess.run(command, stdin=lock, stdout=errors, stderr=errors, check=False)
            except FileNotFoundError:
                raise HostError(
                    f"`ssh` is not installed, and the Docker host {self.host} is reached by it: install "
                    "openssh-client"
                ) from None
            errors.seek(0)
            output = errors.read().strip()
        if done.returncode:
            meanings = {**_REFUSALS, **_UNREACHABLE}
            text = next((known for known in meanings if known in output), "")
            advice = meanings.get(text, "the connection failed. Try `{login}`, which must ask nothing")
            login = " ".join(["ssh", *self._destination()])
            reason = output.splitlines()[-1] if output else f"code {done.returncode}"
            kind = HostError if text in _REFUSALS else UnreachableError
            raise kind(f"no SSH connection to {self.host}: {advice.format(login=login)} ({reason})")

    def _forward(self) -> None:
        """Forwards the local socket to the remote one; raises an error if no engine answers there."""
        self._ssh("-Oforward", f"-L{self.local}:{self.remote}")
        if Daemon(socket=self.local).answers():
            return
        checks = f"test -e {self.remote} || exit {_NO_SOCKET}; test -w {self.remote} || exit {_NO_RIGHTS}"
        code = self._ssh(command=checks).returncode
        if code == _NO_RIGHTS:
            raise HostError(
                f"{self.user or 'your user'} may not use the Docker engine on {self.host}. Add that user to "
                "the group docker there: `sudo usermod -aG docker USER`"
            )
        if code == _NO_SOCKET:
            raise UnreachableError(
                f"no Docker engine listens at {self.remote} on {self.host}. Start it there, or add the "
                "socket to the address, as in ssh://ops@10.0.0.1/run/user/1000/docker.sock"
            )
        raise UnreachableError(
            f"the Docker engine on {self.host} does not answer at {self.remote}. Start it there, and check "
            "that its SSH server has AllowStreamLocalForwarding on"
        )

    def _destination(self) -> list[str]:
        port = ["-p", self.port] if self.port else []
        return [*port, f"{self.user}@{self.host}" if self.user else self.host]

    def _ssh(
        self, *options: str, command: str = "", seconds: float | None = None
    ) -> subprocess.CompletedProcess[bytes]:
        """Runs ``ssh`` on the open connection."""
        # Without the user's settings, which would add forwardings, and never by a connection of its own.
        words = ["ssh", "-Fnone", "-oProxyCommand=false", f"-S{self.control}", *options, self.host]
        return subprocess.run(
            [*words, command] if command else words,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=False,
            timeout=seconds,
        )
