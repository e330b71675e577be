"""A process with many clients of one language: tests/applications/many_clients.py or .js."""

import asyncio
import contextlib
import json
import os
import sys
from pathlib import Path

from tests.support.request_faults.cluster import until_closed

_APPLICATIONS = Path(__file__).parents[2] / "applications"
_COMMANDS = {
    "python": (sys.executable, _APPLICATIONS / "many_clients.py"),
    "node": ("node", _APPLICATIONS / "many_clients.js"),
}
# Each Node.js client that waits for a broker takes a thread of this pool.
_ENVIRONMENT = {"UV_THREADPOOL_SIZE": "64", "PYTHONPATH": str(_APPLICATIONS.parents[1])}


class Host:
    """Sends orders to the clients, and passes their events on. The clients' log goes to `log`."""

    def __init__(self, language, log):
        self.peak_mib = 0
        """The most memory that the process has had."""
        self._command = _COMMANDS[language]
        self._log = log
        self._listeners = []

    async def __aenter__(self):
        pipe = asyncio.subprocess.PIPE
        self._process = await asyncio.create_subprocess_exec(
            *self._command, stdin=pipe, stdout=pipe, stderr=self._log, env=os.environ | _ENVIRONMENT
        )
        self._reading = asyncio.create_task(self._read())
        return self

    async def __aexit__(self, *_):
        with contextlib.suppress(ProcessLookupError):
            self._process.kill()
        async with until_closed(self._process.stdin):
            await self._reading
        await self._process.wait()

    @property
    def exit_code(self):
        return self._process.returncode

    def start(self, listener, role, settings):
        """Starts a client, and returns its id. Each event calls the method `on_EVENT` of `listener`."""
        self._listeners.append(listener)
        client = len(self._listeners) - 1
        self.order(client, role, settings)
        return client

    def order(self, client, verb, *arguments):
        if not self._process.stdin.is_closing():
            self._process.stdin.write(json.dumps([client, verb, *arguments]).encode() + b"\n")

    async def _read(self):
        while (line := await self._process.stdout.readline()).endswith(b"\n"):
            client, event, *arguments = json.loads(line)
            if event == "memory":
                (self.peak_mib,) = arguments
            else:
                getattr(self._listeners[client], f"on_{event}")(*arguments)
