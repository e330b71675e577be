"""Thousands of MQTT 3.1.1 devices in one thread. paho-mqtt cannot wait on more than 1,024 sockets."""

import asyncio
import random
import ssl
import struct
from asyncio import sslproto
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from typing import Any

from tests.support import devices

_CONNECT, _PUBLISH_QOS_1 = 0x10, 0x32
_ACCEPTED = b"\x20\x02\x00\x00"
_ACKNOWLEDGED = b"\x40\x02\x00\x01"
_CONNECT_SECONDS = 60
_RETRY_SECONDS = (1, 10)
# By default, asyncio clears 256 KiB for each connection, and takes longer than the broker.
sslproto.SSLProtocol.max_size = 2**12


class Crowd:
    """Devices that each have their own connection, and wait for a reading's acknowledgement."""

    def __init__(self, names: Sequence[str], tls: Callable[[str], ssl.SSLContext]) -> None:
        self._address = ("", 0)
        self._contexts = {name: tls(name) for name in names}
        self._connections: dict[str, tuple[asyncio.StreamReader, asyncio.StreamWriter]] = {}
        self._runner = asyncio.Runner()

    def connect(self, host: str, port: int) -> None:
        """Connects all devices at once. One that fails tries again after a few seconds, as firmware does."""
        self._address = (host, port)
        self._runner.run(self._for_all(self._connect))

    def publish(self, each: int) -> None:
        """Lets all devices at once publish `each` readings with QoS 1."""
        self._runner.run(self._for_all(lambda name: self._publish(name, each)))

    def close(self) -> None:
        """Drops all connections."""
        for _, writer in self._connections.values():
            writer.transport.abort()
        self._runner.close()

    async def _for_all(self, work: Callable[[str], Coroutine[Any, Any, None]]) -> None:
        async with asyncio.timeout(900), asyncio.TaskGroup() as group:
            for name in self._contexts:
                group.create_task(work(name))

    async def _connect(self, name: str) -> None:
        while True:
            if earlier := self._connections.pop(name, None):
                earlier[1].transport.abort()
            with suppress(OSError, EOFError):
                async with asyncio.timeout(_CONNECT_SECONDS):
                    reader, writer = self._connections[name] = await asyncio.open_connection(
                        *self._address, ssl=self._contexts[name], server_hostname="localhost"
                    )
                    # A clean session, and no keep-alive: the devices sleep between the benchmark's steps.
                    writer.write(_packet(_CONNECT, _text("MQTT") + b"\x04\x02\x00\x00" + _text(name)))
                    if await reader.readexactly(len(_ACCEPTED)) == _ACCEPTED:
                        return
            await asyncio.sleep(random.uniform(*_RETRY_SECONDS))  # noqa: S311 - no secret

    async def _publish(self, name: str, each: int) -> None:
        reader, writer = self._connections[name]
        header = _text(devices.PATTERN.format(sensor_id=name)) + b"\x00\x01"
        for number in range(each):
            writer.write(_packet(_PUBLISH_QOS_1, header + devices.reading(number).encode()))
            if await reader.readexactly(len(_ACKNOWLEDGED)) != _ACKNOWLEDGED:
                raise ConnectionError(f"the broker did not acknowledge a reading of {name}")


def _text(text: str) -> bytes:
    return struct.pack("!H", len(text)) + text.encode()


def _packet(kind: int, body: bytes) -> bytes:
    """Returns a packet of at most 127 bytes, whose length takes one."""
    return struct.pack("!Bb", kind, len(body)) + body
