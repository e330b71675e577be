"""Serves the pages of a service, such as its metrics."""

from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Page = tuple[HTTPStatus, str, bytes]
"""Status, content type and body."""


def server(page: Callable[[str], Page], host: str, port: int) -> ThreadingHTTPServer:
    """Open a port; ``page`` answers each path."""

    class Pages(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            status, kind, body = page(self.path)
            with suppress(ConnectionError):  # a health check reads only the first line
                self.send_response(status)
                self.send_header("Content-Type", kind)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            """Log no requests."""

    return ThreadingHTTPServer((host, port), Pages)
