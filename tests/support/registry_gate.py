"""A Schema Registry that is down until a test opens it."""

import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler

import requests

from tests.support.http_server import serving


@contextmanager
def gate(registry, *, hangs=False):
    """A proxy for a registry. Until its event is set, it answers 503, or with `hangs` not at all."""
    opened = threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            if hangs:
                opened.wait()
            answer = requests.get(registry + self.path, timeout=30) if opened.is_set() else None
            self.send_response(503 if answer is None else answer.status_code)
            self.end_headers()
            self.wfile.write(b"" if answer is None else answer.content)

        def log_message(self, *_):
            pass

    with serving(Handler) as port:
        try:
            yield f"http://127.0.0.1:{port}", opened
        finally:
            opened.set()
