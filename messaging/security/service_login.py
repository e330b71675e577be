"""The login that the platform's own containers use for each other's pages, under a profile with users.

Every page asks for it, because any container in the network and any user of the host can reach a container's
address. People and applications never have it: the load balancer checks their logins, and sends this one.
"""

import base64
import hmac
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple, Self

from messaging.errors import MessagingError
from messaging.texts.text import read_text

VARIABLE = "MESSAGING_LOGIN_FILE"
"""Names the file with ``USER:PASSWORD``. Without it, a program of this project asks for no login."""
REGISTRY_SETTING = "schema.registry.login.file"
"""Names that file in a service's settings, if the registry is the platform's own."""
CHALLENGE = 'Basic realm="platform"'
REFUSAL = "This address is for the platform's own services. `messaging endpoints` prints those for people."


class ServiceLogin(NamedTuple):
    """A user and a password for HTTP's basic authentication."""

    user: str
    password: str

    def __repr__(self) -> str:
        return f"ServiceLogin({self.user!r})"

    @classmethod
    def from_file(cls, path: str) -> Self:
        """Reads ``USER:PASSWORD``; raises a MessagingError if the file has no such line."""
        try:
            user, _, password = read_text(Path(path)).strip().partition(":")
        except (OSError, ValueError) as error:
            raise MessagingError(f"the login in {path} cannot be read: {error}") from None
        if not password:
            raise MessagingError(f"{path} has no login: it must be one line, USER:PASSWORD")
        return cls(user, password)

    @classmethod
    def from_variables(cls, variables: Mapping[str, str]) -> Self | None:
        """Reads the file that the environment names; None if it names none."""
        return cls.from_file(path) if (path := variables.get(VARIABLE)) else None

    @property
    def header(self) -> str:
        """The value of the ``Authorization`` header."""
        return f"Basic {base64.b64encode(f'{self.user}:{self.password}'.encode()).decode()}"

    def accepts(self, header: str) -> bool:
        """Whether an ``Authorization`` header has this login."""
        return hmac.compare_digest(header.encode(), self.header.encode())
