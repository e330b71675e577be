"""Which listeners a Kafka node has, who gets in there, and which of them the nodes themselves use. Pure.

A listener's protocol cannot change node by node, so secure listeners have names and ports of their own:
each the plain one's port and 100. A cluster that gets them has both for a while.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from messaging.config.security import DONE, MTLS, PLAIN, SCRAM, SWITCH, SWITCHED, TLS
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.security.own_users import NODE

if TYPE_CHECKING:
    from components.plan.topology import Node, Topology
    from messaging.config.security import Security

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
_ON_NETWORK = {"CLIENT": 0, "APPS": SECURE}
"""Those for applications on the Docker network, and which published ones are for the same."""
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


def of_host(node: Node, cluster: Topology) -> tuple[Listener, ...]:
    """The same of a node with its own ports, where other hosts reach it."""
    usual = listeners(cluster.security)
    return usual if cluster.spread == PLAIN else tuple(_between_hosts(usual, node, cluster.spread))


def _between_hosts(usual: tuple[Listener, ...], node: Node, step: str) -> Iterator[Listener]:
    for listener in usual:
        above = SECURE if listener.protocol != "PLAINTEXT" else 0
        if listener.of_controllers:
            if step != DONE:
                yield listener
            port = node.voter_port + above
            yield replace(listener, name=_VOTERS[listener.name], port=port, between_hosts=True)
        elif listener.name in _PEERS:
            yield replace(listener, port=node.peer_port + above, between_hosts=True)
        else:
            yield listener


def of_node(node: Node, cluster: Topology) -> dict[str, str]:
    """A node's own listeners, and which of them the nodes use among themselves, by Kafka's names."""
    security, every = cluster.security, of_host(node, cluster)
    controllers = [listener.name for listener in every if listener.of_controllers]
    if SWITCH in (security.step, cluster.spread):
        controllers.reverse()
    found = {
        "controller.listener.names": ",".join(controllers),
        "listeners": ",".join(
            f"{listener.name}://{listener.host}:{listener.port}"
            for listener in every
            if (node.is_controller if listener.of_controllers else node.is_broker)
        ),
        "listener.security.protocol.map": ",".join(f"{one.name}:{one.protocol}" for one in every),
    }
    if node.is_broker:
        found["inter.broker.listener.name"] = "PEERS" if security.step in SWITCHED else "INTERNAL"
        found["advertised.listeners"] = ",".join(
            f"{listener.name}://{_advertised(listener, node, cluster)}"
            for listener in every
            if listener.port != HEALTH_PORT
            # The active controller tells the others where it listens.
            and (node.is_controller and listener.between_hosts if listener.of_controllers else True)
        )
    return found | _properties(security, every)


def _advertised(listener: Listener, node: Node, cluster: Topology) -> str:
    if listener.between_hosts and not listener.of_controllers:
        # A broker that copies from another one tries only one address of a name, and gets this one anew each
        # time that the other registers.
        return f"{node.host.address}:{listener.port}"
    outside = listener.outside
    if outside is None and cluster.is_spread and listener.name in _ON_NETWORK:
        outside = _ON_NETWORK[listener.name]  # its clients must find brokers on other hosts, too
    if outside is None:
        return f"{node.name}:{listener.port}"
    return f"{node.advertised_host}:{node.external_port + outside}"


def _properties(security: Security, every: tuple[Listener, ...]) -> dict[str, str]:
    """What secure listeners need beside their names and ports; nothing for a plain cluster."""
    if security.step == PLAIN:
        return {}
    found = {
        "ssl.keystore.type": "PEM",
        "ssl.truststore.type": "PEM",
        # Renewed while a node runs, a certificate never reaches the quorum's own client. So what nodes show
        # each other lasts, and only what applications see is renewed.
        "ssl.keystore.location": f"{FOLDER}/{OWN_FILE}",
        "ssl.truststore.location": f"{FOLDER}/{OWN_TRUST_FILE}",
        "ssl.allow.san.changes": "true",
        "ssl.allow.dn.changes": "true",
        **{
            f"listener.name.{name}.ssl.{store}.location": f"{FOLDER}/{file}"
            for name in ("apps", "outside")
            for store, file in (("keystore", CLIENTS_FILE), ("truststore", CLIENTS_TRUST_FILE))
        },
        **{
            f"listener.name.{listener.name.lower()}.ssl.client.auth": "required"
            for listener in every
            if listener.needs_certificate
        },
    }
    if security.has_users:
        # Until the plain listeners are gone, whoever comes through them may do what was always allowed.
        nobody = "" if security.step == DONE else ";User:ANONYMOUS"
        found |= {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:{NODE}{nobody}",
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/,DEFAULT",
        }
    if security.profile == SCRAM:
        login = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        found |= {
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.apps.scram-sha-512.sasl.jaas.config": login,
            "listener.name.outside.scram-sha-512.sasl.jaas.config": login,
            # Whoever was removed is out after so long.
            "connections.max.reauth.ms": "300000",
        }
    return found
