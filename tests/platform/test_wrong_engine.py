"""An operator with another Docker engine cannot empty the state, which has nothing of anybody's machine."""

import json
import os
import re
import socketserver
import tempfile
import threading
from http.server import BaseHTTPRequestHandler

import pytest

from tests.support.engines import plain_pulumi, resources


class EmptyEngine(BaseHTTPRequestHandler):
    """A Docker engine that has nothing. tests/hosts/test_another_engine.py has a real one."""

    def do_GET(self):
        answers = {
            "/_ping": "OK",
            "/version": {"ApiVersion": "1.41"},
            "/info": {"ID": "another"},
            "/containers/json": [],
            "/networks": [],
            "/volumes": {"Volumes": []},
        }
        path = re.sub(r"^/v[\d.]+|\?.*", "", self.path)
        self.send_response(200 if path in answers else 404)
        self.end_headers()
        self.wfile.write(json.dumps(answers.get(path, {"message": "no such object"})).encode())

    def do_DELETE(self):
        self.do_GET()

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


@pytest.fixture
def elsewhere():
    """The environment of an operator with another engine."""
    with (
        tempfile.TemporaryDirectory() as folder,  # a socket's path may not be long
        socketserver.ThreadingUnixStreamServer(f"{folder}/docker.sock", EmptyEngine) as server,
    ):
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield {"DOCKER_HOST": f"unix://{folder}/docker.sock"}
        server.shutdown()


def test_another_engine_drops_nothing_from_the_state(platform, elsewhere):
    before = resources(platform)

    for refused in (
        plain_pulumi(platform, "destroy", "--yes", "--skip-preview", environment=elsewhere, check=False),
        plain_pulumi(platform, "refresh", "--yes", environment=elsewhere, check=False),
        platform.pulumi("refresh", "--yes", "--skip-preview", environment=elsewhere, check=False),
    ):
        assert refused.code != 0, refused.text
        assert "another Docker engine" in refused.text, refused.text

    assert resources(platform) == before
    for own in (str(platform.root), f"{os.environ['HOME']}/", ".sock", "/lib/python", "file:"):
        assert own not in json.dumps(before)
