"""The connection to a Kafka cluster, made when it is first used, and messages for Kafka's errors."""

import logging
import threading
import time
from abc import abstractmethod
from functools import cached_property
from typing import TYPE_CHECKING, Any

from messaging.kafka.protocol import AccessError, Address, NodeError, NoTokenError, check_access
from messaging.plugins.provider.resource import Call, ProviderError, Resource, Unfinished
from messaging.plugins.provider.values import Values
from messaging.security import aws, oauth_settings
from messaging.security.credentials import Account, Credentials, PasswordAccount

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

CLIENT_ID = "messaging-kafka-plugin"
SECONDS = 120
"""Time limit for a response or a change."""
# The program has waited for the cluster before its first topic; an unavailable cluster should be reported
# soon.
CONNECT_SECONDS = 10
_RETRY_SECONDS = 60
"""How long a cluster that did not answer is not asked again: a refresh reads every topic."""
_POLL_SECONDS = 0.05
_MECHANISMS = {"plain": "PLAIN", "scram-sha256": "SCRAM-SHA-256", "scram-sha512": "SCRAM-SHA-512"}
"""SASL mechanisms by the official provider's names."""
_AWS_IAM = "aws-iam"
_OAUTH = "oauthbearer"
_ELECTING = (
    "FENCED_LEADER_EPOCH",
    "UNKNOWN_LEADER_EPOCH",
    "NOT_LEADER_FOR_PARTITION",
    "LEADER_NOT_AVAILABLE",
)
"""Errors during a leader election."""
_MOVED = "_DESTROY_BROKER"
"""The client closed a request's connection, because it had learned new addresses or lost the broker."""
_REPEAT_SECONDS = 30
"""How long a request is repeated after its first such error."""


class Cluster:
    """One Kafka cluster."""

    def __init__(self) -> None:
        self.config: Values = {}
        self._client: AdminClient | None = None
        self._last_error = ""
        self._unreachable = ""
        """Why the cluster could not be reached."""
        self._retry_at = 0.0
        """Until when an unreachable cluster is not asked again."""
        self._lock = threading.Lock()

    @property
    def servers(self) -> str:
        """Its bootstrap servers."""
        if (
            "bootstrapServers" not in self.config
        ):  # as in `pulumi import`, which knows no provider of a program
            raise ProviderError(
                "the provider has no bootstrapServers. To take over a topic, declare it, add its name to "
                "kafka.adopt, and run `pulumi up`"
            )
        return ",".join(self.config["bootstrapServers"])

    @cached_property
    def login(self) -> Credentials | None:
        """The plugin's login; None for a cluster without one."""
        account = self._account()
        is_encrypted = self.config.get("tlsEnabled", True)
        if not is_encrypted and account is None:
            return None
        trust, key, certificate = (
            self.config.get(name) or "" for name in ("caCert", "clientKey", "clientCert")
        )
        return Credentials(trust=trust, pair=key + certificate, account=account, is_encrypted=is_encrypted)

    def _account(self) -> Account | None:
        if self.config.get("saslMechanism") == _AWS_IAM:
            faults: list[str] = []
            if account := aws.account(self.servers, faults):
                return account
            raise ProviderError("; ".join(faults))
        if self.config.get("saslMechanism") == _OAUTH:
            return self._oauth_account()
        user = self.config.get("saslUsername")
        if not user:
            return None
        mechanism = self.config.get("saslMechanism") or "plain"
        if mechanism not in _MECHANISMS:
            mechanisms = ", ".join((*_MECHANISMS, _AWS_IAM, _OAUTH))
            raise ProviderError(f"saslMechanism is {mechanism}: this plugin has {mechanisms}")
        password = self.config.get("saslPassword") or ""
        return PasswordAccount(mechanism=_MECHANISMS[mechanism], user=user, password=password)

    def _oauth_account(self) -> Account:
        needed = ("saslTokenUrl", "saslUsername", "saslPassword")
        if missing := [name for name in needed if not self.config.get(name)]:
            raise ProviderError(f"saslMechanism is {_OAUTH}, which needs {' and '.join(missing)}")
        settings = oauth_settings.in_provider_url(self.config["saslTokenUrl"]) | {
            "sasl.oauthbearer.client.id": self.config["saslUsername"],
            "sasl.oauthbearer.client.secret": self.config["saslPassword"],
            "sasl.oauthbearer.scope": " ".join(self.config.get("saslOauthScopes") or ()),
        }
        faults: list[str] = []
        account = oauth_settings.account(settings, faults)
        if faults:
            raise ProviderError(f"saslTokenUrl cannot be used: {'; '.join(faults)}")
        return account

    @property
    def addresses(self) -> list[Address]:
        """The address of each bootstrap server."""
        parts = [server.rpartition(":") for server in self.servers.split(",")]
        return [Address(host=host.strip("[]"), port=int(port), login=self.login) for host, _, port in parts]

    @property
    def admin(self) -> AdminClient:
        """The admin client."""
        with self._lock:
            if self._client is None:
                if time.monotonic() < self._retry_at:
                    raise ProviderError(self._unreachable)
                try:
                    self._client = self._connect()
                except ProviderError as error:
                    self._unreachable = str(error)
                    self._retry_at = time.monotonic() + _RETRY_SECONDS
                    raise
            return self._client

    def _connect(self) -> AdminClient:
        from confluent_kafka import KafkaException  # not needed by previews
        from confluent_kafka.admin import AdminClient

        quiet = logging.getLogger("messaging.kafka.client")
        quiet.addHandler(logging.NullHandler())
        quiet.propagate = False
        if self.login and self.login.account:
            self._check_login()  # the library would retry, and some clusters then lock the user
        settings = {"bootstrap.servers": self.servers, "client.id": CLIENT_ID, "error_cb": self._record_error}
        client = AdminClient(settings | {"logger": quiet} | (self.login.librdkafka() if self.login else {}))
        try:
            client.list_topics(timeout=CONNECT_SECONDS)
        except KafkaException as error:
            client.poll(0)
            self._check_login()
            raise ProviderError(_unreachable(self.servers, self._last_error or error.args[0].str())) from None
        return client

    def _check_login(self) -> None:
        """Logs in to a broker, or raises an error with the reason, which the library hides."""
        reasons = []
        for address in self.addresses:
            try:
                check_access(address)
            except AccessError as error:
                raise ProviderError(f"Kafka refused the login: {error}") from None
            except NoTokenError as error:
                raise ProviderError(str(error)) from None
            except NodeError as error:
                reasons.append(str(error))
            else:
                return
        raise ProviderError(_unreachable(self.servers, "; ".join(reasons)))

    def _record_error(self, error: Any) -> None:
        """Keeps the library's errors about connections, as "all brokers are down" says less."""
        if error.name() != "_ALL_BROKERS_DOWN":
            self._last_error = error.str().partition(" (after ")[0]

    def ask(self, problem: str, request: str, *arguments: Any, unless: str = "") -> Any:
        """Sends an admin request and returns its result, or several by their keys.

        ``problem`` begins the message if Kafka refuses. For the error named ``unless``, the result is None.
        """
        from confluent_kafka import KafkaException

        end = 0.0
        while True:
            try:
                answers = getattr(self.admin, request)(*arguments, request_timeout=SECONDS)
                if isinstance(answers, dict):
                    return {key: answer.result() for key, answer in answers.items()}
                return answers.result()
            except KafkaException as error:
                code = error.args[0].name()
                reason = error.args[0].str()
                if code == unless:
                    return None
                now = time.monotonic()
                end = end or now + _REPEAT_SECONDS  # the request itself may have taken longer
                if code not in (_MOVED, *_ELECTING) or now >= end:
                    raise ProviderError(f"{problem}: {reason}") from None
                time.sleep(_POLL_SECONDS)


def _unreachable(servers: str, reason: str) -> str:
    return (
        f"no Kafka broker answers at {servers} ({reason}): are the brokers running "
        "(`docker ps`), and are address and certificates those of their listener?"
    )


class Entry(Resource[Cluster]):
    """An object that is changed by one request, and then read until a broker shows the change."""

    @abstractmethod
    def identify(self, inputs: Values) -> str:
        """Its id, as the official provider writes it."""

    @abstractmethod
    def request_change(self, olds: Values, news: Values) -> None:
        """Requests its creation or change; ``olds`` is empty if it is new."""

    @abstractmethod
    def request_deletion(self, identifier: str, outputs: Values) -> None:
        """Requests its deletion; a missing object is not an error."""

    def is_applied(self, identifier: str, inputs: Values) -> bool:
        """Whether the cluster shows the declared state."""
        state = self.read(identifier, inputs)
        return state is not None and not self.diff(state, inputs)

    def create(self, inputs: Values, call: Call) -> tuple[str, Values]:
        """Creates it, and waits until the cluster shows it."""
        identifier = self.identify(inputs)
        return identifier, self.update(identifier, {}, inputs, call)

    def update(self, identifier: str, olds: Values, news: Values, call: Call) -> Values:
        """Changes it, and waits until the cluster shows the change."""
        try:
            self.request_change(olds, news)
        except ProviderError as error:
            # As the official plugin does: the state gets the new values, although they do not apply.
            # Settings that were to be removed stay in it, or the next update would not remove them.
            kept = {"config": olds["config"] | news.get("config", {})} if "config" in olds else {}
            raise Unfinished(str(error), identifier, news | kept) if olds else error from None
        otherwise = f"{identifier} does not show the change yet: see the brokers' logs"
        try:
            call.wait_for(
                lambda: self.is_applied(identifier, news), otherwise, seconds=SECONDS, every=_POLL_SECONDS
            )
        except ProviderError as error:
            raise Unfinished(str(error), identifier, news) from None
        return news

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Deletes it, and waits until the cluster no longer shows it."""
        self.request_deletion(identifier, outputs)
        call.wait_for(
            lambda: self.read(identifier, outputs) is None,
            f"{identifier} is still there: see the brokers' logs",
            seconds=SECONDS,
            every=_POLL_SECONDS,
        )
