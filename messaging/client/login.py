"""Detects that the brokers reject a client's login, which librdkafka would retry for ever."""

from collections.abc import Mapping
from typing import Any

from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient

from messaging.client.refusals import RefusedClient, login_refused
from messaging.client.settings import admin, create_client, oauth_account
from messaging.security.oauth import TokenRefusedError, tokens_of
from messaging.security.oauth_logins import TokenCallback
from messaging.security.oauth_settings import OF_KAFKA


class LoginWatcher:
    """Receives errors as librdkafka's `error_cb`, and passes them to the application's own callback."""

    def __init__(self, kafka: Mapping[str, Any]) -> None:
        self._kafka = kafka
        account = oauth_account(kafka, [])
        self._tokens = TokenCallback(account) if account else None
        self._last: Any = None
        """The last error, if it was about the login."""
        self._is_refused = False
        self.refusal: RefusedClient | None = None
        """Set when all brokers have rejected the login. A client that continues resets it to None."""

    def settings(self) -> dict[str, Any]:
        """The client's settings with this callback, and the one that fetches tokens."""
        settings = {**self._kafka, "error_cb": self._on_error}
        if self._tokens is None:
            return settings
        others = {name: value for name, value in settings.items() if name not in OF_KAFKA}
        return others | {"oauth_cb": self._tokens}

    def _on_error(self, error: Any) -> None:
        if error.code() == KafkaError._ALL_BROKERS_DOWN:  # noqa: SLF001 - librdkafka's own codes begin like this
            self._is_refused = self._last is not None
        else:
            self._last = error if _is_about_login(error) and not self._is_outage(error) else None
            self._is_refused = self._is_refused and self._last is not None
        if self._is_refused:
            self.refusal = RefusedClient(self._last, self._reason(self._last))
        if callback := self._kafka.get("error_cb"):
            callback(error)

    def _is_outage(self, error: Any) -> bool:
        """Whether a login failed because the identity provider or the broker was unreachable."""
        if error.code() != KafkaError._AUTHENTICATION:  # noqa: SLF001
            return False
        if self._tokens and isinstance(self._tokens.failure, TokenRefusedError):
            return False
        return "failed: Local:" in error.str() or bool(self._tokens and not self._tokens.is_reliable)

    def _reason(self, error: Any) -> str:
        if self._tokens is None or error.code() != KafkaError._AUTHENTICATION:  # noqa: SLF001
            return login_refused(error, self._kafka)
        if failure := self._tokens.failure:
            return str(failure)
        tokens_of(self._tokens.account.grant).renew_early()
        where = f"Kafka at {self._kafka.get('bootstrap.servers')}"
        return f"{self._tokens.account.refusal(where)} ({error.str().partition(' (after ')[0]})"


def create_admin(kafka: Mapping[str, Any]) -> Any:
    """Creates an admin client with a consumer's connection and login."""
    return create_client(AdminClient, LoginWatcher(admin(kafka)).settings())


def _is_about_login(error: Any) -> bool:
    is_certificate = error.code() == KafkaError._SSL and "certificate" in error.str()  # noqa: SLF001
    return bool(error.code() == KafkaError._AUTHENTICATION or is_certificate)  # noqa: SLF001
