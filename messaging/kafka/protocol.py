"""Sends single requests to one Kafka node.

confluent-kafka chooses a broker by itself, and has no API for quorums, reassignments, log sizes and features;
a rolling restart must ask a certain node. The requests are made of kafka-python's message classes.
Each connection asks the node which versions it offers, and keeps to them.
"""

import importlib
import socket
import ssl
import struct
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import Any

from messaging.errors import MessagingError
from messaging.kafka import versions
from messaging.security.credentials import Account, Credentials, Login, NoCredentialsError, PasswordAccount
from messaging.security.oauth import TokenError, TokenRefusedError, tokens_of
from messaging.security.oauth_logins import OAuthAccount
from messaging.security.tls import distrust

CLIENT_ID = "messaging"
ANSWER_SECONDS = 3.0
_LARGEST_ANSWER = 1 << 26
_TLS_ALERT = b"\x15\x03"
"""The first bytes of a TLS listener's answer to a client without encryption."""


class NodeError(MessagingError):
    """A node did not answer a request; the message names the node and the reason."""


class NotListeningError(NodeError):
    """Nothing listens at a node's address, as while the node starts."""


class ClosedError(NotListeningError):
    """A node closed the connection instead of answering."""


class SlowError(NodeError):
    """A node accepted the connection and did not answer in time, as under load."""


class AccessError(NodeError):
    """The node rejects the client's login or certificate, or the client rejects the node's certificate."""


class NoTokenError(NodeError):
    """The identity provider is unavailable, so no node can be asked."""


class UnknownRequestError(NodeError):
    """The node does not offer this request, or in no version that can be used."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Address:
    """Where a node listens for clients."""

    host: str
    port: int
    login: Credentials | Login | None = field(default=None, compare=False)
    """For a listener with TLS or a login; None for a plain one."""
    patience: float = field(default=0, compare=False, repr=False)
    """The least seconds to wait for each answer from there."""

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


@dataclass(frozen=True, slots=True)
class Node:
    """A node, and the way on which requests reach it."""

    address: Address
    ask: Callable[[Any, Any], Any]
    """Takes a request of kafka-python's and the class of its response; raises a :class:`NodeError`."""

    @staticmethod
    def at(address: Address, timeout: float = ANSWER_SECONDS) -> "Node":
        """Return a node that gets a new connection for each request."""
        return Node(address, partial(ask, address, timeout=timeout))


@dataclass(frozen=True, slots=True)
class Reply[Value]:
    """A node's answer about one thing. The `value` may be incomplete after an error."""

    value: Value
    code: int = 0
    """Kafka's error code; 0 without an error."""
    message: str | None = None

    @property
    def reason(self) -> str:
        """The node's words for the error, or else its name."""
        return self.message or error_name(self.code)

    def checked(self, address: Address, problem: str) -> Value:
        """Return the value; after an error, raise a :class:`NodeError` that says "address problem"."""
        if self.code:
            raise NodeError(f"{address} {problem}: {self.reason}")
        return self.value


def import_library() -> None:
    """Import kafka-python, all at once: threads that each import a part of it can deadlock."""
    importlib.import_module("kafka")


def ask(address: Address, request: Any, response: Any, *, timeout: float = ANSWER_SECONDS) -> Any:
    """The response to a request of kafka-python's; ``response`` is the response's class.

    The request's ``version`` is the newest that may be sent. The timeout applies to connecting, and again to
    each part of the answer.
    """
    with closing(NodeConnection(address, timeout)) as connection:
        return connection.ask(request, response)


def check_access(address: Address, *, timeout: float = ANSWER_SECONDS) -> None:
    """Raise a :class:`NodeError` that says what to change, unless the node accepts this client."""
    import_library()
    from kafka.protocol.metadata import MetadataRequest, MetadataResponse

    login = address.login.credentials() if address.login else None
    try:
        with closing(NodeConnection(address, timeout)) as connection:
            _ = connection.offered  # ApiVersions needs no login
            try:
                connection.ask(MetadataRequest(topics=[], version=4), MetadataResponse)
            except ClosedError:
                if login and login.account:
                    raise
                settings = "security.protocol, sasl.mechanism, sasl.username and sasl.password"
                raise AccessError(f"{address} requires a login: set {settings}") from None
    except ClosedError as error:
        if login and login.is_encrypted:
            protocol = "SASL_PLAINTEXT" if login.account else "PLAINTEXT"
            raise NodeError(
                f"{error}. If it is not encrypted there, set security.protocol={protocol}"
            ) from None
        raise


def first_accessible(addresses: Iterable[Address], *, timeout: float = ANSWER_SECONDS) -> Address:
    """The first node that accepts this client; otherwise a :class:`NodeError` with all reasons.

    It stops at a node that rejects the login: the others would, too, and some servers lock a user after a few
    attempts.
    """
    reasons = []
    for address in addresses:
        try:
            check_access(address, timeout=timeout)
        except (AccessError, NoTokenError):
            raise
        except NodeError as error:
            reasons.append(str(error))
        else:
            return address
    raise NodeError("; ".join(reasons))


class NodeConnection:
    """A connection for several requests, one after another."""

    def __init__(self, address: Address, timeout: float = ANSWER_SECONDS) -> None:
        """Connects, or raises a :class:`NodeError`."""
        self._address = address
        timeout = max(timeout, address.patience)
        self._throttled_until = 0.0
        self._is_connected = False
        with ExitStack() as opened:
            with self._errors_explained():
                login = address.login.credentials() if address.login else None
                connection = socket.create_connection((address.host, address.port), timeout=timeout)
                self._socket = opened.enter_context(connection)
                self._is_connected = True
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if login and login.is_encrypted:
                    encrypted = login.context().wrap_socket(self._socket, server_hostname=address.host)
                    self._socket = opened.enter_context(encrypted)
                self._stream = opened.enter_context(self._socket.makefile("rb"))
            if login and login.account:
                self._log_in(login.account)
            self._opened = opened.pop_all()

    @property
    def node(self) -> Node:
        """The node, for requests on this connection."""
        return Node(self._address, self.ask)

    def close(self) -> None:
        """Close the connection."""
        self._opened.close()

    def ask(self, request: Any, response: Any) -> Any:
        """Send a request in the newest usable version, and return the response."""
        version = versions.choose(request, self.offered)
        if version is None:  # the node would close the connection
            offered = self.offered.get(request.API_KEY)
            usable = versions.usable(request)
            detail = (
                f" in versions {usable[0]} to {usable[-1]}, only in {offered[0]} to {offered[-1]}"
                if offered
                else ""
            )
            raise UnknownRequestError(f"{self._address} does not offer {request.name}{detail}")
        return versions.exchange(request, response, version, partial(self._send, response=response))

    def _send(self, request: Any, response: Any) -> Any:
        # A node does not read from a connection that it has throttled.
        time.sleep(max(0.0, self._throttled_until - time.monotonic()))
        request.with_header(correlation_id=1, client_id=CLIENT_ID)
        with self._errors_explained():
            self._socket.sendall(request.encode(header=True, framed=True))
            head = self._receive(4)
            if head.startswith(_TLS_ALERT):
                advice = "set security.protocol to SSL or SASL_SSL"
                raise AccessError(f"{self._address} accepts only encrypted connections: {advice}")
            (length,) = struct.unpack(">i", head)
            content = self._receive(length) if 0 < length <= _LARGEST_ANSWER else b""
            answer = response.decode(content, version=request.version, header=True)
        self._throttled_until = time.monotonic() + getattr(answer, "throttle_time_ms", 0) / 1000
        return answer

    @cached_property
    def offered(self) -> versions.Offered:
        """The versions of each request that the node supports, by API key."""
        from kafka.protocol.metadata import ApiVersionsRequest, ApiVersionsResponse

        keys = self._send(ApiVersionsRequest(version=0), ApiVersionsResponse).api_keys
        return {key.api_key: range(key.min_version, key.max_version + 1) for key in keys}

    def _log_in(self, account: Account) -> None:
        from kafka.net.sasl import get_sasl_mechanism
        from kafka.protocol import sasl

        mechanism = account.mechanism
        handshake = sasl.SaslHandshakeRequest(mechanism=mechanism, version=1)
        answer = self.ask(handshake, sasl.SaslHandshakeResponse)
        if answer.error_code:
            offered = " or ".join(answer.mechanisms)
            advice = f"set sasl.mechanism to {offered}" if offered else "leave out the settings of sasl"
            raise AccessError(f"{self._address} does not support the mechanism {mechanism}: {advice}")
        try:
            exchange = get_sasl_mechanism(mechanism)(sasl_mechanism=mechanism, **_sasl_settings(account))
        except TokenRefusedError as error:
            raise AccessError(str(error)) from None
        except TokenError as error:
            raise NoTokenError(f"{error}. Check the token URL, or try again later") from None
        while not exchange.is_done():
            request = sasl.SaslAuthenticateRequest(auth_bytes=exchange.auth_bytes(), version=1)
            answer = self.ask(request, sasl.SaslAuthenticateResponse)
            if answer.error_code:
                reason = answer.error_message or error_name(answer.error_code)
                if isinstance(account, OAuthAccount):
                    tokens_of(account.grant).renew_early()
                    raise AccessError(f"{account.refusal(str(self._address))} ({reason})")
                raise AccessError(
                    f"{self._address} refuses the login of {account.user}: correct its name or its secret "
                    f"({reason})"
                )
            with self._errors_explained():
                exchange.receive(answer.auth_bytes)

    def _receive(self, count: int) -> bytes:
        content = self._stream.read(count)
        if len(content) < count:
            raise ConnectionResetError
        return content

    @contextmanager
    def _errors_explained(self) -> Iterator[None]:
        """Turns exceptions into errors that name the node and the reason."""
        try:
            yield
        except ssl.SSLCertVerificationError as error:  # a ValueError, too
            raise AccessError(f"{self._address} {distrust(error, 'ssl.ca.location')}") from None
        except (ValueError, IndexError, struct.error):
            raise NodeError(f"{self._address} does not answer in Kafka's protocol") from None
        except (ConnectionResetError, ssl.SSLEOFError):
            # Docker accepts connections to a published port before Kafka listens.
            raise ClosedError(f"{self._address} does not answer yet: it closed the connection") from None
        except NoCredentialsError as error:
            raise NodeError(str(error)) from None
        except ssl.SSLError as error:
            raise _refused_handshake(self._address, error) from None
        except OSError as error:
            kind = NotListeningError if isinstance(error, ConnectionRefusedError) else NodeError
            kind = SlowError if self._is_connected and isinstance(error, TimeoutError) else kind
            raise kind(f"{self._address} does not answer: {error.strerror or error}") from None


def _sasl_settings(account: Account) -> dict[str, Any]:
    """Return an account for kafka-python's classes of SASL; raises a TokenError."""
    from kafka.net.sasl.oauth import AbstractTokenProvider

    if isinstance(account, PasswordAccount):
        return {"sasl_plain_username": account.user, "sasl_plain_password": account.password}
    if isinstance(account, OAuthAccount):
        token = tokens_of(account.grant).get()
        methods = {"token": lambda _: token.text, "extensions": lambda _: account.extensions}
    else:
        methods = {"token": lambda _: account.token()[0]}
    return {"sasl_oauth_token_provider": type("Provider", (AbstractTokenProvider,), methods)()}


def _refused_handshake(address: Address, error: ssl.SSLError) -> NodeError:
    """Why the TLS handshake failed, from the alert that the node sent."""
    reason = str(error.reason or error)
    if "ALERT" not in reason:
        return NodeError(f"{address} does not accept encrypted connections: set security.protocol ({reason})")
    advice = "set one that it trusts, in ssl.certificate.location and ssl.key.location"
    words = reason.lower().replace("_", " ")
    return AccessError(f"{address} rejects this client's certificate: {advice} ({words})")


def first_answer[Answer](addresses: Iterable[Address], ask: Callable[[Address], Answer]) -> Answer:
    """Return the first node's successful answer; otherwise raise a :class:`NodeError` with all reasons."""
    errors = []
    for address in addresses:
        try:
            return ask(address)
        except NodeError as error:
            errors.append(error)
    is_unknown = {type(error) for error in errors} == {UnknownRequestError}
    raise (UnknownRequestError if is_unknown else NodeError)("; ".join(map(str, errors)))


def error_name(code: int) -> str:
    """Kafka's name of an error code, such as ``InvalidReplicaAssignment``."""
    from kafka.errors import for_code

    return str(for_code(code).__name__).removesuffix("Error")
