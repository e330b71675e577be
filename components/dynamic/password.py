"""Password: a random password, generated once and stored as a secret in the state."""

import secrets
from typing import Any

import pulumi

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider


class PasswordProvider(EmptyProvider):
    """Generates a password."""

    id_format = "password"
    ignored_inputs = ("value",)

    def apply(self, _olds: dict[str, Any], _news: dict[str, Any]) -> dict[str, Any]:
        """Generate the password."""
        return {"value": secrets.token_urlsafe(24)}


class Password(DynamicResource, provider=PasswordProvider):
    """A generated password."""

    computed = ("value",)
    value: pulumi.Output[str]
