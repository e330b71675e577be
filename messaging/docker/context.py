"""Finds the Docker engine that the ``docker`` command uses, so that everything here uses the same one.

Docker's libraries and Pulumi's provider only know environment variables. ``docker context`` creates and
selects contexts; :mod:`messaging.docker.tunnel` connects to other machines.
"""

import hashlib
import json
import os
from collections.abc import Iterator, Mapping, MutableMapping
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from messaging.docker.daemon import Daemon
from messaging.docker.tunnel import Tunnel

if TYPE_CHECKING:
    from io import BufferedReader

    from docker import APIClient

SOCKET = "unix:///var/run/docker.sock"
SSH = "ssh://"
GONE = "context-not-found://"
"""Precedes the name of a missing context: an invalid address, so that no other engine is used instead."""
NEWEST_API = "1.51"
"""The newest version of Docker's API to ask for: later ones drop fields that the platform reads."""
_DEFAULT = "default"
_USER_SOCKETS = (
    ("XDG_RUNTIME_DIR", "docker.sock"),  # rootless Docker
    ("HOME", ".docker/run/docker.sock"),  # Docker Desktop on macOS
    ("HOME", ".docker/desktop/docker.sock"),  # Docker Desktop on Linux
    ("HOME", ".colima/default/docker.sock"),
    ("XDG_RUNTIME_DIR", "podman/podman.sock"),
    ("TMPDIR", "podman/podman-machine-default-api.sock"),
)
"""Where a user's own engines listen: a variable that names a folder, and the path below it."""


def follow(environment: MutableMapping[str, str]) -> None:
    """Sets ``DOCKER_HOST`` and the variables for certificates from the selected context.

    As with the ``docker`` command, ``DOCKER_HOST`` has priority over contexts. With neither, and without
    access to the system's socket, an engine of the user's own is used if one answers.
    """
    client = folder(environment)
    if environment.get("DOCKER_TLS_VERIFY"):
        environment.setdefault("DOCKER_CERT_PATH", str(client))  # Pulumi's own provider lacks this default
    if environment.get("DOCKER_HOST"):
        return
    name = environment.get("DOCKER_CONTEXT") or _read(client / "config.json").get("currentContext")
    if name == _DEFAULT:
        return
    if not isinstance(name, str) or not name:
        if own := _user_engine(environment):
            environment["DOCKER_HOST"] = f"unix://{own}"
        return
    key = hashlib.sha256(name.encode()).hexdigest()
    endpoints = _read(client / "contexts" / "meta" / key / "meta.json").get("Endpoints")
    engine = endpoints.get("docker") if isinstance(endpoints, dict) else None
    if not isinstance(engine, dict) or not engine.get("Host"):
        environment["DOCKER_HOST"] = f"{GONE}{name}"
        return
    environment["DOCKER_HOST"] = str(engine["Host"])
    certificates = client / "contexts" / "tls" / key / "docker"
    if certificates.is_dir():
        environment["DOCKER_CERT_PATH"] = str(certificates)
        if not engine.get("SkipTLSVerify"):
            environment["DOCKER_TLS_VERIFY"] = "1"


def _user_engine(environment: Mapping[str, str]) -> Path | None:
    """The socket of the user's own engine; None if there is none, or if the system's can be used."""
    if os.access(SOCKET.removeprefix("unix://"), os.W_OK):
        return None
    sockets = (Path(environment[name], path) for name, path in _USER_SOCKETS if environment.get(name))
    return next((socket for socket in sockets if Daemon(socket=socket).answers()), None)


@contextmanager
def shared(environment: MutableMapping[str, str]) -> Iterator[None]:
    """Within this block, the ``docker`` command shares the SSH connection to another machine's engine.

    By itself it would log in for each request, and ask questions at the terminal.
    """
    url = environment.get("DOCKER_HOST", "")
    if not url.startswith(SSH):
        yield
        return
    tunnel = Tunnel.to(url)
    with tunnel.held():
        environment["DOCKER_HOST"] = f"unix://{tunnel.local}"
        yield


def folder(environment: Mapping[str, str]) -> Path:
    """The folder of Docker's client configuration, and by default of its certificates."""
    named = environment.get("DOCKER_CONFIG")
    return Path(named) if named else Path(environment.get("HOME") or "/") / ".docker"


def address(configured: str = "") -> str:
    """An engine's address: the configured one, otherwise the environment's, otherwise the local socket."""
    return configured or os.environ.get("DOCKER_HOST") or SOCKET


class _BufferedSocket:
    """A socket that first returns the bytes which were read together with the response's headers.

    Docker's library reads a command's output from the bare socket. On a busy machine, it loses the beginning.
    """

    def __init__(self, socket: Any, buffer: BufferedReader) -> None:
        self._socket = socket
        self.recv = buffer.read1

    def __getattr__(self, name: str) -> Any:
        return getattr(self._socket, name)


def connect(configured: str = "", *, seconds: int) -> APIClient:
    """A client for an engine that has answered; without an address, for the environment's engine.

    Raises:
        DockerException: the address is invalid, certificates are missing, or the engine does not answer.
        HostError: the SSH connection failed.
    """
    from docker import APIClient  # loaded late: following a context does not need them
    from docker.errors import DockerException
    from docker.utils import kwargs_from_env

    url = address(configured)
    tunnel = None
    if url.startswith(SSH):
        tunnel = Tunnel.to(url)
        tunnel.open()
        url = f"unix://{tunnel.local}"

    class Client(APIClient):
        def send(self, request: Any, **options: Any) -> Any:
            if tunnel:
                tunnel.open()  # it may have ended since the last request
            return super().send(request, **options)

        def merge_environment_settings(
            self, url: Any, proxies: Any, stream: Any, verify: Any, cert: Any
        ) -> Any:
            # REQUESTS_CA_BUNDLE, which is for the web, would have priority over the engine's own CA.
            verify = self.verify if verify is None else verify
            return super().merge_environment_settings(url, proxies, stream, verify, cert)

        def _get_raw_response_socket(self, response: Any) -> Any:
            socket = super()._get_raw_response_socket(response)  # type: ignore[misc]
            return _BufferedSocket(socket, response.raw._fp.fp)  # noqa: SLF001 - as the library finds it

    # Certificates are only for engines on other machines, whatever the environment says.
    known = {} if url.startswith("unix://") else os.environ
    client = Client(version=NEWEST_API, timeout=seconds, **kwargs_from_env({**known, "DOCKER_HOST": url}))
    if client.base_url.startswith("https://") and client.verify:
        _accept_plain_authorities(client)
    try:
        client._version = _api_version(client.version(api_version=False))  # type: ignore[attr-defined]  # noqa: SLF001
    except (OSError, ValueError, KeyError, TypeError) as error:  # the errors of requests are OSErrors
        client.close()
        raise DockerException(f"cannot read the Docker engine's API version: {error}") from error
    return client


def login_fault(error: BaseException) -> str:
    """Says what to do if an error comes from the program that keeps registry logins; otherwise empty."""
    from docker.credentials.errors import StoreError

    if not isinstance(error.__cause__, StoreError):
        return ""
    file = Path(os.environ.get("DOCKER_CONFIG") or "~/.docker", "config.json")
    return (
        f"Docker's logins to registries cannot be read: {error.__cause__}. Install or unlock that program, "
        f"or remove its entry `credsStore` or `credHelpers` from {file}"
    )


def _api_version(engine: Mapping[str, Any]) -> str:
    """The engine's newest API version up to :data:`NEWEST_API`, or its oldest if that is newer."""

    def numbers(version: str) -> list[int]:
        return [int(number) for number in version.split(".")]

    wanted = min(str(engine["ApiVersion"]), NEWEST_API, key=numbers)
    return max(wanted, str(engine.get("MinAPIVersion") or wanted), key=numbers)


def _accept_plain_authorities(client: APIClient) -> None:
    """Verifies the engine's certificate as ``docker`` does.

    Python's default would refuse a CA without a key usage, which Docker's manual creates.
    """
    import ssl

    from requests.adapters import HTTPAdapter

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    adapter = HTTPAdapter()
    adapter.poolmanager.connection_pool_kw["ssl_context"] = tls
    client.mount("https://", adapter)


def _read(path: Path) -> dict[str, Any]:
    """The JSON object in a file; empty if there is none."""
    try:
        content = json.loads(path.read_text())
    except (OSError, ValueError, RecursionError):
        return {}
    return content if isinstance(content, dict) else {}
