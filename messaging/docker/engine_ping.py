"""Pings a Docker engine, and stands in for one that is not there.

Docker's Pulumi plugin pings its engine when it is configured, also for a preview, which needs nothing else of
it.
"""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingUnixStreamServer
from tempfile import TemporaryDirectory

from messaging.docker import context

STAND_IN = "/nowhere/docker.sock"
"""The end of every stand-in's address."""
_UNIX = "unix://"


def is_absent(configured: str = "", *, seconds: int) -> bool:
    """Whether an engine fails the plugin's ping. One that is reached by SSH is not asked."""
    address = context.address(configured)
    if address.startswith(context.SSH):
        return False
    if address.startswith(_UNIX):
        with suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(seconds)
            connection.connect(address.removeprefix(_UNIX))
            connection.sendall(b"GET /_ping HTTP/1.0\r\nHost: docker\r\n\r\n")
            return connection.recv(64).split()[1:2] != [b"200"]
        return True
    import docker  # loads slowly, and most engines are local
    import requests

    try:
        context.connect(configured, seconds=seconds).close()
    except (docker.errors.DockerException, requests.RequestException):
        return True
    return False


class _Pings(StreamRequestHandler):
    """Answers a ping. Any other request gets no answer, so nobody concludes that a container is gone."""

    def handle(self) -> None:
        with suppress(OSError):
            request = self.rfile.readline()
            while self.rfile.readline().strip():
                pass
            if b"/_ping " in request:
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")


@contextmanager
def stand_in() -> Iterator[str]:
    """Serves pings at a new address."""
    # Not in TMPDIR, which may be longer than a socket's path can be.
    with TemporaryDirectory(dir="/tmp") as folder:
        path = Path(f"{folder}{STAND_IN}")
        path.parent.mkdir()
        with ThreadingUnixStreamServer(str(path), _Pings) as server:
            server.daemon_threads = True
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            try:
                yield f"{_UNIX}{path}"
            finally:
                server.shutdown()
