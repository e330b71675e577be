"""Both clients tell outages from bad messages by the errors of real HTTP libraries and a real PostgreSQL."""

import asyncio
import os
import signal
import socket
import socketserver
import struct
import subprocess
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import aiohttp
import httpx
import psycopg
import pytest
import requests

from messaging.client.testing import deliver, deliver_async, message
from tests.support import backends, harness
from tests.support.course import build_node_client

pytestmark = [harness.needs("node", "npm"), backends.NEEDS_POSTGRES]
HTTP = (
    "urllib",
    "requests",
    "requests-retry",
    "httpx",
    "httpx-async",
    "aiohttp",
    "fetch",
    "axios",
    "axios-signal",
)
POSTGRES = ("psycopg", "psycopg-async", "pg", "pg-pool")
BROKEN = ("refused", "reset", "closed", "hanging")


def with_urllib(url, seconds, _):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            url, timeout=seconds
        ) as answer:
            answer.read()
    except urllib.error.HTTPError as error:
        error.close()
        raise


def with_requests(url, seconds, _, retries=0):
    with requests.Session() as session:
        session.trust_env = False
        session.mount("http://", requests.adapters.HTTPAdapter(max_retries=retries))
        session.get(url, timeout=seconds).raise_for_status()


async def with_async_httpx(url, seconds, _):
    async with httpx.AsyncClient(timeout=seconds, trust_env=False) as client, asyncio.TaskGroup() as tasks:
        request = tasks.create_task(client.get(url))
    request.result().raise_for_status()


async def with_aiohttp(url, seconds, _):
    async with aiohttp.ClientSession(
        timeout=aiohttp.ClientTimeout(seconds), raise_for_status=True
    ) as session:
        await (await session.get(url)).read()


def with_psycopg(url, seconds, statement):
    with psycopg.connect(url, connect_timeout=seconds) as connection:
        connection.execute(statement)


async def with_async_psycopg(url, seconds, statement):
    async with await psycopg.AsyncConnection.connect(url, connect_timeout=seconds) as connection:
        await connection.execute(statement)


PYTHON = {
    "urllib": with_urllib,
    "requests": with_requests,
    "requests-retry": lambda *call: with_requests(
        *call, requests.adapters.Retry(1, status_forcelist=[500, 503])
    ),
    "httpx": lambda url, seconds, _: httpx.get(url, timeout=seconds, trust_env=False).raise_for_status(),
    "httpx-async": with_async_httpx,
    "aiohttp": with_aiohttp,
    "psycopg": with_psycopg,
    "psycopg-async": with_async_psycopg,
}


def event_of(library, url, statement="SELECT 1", seconds=60):
    """Kind and reason of the event after one attempt; empty after a success."""
    if library not in PYTHON:
        build_node_client()
        command = ["node", "tests/applications/outages.js", library, url, str(seconds * 1000), statement]
        return subprocess.check_output(command, cwd=harness.ROOT, text=True, timeout=90)
    events = []
    options = {"attempts": 1, "breaker": 1, "watch": events.append}
    asyncio.run(deliver_async(lambda _: PYTHON[library](url, seconds, statement), [message(1)], **options))
    return "".join(f"{event.kind}: {event.reason}" for event in events)


@contextmanager
def server(fault):
    """The address of a server that breaks its connections, or answers with an HTTP status."""

    def serve(connection, *_):
        with connection, suppress(ConnectionError):
            connection.recv(65536)
            if fault == "reset":
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            elif fault == "cut chunk":
                connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nhalf")
            elif fault in ("cut body", "hanging body"):
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
            elif fault.isdigit():
                connection.sendall(f"HTTP/1.0 {fault} Status\r\nContent-Length: 0\r\n\r\n".encode())
            if "hanging" in fault:
                connection.recv(1)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), serve, bind_and_activate=False) as listener:
        listener.daemon_threads = True
        listener.server_bind()
        address = f"127.0.0.1:{listener.server_address[1]}"
        if fault == "refused":
            yield address
            return
        listener.server_activate()
        threading.Thread(target=listener.serve_forever, args=(0.01,)).start()
        try:
            yield address
        finally:
            listener.shutdown()


@pytest.fixture
def postgres():
    with backends.postgres_server() as running:
        yield running


def assert_all(kind, reason, url, statement="SELECT 1"):
    for library in POSTGRES:
        event = event_of(library, url, statement)
        assert event.startswith(kind), (library, event)
        assert reason in event, library


def is_refused(postgres, reason):
    return reason in event_of("psycopg", postgres.url)


@pytest.mark.parametrize(
    "fault", [*BROKEN, "cut body", "cut chunk", "hanging body", "429", "502", "503", "504"]
)
@pytest.mark.parametrize("library", HTTP)
def test_a_message_waits_if_the_http_service_is_down(library, fault):
    with server(fault) as address:
        event = event_of(library, f"http://{address}/", seconds=1 if "hanging" in fault else 60)

    assert event.startswith("waiting")


@pytest.mark.parametrize("status", ["400", "500"])
@pytest.mark.parametrize("library", HTTP)
def test_a_message_becomes_a_dead_letter_if_the_http_service_rejects_it(library, status):
    with server(status) as address:
        event = event_of(library, f"http://{address}/")

    assert event.startswith("dead letter")
    assert status in event


def test_an_aiohttp_request_that_the_handler_returns_is_awaited():
    async def main(url):
        async with aiohttp.ClientSession(raise_for_status=True) as session:
            return await deliver_async(lambda _: session.post(url), [message(1)])

    with server("400") as address:
        (letter,) = asyncio.run(main(f"http://{address}/")).dead_letters

    assert letter.error.status == 400


@pytest.mark.parametrize("fault", BROKEN)
@pytest.mark.parametrize("library", POSTGRES)
def test_a_message_waits_if_the_connection_to_postgres_is_broken(library, fault):
    with server(fault) as address:
        event = event_of(library, f"postgres://test@{address}/test?sslmode=disable", seconds=2)

    assert event.startswith("waiting")


def test_a_statement_that_postgres_rejects_is_a_dead_letter(postgres):
    assert not event_of("pg", postgres.url, "CREATE TABLE t (n int CHECK (n > 0), id text UNIQUE)")
    long_key = "SELECT 1, string_agg(md5(n::text), '') FROM generate_series(1, 999) n"

    assert_all("dead letter", "check constraint", postgres.url, "INSERT INTO t VALUES (0)")
    assert_all("dead letter", "invalid input", postgres.url, "INSERT INTO t VALUES ('x')")
    assert_all("dead letter", "index row", postgres.url, f"INSERT INTO t {long_key}")


def test_a_batch_with_too_many_parameters_is_halved(postgres):
    with psycopg.connect(postgres.url, autocommit=True) as connection:

        def handle(batch):
            count = 40_000 * len(batch)
            connection.execute(f"SELECT ARRAY[{','.join(['%s'] * count)}]", [1] * count)

        assert len(deliver(handle, [message(1), message(2)], batch_size=2).processed) == 2


def test_a_statement_waits_while_postgres_ends_sessions_refuses_the_login_or_is_read_only(postgres):
    assert_all("waiting", "terminating", postgres.url, "SELECT pg_terminate_backend(pg_backend_pid())")
    assert_all("waiting", "password", postgres.url.replace(postgres.variables["PGPASSWORD"], "wrong"))
    assert_all("waiting", "read-only", postgres.url, "BEGIN READ ONLY; CREATE TABLE t ()")


def test_a_running_statement_waits_when_postgres_crashes(postgres):
    running = "SELECT FROM pg_stat_activity WHERE wait_event = 'advisory'"
    lock = "SELECT pg_advisory_lock(1)"
    with ThreadPoolExecutor(len(POSTGRES)) as pool, psycopg.connect(postgres.url, autocommit=True) as own:
        own.execute(lock)
        events = pool.map(lambda library: event_of(library, postgres.url, lock), POSTGRES)
        harness.wait_for(lambda: own.execute(running).rowcount == len(POSTGRES), "all statements")
        postgres.crash()

        assert [event.partition(":")[0] for event in events] == ["waiting"] * len(POSTGRES)


def test_a_statement_waits_while_postgres_shuts_down_is_down_and_starts(postgres):
    with psycopg.connect(postgres.url, autocommit=True) as session:
        data = Path(session.execute("SHOW data_directory").fetchone()[0])
        session.execute("ALTER SYSTEM SET hot_standby = off")
        process = int((data / "postmaster.pid").read_text().split()[0])
        os.kill(process, signal.SIGTERM)  # it waits for this session
        harness.wait_for(lambda: is_refused(postgres, "shutting down"), "the shutdown")
        assert_all("waiting", "shutting down", postgres.url)
    postgres.crash()
    assert_all("waiting", "", postgres.url)

    (data / "standby.signal").touch()  # its recovery lasts until it is promoted
    with ThreadPoolExecutor() as pool:
        started = pool.submit(postgres.start)
        harness.wait_for(lambda: is_refused(postgres, "accepting connections\nDETAIL"), "the recovery")
        assert_all("waiting", "the database system is", postgres.url)
        (data / "promote").touch()
        os.kill(int((data / "postmaster.pid").read_text().split()[0]), signal.SIGUSR1)
        started.result()

    assert not event_of("psycopg", postgres.url)
