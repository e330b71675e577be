"""The script that reads a page inside a container. It runs here, against a real server."""

import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace

import pytest

from messaging.docker.commands import get_page

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the script needs Linux's bash and timeout")

CLIENT = SimpleNamespace(
    exec_create=lambda _, command, **__: {"Id": subprocess.run(command, capture_output=True, check=False)},
    exec_start=lambda ran: ran.stdout,
    exec_inspect=lambda ran: {"ExitCode": ran.returncode},
)


class Echo(BaseHTTPRequestHandler):
    def do_GET(self):
        body = f"path {self.path}\n\nlogin {self.headers['Authorization']}\nend"
        self.wfile.write(b"HTTP/1.0 200 OK\r\nServer: echo\r\n\r\n" + body.encode())


@pytest.fixture
def url():
    with HTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_a_page_is_its_whole_body(url):
    assert get_page(CLIENT, "c", f"{url}/a%20b?c=1", seconds=20) == "path /a%20b?c=1\n\nlogin None\nend"


@pytest.mark.parametrize(("file", "sent"), [("login", "Basic dXNlcg=="), ("missing", "None")])
def test_a_login_is_sent_if_its_file_exists(url, tmp_path, file, sent):
    (tmp_path / "login").write_text("Basic dXNlcg==\n")

    assert (
        get_page(CLIENT, "c", url, login_file=str(tmp_path / file), only_lines="login") == f"login {sent}\n"
    )
