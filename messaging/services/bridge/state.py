"""Saves the bridge's filters, routes and losses across restarts, because the broker cannot report them."""

import json
import logging
import os
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from messaging.streams import mqtt_losses
from messaging.streams.devices.route import Route

_FILE = "state.json"
log = logging.getLogger("bridge")


class StateFile:
    """One small file. A failed write sets `problem`. One thread changes it; any thread may read it."""

    def __init__(self, folder: Path | None, routes: Sequence[Route], unsaved: Sequence[Route] = ()) -> None:
        """Without a folder, it remembers only while it runs.

        `unsaved` has the changed routes of a predecessor that wrote no file. They count at the first start.
        """
        self._file = folder / _FILE if folder else None
        self._routes = routes
        self._was_unreadable = False
        self.problem = ""
        self.filters: list[str] = []
        """The filters that the MQTT session may have. Empty before the first connection."""
        self.earlier_routes: list[Route] = []
        """Routes for messages that were queued under earlier patterns of current streams, newest first."""
        self.losses: dict[str, dict[str, Any]] = {}
        """The last loss of each cause: when it was noticed (`at`)."""
        self.has_marks = False
        """Whether the session at the stack's broker has got the marks of `session_marks`."""
        try:
            if self._file and self._file.exists():
                self._read(json.loads(self._file.read_bytes()))
            else:
                self.filters = [route.pattern.filter for route in unsaved]
                self._add_earlier_routes(unsaved)
        except (OSError, ValueError, KeyError, TypeError) as error:
            log.warning("cannot read %s, so earlier patterns and losses are unknown: %r", self._file, error)
            self._was_unreadable = True

    @property
    def expects_session(self) -> bool:
        """Whether a bridge has connected before. A file that cannot be read shows that, too."""
        return bool(self.filters) or self._was_unreadable

    def set_filters(self, filters: list[str]) -> None:
        """Saves the session's filters, with the current routes."""
        self.filters = filters
        self._save()

    def forget_earlier_routes(self) -> None:
        """Ends the routing by earlier patterns."""
        self.earlier_routes = []
        self._save()

    def note_marks(self) -> None:
        """Saves that the session has its marks."""
        if not self.has_marks:
            self.has_marks = True
            self._save()

    def add_lost_session(self) -> None:
        """Saves that messages may be lost with the session, and that its marks are gone."""
        log.warning("messages of devices may be lost: %s", mqtt_losses.CAUSES[mqtt_losses.SESSION_LOST])
        self.losses = self.losses | {mqtt_losses.SESSION_LOST: {"at": round(time.time() * 1000)}}
        self.has_marks = False
        self._save()

    def _read(self, saved: dict[str, Any]) -> None:
        self.filters = list(saved["filters"])
        self.losses = dict(saved["losses"])
        self.has_marks = bool(saved.get("hasMarks"))
        self._add_earlier_routes(map(Route.of_plain, saved["routes"]))

    def _add_earlier_routes(self, routes: Iterable[Route]) -> None:
        by_stream = {route.stream: route for route in self._routes}
        for route in routes:
            current = by_stream.get(route.stream)
            if current and current.pattern.filter != route.pattern.filter:
                self.earlier_routes.append(
                    replace(
                        route, queue=current.queue, limit=current.limit, has_key_schema=current.has_key_schema
                    )
                )

    def _save(self) -> None:
        if not self._file:
            return
        routes = [route.to_plain() for route in (*self._routes, *self.earlier_routes)]
        saved = {"filters": self.filters, "routes": routes, "losses": self.losses, "hasMarks": self.has_marks}
        draft = self._file.with_suffix(".new")
        try:
            with draft.open("w") as file:
                json.dump(saved, file)
                file.flush()
                os.fsync(file.fileno())
            draft.replace(self._file)
            self.problem = ""
        except OSError as error:
            self.problem = f"cannot save {self._file}, so a lost session may go unreported: {error.strerror}"
