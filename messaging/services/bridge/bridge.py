"""The bridge's loop.

No fault on Kafka's side ends a connection: some brokers drop a message that they have delivered too often.
"""

import logging
import math
import threading
import time
from pathlib import Path

from messaging.client import Producer
from messaging.conventions import holds
from messaging.registry.client import RegistryClient
from messaging.services.bridge import packets
from messaging.services.bridge.connection import MqttBroker, MqttConnection
from messaging.services.bridge.forwarding import WINDOW, Forwarder
from messaging.services.bridge.session import Session
from messaging.services.bridge.state import StateFile
from messaging.services.bridge.status import BridgeStatus
from messaging.services.bridge.writing import LATE_SECONDS, Waiting
from messaging.services.http_server import Pages
from messaging.services.settings_file import SettingsFile
from messaging.streams.devices.route import LARGEST_PACKET, Route

_KAFKA = {
    "client.id": "messaging-bridge",
    # A message waits for as long as Kafka is away, so that no later one overtakes it.
    "delivery.timeout.ms": 2**31 - 1,
    "allow.auto.create.topics": False,
    # By default, a missing topic is reported after 30 s, and its return may be noticed after 5 minutes.
    "topic.metadata.propagation.max.ms": 5000,
    "topic.metadata.refresh.interval.ms": 10_000,
    "metadata.max.age.ms": 900_000,
}
_PAUSE_SECONDS = 2.0
_STOP_SECONDS = 10.0
_BUSY_SECONDS = 0.002
_IDLE_SECONDS = 0.2
_LOOK_SECONDS = 1.0

log = logging.getLogger("bridge")


class Bridge:
    """Forwards from MQTT to Kafka, and reconnects after each failure. One thread reads and acknowledges."""

    def __init__(self, file: SettingsFile) -> None:
        mqtt = file.texts("mqtt")
        access = file.access()
        session_seconds = min(int(file.seconds("sessionSeconds", packets.FOREVER)), packets.FOREVER)
        file.faults += [f"mqtt.{name} is missing" for name in ("url", "clientId") if name not in mqtt]
        file.check()
        self._routes = [Route.of_plain(route) for route in file.members.get("routes", ())]
        self._folder = Path(file.members["stateFolder"]) if "stateFolder" in file.members else None
        self._is_stack_broker = bool(file.members.get("isStackBroker"))
        self._broker = MqttBroker(mqtt)
        self._request = packets.ConnectRequest(
            client_id=mqtt["clientId"],
            session_seconds=session_seconds,
            window=WINDOW,
            largest_packet=LARGEST_PACKET + 1024,  # a broker's packet may have more properties
        )
        registry = RegistryClient(access.registry, user=access.registry_user, login=access.registry_login)
        kafka = {"bootstrap.servers": access.brokers, **(access.login.settings() if access.login else {})}
        producer = Producer(kafka | _KAFKA, {"url": access.registry} if access.registry else None)
        self._forwarder = Forwarder(self._routes, producer, registry)
        unsaved = [Route.of_plain(route) for route in file.members.get("unsavedRoutes", ())]
        self._state = StateFile(self._folder, self._routes, unsaved)
        self._status = BridgeStatus(
            self._broker.url, self._routes, session_seconds, self._forwarder, self._state
        )
        self._looked_at = self._progress_at = -math.inf
        self._logged: set[str] = set()

    def pages(self) -> Pages:
        """Returns ``/metrics``, ``/health`` and ``/status``."""
        return self._status.pages()

    def run(self, stop: threading.Event) -> None:
        """Forwards messages until ``stop`` is set."""
        while not stop.is_set():
            try:
                with self._broker.connect(self._request, stop) as connection:
                    self._finish(self._forward(connection, stop))
            except OSError as error:
                self._status.broker_problem = f"{self._broker.url}: {error}"
            self._status.is_connected = False
            self._forwarder.expect_repeats()
            deadline = time.monotonic() + _PAUSE_SECONDS
            while time.monotonic() < deadline and not stop.wait(self._pause()):
                self._advance()

    def _forward(self, connection: MqttConnection, stop: threading.Event) -> Session:
        status = self._status
        grant = connection.grant
        log.info("connected to %s with %s session", self._broker.url, "its" if grant.has_session else "a new")
        asked = self._request.session_seconds
        status.granted_seconds = asked if grant.session_seconds is None else grant.session_seconds
        session = Session(
            connection,
            self._routes,
            self._forwarder,
            self._state,
            status.count_repeat,
            is_stack_broker=self._is_stack_broker,
        )
        while not stop.is_set():
            try:
                if self._forwarder.has_room:
                    status.caught_up_at = max(status.caught_up_at, session.read(self._pause()))
                else:
                    time.sleep(self._pause())
                session.acknowledge(self._advance(may_release=session.may_acknowledge))
            except OSError as error:
                # Some brokers close the connection after they have refused a subscription.
                raise ConnectionError(session.subscriptions.problem or error) from None
            problem = session.subscriptions.problem
            status.broker_problem = problem and f"{self._broker.url}: {problem}"
            status.is_connected = session.subscriptions.are_complete
        return session

    def _finish(self, session: Session) -> None:
        """Acknowledges what Kafka takes within a few seconds, so that a restart repeats nothing."""
        deadline = time.monotonic() + _STOP_SECONDS
        while self._forwarder.waiting and time.monotonic() < deadline:
            session.acknowledge(self._advance())
            time.sleep(self._pause())

    def _advance(self, *, may_release: bool = True) -> list[Waiting]:
        """Lets the forwarder work, and returns the messages to acknowledge."""
        now = self._status.last_turn_at = time.monotonic()
        if now - self._looked_at > _LOOK_SECONDS:
            self._looked_at = now
            self._follow_holds()
            self._log_new_problems()
        self._forwarder.advance()
        done = self._forwarder.release() if may_release else []
        if done:
            self._progress_at = now
            self._status.count(done)
        return done

    def _pause(self) -> float:
        """Returns how long to wait for the broker: briefly while Kafka's answers are due."""
        if not (waiting := self._forwarder.waiting):
            return _IDLE_SECONDS
        active_at = max(self._progress_at, next(reversed(waiting)).since)
        return _BUSY_SECONDS if time.monotonic() - active_at < LATE_SECONDS else _IDLE_SECONDS

    def _follow_holds(self) -> None:
        reasons = holds.read(self._folder) if self._folder else {}
        self._status.held = {topic: reasons[topic] for topic in sorted(self._forwarder.hold(reasons))}

    def _log_new_problems(self) -> None:
        problems = {delay.reason for delay in self._forwarder.delays()}
        problems |= {self._status.broker_problem, self._state.problem}
        for problem in sorted(filter(None, problems - self._logged)):
            log.warning("%s", problem)
        self._logged = problems
