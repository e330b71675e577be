"""Readers in processes of their own that print each value: both consumers, and `topic consume --follow`."""

import json
import subprocess
import sys

from tests.support import harness

_PYTHON = """
import json, sys
from messaging.client import Consumer
def handle(message):
    print(f"{message.value.decode()}\\n", end="", flush=True)
topic, group, kafka = sys.argv[1:]
Consumer(topic, group, handle, kafka=json.loads(kafka), plain=True, dead_letters=False).run()
"""
_NODE = """
const { ErrorHandlingService } = require("./clients/node");
const [topic, group, kafka] = process.argv.slice(1);
const service = new ErrorHandlingService(JSON.parse(kafka), { plain: true, enableDLQ: false });
service.consume(topic, group, (message) => console.log(String(message.value)));
"""
CONSUMERS = {"python": (sys.executable, "-c", _PYTHON), "node": ("node", "-e", _NODE)}
COMMAND = "command"


class Reader:
    """Reads a topic until its block ends. `kind` is a key of CONSUMERS, or COMMAND."""

    def __init__(self, kind, topic, kafka, folder):
        self.group = f"{topic}-{kind}"
        self._is_command = kind == COMMAND
        self._out, self._err = (folder / f"{self.group}.{name}" for name in ("out", "err"))
        if self._is_command:
            brokers = ("--brokers", kafka["bootstrap.servers"])
            command = [harness.BIN / "messaging", *brokers, "topic", "consume", topic, "-f", "-o", "json"]
        else:
            command = [*CONSUMERS[kind], topic, self.group, json.dumps(kafka)]
        with self._out.open("w") as out, self._err.open("w") as err:
            self._process = subprocess.Popen(command, cwd=harness.ROOT, stdout=out, stderr=err)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def values(self, prefix=""):
        """Returns the values that it has read, and that begin like this."""
        assert self._process.poll() is None, self.log()
        lines = self._out.read_text().split("\n")[:-1]
        values = [json.loads(line)["value"] for line in lines] if self._is_command else lines
        return [value for value in values if value.startswith(prefix)]

    def log(self):
        """Returns its warnings and errors."""
        return self._err.read_text()
