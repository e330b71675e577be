"""The connection to a Docker engine, made when it is first used, and messages for Docker's errors."""

from __future__ import annotations

import threading
from abc import abstractmethod
from contextlib import contextmanager, nullcontext
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar

from host import context
from host.errors import HostError
from plugins.provider.resource import ProviderError, Resource

if TYPE_CHECKING:
    from collections.abc import Iterator
    from contextlib import AbstractContextManager

    from docker import APIClient

    from plugins.provider.resource import Call
    from plugins.provider.values import Values

# Time limit of a response; stopping a container adds its grace period.
_ANSWER_SECONDS = 120
# The API of Docker 23.0. Older engines can deadlock when several containers leave a network at the
# same time.
_LEAVES_TOGETHER = "1.42"
_REMOVAL_SECONDS = 30


class Refused(ProviderError):
    """Docker refused the request."""


class Missing(Refused):
    """The object does not exist."""


class InTheWay(Refused):
    """Another object is in the way: a name is taken, a resource in use, or a removal in progress."""


class Connection:
    """One Docker engine.

    A preview needs no more of it than the answer to a ping. The client library takes longer to import than
    everything else here, so it is loaded when it connects.
    """

    def __init__(self) -> None:
        self.config: Values = {}
        self._departure = threading.Lock()

    @cached_property
    def api(self) -> APIClient:
        """The engine's API, to be used within `saying`. If the engine is silent, the next use tries again."""
        return context.connect(self.config.get("host", ""), seconds=_ANSWER_SECONDS)

    def leaving(self) -> AbstractContextManager[object]:
        """Held while a container stops and is removed; old engines need one removal after another."""
        from docker.utils import version_lt

        return self._departure if version_lt(self.api.api_version, _LEAVES_TOGETHER) else nullcontext()

    def inspect(self, kind: str, name: str) -> dict[str, Any] | None:
        """Docker's description of a ``container``, ``network``, ``volume`` or ``image``; None without one."""
        try:
            with self.saying(f"cannot look at {kind} {name}"):
                details: dict[str, Any] = getattr(self.api, f"inspect_{kind}")(name)
        except Missing:
            return None
        return details

    @contextmanager
    def saying(self, problem: str) -> Iterator[None]:
        """Turns Docker's errors into messages that begin with the failed action."""
        from docker.errors import APIError, DockerException
        from requests import RequestException

        from messaging.text import root_cause

        try:
            yield
        except HostError as error:
            raise ProviderError(f"{problem}: {error}") from None
        except APIError as error:
            kind = {404: Missing, 409: InTheWay}.get(error.status_code or 0, Refused)
            raise kind(f"{problem}: {str(error.explanation or error).strip()}") from None
        except (DockerException, RequestException) as error:
            place = context.address(self.config.get("host", ""))
            raise ProviderError(
                f"{problem}: no Docker engine answers at {place} ({root_cause(error)}): start it, or set "
                "DOCKER_HOST"
            ) from None


class DockerResource(Resource[Connection]):
    """Common parts of containers, networks and volumes."""

    kind: ClassVar[str]
    """Docker's name for the kind."""

    @abstractmethod
    def describe(self, details: dict[str, Any], known: Values) -> Values:
        """Its outputs: Docker's description, completed from the inputs or the last outputs."""

    def read(self, identifier: str, known: Values) -> Values | None:
        """Reads it from Docker."""
        details = self.system.inspect(self.kind, identifier)
        return self.describe(details, known) if details else None

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Removes it, after the containers that use it are gone."""
        name = outputs.get("name", identifier)

        def removed() -> bool:
            try:
                with self.system.saying(f"cannot remove {self.kind} {name}"):
                    getattr(self.system.api, f"remove_{self.kind}")(identifier)
            except Missing:
                return True
            except Refused as error:
                # Docker uses one of two codes for a network with connected containers.
                if not isinstance(error, InTheWay) and "endpoints" not in str(error):
                    raise
                return False
            return True

        call.wait_for(
            removed,
            f"{self.kind} {name} is still used: see `docker ps --all --filter {self.kind}={identifier}`",
            seconds=_REMOVAL_SECONDS,
            every=0.5,
        )
