"""Which listeners a Kafka node has, who gets in there, and which of them the nodes themselves use. Pure.

A listener's protocol cannot change node by node, so secure listeners have names and ports of their own:
each the plain one's port and 100. A cluster that gets them has both for a while.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from messaging.config.security import DONE, MTLS, PLAIN, SCRAM, TLS, Security

CONTROLLER_PORT = 9093
"""The quorum's listener, on the Docker network only."""
INTERNAL_PORT = 29092
"""The brokers' own listener, also for tools inside a container."""
CLIENT_PORT = 9092
"""For applications on the Docker network."""
EXTERNAL_PORT = 19092
"""For applications on the host and beyond; published under another number."""
SECURE = 100
"""What a secure listener's port is above the plain one's, inside and outside."""
OPERATOR = 300
"""The same for the listener that only the platform's own programs get into."""
HEALTH_PORT = 9099
"""Plain, for the health check inside the container alone."""
CLIENTS_FILE, CLIENTS_TRUST_FILE = "clients.pem", "clients-ca.pem"
"""What a broker shows to applications, and whose certificates it takes from them."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Listener:
    """One listener of a node."""

    name: str
    port: int
    protocol: str = "PLAINTEXT"
    of_controllers: bool = False
    outside: int | None = None
    """For one that the host publishes for clients: what its port there is above the plain one's."""
    between_hosts: bool = False
    """Whether nodes on other hosts reach it, at the same port as inside."""
    host: str = "0.0.0.0"  # noqa: S104 - inside a container
    needs_certificate: bool = False


_PLAIN = (
    Listener(name="CONTROLLER", port=CONTROLLER_PORT, of_controllers=True),
    Listener(name="INTERNAL", port=INTERNAL_PORT),
    Listener(name="CLIENT", port=CLIENT_PORT),
    Listener(name="EXTERNAL", port=EXTERNAL_PORT, outside=0),
)
_VOTERS = {"CONTROLLER": "VOTERS", "QUORUM": "MEMBERS"}
"""What the quorum's listeners are called that other hosts reach."""
_PEERS = ("INTERNAL", "PEERS")
_PROTOCOLS = {TLS: "SSL", SCRAM: "SASL_SSL", MTLS: "SSL"}


def listeners(security: Security) -> tuple[Listener, ...]:
    """All that a node has which is broker and controller."""
    if security.step == PLAIN:
        return _PLAIN
    protocol, asks = _PROTOCOLS[security.profile], security.profile == MTLS
    secure = (
        Listener(name="QUORUM", port=9193, protocol="SSL", of_controllers=True, needs_certificate=True),
        Listener(name="PEERS", port=29192, protocol="SSL", needs_certificate=True),
        Listener(name="APPS", port=9192, protocol=protocol, needs_certificate=asks),
        Listener(name="OUTSIDE", port=19192, protocol=protocol, outside=SECURE, needs_certificate=asks),
        Listener(name="OPERATOR", port=19392, protocol="SSL", outside=OPERATOR, needs_certificate=True),
        Listener(name="HEALTH", port=HEALTH_PORT, host="127.0.0.1"),
    )
    return secure if security.step == DONE else (*_PLAIN, *secure)


def between_hosts(security: Security, step: str, peer_port: int, voter_port: int) -> Iterator[Listener]:
    """Yields the listeners of a node that other hosts reach, at a step of ``listeners.transition``."""
    for listener in listeners(security):
        above = SECURE if listener.protocol != "PLAINTEXT" else 0
        if listener.of_controllers:
            if step != DONE:
                yield listener
            port = voter_port + above
            yield replace(listener, name=_VOTERS[listener.name], port=port, between_hosts=True)
        elif listener.name in _PEERS:
            yield replace(listener, port=peer_port + above, between_hosts=True)
        else:
            yield listener
