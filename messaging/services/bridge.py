"""The bridge: takes the messages of devices from an MQTT broker, and acknowledges each once Kafka has it.

The broker keeps a session with all that is not acknowledged, so the bridge stores nothing. One thread reads
and acknowledges: an acknowledgement that crossed to the next connection could name another message there.
It serves ``/metrics``, ``/health`` and ``/status``.
"""

import json
import logging
import os
import select
import signal
import ssl
import sys
import tempfile
import threading
import time
import warnings
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus
from typing import Any
from urllib.parse import urlsplit

from paho.mqtt.client import Client, MQTTv5, error_string
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.subscribeoptions import SubscribeOptions
from prometheus_client import CONTENT_TYPE_PLAIN_0_0_4, CollectorRegistry, Counter, Gauge, generate_latest

from messaging import ports
from messaging.avro.scalars import FractionWarning
from messaging.client import Producer
from messaging.errors import MessagingError
from messaging.registry.client import RegistryClient
from messaging.services import pages
from messaging.services.forwarding import INVALID, TOO_LARGE, UNROUTED, WINDOW, WRITTEN, Forwarder
from messaging.services.payloads import LARGEST_PACKET, Route
from messaging.services.settings_file import SettingsFile
from messaging.streams.mqtt import Pattern

_FOREVER = 2**32 - 1
_KAFKA = {"client.id": "messaging-bridge", "delivery.timeout.ms": 2**31 - 1}
"""A message waits for as long as Kafka is away, so that no later one overtakes it."""
_PAUSE_SECONDS, _STOP_SECONDS, _STUCK_SECONDS = 2.0, 10.0, 120.0
_BUSY_SECONDS, _IDLE_SECONDS = 0.002, 0.5
_BURST = 100
"""Packets that are read before the next acknowledgements are sent."""

log = logging.getLogger("bridge")


class Bridge:
    """Connects to the broker again and again, and keeps the state that the pages show."""

    def __init__(self, mqtt: Mapping[str, str], routes: Sequence[Route], file: SettingsFile) -> None:
        access = file.access()
        file.check()
        self._mqtt, self._routes, self._tls = mqtt, routes, _tls(mqtt)
        self._registry = RegistryClient(
            access.registry, user=access.registry_user, login=access.registry_login
        )
        kafka = {"bootstrap.servers": access.brokers, **(access.login.settings() if access.login else {})}
        self._producer = Producer(kafka | _KAFKA, {"url": access.registry} if access.registry else None)
        self._is_connected, self._problem = False, ""
        self._forwarder = Forwarder(routes, self._producer, self._registry)
        self._caught_up = self._last_turn = time.monotonic()
        self._metrics = metrics = CollectorRegistry()
        about = {"namespace": "messaging_bridge", "registry": metrics}
        connected = Gauge("connected", "1 while it is subscribed at the MQTT broker", **about)  # type: ignore[arg-type]
        connected.set_function(lambda: self._is_connected)
        behind = Gauge("behind_seconds", "Time since it last had caught up", **about)  # type: ignore[arg-type]
        behind.set_function(lambda: time.monotonic() - self._caught_up)
        self._repeats = Counter("repeats", "Messages that the broker sent again", **about)  # type: ignore[arg-type]
        messages = Counter("messages", "Acknowledged messages", ("stream", "outcome"), **about)  # type: ignore[arg-type]
        labels = [(it.stream, outcome) for it in routes for outcome in (WRITTEN, INVALID, TOO_LARGE)]
        self._counts = {pair: messages.labels(*pair) for pair in (*labels, ("", UNROUTED))}

    def run(self, stop: threading.Event) -> None:
        """Forwards messages until ``stop`` is set."""
        while not stop.is_set():
            self._last_turn = time.monotonic()
            self._forwarder = forwarder = Forwarder(self._routes, self._producer, self._registry)
            client = self._client(forwarder)
            try:
                self._connect(client)
                self._forward(client, forwarder, stop)
            except (MessagingError, OSError) as error:
                problem = f"{self._mqtt['url']}: {error}" if isinstance(error, OSError) else str(error)
                if problem != self._problem:
                    log.warning("%s", problem)
                self._problem = problem
            self._is_connected = False
            with suppress(OSError):
                client.disconnect()
            # What is sent again must not pile up beside what still waits for Kafka.
            for delivery in (it.delivery for it in forwarder.waiting if it.delivery):
                while not (delivery.done() or stop.wait(_IDLE_SECONDS)):
                    self._last_turn = time.monotonic()
            forwarder.waiting.clear()
            stop.wait(_PAUSE_SECONDS)

    def page(self, path: str) -> pages.Page:
        """Answers a request."""
        if path == "/metrics":
            return HTTPStatus.OK, CONTENT_TYPE_PLAIN_0_0_4, generate_latest(self._metrics)
        is_held_up = self._forwarder.longest_wait > _STOP_SECONDS
        status = {
            "broker": self._mqtt["url"],
            "connected": self._is_connected,
            "behindSeconds": round(time.monotonic() - self._caught_up),
            "problem": "Kafka does not take its messages" if is_held_up else self._problem,
            "streams": [route.stream for route in self._routes],
        }
        is_stuck = path == "/health" and time.monotonic() - self._last_turn > _STUCK_SECONDS
        code = HTTPStatus.SERVICE_UNAVAILABLE if is_stuck else HTTPStatus.OK
        return code, "application/json", json.dumps(status).encode()

    def _client(self, forwarder: Forwarder) -> Client:
        client = Client(CallbackAPIVersion.VERSION2, self._mqtt["clientId"], protocol=MQTTv5, manual_ack=True)
        if self._tls:
            client.tls_set_context(self._tls)
        if "user" in self._mqtt:
            client.username_pw_set(self._mqtt["user"], self._mqtt.get("password"))
        client.on_connect, client.on_subscribe = self._on_connect, self._on_subscribe
        client.on_message = lambda _client, _data, message: forwarder.take(message)
        return client

    def _connect(self, client: Client) -> None:
        url = urlsplit(self._mqtt["url"])
        asked: Any = Properties(PacketTypes.CONNECT)  # type: ignore[no-untyped-call]
        asked.SessionExpiryInterval, asked.ReceiveMaximum = _FOREVER, WINDOW
        asked.MaximumPacketSize = LARGEST_PACKET + 1024  # a broker's packet may have more properties
        port = url.port or (ports.MQTT_TLS if self._tls else ports.MQTT)
        client.connect(url.hostname or "", port, clean_start=False, properties=asked)

    def _on_connect(self, client: Client, _data: Any, flags: Any, reason: Any, _properties: Any) -> None:
        if reason.is_failure:
            raise MessagingError(f"{self._mqtt['url']} refuses the connection of MQTT 5: {reason}")
        session = (
            "its earlier session" if flags.session_present else "a new session, without earlier messages"
        )
        log.info("connected to %s with %s", self._mqtt["url"], session)
        # Retained messages come with the first subscription, and not at each start.
        options = SubscribeOptions(qos=1, retainHandling=SubscribeOptions.RETAIN_SEND_IF_NEW_SUB)
        if self._routes:
            client.subscribe([(route.pattern.filter, options) for route in self._routes])
        # The answer to the subscription comes behind all that the session holds.
        self._is_connected = flags.session_present or not self._routes

    def _on_subscribe(self, _client: Client, _data: Any, _id: int, reasons: Any, _properties: Any) -> None:
        for route, reason in zip(self._routes, reasons, strict=True):
            if reason.value != 1:
                raise MessagingError(
                    f"{self._mqtt['url']} gives no QoS 1 for {route.pattern.filter}: {reason}"
                )
        self._is_connected = True

    def _forward(self, client: Client, forwarder: Forwarder, stop: threading.Event) -> None:
        """After ``stop``, it acknowledges what Kafka has taken, so that a restart repeats nothing."""
        deadline = 0.0
        while not stop.is_set() or (forwarder.waiting and time.monotonic() < deadline):
            self._last_turn = time.monotonic()
            deadline = deadline if stop.is_set() else self._last_turn + _STOP_SECONDS
            for _ in range(_BURST):
                if stop.is_set() or not forwarder.has_room or not _is_readable(client, 0):
                    break
                self._check(client.loop_read())
            for done in forwarder.done():
                self._check(client.ack(done.message.mid, done.message.qos))
                self._counts[done.route.stream if done.route else "", done.outcome].inc()
                self._repeats.inc(done.message.dup)
            self._check(client.loop_write() or client.loop_misc())
            if stop.is_set() or not forwarder.has_room:
                time.sleep(_BUSY_SECONDS)
            elif not _is_readable(client, _BUSY_SECONDS if forwarder.waiting else _IDLE_SECONDS):
                if self._is_connected and not forwarder.waiting:
                    self._caught_up, self._problem = time.monotonic(), ""
                elif self._is_connected and len(forwarder.waiting) < WINDOW // 2:
                    self._caught_up = max(self._caught_up, forwarder.waiting[0].since)
                    self._problem = ""

    def _check(self, code: Any) -> None:
        if code:
            raise MessagingError(f"{self._mqtt['url']}: {error_string(code).rstrip('.')}")


def _is_readable(client: Client, seconds: float) -> bool:
    connection: Any = client.socket()
    if connection is None or (isinstance(connection, ssl.SSLSocket) and connection.pending()):
        return True  # the next read reports a closed connection
    return bool(select.select([connection], [], [], seconds)[0])


def _tls(mqtt: Mapping[str, str]) -> ssl.SSLContext | None:
    if not mqtt["url"].startswith("mqtts:"):
        return None
    try:
        context = ssl.create_default_context(cadata=mqtt.get("authority"))
        if "pair" in mqtt:
            with tempfile.NamedTemporaryFile("w") as file:  # Python reads keys only from files
                file.write(mqtt["pair"])
                file.flush()
                context.load_cert_chain(file.name, password="")
    except ssl.SSLError as error:
        raise MessagingError(f"mqtt.authority, mqtt.certificate or its key cannot be used: {error}") from None
    return context


def stop_event() -> threading.Event:
    """Returns an event that SIGTERM and SIGINT set."""
    stop = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        # In another thread: the signal may interrupt `stop.wait` while that holds the event's lock.
        signal.signal(number, lambda *_: threading.Thread(target=stop.set, daemon=True).start())
    return stop


def main() -> int:
    """Forwards until SIGTERM or SIGINT; 2 if the settings cannot be used."""
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s", stream=sys.stdout)
    warnings.simplefilter("error", FractionWarning)  # 1.5 in a whole number is a bad payload
    stop = stop_event()
    try:
        file = SettingsFile(os.environ)
        routes = [Route(**it | {"pattern": Pattern(it["pattern"])}) for it in file.members.get("routes", ())]
        port, bridge = file.port(), Bridge(file.texts("mqtt"), routes, file)
    except MessagingError as error:
        log.error("%s", error)  # noqa: TRY400 - a traceback helps nobody
        return 2
    server = pages.server(bridge.page, "0.0.0.0", port)  # noqa: S104 - the port is not published
    threading.Thread(target=server.serve_forever, daemon=True).start()
    bridge.run(stop)
    return 0


if __name__ == "__main__":
    code = main()
    # Messages that still wait for Kafka are not acknowledged, and must not hold up the end of the process.
    logging.shutdown()
    os._exit(code)
