"""The health checks as they run in a container: real commands against real sockets."""

import shutil
import socket
import subprocess
import threading

import pytest

from messaging.components.plan import health_checks

API_VERSIONS = bytes.fromhex("0000000a001200000000" + "0001" + "ffff")


@pytest.fixture
def serve():
    """Starts a listener that answers one connection with the given bytes, and returns its port."""
    listeners = []

    def start(answer):
        listener = socket.create_server(("127.0.0.1", 0))
        listener.settimeout(20)  # a check that never connects must not block the tests

        def answer_once():
            try:
                connection, _ = listener.accept()
            except TimeoutError:
                return
            with connection:
                # Bash sends line by line; closing before all was read would reset the connection.
                received = b""
                while len(received) < len(API_VERSIONS) or (
                    received.startswith(b"GET") and not received.endswith(b"\r\n\r\n")
                ):
                    received += connection.recv(1024)
                connection.sendall(answer)

        thread = threading.Thread(target=answer_once)
        thread.start()
        listeners.append((listener, thread))
        return int(listener.getsockname()[1])

    yield start
    for listener, thread in listeners:
        thread.join()
        listener.close()


def is_healthy(check):
    kind, *command = check
    if kind == "CMD-SHELL":
        if shutil.which("wget") is None:
            pytest.skip("not installed here: wget")
        command = ["sh", "-c", *command]
    return subprocess.run(command, check=False, capture_output=True, timeout=20).returncode == 0


@pytest.mark.parametrize(
    ("answer", "healthy"),
    [
        (bytes.fromhex("0000001000000001" + "0000") + b"more", True),
        (bytes.fromhex("0000001000000001" + "0023"), False),
        (bytes.fromhex("0000001000000002" + "0000"), False),
        (b"HTTP/1.1 400", False),
        (b"", False),
    ],
    ids=["answered", "error", "another request", "no kafka", "closed"],
)
def test_broker_is_healthy_only_if_it_answers_api_versions_without_an_error(serve, answer, healthy):
    assert is_healthy(health_checks.kafka(serve(answer))) is healthy


@pytest.mark.parametrize("check", [health_checks.http, health_checks.http_by_wget])
@pytest.mark.parametrize(("status", "healthy"), [("200 OK", True), ("503 Service Unavailable", False)])
def test_a_page_is_healthy_when_it_answers_200(serve, check, status, healthy):
    port = serve(f"HTTP/1.0 {status}\r\nContent-Length: 0\r\n\r\n".encode())

    assert is_healthy(check(port, "/health")) is healthy


@pytest.mark.parametrize("check", [health_checks.kafka(1), health_checks.http(1, "/")])
def test_check_fails_if_the_port_is_closed(check):
    assert not is_healthy(check)


@pytest.mark.parametrize(("status", "healthy"), [("200 OK", True), ("500 Server Error", False)])
def test_a_check_that_reads_all_lets_the_server_finish_a_long_answer(serve, status, healthy):
    # More than a socket buffers: if the check hangs up, the server's thread raises, which fails the test.
    port = serve(f"HTTP/1.0 {status}\r\n\r\n".encode() + bytes(32 * 2**20))

    assert is_healthy(health_checks.http(port, "/subjects", reads_all=True)) is healthy
