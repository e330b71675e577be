"""Logins with OAuth tokens: by SASL to Kafka, and by a header to the Schema Registry."""

import logging
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.security.oauth import RETRY_SECONDS, Grant, TokenError, refusal_advice, tokens_of

MECHANISM = "OAUTHBEARER"
SASL = "sasl.oauthbearer."
BEARER = "bearer.auth."
INHERIT = "SASL_OAUTHBEARER_INHERIT"
STATIC = "STATIC_TOKEN"
_CALLBACK_SECONDS = 4.0
"""confluent-kafka's constructors wait for the first token, and fail after 10 s."""
_SETTLING_SECONDS = 15.0
"""For this long after a token outage, a broker's refusal may still be caused by that outage."""
_NO_TOKEN = "none"  # noqa: S105 - a placeholder, not a secret

log = logging.getLogger("messaging.client")


@dataclass(frozen=True, kw_only=True, slots=True)
class OAuthAccount:
    """A client of an identity provider that logs in to Kafka."""

    grant: Grant
    extensions: Mapping[str, str] = field(default_factory=dict, hash=False)
    """SASL extensions, such as Confluent Cloud's ``logicalCluster``."""
    mechanism: str = MECHANISM

    @property
    def user(self) -> str:
        """Its client id."""
        return self.grant.client_id

    def settings(self) -> dict[str, str]:
        """Return the account as settings with librdkafka's names; the audience is this project's addition."""
        values = {
            "sasl.mechanism": MECHANISM,
            f"{SASL}method": "oidc",
            f"{SASL}token.endpoint.url": self.grant.url,
            **_of_grant(self.grant, SASL),
            f"{SASL}extensions": ",".join(map("=".join, self.extensions.items())),
        }
        return {name: value for name, value in values.items() if value}

    def librdkafka(self) -> dict[str, Any]:
        """For confluent-kafka."""
        return {"sasl.mechanism": MECHANISM, "oauth_cb": TokenCallback(self)}

    def refusal(self, server: str) -> str:
        """The message for a broker that refuses its token."""
        token = tokens_of(self.grant).last
        more = f". Also check the extensions {', '.join(self.extensions)}" if self.extensions else ""
        return (
            f"{server} refuses the token of {self.user}: {refusal_advice(token.text if token else '')}{more}"
        )


class TokenCallback:
    """confluent-kafka's ``oauth_cb``, which librdkafka calls in a thread of its own.

    Without a valid token it returns a placeholder for a moment. An exception would make a new client fail
    instead of wait, and delay the next attempt by 10 s.
    """

    def __init__(self, account: OAuthAccount) -> None:
        self.account = account
        self.failure: TokenError | None = None
        """Why the client has no valid token."""
        self._expires: float | None = None
        self._settled = 0.0
        self._logged = ""

    @property
    def is_reliable(self) -> bool:
        """Whether a broker's refusal is about a valid token, and not the result of an outage."""
        is_valid = self._settled <= time.time() < (self._expires or 0) - 1
        return is_valid and not tokens_of(self.account.grant).failure

    def __call__(self, _config: str) -> tuple[str, float, str, dict[str, str]]:
        """Return a token, its expiry, the principal and the extensions."""
        tokens = tokens_of(self.account.grant)
        try:
            token = tokens.get(_CALLBACK_SECONDS)
        except TokenError as error:
            self.failure = error
            self._expires = 0
            text = _NO_TOKEN
        else:
            if self._expires is not None and self._expires - 1 < time.time():
                self._settled = time.time() + _SETTLING_SECONDS
            self.failure = None
            self._expires = token.expires
            text = token.text
        problem = str(self.failure or tokens.failure or "")
        if problem and problem != self._logged:
            log.warning("no new token for Kafka: %s", problem)
        self._logged = problem
        soon = time.time() + RETRY_SECONDS
        return text, soon if problem else self._expires, self.account.user, dict(self.account.extensions)


@dataclass(frozen=True, kw_only=True, slots=True)
class Bearer:
    """The token for a Schema Registry: from an identity provider, or a fixed one."""

    grant: Grant | None = None
    token: str = field(default="", repr=False)
    logical_cluster: str = ""
    identity_pool: str = ""
    """Confluent Cloud needs `logical_cluster` and `identity_pool`."""

    def settings(self) -> dict[str, str]:
        """Return the login as settings with the names of Confluent's registry clients."""
        values = {
            f"{BEARER}credentials.source": MECHANISM if self.grant else STATIC,
            f"{BEARER}token": self.token,
            f"{BEARER}logical.cluster": self.logical_cluster,
            f"{BEARER}identity.pool.id": self.identity_pool,
        }
        if self.grant:
            values |= {f"{BEARER}issuer.endpoint.url": self.grant.url, **_of_grant(self.grant, BEARER)}
        return {name: value for name, value in values.items() if value}

    def headers(self) -> dict[str, str]:
        """The headers of a request; raises a TokenError."""
        values = {
            "Authorization": f"Bearer {tokens_of(self.grant).get().text if self.grant else self.token}",
            "target-sr-cluster": self.logical_cluster,
            "Confluent-Identity-Pool-Id": self.identity_pool,
        }
        return {name: value for name, value in values.items() if value}

    def refusal(self) -> str:
        """What to say after the address of a registry that refuses the token."""
        if not self.grant:
            return f"refuses {BEARER}token, which may have expired: {refusal_advice(self.token)}"
        token = tokens_of(self.grant).last
        return f"refuses the token of {self.grant.client_id}: {refusal_advice(token.text if token else '')}"


def _of_grant(grant: Grant, prefix: str) -> dict[str, str]:
    return {
        f"{prefix}client.id": grant.client_id,
        f"{prefix}client.secret": grant.secret,
        f"{prefix}scope": grant.scope,
        f"{prefix}audience": grant.audience,
        "https.ca.pem": grant.trust,
    }
