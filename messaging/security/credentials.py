"""Logins to Kafka and the Schema Registry, with a certificate or as a user.

The platform's own programs read their certificate from a node's volume: access to the Docker engine already
gives full control of the node. Keys are not written to disk if the system has a file system in memory.
"""

from __future__ import annotations

import os
import ssl
import tempfile
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from queue import Empty, Queue
from threading import Thread
from typing import Any

from messaging.errors import MessagingError
from messaging.security.oauth_logins import Bearer, OAuthAccount
from messaging.security.tls import verify_alike
from messaging.texts.text import read_text

FOLDER = "/etc/kafka/secrets"
"""The folder of a node's secret files; no image uses it for anything else."""
OWN_FILE, OWN_TRUST_FILE = "own.pem", "own-ca.pem"
"""The certificate and the authority that the platform's containers and programs use among each other."""

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
"""The SASL mechanisms that use a password."""

_MEMORY = Path("/dev/shm")  # noqa: S108 - private folders are made there
_SILENT_SECONDS = 2.0
"""A healthy host answers within this time."""
_PEM = ("ssl.ca.pem", "ssl.key.pem", "ssl.certificate.pem")


class NoCredentialsError(MessagingError):
    """The credentials cannot be read; the message says from where."""


@dataclass(frozen=True, kw_only=True, slots=True)
class PasswordAccount:
    """A user with a password; hosted services call them API key and secret."""

    mechanism: str
    """One of :data:`MECHANISMS`."""
    user: str
    password: str = field(repr=False)

    def librdkafka(self) -> dict[str, Any]:
        """For confluent-kafka."""
        return {"sasl.mechanism": self.mechanism, "sasl.username": self.user, "sasl.password": self.password}


@dataclass(frozen=True, kw_only=True, slots=True)
class TokenAccount:
    """A user who logs in with short-lived tokens."""

    user: str
    token: Callable[[], tuple[str, float]] = field(repr=False)
    """Returns a new token and its expiry, in seconds since 1970."""
    mechanism: str = "OAUTHBEARER"

    def librdkafka(self) -> dict[str, Any]:
        """For confluent-kafka."""
        return {"sasl.mechanism": self.mechanism, "oauth_cb": lambda _: self.token()}


Account = PasswordAccount | TokenAccount | OAuthAccount
"""A Kafka user who logs in by SASL."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Credentials:
    """A client's certificate, account and trusted authorities. Certificates are PEM text."""

    trust: str = ""
    """The authorities that sign servers' certificates; empty for those that this system trusts."""
    pair: str = field(default="", repr=False)
    """A key with its certificate; empty without a client certificate."""
    account: Account | None = None
    is_encrypted: bool = True
    trusts_system: bool = False
    """Whether the system's authorities are trusted in addition to ``trust``."""
    bearer: Bearer | None = None
    """For a Schema Registry that asks for a token."""

    @property
    def oauth(self) -> OAuthAccount | None:
        """The account, if it logs in by OAuth."""
        return self.account if isinstance(self.account, OAuthAccount) else None

    def credentials(self) -> Credentials:
        """Return itself, so that it can be used like :class:`Files` and :class:`Login`."""
        return self

    def context(self) -> ssl.SSLContext:
        """Return a TLS context for Python's sockets."""
        context = ssl.create_default_context(cadata=self.trust or None)
        verify_alike(context)
        if self.trust and self.trusts_system:
            context.load_default_certs()
        if self.pair:
            load(context, self.pair)
        return context

    def librdkafka(self) -> dict[str, Any]:
        """For confluent-kafka."""
        key, begin, certificate = self.pair.partition("-----BEGIN CERTIFICATE-----")
        texts = zip(_PEM, (self.trust, key, begin + certificate), strict=True)
        protocol = f"{'SASL_' if self.account else ''}{'SSL' if self.is_encrypted else 'PLAINTEXT'}"
        return {
            "security.protocol": protocol,
            **{name: text for name, text in texts if text},
            **(self.account.librdkafka() if self.account else {}),
        }

    def settings(self) -> dict[str, Any]:
        """Like :meth:`librdkafka`, with OAuth settings instead of a callback, for files and our clients."""
        settings = self.librdkafka()
        if self.oauth:
            del settings["oauth_cb"]
            settings |= self.oauth.settings()
        return settings


@dataclass(frozen=True, kw_only=True, slots=True)
class Files:
    """An application's credentials, as paths of files."""

    trust: str
    certificate: str = ""
    key: str = ""
    trusts_system: bool = False
    """As in :class:`Credentials`."""

    def credentials(self) -> Credentials:
        """Read the files; raise a NoCredentialsError if one cannot be read."""
        try:
            trust, *pair = (
                read_text(Path(name)) if name else "" for name in (self.trust, self.key, self.certificate)
            )
        except (OSError, ValueError) as error:
            raise NoCredentialsError(f"a file with a certificate cannot be read: {error}") from None
        return Credentials(trust=trust, pair="".join(pair), trusts_system=self.trusts_system)


@dataclass(frozen=True, slots=True)
class Login:
    """Where to find a node's credentials when they are needed.

    With several hosts, both fields have one entry for each host, separated by commas.
    """

    docker_host: str
    """The Docker engine's address; empty for what the environment says."""
    container: str

    @staticmethod
    def of(props: Mapping[str, Any] | None) -> Login | None:
        """Return the login in a resource's properties; None if there is none."""
        return Login(props["dockerHost"], props["container"]) if props else None

    @property
    def inputs(self) -> dict[str, str]:
        """The login as a resource's input."""
        return {"dockerHost": self.docker_host, "container": self.container}

    def credentials(self) -> Credentials:
        """Read the credentials from the node, once; raise a NoCredentialsError if that fails."""
        return _of_node(self)

    def context(self) -> ssl.SSLContext:
        """Return a TLS context for Python's sockets."""
        return self.credentials().context()


def of_registry(props: Mapping[str, Any]) -> Credentials | Login | None:
    """Return the credentials for the registry in a resource's properties; None if it needs none."""
    if trust := props.get("registryTrust"):
        return Credentials(trust=trust, trusts_system=True)
    return Login.of(props.get("registryLogin"))


def load(context: ssl.SSLContext, pair: str) -> None:
    """Load a key and its certificate through a temporary file, in memory if possible."""
    with tempfile.TemporaryDirectory(dir=_MEMORY if os.access(_MEMORY, os.W_OK) else None) as folder:
        file = Path(folder) / "pem"
        file.write_text(pair, encoding="ascii")
        context.load_cert_chain(file)


_readings: dict[Login, Future[Credentials]] = {}


def _of_node(login: Login) -> Credentials:
    """Read once for all threads, and again only after a failure.

    Docker locks the container for each copy. On a busy host, a queue of copies holds up all requests
    about that container, and its health check.
    """
    mine: Future[Credentials] = Future()
    reading = _readings.setdefault(login, mine)
    if reading is mine:
        try:
            mine.set_result(_of_any_host(login))
        except BaseException as error:
            del _readings[login]
            mine.set_exception(error)
            raise
    return reading.result()


def _of_any_host(login: Login) -> Credentials:
    engines = login.docker_host.split(",")
    containers = login.container.split(",")
    nodes = [Login(engine, container) for engine, container in zip(engines, containers, strict=True)]
    return _read(nodes[0]) if len(nodes) == 1 else _first_to_answer(nodes)


def _read(login: Login) -> Credentials:
    # Imported here: the client package and the console's image do not have this module.
    from messaging.docker.docker_engine import DockerEngineError, connected
    from messaging.docker.files import read_file

    try:
        with connected(login.docker_host) as client:
            pair, trust = (
                read_file(client, login.container, f"{FOLDER}/{name}") for name in (OWN_FILE, OWN_TRUST_FILE)
            )
    except DockerEngineError as error:
        raise NoCredentialsError(f"no certificate to log in with from {login.container}: {error}") from None
    return Credentials(trust=trust, pair=pair)


def _first_to_answer(nodes: Sequence[Login]) -> Credentials:
    """Ask the first host, and the next one too after a short silence: a lost host costs a long timeout."""
    answers: Queue[Credentials | Exception] = Queue()

    def ask(node: Login) -> None:
        try:
            answers.put(_read(node))
        except Exception as error:  # noqa: BLE001 - the caller raises it
            answers.put(error)

    untried = list(nodes)
    errors = list[Exception]()
    while len(errors) < len(nodes):
        if untried:
            # A daemon: unlike with a thread pool, the process ends without waiting for a lost host.
            Thread(target=ask, args=[untried.pop(0)], daemon=True).start()
        with suppress(Empty):
            answer = answers.get(timeout=_SILENT_SECONDS if untried else None)
            if isinstance(answer, Credentials):
                return answer
            errors.append(answer)
    raise errors[0]
