"""Serves the pages of a service, such as its health and its metrics."""

import json
import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from email.message import Message
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any, NamedTuple
from urllib.parse import parse_qsl

from prometheus_client import CONTENT_TYPE_PLAIN_0_0_4, CollectorRegistry, generate_latest

from messaging.conventions import host_names
from messaging.security import service_login
from messaging.security.service_login import ServiceLogin

_INSIDE = "127.0.0.1"
_OTHER_NAME = "This service answers only under its container's name, or an address."

log = logging.getLogger(__name__)


class Response(NamedTuple):
    """The answer to a request."""

    status: HTTPStatus
    content_type: str
    body: bytes


Pages = Mapping[str, Callable[[Mapping[str, str]], Response]]
"""By path, the function that answers a request. It gets the query's parameters."""


def text_response(line: str, status: HTTPStatus = HTTPStatus.OK) -> Response:
    """Returns a line of text."""
    return Response(status, "text/plain", f"{line}\n".encode())


def json_response(value: Any, status: HTTPStatus = HTTPStatus.OK) -> Response:
    """Returns a value as JSON."""
    return Response(status, "application/json", json.dumps(value).encode())


def metrics_response(registry: CollectorRegistry) -> Response:
    """Returns metrics for Prometheus."""
    return Response(HTTPStatus.OK, CONTENT_TYPE_PLAIN_0_0_4, generate_latest(registry))


def health_response(*, is_alive: bool) -> Response:
    """Returns the answer to Docker's health check."""
    return text_response("up") if is_alive else text_response("stuck", HTTPStatus.SERVICE_UNAVAILABLE)


class Server(ThreadingTCPServer):
    """Answers each request in its own thread, so that a slow page does not delay the health check."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, pages: Pages, host: str, port: int, login: ServiceLogin | None = None) -> None:
        """Opens the port; 0 is any free one."""
        super().__init__((host, port), _Handler)
        self._pages = pages
        self._login = login
        self.port = self.server_address[1]

    def refusal(self, headers: Message, address: str) -> Response | None:
        """Returns the response for a stranger; None for a request that may see the pages."""
        if not self._login:
            is_known = host_names.HostNames().allows(headers.get("Host", ""))
            return None if is_known else text_response(_OTHER_NAME, HTTPStatus.FORBIDDEN)
        # Only the container's own processes have this address: its health check, and `messaging health`.
        if address == _INSIDE or self._login.accepts(headers.get("Authorization", "")):
            return None
        return text_response(service_login.REFUSAL, HTTPStatus.UNAUTHORIZED)

    def answer(self, target: str) -> Response:
        """Returns the response for a path with its query."""
        path, _, query = target.partition("?")
        if path not in self._pages:
            return text_response(f"No such page. There are: {', '.join(self._pages)}", HTTPStatus.NOT_FOUND)
        try:
            return self._pages[path](dict(parse_qsl(query)))
        except Exception:
            log.exception("cannot answer %s", path)
            return text_response("The service's log has the error", HTTPStatus.INTERNAL_SERVER_ERROR)


class _Handler(BaseHTTPRequestHandler):
    server: Server
    timeout = 10

    def handle(self) -> None:
        with suppress(ConnectionError):  # a health check reads only the first line
            super().handle()

    def do_GET(self) -> None:
        response = self.server.refusal(self.headers, self.client_address[0]) or self.server.answer(self.path)
        self.send_response(response.status)
        if response.status == HTTPStatus.UNAUTHORIZED:
            self.send_header("WWW-Authenticate", service_login.CHALLENGE)
        self.send_header("Content-Type", response.content_type)
        self.send_header("Content-Length", str(len(response.body)))
        self.end_headers()
        self.wfile.write(response.body)

    def log_message(self, *_: Any) -> None:
        """Logs no requests."""
