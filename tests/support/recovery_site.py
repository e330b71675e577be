"""A secured platform that backs up to S3 and can be lost, and applications under a supervisor."""

import hashlib
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import uuid
from contextlib import contextmanager, suppress
from urllib.parse import urlsplit

import yaml

from messaging.backup.store import Location, Store
from tests.support import backends, cluster, devices, harness
from tests.support.relay import Relay

STREAM = "sensor-data"
PASSPHRASE = "correct horse battery staple"
_APPLICATIONS = harness.ROOT / "tests" / "applications"
_REPORT = re.compile(r"(?P<sensor>[\w-]+) (?P<moment>\d{10}(\.\d+)?)\n")
_RESTART_SECONDS = 10


@contextmanager
def bucket(address=""):
    """An S3 server. Yields its keys, and in `url` the address at which containers reach it, too.

    `relay` can take that address away; `direct` then still leads to the server.
    """
    with backends.s3() as variables:
        direct = variables["PULUMI_BACKEND_URL"].partition("endpoint=")[2].partition("&")[0]
        with Relay(urlsplit(direct).port, address) as relay:
            yield variables | {"url": relay.url, "relay": relay, "direct": direct}


def killed_at(site, words, line, *, once=lambda: True, alone=False):
    """Kills a command once it has printed a line and `once` is true: `alone`, or with its Pulumi."""
    run = site.workspace.start(*site.words(*words))
    said = []
    reader = threading.Thread(target=lambda: said.extend(run.stderr))
    reader.start()

    def is_due():
        return run.poll() is not None or (any(re.match(line, each) for each in said) and once())

    try:
        harness.wait_for(is_due, line, cluster.UP_SECONDS, pause=0.01)
    finally:
        run.kill()
        for process in () if alone else harness.processes():
            with suppress(ProcessLookupError, PermissionError):
                if os.getsid(process) == run.pid:
                    os.kill(process, signal.SIGKILL)
        run.wait()
        reader.join()
        run.stderr.close()
        run.stdout.close()
    assert run.returncode == -signal.SIGKILL, "".join(said)


def store_at(location, s3):
    keys = {"access_key": s3["AWS_ACCESS_KEY_ID"], "secret": s3["AWS_SECRET_ACCESS_KEY"]}
    return Store.open(Location(location, endpoint=s3["url"], **keys))


class BackedUpSite:
    """A project whose platform has logins, and backs up to the location `first`."""

    def __init__(self, folder, stack, s3, *, lean=False):
        if stack == "prod":
            self.workspace = cluster.make(folder, lean=lean)
        else:
            self.workspace = harness.new_workspace(folder)
        self._s3 = s3
        self.first = f"s3://{backends.BUCKET}/{self.workspace.instance}/live"
        self.change("cluster", readyTimeout="300s")
        self.change("security", profile="tls+scram")
        self.change(
            "backup", to=self.first, endpoint=s3["url"], accessKey=s3["AWS_ACCESS_KEY_ID"], every="5s"
        )
        self.workspace.allow_plain_store(s3["url"])
        self.workspace.set_secret("messaging:backupSecret", text=s3["AWS_SECRET_ACCESS_KEY"])

    @property
    def file(self):
        return self.workspace.root / f"Pulumi.{self.workspace.stack}.yaml"

    def change(self, key, **values):
        self.workspace.change_settings(key, values)

    def store(self, location):
        return store_at(location, self._s3)

    def words(self, *words):
        return "messaging", *words, "--stack", self.workspace.stack

    def run(self, *words, **options):
        done = self.workspace.command(*self.words(*words), **{"timeout": 1200} | options)
        assert "Traceback" not in done.text, done.text
        return done

    def wait_for_point(self, location):
        now = time.time() * 1000
        store = self.store(location)
        harness.wait_for(lambda: store.newest().saved_at > now, "a new point", 180, pause=1)

    def lose(self, *, state):
        """Removes every container and volume at once, and with `state` also what Pulumi knows."""
        for container in harness.client().containers.list(filters={"name": f"^/{self.workspace.instance}-"}):
            container.kill()
        self.workspace.remove()
        if state:
            shutil.rmtree(self.workspace.root / ".pulumi")


class Site(BackedUpSite):
    """Such a project with a bridge for one stream."""

    def __init__(self, folder, stack, s3, *, lean=False):
        super().__init__(folder, stack, s3, lean=lean)
        file = self.workspace.root / "schemas/streams.yaml"
        catalogue = yaml.safe_load(file.read_text())
        catalogue["streams"][STREAM]["mqtt"] = {"topic": devices.PATTERN}
        file.write_text(yaml.safe_dump(catalogue))
        self.change("mqtt", enabled=True)

    def is_bridge_connected(self):
        return self.run("health", "-o", "json", check=False).json()["bridge"]["connected"]

    def sensors(self):
        """The sensor of each message of the stream."""
        lines = self.run("topic", "consume", STREAM, "-o", "json").out.splitlines()
        return [json.loads(line)["value"]["sensor_id"] for line in lines]


class Application:
    """Starts a program again whenever it ends, always with the settings that it was given first."""

    def __init__(self, settings, program, role, name):
        self.reported = {}
        """The time at which each reading was acknowledged or handled, by its sensor."""
        self.role = role
        self.errors = ""
        runtime = "node" if program.endswith(".js") else sys.executable
        script = f'{settings}\nexec "$@"'
        self._command = ["sh", "-euc", script, "sh", runtime, str(_APPLICATIONS / program), role]
        self._name = name
        self._stopped = threading.Event()
        self.process = None
        self._thread = threading.Thread(target=self._supervise)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        while self._thread.is_alive():
            self.kill()
            self._thread.join(0.2)

    def kill(self):
        with suppress(AttributeError, ProcessLookupError):
            self.process.kill()

    def _supervise(self):
        for start in itertools.count():
            name = f"{self._name}-{start}" if self.role == "write" else self._name
            with subprocess.Popen(
                [*self._command, name],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                env=os.environ,
            ) as self.process:
                for line in self.process.stdout:
                    if report := _REPORT.fullmatch(line):
                        self.reported[report["sensor"]] = float(report["moment"])
                    else:
                        self.errors = (self.errors + line)[-3000:]
            if self._stopped.wait(_RESTART_SECONDS):
                return

    def wait_until_working(self):
        count = len(self.reported)
        try:
            harness.wait_for(lambda: len(self.reported) > count + 10, f"the work of {self._name}", 180)
        except AssertionError as error:
            error.add_note(self.errors)
            raise


def locked_bucket(s3):
    """Creates a bucket whose objects cannot be deleted for a day, and returns its name."""
    name = f"locked-{uuid.uuid4().hex[:6]}"
    retention = "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention>"
    rule = f"<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>{retention}</Rule>"
    curl = [shutil.which("curl"), "--fail-with-body", "--silent", "--noproxy", "*", "--request", "PUT"]
    curl += [
        "--aws-sigv4",
        "aws:amz:us-east-1:s3",
        "--user",
        "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format_map(s3),
    ]
    for path, body in (
        ("", ""),
        ("?object-lock=", f"<ObjectLockConfiguration>{rule}</ObjectLockConfiguration>"),
    ):
        headers = (
            "x-amz-bucket-object-lock-enabled: true",
            f"x-amz-content-sha256: {hashlib.sha256(body.encode()).hexdigest()}",
            "content-type: application/xml",
        )
        options = [word for header in headers for word in ("--header", header)]
        done = subprocess.run(
            [*curl, *options, "--data", body, f"{s3['url']}/{name}{path}"], capture_output=True, check=False
        )
        assert not done.returncode, done.stdout
    return name
