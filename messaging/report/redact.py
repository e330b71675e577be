"""Removes passwords and configured secrets from a report. Pure.

Readers of a report may not be allowed to know the runner's secrets, and CI systems hide them only in logs.
"""

import dataclasses
import re
from collections.abc import Mapping
from typing import Any

HIDDEN = "***"
_SECRET = re.compile(r"BACKEND|PASS|SECRET|TOKEN|CREDENTIAL|(^|_)KEY", re.IGNORECASE)
"""Names of variables with secret values."""
_SHORTEST = 6
"""Shorter values are not secret, or cannot be told from ordinary words."""
_IN_ADDRESS = re.compile(r"(?<=://)[^\s'\"<>`/]+(?=@)|(?<=\?)[^\s'\"<>`?]+=[^\s'\"<>`]+")
"""Users, passwords and query strings of addresses."""
_NAMES = {"operation", "urn", "type", "changed", "kind", "policy", "level", "severity"}
"""Members without free text, which a report needs."""


class Redactor:
    """Knows the secret values of an environment."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        secrets = {value for name, value in environment.items() if _SECRET.search(name)}
        self._secrets = sorted(
            (secret for secret in secrets if len(secret) >= _SHORTEST), key=len, reverse=True
        )

    def text(self, content: str) -> str:
        """The text without secrets, and without users and queries in addresses."""
        for secret in self._secrets:
            content = content.replace(secret, HIDDEN)
        return _IN_ADDRESS.sub(HIDDEN, content)

    def value(self, content: Any) -> Any:
        """The same for all texts inside a value."""
        if isinstance(content, str):
            return self.text(content)
        if isinstance(content, dict):
            return {key: self.value(member) for key, member in content.items()}
        if isinstance(content, list | tuple):
            return type(content)(map(self.value, content))
        if dataclasses.is_dataclass(content) and not isinstance(content, type):
            names = {field.name for field in dataclasses.fields(content)} - _NAMES
            return dataclasses.replace(
                content, **{name: self.value(getattr(content, name)) for name in names}
            )
        return content
