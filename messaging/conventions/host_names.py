"""The host names under which the web pages and the Schema Registry answer. Pure.

Another site can point its own name at the page's host (DNS rebinding), and a browser then lets it read the
page. Such a request has that site's name in its ``Host`` header.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Self

ALWAYS_ALLOWED = r"^(\[.*\]|[0-9.]+|[^.]+|.*\.localhost|host\.docker\.internal)(:[0-9]+)?$"
"""What no other site can own: an IP address, a name without a domain or below localhost, Docker's host."""
NAMES_VARIABLE = "CONSOLE_HOST_NAMES"
_PORT_VARIABLE = "CONSOLE_DIRECT_PORT"
REFUSAL = "This service does not answer under this name. To allow it, add it to messaging:ui.otherNames."


@dataclass(frozen=True, slots=True)
class HostNames:
    """Decides which ``Host`` headers are allowed."""

    names: tuple[str, ...] = ()
    direct_port: str = ""
    """Behind a load balancer whose certificate limits the names, only requests to this port are checked."""

    @classmethod
    def from_variables(cls, variables: Mapping[str, str]) -> Self:
        """Reads the console's environment."""
        names = variables.get(NAMES_VARIABLE, "").replace(",", " ").split()
        return cls(tuple(names), variables.get(_PORT_VARIABLE, "").strip())

    def variables(self) -> dict[str, str]:
        """Returns the console's environment variables, without those that would change nothing."""
        names = ",".join(name for name in self.names if not re.match(ALWAYS_ALLOWED, name))
        variables = {NAMES_VARIABLE: names, _PORT_VARIABLE: self.direct_port}
        return {name: value for name, value in variables.items() if value}

    def faults(self) -> list[str]:
        """Says what is wrong with the variables."""
        faults = [
            f"{NAMES_VARIABLE} has {name!r}; give host names without ports, such as kafka.example.org"
            for name in self.names
            if not re.fullmatch(r"[\w.-]+", name)
        ]
        if not re.fullmatch(r"[0-9]{0,5}", self.direct_port):
            faults.append(f"{_PORT_VARIABLE} is {self.direct_port!r}; give the console's port, such as 8080")
        return faults

    @property
    def pattern(self) -> str:
        """Finds a match in each allowed ``Host`` header, if case is ignored. HAProxy reads it, too."""
        names = (name for name in self.names if not re.match(ALWAYS_ALLOWED, name))
        patterns = [ALWAYS_ALLOWED, *(f"^{re.escape(name)}(:[0-9]+)?$" for name in names)]
        if self.direct_port:
            patterns.append(f"(?<!:{self.direct_port})$")
        return "|".join(patterns)

    def allows(self, header: str) -> bool:
        """Checks a ``Host`` header. A request without one does not come from a browser."""
        return not header or bool(re.search(self.pattern, header, re.IGNORECASE))
