"""Detects that the brokers reject a client's login, which librdkafka would try for ever."""

from collections.abc import Mapping
from typing import Any

from confluent_kafka import KafkaError

from messaging.client.refusals import RefusedClient, login_refused


class Login:
    """Receives errors as librdkafka's `error_cb`, and passes them to the application's own callback."""

    def __init__(self, kafka: Mapping[str, Any]) -> None:
        self._kafka = kafka
        self._last: Any = None
        """The last error, if it was about the login."""
        self._is_refused = False
        self.refusal: RefusedClient | None = None
        """Set when all brokers have rejected the login; whoever handles it removes it."""

    def settings(self) -> dict[str, Any]:
        """The client's settings with this callback."""
        return {**self._kafka, "error_cb": self._on_error}

    def _on_error(self, error: Any) -> None:
        if error.code() == KafkaError._ALL_BROKERS_DOWN:  # noqa: SLF001 - librdkafka's own codes begin like this
            self._is_refused = self._last is not None
        else:
            self._last = error if _is_about_login(error) else None
            self._is_refused = self._is_refused and self._last is not None
        if self._is_refused:
            self.refusal = RefusedClient(self._last, login_refused(self._last, self._kafka))
        if callback := self._kafka.get("error_cb"):
            callback(error)


def _is_about_login(error: Any) -> bool:
    is_certificate = error.code() == KafkaError._SSL and "certificate" in error.str()  # noqa: SLF001
    return bool(error.code() == KafkaError._AUTHENTICATION or is_certificate)  # noqa: SLF001
