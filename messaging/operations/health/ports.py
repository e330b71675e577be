"""Tries the routes to the brokers' listeners, and reads the nodes' metrics."""

import socket
import ssl
import struct
import time
from collections.abc import Sequence
from contextlib import suppress

import docker

from messaging.cluster import node_metrics
from messaging.cluster.routes import Route
from messaging.docker.commands import TIMED_OUT, get_page, run_in
from messaging.security.credentials import FOLDER
from messaging.stack import engines
from messaging.waiting import until

_METRICS_URL = "http://127.0.0.1:9404/metrics"
_LOGIN_FILE = f"{FOLDER}/services-header"
_API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
# A refused connection is tried again: a broker that has just started may be about to listen.
_CONNECT = r"""
for target in "${@:2}"; do
  { timeout "$1" bash -c 'until (exec 3<>"/dev/tcp/$0"); do sleep 0.5; done' "$target" 2>/dev/null
    echo "$target $?"; } &
done
wait
"""


def try_from_broker(name: str, address: str, routes: Sequence[Route], seconds: int) -> dict[Route, bool]:
    """Returns whether a broker's container can connect; leaves out the routes that it could not try."""
    targets = {route: f"{route.host}/{route.port}" for route in routes}
    text = ""
    with engines.client_of(address) as client, suppress(docker.errors.APIError):  # it has just ended
        _, text = run_in(client, name, ["bash", "-c", _CONNECT, "-", str(seconds), *targets.values()])
    is_open = {"0": True, str(TIMED_OUT): False}
    codes = dict(line.partition(" ")[::2] for line in text.splitlines())
    return {route: is_open[codes[at]] for route, at in targets.items() if codes.get(at) in is_open}


def try_from_here(route: Route, seconds: int) -> dict[Route, bool]:
    """Returns whether a listener answers. A connection proves nothing: Docker and HAProxy accept it."""
    end = time.monotonic() + seconds
    greeting = _client_hello(route.host) if route.is_encrypted else _API_VERSIONS

    def answers() -> bool:
        timeout = max(1.0, end - time.monotonic())
        with suppress(OSError), socket.create_connection((route.host, route.port), timeout) as connection:
            connection.sendall(greeting)
            return bool(connection.recv(1 << 16))
        return False

    return {route: until(answers, seconds=seconds)}


def _client_hello(host: str) -> bytes:
    """Returns the first message of a TLS handshake. The broker answers it, and logs no failed login."""
    sent = ssl.MemoryBIO()
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname=host)
    with suppress(ssl.SSLWantReadError):
        client.do_handshake()
    return sent.read()


def allegiance(name: str, address: str, seconds: int) -> node_metrics.Allegiance | None:
    """Asks a node which controller it follows; None if it has no metrics."""
    with engines.client_of(address) as client:
        page = get_page(
            client,
            name,
            _METRICS_URL,
            seconds=seconds,
            login_file=_LOGIN_FILE,
            only_lines="kafka_server_raft_",
        )
    return node_metrics.allegiance(page)
