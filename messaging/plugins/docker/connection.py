"""The connection to a Docker engine, made when it is first used; Docker's errors and labels."""

import threading
from abc import abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar

from messaging.docker import context
from messaging.docker.errors import HostError
from messaging.plugins.provider.resource import Call, ProviderError, Resource, imitates_official
from messaging.plugins.provider.values import Values
from messaging.texts.text import root_cause

if TYPE_CHECKING:
    from docker import APIClient

# Time limit of a response; stopping a container adds its grace period.
_RESPONSE_SECONDS = 120
# The API of Docker 23.0. Older engines can deadlock when several containers leave a network at the
# same time.
_PARALLEL_REMOVAL_API = "1.42"
_REMOVAL_SECONDS = 30


class Refused(ProviderError):
    """Docker refused the request."""


class Missing(Refused):
    """The object does not exist."""


class Conflict(Refused):
    """A name is taken, a resource is in use, or a removal is in progress."""


class DockerConnection:
    """One Docker engine.

    A preview only pings it. The client library is slow to import, so it is loaded on first use.
    """

    def __init__(self) -> None:
        self.config: Values = {}
        self._removal_lock = threading.Lock()

    @cached_property
    def api(self) -> APIClient:
        """The engine's API, for use within `translate_errors`. After a failure, the next use reconnects."""
        return context.connect(self.config.get("host", ""), seconds=_RESPONSE_SECONDS)

    def removal_lock(self) -> AbstractContextManager[object]:
        """Held while a container stops and is removed; old engines need one removal after another."""
        from docker.utils import version_lt

        return (
            self._removal_lock if version_lt(self.api.api_version, _PARALLEL_REMOVAL_API) else nullcontext()
        )

    def inspect(self, kind: str, name: str) -> dict[str, Any] | None:
        """Docker's description of a ``container``, ``network``, ``volume`` or ``image``; None without one."""
        try:
            with self.translate_errors(f"cannot inspect {kind} {name}"):
                details: dict[str, Any] = getattr(self.api, f"inspect_{kind}")(name)
        except Missing:
            return None
        return details

    @contextmanager
    def translate_errors(self, problem: str) -> Iterator[None]:
        """Turns Docker's errors into messages that begin with the failed action."""
        from docker.errors import APIError, DockerException
        from requests import RequestException

        try:
            yield
        except HostError as error:
            raise ProviderError(f"{problem}: {error}") from None
        except APIError as error:
            kind = {404: Missing, 409: Conflict}.get(error.status_code or 0, Refused)
            raise kind(f"{problem}: {str(error.explanation or error).strip()}") from None
        except (DockerException, RequestException) as error:
            if fault := context.login_fault(error):
                raise ProviderError(f"{problem}: {fault}") from None
            address = context.address(self.config.get("host", ""))
            raise ProviderError(
                f"{problem}: no Docker engine answers at {address} ({root_cause(error)}): start it, or set "
                "DOCKER_HOST"
            ) from None


class DockerResource(Resource[DockerConnection]):
    """Common parts of containers, networks and volumes."""

    kind: ClassVar[str]
    """Docker's name for the kind."""

    @abstractmethod
    def describe(self, details: dict[str, Any], known: Values) -> Values:
        """The resource's outputs: Docker's description, completed from the inputs or the last outputs."""

    def read(self, identifier: str, known: Values) -> Values | None:
        """Reads the resource from Docker; None if it does not exist."""
        details = self.system.inspect(self.kind, identifier)
        return self.describe(details, known) if details else None

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Removes the resource, once the containers that use it are gone."""
        name = outputs.get("name", identifier)

        def removed() -> bool:
            try:
                with self.system.translate_errors(f"cannot remove {self.kind} {name}"):
                    getattr(self.system.api, f"remove_{self.kind}")(identifier)
            except Missing:
                return True
            except Refused as error:
                # Docker uses one of two codes for a network with connected containers.
                if not isinstance(error, Conflict) and "endpoints" not in str(error):
                    raise
                return False
            return True

        call.wait_for(
            removed,
            f"{self.kind} {name} is still used: see `docker ps --all --filter {self.kind}={identifier}`",
            seconds=_REMOVAL_SECONDS,
            every=0.5,
        )


def to_docker(inputs: Values) -> dict[str, str]:
    """A resource's labels for Docker."""
    return {label["label"]: label["value"] for label in inputs.get("labels", ())}


def from_docker(details: dict[str, Any], known: Values) -> Values:
    """Docker's labels for Pulumi, sorted by name; left out if there are none and none were declared."""
    labels = details["Labels"] or {}
    kept = [{"label": name, "value": value} for name, value in sorted(labels.items())]
    return {"labels": kept} if kept or "labels" in known else {}


def find_leftover(system: DockerConnection, kind: str, inputs: Values) -> dict[str, Any] | None:
    """An object of this stack with the resource's name, which an interrupted run did not record.

    The program labels everything that it creates with its project, its stack, and a hash of its definition.

    Raises:
        ProviderError: The existing object lacks one of the resource's labels, or the resource has none.
    """
    name = inputs["name"]
    wanted = to_docker(inputs)
    details = system.inspect(kind, name)
    if details is None:
        return None
    labels = details.get("Config", details)["Labels"] or {}
    if imitates_official():
        # The official plugin passes on Docker's answer, which is any volume of that name, or else an error.
        if kind == "volume":
            return details
        raise ProviderError(f"cannot create {kind} {name}: the name is already in use")
    if wanted and wanted.items() <= labels.items():
        return details
    remove = "docker rm -f" if kind == "container" else f"docker {kind} rm"
    shown = ", ".join(f"{label}={labels[label]}" for label in sorted(wanted.keys() & labels.keys()))
    raise ProviderError(
        f"the name {name} is taken by a {kind} (labels: {shown or 'none of this program'}) that this stack "
        f"does not know: choose another name, or if nobody needs it, `{remove} {name}`"
    )
