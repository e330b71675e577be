"""Fetches a stream's schemas in the background, so that a slow registry blocks no other stream."""

import math
import time
from concurrent.futures import Executor, Future
from typing import NamedTuple

from messaging.client.codec import Codec
from messaging.languages.interface import Coder
from messaging.registry.client import RegistryClient, RegistryError
from messaging.registry.versions import VisibleVersions
from messaging.streams.devices.route import Route

_RENEWAL_SECONDS = 60.0
_RETRY_SECONDS = 1.0


class Coders(NamedTuple):
    """The coders of a stream's value and key."""

    of_value: Coder
    of_key: Coder | None
    earlier: tuple[Coder, ...] = ()
    """The earlier versions of the value, the highest first, which devices may still send."""


class StreamSchemas:
    """The schemas of one stream. No method waits."""

    def __init__(self, route: Route, registry: RegistryClient, background: Executor) -> None:
        self._route = route
        self._registry = registry
        self._background = background
        self._coders: Coders | None = None
        self._versions: dict[int, VisibleVersions] = {}
        """The fetched versions, by the id of the newest: a renewal asks only for their list."""
        self._request: Future[Coders] | None = None
        self._asked_at = -math.inf
        self._checked_at = -math.inf
        """The start time of the last completed request."""
        self.problem = ""
        """Why the last request failed."""

    @property
    def are_known(self) -> bool:
        """Whether the schemas are cached."""
        return self._coders is not None

    def newest(self) -> Coders | None:
        """Returns the cached coders, or None without any. Starts a renewal if one is due."""
        if self._request and self._request.done():
            self._take(self._request)
        pause = _RETRY_SECONDS if self.problem else _RENEWAL_SECONDS
        if time.monotonic() - self._asked_at > pause:
            self.renew()
        return self._coders

    def were_checked_after(self, moment: float) -> bool:
        """Whether a request that began after `moment` has ended. Also true while the registry fails."""
        return bool(self.problem) or self._checked_at > moment

    def renew(self) -> None:
        """Asks the registry, unless a request is on its way."""
        if not self._request:
            self._asked_at = time.monotonic()
            self._request = self._background.submit(self._fetch, self._versions)

    def forget(self) -> None:
        """Makes messages wait for a new answer of the registry."""
        self._coders = None
        self._versions = {}
        self._request = None
        self._asked_at = -math.inf

    def _take(self, request: Future[Coders]) -> None:
        self._request = None
        self._checked_at = self._asked_at
        if error := request.exception():
            self.problem = str(error) or repr(error)
        else:
            self._coders = request.result()
            self.problem = ""

    def _fetch(self, versions: dict[int, VisibleVersions]) -> Coders:
        codec = Codec(self._registry)
        stream = self._route.stream
        of_value = codec.newest(f"{stream}-value")
        of_key = codec.newest(f"{stream}-key")
        if of_value is None or (of_key is None and self._route.has_key_schema):
            raise RegistryError(f"{stream} has no schema yet")
        if of_value.id not in versions:
            versions.clear()
            versions[of_value.id] = VisibleVersions(self._registry, f"{stream}-value")
        return Coders(of_value, of_key, versions[of_value.id].earlier(of_value))
