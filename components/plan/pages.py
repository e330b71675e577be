"""The web pages of a platform, and their addresses outside the Docker network.

On a secured platform, the load balancer has a TLS port for each page. Pages require no login on the Docker
network, or on the host of a platform without a load balancer.
"""

from dataclasses import dataclass, replace

from components.plan.listeners import OPERATOR, SECURE
from messaging.config.hosts import Host
from messaging.config.security import DONE
from messaging.config.settings import Settings


@dataclass(frozen=True, kw_only=True, slots=True)
class Page:
    """A web page, or what programs ask in the same way."""

    port: int
    """Its container's port, and the host's before the offset."""
    container: str
    host: Host | None = None
    """Where it runs; None for what the load balancer of every host offers."""
    output: str = ""
    """The stack's output that has its address."""
    path: str = ""
    """Where it begins at that address."""
    is_for_tools: bool = True
    """Whether the platform's own programs ask it, too."""

    def is_on(self, host: Host) -> bool:
        """Whether the load balancer of a host offers it."""
        return self.host is None or self.host.name == host.name

    def url(self, settings: Settings, *, own: bool = False) -> str:
        """Where people find it, or the platform's own programs."""
        secured = are_behind_balancer(settings)
        above = (OPERATOR if own else SECURE) if secured else 0
        port = self.port + above + settings.port_offset
        return f"http{'s' if secured else ''}://{(self.host or settings.host).address}:{port}{self.path}"


def are_behind_balancer(settings: Settings) -> bool:
    """Whether the load balancer is the only way to pages from beyond the Docker network."""
    return settings.load_balancer is not None and settings.security.step == DONE


def published(port: int, settings: Settings) -> dict[int, int]:
    """The host's port at which a page's own container publishes it, if at all."""
    return {} if are_behind_balancer(settings) else {port: port + settings.port_offset}


def host(settings: Settings) -> Host:
    """Their containers' host, which publishes them for itself alone if nothing there asks for a login."""
    chosen = settings.page_host or settings.host
    if settings.security.is_on and settings.load_balancer is None:
        return replace(chosen, bind_address="127.0.0.1")
    return chosen
