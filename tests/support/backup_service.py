"""The backup service as a process of this machine, and a store that can go away."""

import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import requests
from prometheus_client.parser import text_string_to_metric_families

from messaging.services.settings_file import VARIABLE
from tests.support import harness


class BackupService:
    """Runs while it is entered. Leaving kills it, and it can be entered again."""

    def __init__(self, folder, kafka, store, **settings):
        self._file, self._log = folder / "settings.json", folder / "service.log"
        members = {"kafka": kafka, "store": store, "host": "127.0.0.1", "port": 0, **settings}
        self._file.write_text(json.dumps(members))

    def __enter__(self):
        with self._log.open("w") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "messaging.services.backup"],
                cwd=harness.ROOT,
                env=os.environ | {VARIABLE: str(self._file)},
                stdout=log,
                stderr=log,
            )
        try:
            harness.wait_for(lambda: self._port() or self.process.poll() is not None, "its start", 120)
            assert self._port(), self.log()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *failure):
        self.process.kill()
        self.process.wait()
        if any(failure):
            failure[1].add_note(self.log()[-3000:])

    def log(self):
        return self._log.read_text()

    def get(self, path):
        with requests.Session() as session:
            session.trust_env = False  # no proxy
            return session.get(f"http://127.0.0.1:{self._port()}{path}", timeout=30)

    def status(self):
        return self.get("/status").json()

    def metric(self, name):
        families = text_string_to_metric_families(self.get("/metrics").text)
        samples = {sample.name: sample.value for family in families for sample in family.samples}
        return samples.get(f"messaging_backup_{name}", samples.get(name))

    def catch_up(self, seconds=240):
        """Waits for a point with all that was written until now."""
        now = time.time() * 1000
        harness.wait_for(lambda: (self.status()["completeAt"] or 0) >= now, "a complete point", seconds)

    def peak_mib(self):
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024

    def _port(self):
        return (re.search(r"listening on port (\d+)", self.log()) or (0, 0))[1]


def in_bucket(variables, prefix):
    """Returns the service's `store` for a server of `backends.s3`."""
    url = urlsplit(variables["PULUMI_BACKEND_URL"])
    return {
        "to": f"s3://{url.netloc}/{prefix}",
        "endpoint": parse_qs(url.query)["endpoint"][0],
        "accessKey": variables["AWS_ACCESS_KEY_ID"],
        "secret": variables["AWS_SECRET_ACCESS_KEY"],
    }


class Line:
    """Forwards connections to a local port, and breaks them while `is_cut`."""

    def __init__(self, port):
        self._target, self.is_cut = port, False
        self._server = socket.create_server(("127.0.0.1", 0))
        self.port = self._server.getsockname()[1]
        threading.Thread(target=self._serve, daemon=True).start()

    def close(self):
        with suppress(OSError):
            self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def _serve(self):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._join, args=(self._server.accept()[0],), daemon=True).start()

    def _join(self, client):
        with client, suppress(OSError), socket.create_connection(("127.0.0.1", self._target)) as server:
            threading.Thread(target=self._forward, args=(server, client), daemon=True).start()
            self._forward(client, server)

    def _forward(self, source, target):
        with suppress(OSError):
            while (data := source.recv(1 << 16)) and not self.is_cut:
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
