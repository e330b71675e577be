"""The real registry carries out a change, but its answer is lost, so the client sends the request again."""

import json
import uuid
from contextlib import closing
from http.server import BaseHTTPRequestHandler

import pytest
import requests

from messaging.registry import transport as schema_registry
from messaging.registry.client import CONTENT_TYPE, RegistryClient
from tests.support.http_server import serving

SECONDS = 3.0


@pytest.fixture
def registry(platform, monkeypatch):
    """A client behind a proxy that withholds the first answer to each request other than GET."""
    seen = set()

    class Proxy(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            url = f"http://localhost:{platform.port(8081)}{self.path}"
            headers = {"Content-Type": CONTENT_TYPE}
            is_answered = self.command == "GET" or (self.requestline, body) in seen
            seen.add((self.requestline, body))
            answer = requests.request(self.command, url, data=body, headers=headers, timeout=30)
            if is_answered:
                self.send_response(answer.status_code)
                self.send_header("Content-Length", str(len(answer.content)))
                self.end_headers()
                self.wfile.write(answer.content)

        do_GET = do_POST = do_PUT = do_DELETE = forward  # noqa: N815 - the names that the server calls

    monkeypatch.setattr(schema_registry, "ANSWER_SECONDS", SECONDS)
    with (
        serving(Proxy) as port,
        closing(RegistryClient(f"http://127.0.0.1:{port}", seconds=SECONDS)) as client,
    ):
        yield client


def door(field):
    fields = [{"name": field, "type": "int", "default": 0}]
    return json.dumps({"type": "record", "name": "lab.Door", "fields": fields})


def test_each_change_takes_effect_once_and_deleted_schemas_stay_readable(registry):
    name = f"doors-{uuid.uuid4().hex[:8]}-value"

    first, second = (registry.register(name, door(field)) for field in ("angle", "battery"))
    assert registry.versions(name) == (1, 2)

    registry.set_compatibility(name, "FULL")
    assert registry.compatibility(name) == "FULL"

    registry.delete_version(name, 2)
    assert registry.versions(name) == (1,)

    registry.delete(name)
    assert name not in registry.subjects()
    assert all(registry.by_id(version.id).holds(version.text, ()) for version in (first, second))
