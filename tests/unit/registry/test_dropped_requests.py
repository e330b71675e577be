"""A registry that reads a request and never answers it. The real one does so too rarely for a test."""

from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler

import pytest

from messaging.registry import transport as schema_registry
from messaging.registry.client import RegistryClient, UnreachableError
from tests.support.http_server import serving

SECONDS = 1.0
ANSWER = b'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n["a"]'


@pytest.fixture
def patient(monkeypatch):
    monkeypatch.setattr(schema_registry, "ANSWER_SECONDS", SECONDS)


@contextmanager
def dropping(*numbers, after=0, closes=False):
    """Yields a client whose registry cuts off its answers to these requests after `after` bytes."""
    paths = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            paths.append(self.path)
            self.wfile.write(ANSWER[:after] if len(paths) in numbers else ANSWER)
            self.close_connection = closes

    with (
        serving(Handler) as port,
        closing(RegistryClient(f"http://127.0.0.1:{port}", seconds=SECONDS)) as client,
    ):
        yield client


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("after", [0, 20, len(ANSWER) - 1], ids=["at once", "in the headers", "in the body"])
def test_each_dropped_request_is_sent_again(after):
    with dropping(1, 3, after=after) as client:
        assert [client.subjects() for _ in range(3)] == [{"a"}] * 3


@pytest.mark.usefixtures("patient")
def test_a_registry_that_hangs_is_asked_again_only_once():
    with dropping(2, 3, 4) as client:
        client.subjects()
        for _ in range(2):
            with pytest.raises(UnreachableError):
                client.subjects()
        assert client.subjects() == {"a"}


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("after", [0, len(ANSWER) - 1], ids=["at once", "in the body"])
def test_a_request_whose_connection_closes_is_sent_again(after):
    with dropping(1, after=after, closes=True) as client:
        assert client.subjects() == {"a"}


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("closes", [False, True], ids=["silent", "closed"])
@pytest.mark.parametrize("handled", [KeyboardInterrupt, ValueError])
def test_a_request_that_is_dropped_during_a_clean_up_is_sent_again(handled, closes):
    with dropping(1, closes=closes) as client, pytest.raises(handled):  # noqa: PT012 - the clean-up is tested
        try:
            raise handled
        finally:
            assert client.subjects() == {"a"}


def test_a_dropped_request_is_not_repeated_if_the_client_has_a_short_timeout():
    with dropping(2) as client:
        client.subjects()
        with pytest.raises(UnreachableError):
            client.subjects()
