"""A transfer over a slow line ends well, and one that stands still is given up."""

import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from messaging.backup.store import AwayError, Location, Store, objects

WAIT = 0.1
PART = 64 * 1024
PIECE = bytes(4 * PART)


@pytest.fixture
def bucket(monkeypatch):
    """A bucket that takes an upload in three times `WAIT`. It never finishes with the object `stalled`."""
    monkeypatch.setattr(objects, "_SHORTEST_WAIT_SECONDS", WAIT)
    ended = threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_PUT(self):
            for _ in range(len(PIECE) // PART):
                self.rfile.read(PART)
                if ended.wait(None if "stalled" in self.path else WAIT * 0.75):
                    return
            self.answer(0)

        def do_GET(self):
            self.answer(len(PIECE))
            self.wfile.write(b"x")
            ended.wait()

        def answer(self, size):
            self.send_response(200)
            self.send_header("ETag", '"1"')
            self.send_header("Content-Length", str(size))
            self.end_headers()

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        endpoint = f"http://127.0.0.1:{server.server_port}"
        yield Store.open(
            Location("s3://acme/prod", endpoint, access_key="key", secret="s"), seconds=0
        ).objects
        ended.set()
        server.shutdown()


def test_uploads_may_take_longer_than_an_answer(bucket):
    with ThreadPoolExecutor() as threads:
        assert [*threads.map(bucket.put, "ab", [PIECE, PIECE])] == [None, None]


def test_a_stalled_upload_is_given_up(bucket, monkeypatch):
    monkeypatch.setattr(objects, "_SLOWEST_LINE", 1000 * len(PIECE))

    with pytest.raises(AwayError, match="does not answer in time"):
        bucket.put("stalled", PIECE)


def test_a_stalled_download_is_given_up(bucket):
    with pytest.raises(AwayError, match="does not answer in time"):
        bucket.get("stalled")
