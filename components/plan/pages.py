"""The web pages of a platform, and their addresses outside the Docker network.

On a secured platform, the load balancer has a TLS port for each page. A platform with users always has one
for its pages, even if Kafka's clients have none, because it checks the logins of people and applications.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from urllib.parse import urlsplit

from messaging.components.plan.listeners import OPERATOR, SECURE
from messaging.config.hosts import Host, is_loopback
from messaging.config.security import DONE
from messaging.config.settings import Settings
from messaging.conventions import host_names, ports
from messaging.conventions.host_names import HostNames


@dataclass(frozen=True, kw_only=True, slots=True)
class Page:
    """A web page or HTTP API."""

    port: int
    """The container's port. The published port adds the stack's offset."""
    container: str
    host: Host | None = None
    """None if the load balancer of every host serves the page."""
    output: str = ""
    """The name of the stack output that has its URL."""
    path: str = ""
    is_for_tools: bool = True
    """Whether the platform's own programs use it, too."""

    def is_on(self, host: Host) -> bool:
        """Returns whether a host's load balancer serves the page."""
        return self.host is None or self.host.name == host.name

    def url(self, settings: Settings, *, own: bool = False) -> str:
        """Returns the URL for people and applications or, with ``own``, for the platform's own programs."""
        secured = are_behind_balancer(settings)
        if self.port == ports.SCHEMA_REGISTRY and not own:
            # Applications switch during a transition, so they need the address that outlasts it.
            secured = has_balancer(settings) and settings.security.is_on
        port = self.port + settings.port_offset
        if secured:
            port += OPERATOR if own else SECURE
        host = self.host or settings.host
        address = host.address if own else host.advertised
        if _are_on_loopback(settings) and not secured and not is_loopback(address):
            address = "localhost"
        return f"http{'s' if secured else ''}://{address}:{port}{self.path}"


def has_balancer(settings: Settings) -> bool:
    """Returns whether the platform has a load balancer, if only for its pages."""
    return settings.load_balancer is not None or settings.security.has_users


def are_behind_balancer(settings: Settings) -> bool:
    """Returns whether pages are published only through the load balancer."""
    return has_balancer(settings) and settings.security.step == DONE


def published(port: int, settings: Settings) -> dict[int, int]:
    """Returns the port mapping of a page's own container; empty behind the load balancer."""
    return {} if are_behind_balancer(settings) else {port: port + settings.port_offset}


def host(settings: Settings) -> Host:
    """Returns the host of the pages. They bind to loopback if nothing else protects them."""
    chosen = settings.page_host or settings.host
    return replace(chosen, bind_address="127.0.0.1") if _are_on_loopback(settings) else chosen


def _are_on_loopback(settings: Settings) -> bool:
    """Returns whether only the pages' host reaches them, because nothing there asks for a login."""
    return settings.security.is_on and settings.load_balancer is None and not settings.security.is_closed


def names(port: int, settings: Settings) -> HostNames:
    """Returns the host names under which the page with this port answers."""
    # The load balancer of every host serves these two.
    hosts = settings.hosts if port in (ports.SCHEMA_REGISTRY, ports.STATISTICS) else (host(settings),)
    own = (name for machine in hosts for name in (machine.address, machine.advertised))
    direct_port = str(port) if are_behind_balancer(settings) else ""
    return HostNames(tuple(dict.fromkeys((*own, *settings.ui_other_names))), direct_port)


def known_names(port: int, settings: Settings) -> str:
    """Returns HAProxy's rules against names that another site could point at this host."""
    return f"""\
  # An address, a name without a domain, or a name of the stack. Another site could point its own name here.
  acl is_known req.fhdr(host) -m reg -i '{names(port, settings).pattern}'
  http-request {refusal(host_names.REFUSAL)} if {{ req.fhdr(host) -m found }} !is_known
"""


def refusal(text: str) -> str:
    """Returns the action with which HAProxy refuses a request."""
    return f'return status 403 content-type text/plain string "{text}"'


def refused_by_browsers(pages: Iterable[Page], settings: Settings) -> list[str]:
    """Returns a warning for each page that the stack's offset puts on a port that browsers do not open."""
    return [
        f"browsers refuse the port of {url}. To open that page, choose another portOffset"
        for url in dict.fromkeys(page.url(settings) for page in pages if page.output)
        if urlsplit(url).port in ports.REFUSED_BY_BROWSERS
    ]


def tunnel_advice(settings: Settings) -> str:
    """Returns a warning if this machine reaches the stack's own registry only through a tunnel."""
    page_host = host(settings)
    is_remote = page_host.engine.startswith("ssh://") and not is_loopback(page_host.address)
    if settings.existing or not is_remote or not _are_on_loopback(settings):
        return ""
    port = ports.SCHEMA_REGISTRY + settings.port_offset
    tunnel = f"ssh -N -L {port}:127.0.0.1:{port} ssh://{urlsplit(page_host.engine).netloc}"
    return (
        "with security but no load balancer, the Schema Registry listens only on its host's loopback "
        f"address, so this machine cannot register schemas. Keep a tunnel open while you work: `{tunnel}`"
    )
