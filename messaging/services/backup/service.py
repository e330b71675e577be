"""The backup service: runs a backup round at each interval, maintains the store, and reports its status."""

import json
import logging
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any

from messaging.admin.backup_status import OLD_SITE_RUNBOOK
from messaging.admin.cluster import KafkaReader
from messaging.backup import quotas
from messaging.backup import store as stores
from messaging.backup.log import brokers
from messaging.backup.rounds.rounds import Rounds
from messaging.backup.store.marks import Stamp
from messaging.errors import MessagingError
from messaging.kafka import protocol
from messaging.registry.client import RegistryClient, UnreachableError
from messaging.services.backup import settings as backup_settings
from messaging.services.backup.folder import MountedFolder
from messaging.services.backup.last_point import LastPointFile
from messaging.services.backup.settings import BackupProgramSettings
from messaging.services.backup.status import BackupState, status_pages
from messaging.services.http_server import Pages
from messaging.services.settings_file import SettingsFile
from messaging.waiting import until

RETRY_SECONDS = 10.0
"""How soon a round that failed is repeated."""
REGISTRY_SECONDS = 30.0
"""How long the first round waits for a registry that is starting, too."""
UPKEEP_SECONDS = 3600.0
VERIFY_SECONDS = 24 * 3600.0

_REPEAT_SECONDS = 5.0
"""How long a request to the registry is repeated. Then the round reports it, and the next asks again."""


log = logging.getLogger("backup")


class BackupProgram:
    """Runs backup rounds in one thread, and the store's upkeep in another."""

    def __init__(self, settings: BackupProgramSettings) -> None:
        """Does not connect yet."""
        access = settings.access
        self._settings = settings
        self._clock_origin = time.time() - time.monotonic()
        self._store = stores.Store.open(stores.Location(**settings.store))
        self._folder = None if self._store.location.is_s3 else MountedFolder(self._store.location.to)
        registry = None
        if access.registry:
            registry = RegistryClient(
                access.registry,
                user=access.registry_user,
                login=access.registry_login,
                outage_seconds=_REPEAT_SECONDS,
            )
        self._registry = registry
        cluster = KafkaReader(access.brokers, access.login, call_seconds=brokers.SECONDS)
        self._rounds = Rounds(
            cluster,
            registry,
            self._store,
            every=settings.every,
            keep=settings.keep,
            declared=settings.declared,
            behind=settings.behind,
            history_stores=settings.history,
        )
        self._last_point = None
        if settings.folder:
            self._last_point = LastPointFile(settings.folder, str(self._store.location))
            self._rounds.written_before_start = self._last_point.read()
        self._is_writing = False
        self._verify_due = 0.0
        self.state = BackupState(
            store=str(self._store.location), limit=settings.behind, has_registry=bool(registry)
        )

    def pages(self) -> Pages:
        """Return ``/status``, ``/metrics`` and ``/health``."""
        return status_pages(self.state)

    def run(self, stop: threading.Event) -> None:
        """Back up until ``stop`` is set. A round may be cut off: the next start uses its pieces."""
        log.info("backing up to %s every %g s", self.state.store, self._settings.every)
        for name, work in (("round", self.take_rounds), ("upkeep", partial(_repeat, self.upkeep))):
            threading.Thread(target=work, name=name, daemon=True).start()
        # A signal that another thread receives is handled only when this one wakes up.
        until(stop.is_set, pause=0.2)

    def take_rounds(self) -> None:
        """Wait for the registry, then take rounds forever. A first round without schemas would be a fault."""
        until(self._registry_has_started, seconds=REGISTRY_SECONDS)
        while True:
            seconds = self.round()
            # Applications may get a new password at once, so its copy does not wait for the next round.
            until(
                lambda: self._secrets() != self._rounds.secrets,
                seconds=seconds,
                pause=min(1, max(seconds, 0)),
            )

    def _secrets(self) -> Any:
        """Return what the last update has written for the points; None if it has written nothing."""
        if file := self._settings.secrets_file:
            with suppress(OSError, ValueError):  # Docker is writing it
                return json.loads(file.read_bytes())
        return None

    def _registry_has_started(self) -> bool:
        try:
            if self._registry:
                self._registry.subjects()
        except MessagingError as error:
            return not isinstance(error, UnreachableError)
        return True

    def round(self) -> float:
        """Take a round. Return the seconds until the next one."""
        state = self.state
        began = time.monotonic()
        self._rounds.secrets = self._secrets()
        moved = self._folder.problems() if self._folder else []
        try:
            outcome = self._rounds.take(state.damage)
        except Exception as error:  # noqa: BLE001 - the next round may succeed, and the status must say why not
            self._is_writing = False
            losses = _reported(self._rounds.losses, state.losses)
            state.point = self._rounds.newest
            state.losses = losses
            state.problems = _reported([*moved, _sentence(error)], state.problems)
            return min(self._settings.every, RETRY_SECONDS)
        finally:
            self._note_retirement()
        if self._last_point:
            self._last_point.write(Stamp.of(outcome.point))
        state.seconds = time.monotonic() - began
        state.records += outcome.records
        state.bytes += outcome.bytes
        if not self._is_writing:
            log.info("wrote restore point %s to %s", outcome.point.number, state.store)
        problems = _reported([*moved, *outcome.problems], state.problems)
        state.point = outcome.point
        state.problems = problems
        state.losses = _reported(self._rounds.losses, state.losses)
        self._is_writing = True
        return self._settings.every - state.seconds

    def _note_retirement(self) -> None:
        retired = str(self._rounds.retired or "")
        if retired and retired != self.state.retired:
            log.error("this site is retired: %s. See %s", retired, OLD_SITE_RUNBOOK)
        self.state.retired = retired

    def upkeep(self) -> float:
        """Expire old points, join small pieces and verify the store. Return the seconds to wait."""
        problems = []
        for step in (self._verify, self._expire, self._join):
            # Nothing is deleted from another platform's store. A full one is freed although rounds fail.
            until(lambda: self._rounds.is_ours and (self._is_writing or self.state.problems), pause=0.2)
            try:
                step()
            except Exception as error:  # noqa: BLE001 - as for a round
                problems.append(_sentence(error))
        self.state.upkeep_problems = _reported(problems, self.state.upkeep_problems)
        seconds = min(UPKEEP_SECONDS, self._settings.keep / 4)
        return min(seconds, 6 * RETRY_SECONDS) if problems else seconds

    def _verify(self) -> None:
        if self.state.damage or time.monotonic() >= self._verify_due:
            self._note_damage(stores.verify(self._store, known=self.state.damage or ()).damage)
            self._verify_due = time.monotonic() + VERIFY_SECONDS

    def _expire(self) -> None:
        # A clock that has jumped ahead since the start would expire restore points early.
        now = min(time.time(), self._clock_origin + time.monotonic())
        stores.expire(self._store, self._settings.keep, int(now * 1000))

    def _join(self) -> None:
        if self._is_writing:
            stores.join(self._store, lambda fault: self._note_damage([*(self.state.damage or ()), fault]))

    def _note_damage(self, damage: Iterable[stores.Damage]) -> None:
        self.state.damage = _reported([*dict.fromkeys(damage)], self.state.damage or [])


def _sentence(error: Exception) -> str:
    if isinstance(error, MessagingError):
        return str(error)
    log.error("unexpected failure", exc_info=error)
    return f"unexpected {type(error).__name__}: the log of the backup's container has the details"


def _reported[Problem: (str, stores.Damage)](problems: list[Problem], known: list[Problem]) -> list[Problem]:
    """Log the problems that are new, and return all."""
    for problem in problems:
        if problem not in known:
            log.error("%s", problem)
    return problems


def _repeat(step: Callable[[], float]) -> None:
    while True:
        time.sleep(max(0.0, step()))


def create(file: SettingsFile) -> BackupProgram:
    """Return the service for a settings file."""
    quotas.log.setLevel(logging.WARNING)  # it would say in each round that a cluster hides its quotas
    protocol.import_library()
    return BackupProgram(backup_settings.of_file(file))
