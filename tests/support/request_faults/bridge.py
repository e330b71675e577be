"""The bridge as a client of the test, with as much of an MQTT broker and a registry as it needs."""

import asyncio
import contextlib
import json

from paho.mqtt.packettypes import PacketTypes

from messaging.conventions.client_timeouts import REQUEST, TIMEOUTS
from tests.fakes import registry
from tests.support.request_faults.clients import Client, check_written
from tests.support.request_faults.cluster import QUEUE, TOPIC, key_of, until_closed
from tests.support.request_faults.faults import Mishap

_SCHEMA = {"type": "record", "name": "Reading", "fields": [{"name": "mark", "type": "string"}]}
_QOS_1 = 0b0010


class Bridge(Client):
    """It has its own settings, and refuses no message: it acknowledges one, or says why that waits."""

    request_seconds = TIMEOUTS[REQUEST] / 1000

    def __init__(self, host, cluster, fault):
        super().__init__(host, cluster, fault)
        self._may_retry = fault and fault.effect not in Mishap
        """Whether its producer may refuse a message, which the bridge then sends again."""
        self._acknowledged = set()
        self._subscriber = None
        self._cleanup = contextlib.AsyncExitStack()

    async def __aenter__(self):
        self._registry = self._cleanup.enter_context(registry.running())
        self._registry.versions[f"{TOPIC}-value"] = [json.dumps(_SCHEMA)]
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        await self._cleanup.enter_async_context(self._server)
        return self

    async def __aexit__(self, *_):
        await self._cleanup.aclose()

    def start(self):
        port = self._server.sockets[0].getsockname()[1]
        settings = {
            "kafka": self._kafka({"schema.registry.url": self._registry.url}),
            "mqtt": {"url": f"mqtt://127.0.0.1:{port}", "clientId": "bridge"},
            "routes": [{"stream": TOPIC, "queue": QUEUE, "pattern": "devices/+", "limit": 1000}],
        }
        self._start("bridge", settings)

    @property
    def unfinished(self):
        return set(range(self.sent)) - self._acknowledged

    async def check(self):
        rejected = self._cluster.stored[QUEUE] if self.true_error == "InvalidMessage" else ()
        stored = self._cluster.stored[TOPIC]
        if self._may_retry:  # only the last copies are in order
            stored = [*dict.fromkeys(reversed(stored))][::-1]
        check_written(self._acknowledged.difference(rejected), stored)

    async def _send(self, numbers):
        for number in numbers if self._subscriber else ():
            topic = f"devices/{key_of(number)}".encode()
            head = len(topic).to_bytes(2) + topic + (number + 1).to_bytes(2) + b"\0"
            payload = b'{"mark": "<%d>"}' % number
            self._subscriber.write(_packet(PacketTypes.PUBLISH, head + payload, _QOS_1))

    async def _serve(self, reader, writer):
        """All packets are shorter than 128 bytes, so their length takes one byte."""
        async with until_closed(writer):
            while (head := await reader.readexactly(2))[0] >> 4 != PacketTypes.DISCONNECT:
                body = await reader.readexactly(head[1])
                match head[0] >> 4:
                    case PacketTypes.CONNECT:
                        writer.write(_packet(PacketTypes.CONNACK, bytes(3)))
                    case PacketTypes.SUBSCRIBE:
                        writer.write(_packet(PacketTypes.SUBACK, body[:2] + b"\0\1"))
                        self._subscriber = writer
                        await self._send(sorted(self.unfinished))
                    case PacketTypes.PINGREQ:
                        writer.write(_packet(PacketTypes.PINGRESP, b""))
                    case PacketTypes.PUBACK:
                        self.events += 1
                        self._acknowledged.add(int.from_bytes(body[:2]) - 1)
        self._subscriber = None


def _packet(kind, body, flags=0):
    return bytes((kind << 4 | flags, len(body))) + body
