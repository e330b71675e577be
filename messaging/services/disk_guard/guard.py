"""The guard's loop, and its pages ``/status``, ``/metrics`` and ``/health``."""

import logging
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from prometheus_client import CollectorRegistry, Gauge

from messaging.conventions import disk_guard
from messaging.conventions.disk_guard import Entity
from messaging.kafka.protocol import Address, NodeError
from messaging.security import own_users
from messaging.services.disk_guard import disks
from messaging.services.disk_guard.brokers import Brokers
from messaging.services.disk_guard.disks import Disk, Growth
from messaging.services.http_server import Pages, health_response, json_response, metrics_response
from messaging.services.settings_file import SettingsFile

EVERY_SECONDS = 0.5
_SIZES_SECONDS = 15.0
_STUCK_SECONDS = 180.0
_LAST_CHANGE_SECONDS = 30.0

log = logging.getLogger("disk-guard")


class Guard:
    """Compares each broker's free space with what producers need, and sets or removes its quotas."""

    def __init__(self, brokers: Brokers, least_free: int, counted: Entity) -> None:
        """``least_free`` is 0 for the default. ``counted`` gets the quota for Kafka's measurements."""
        self._brokers = brokers
        self._least_free = least_free
        self._counted = counted
        self._holds: bool | None = None
        """None until the quotas were read: a guard that was killed has left them."""
        self._disks: dict[int, Disk] = {}
        self._growth = Growth()
        self._growing: dict[str, Any] | None = None
        self._grown_at = 0.0
        self._sized_at = -_SIZES_SECONDS
        self._problem = ""
        self._checked_at = time.time()
        self._last_round = time.monotonic()
        self._metrics = CollectorRegistry()
        for name, meaning, value in (
            ("holds", "1 while producers are held back", lambda: bool(self._holds)),
            ("last_check_timestamp_seconds", "When the guard last did its work", lambda: self._checked_at),
        ):
            Gauge(f"messaging_disk_guard_{name}", meaning, registry=self._metrics).set_function(value)

    def pages(self) -> Pages:
        """Returns ``/status``, ``/metrics`` and ``/health``."""
        return {
            "/status": lambda _: json_response(self.status()),
            "/metrics": lambda _: metrics_response(self._metrics),
            "/health": lambda _: health_response(
                is_alive=time.monotonic() - self._last_round < _STUCK_SECONDS
            ),
        }

    def status(self) -> dict[str, Any]:
        """Returns the content of ``/status``."""
        return {
            "holds": bool(self._holds),
            "disks": [
                {
                    "broker": broker,
                    "freeBytes": disk.free,
                    "bytes": disk.size,
                    "neededBytes": self._needed(disk),
                }
                for broker, disk in sorted(self._disks.items())
            ],
            "growing": self._growing
            and self._growing | {"ageSeconds": round(time.monotonic() - self._grown_at)},
            "problem": self._problem,
            "uncheckedSeconds": round(time.time() - self._checked_at),
        }

    def run(self, stop: threading.Event) -> None:
        """Guards until ``stop`` is set, in another thread: silent brokers must not delay the end for long."""
        worker = ThreadPoolExecutor(1)
        work = worker.submit(self._guard, stop)
        worker.shutdown(wait=False)
        work.add_done_callback(lambda _: stop.set())
        stop.wait()
        with suppress(TimeoutError):
            work.result(0 if self._holds is None else _LAST_CHANGE_SECONDS)

    def _guard(self, stop: threading.Event) -> None:
        """Checks the disks again and again. At the end, removes the quotas, which nobody else would."""
        while not stop.is_set():
            self._last_round = time.monotonic()
            try:
                self.check()
            except NodeError as error:
                if not self._problem:
                    log.warning("cannot guard the disks: %s", error)
                self._problem = str(error)
            stop.wait(EVERY_SECONDS)
        with suppress(NodeError):
            self._apply(disk_guard.changes(self._brokers.produce_rates(), holds=False, counted=None))

    def check(self) -> None:
        """Reads the disks, and holds producers back or lets them go on."""
        # A silent broker keeps its last reading. One that has left the cluster takes no writes. If all have
        # left, the last readings stay: they say why.
        readings = self._brokers.disks() or dict.fromkeys(self._disks)
        known = {broker: disk or self._disks.get(broker) for broker, disk in readings.items()}
        self._disks = {broker: disk for broker, disk in known.items() if disk}
        rates = self._brokers.produce_rates()
        if self._holds is None:
            self._holds = any(disk_guard.is_hold(entity, rate) for entity, rate in rates.items())
        if not any(readings.values()):
            raise NodeError("no broker says how full its disk is")
        low = [broker for broker, disk in self._disks.items() if disk.free < self._needed(disk)]
        self._apply(disk_guard.changes(rates, holds=bool(low), counted=self._counted))
        has_changed = bool(low) != self._holds
        if has_changed or time.monotonic() - self._sized_at > _SIZES_SECONDS:
            self._measure_topics()
        if has_changed and low:
            log.warning(
                "producers are held back: brokers with a nearly full disk: %s", ", ".join(map(str, low))
            )
        elif has_changed:
            log.info("producers go on: all disks have room")
        self._holds = bool(low)
        self._problem = ""
        self._checked_at = time.time()

    def _needed(self, disk: Disk) -> int:
        return disks.needed(disk, self._least_free, holds=bool(self._holds))

    def _apply(self, changes: dict[Entity, float | None]) -> None:
        if changes:
            self._brokers.change(changes)

    def _measure_topics(self) -> None:
        """Notes which topic grows fastest. During a hold, that stays the one that has led to it."""
        self._sized_at = time.monotonic()
        if sizes := self._brokers.topic_sizes():
            self._growth.add(self._sized_at, sizes)
        if not (self._holds and self._growing):
            self._growing = self._growth.fastest()
            self._grown_at = self._sized_at


def create(file: SettingsFile) -> Guard:
    """Returns the guard for a settings file."""
    access = file.access()
    least_free = file.members.get("leastFreeBytes", 0)
    if type(least_free) is not int or least_free < 0:
        file.faults.append(f"leastFreeBytes is {least_free!r}: it must be a number of bytes, or 0")
    file.check()
    servers = (server.rpartition(":") for server in access.brokers.split(","))
    bootstrap = [Address(host=host, port=int(port), login=access.login) for host, _, port in servers]
    # Kafka then measures by user where there are logins, and otherwise by client id.
    has_logins = bool(file.members.get("hasLogins"))
    counted = Entity(user=own_users.DISK_GUARD) if has_logins else Entity(client_id=disk_guard.CLIENT_ID)
    return Guard(Brokers(bootstrap), least_free, counted)
