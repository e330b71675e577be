"""A real RabbitMQ that runs on a copy of examples/devices, by the commands of its README."""

import json
import os
import re
import shutil
import ssl
import subprocess
from contextlib import ExitStack, contextmanager

import pytest

from tests.runner import needs
from tests.support import foreign_cluster, harness

EXAMPLE = harness.ROOT / "examples/devices"
QUEUE = "mqtt-subscription-bridgeqos1"
PROGRAMS = needs.programs("rabbitmq")
installed = pytest.mark.skipif(not PROGRAMS.exists(), reason="`make proofs ONLY=rabbitmq` installs RabbitMQ")


def copy(parent):
    """Returns a copy of the example, without what somebody's trial has left in it."""
    return shutil.copytree(EXAMPLE, parent / "devices", ignore=shutil.ignore_patterns("certificates", "data"))


class RabbitMQ:
    """One node with its own ports, port mapper and cookie, at an address that containers reach."""

    def __init__(self, parent):
        offset = harness.free_offset()
        self.folder = copy(parent)
        self.host = foreign_cluster.bridge()
        self.port = 1883 + offset
        self.process = None
        self.variables = {
            "PATH": os.pathsep.join(map(str, (harness.BIN, PROGRAMS, os.environ["PATH"]))),
            "HOME": str(self.folder),
            "LANG": "C.UTF-8",
            "DEVICES_LISTENER": f"{self.host}:{self.port}",
            "ERL_EPMD_PORT": str(3000 + offset),
            "RABBITMQ_DIST_PORT": str(3100 + offset),
        }

    def readme(self, step):
        """The last commands of a numbered step, with this broker's address."""
        section = (self.folder / "README.md").read_text().split("\n## ")[step]
        block = re.findall(r"(?s)```sh\n(.*?)```", section)[-1]
        return block.replace("mqtt.example.org", self.host).replace(":8883", f":{self.port}").splitlines()

    def shell(self, *lines, check=True):
        """Runs commands in the example's folder, after env.sh."""
        command = ["sh", "-ec", "\n".join([". ./env.sh", *lines])]
        done = subprocess.run(
            command,
            cwd=self.folder,
            env=self.variables,
            capture_output=True,
            text=True,
            timeout=180,
            check=False,
        )
        run = harness.Run(lines, done.returncode, done.stdout, done.stderr)
        assert not (check and run.code), run.text
        return run

    def start(self):
        log = self.folder / "log"
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["sh", "-c", f". ./env.sh && exec {self.readme(1)[-1]}"],
                cwd=self.folder,
                env=self.variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        harness.wait_for(
            lambda: self.process.poll() is not None or "Server startup complete" in log.read_text(),
            "RabbitMQ's start",
            240,
        )
        assert self.process.poll() is None, log.read_text()[-3000:]

    def kill(self):
        if self.process:
            harness.kill(self.process)
            self.process = None
            port = int(self.variables["RABBITMQ_DIST_PORT"])
            harness.wait_for(lambda: str(port) not in self.shell("epmd -names").out, "RabbitMQ's end")

    def add(self, names, options=""):
        self.shell(f"python devices.py add {' '.join(names)} {options}")

    def rows(self, listing):
        """What a `rabbitmqctl list_…` prints."""
        return json.loads(self.shell(f"rabbitmqctl --quiet {listing} --formatter json").out)

    def queued(self):
        """Messages that the bridge has not acknowledged. RabbitMQ counts them every five seconds."""
        return next(row["messages"] for row in self.rows("list_queues name messages") if row["name"] == QUEUE)

    def tls(self, name=None):
        """What a device or the bridge connects with; without a name, no certificate."""
        certificates = self.folder / "certificates"
        context = ssl.create_default_context(cafile=certificates / "authority.pem")
        if name:
            holder = certificates / (name if name == "bridge" else f"devices/{name}")
            context.load_cert_chain(f"{holder}.pem", f"{holder}.key")
        return context

    def connect(self, workspace):
        """Deploys a project beside the example's folder with this broker as its `mqtt.url`."""
        workspace.choose_passphrase("of a stack with the bridge's key")
        for line in self.readme(3):
            workspace.shell(line)


@contextmanager
def running(parent):
    """Yields the broker after the README's first step."""
    broker = RabbitMQ(parent)
    with ExitStack() as stack:
        # RabbitMQ would start a port mapper that outlives it.
        command = [PROGRAMS / "epmd", "-address", "127.0.0.1"]
        mapper = stack.enter_context(subprocess.Popen(command, env=broker.variables))
        stack.callback(mapper.kill)
        stack.callback(broker.kill)
        broker.shell(*broker.readme(1)[:-1])
        broker.start()
        yield broker
