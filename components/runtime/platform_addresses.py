"""Tells whether a Kafka provider's bootstrap servers belong to a platform."""

import ipaddress
import socket
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from itertools import product

from messaging.components.dynamic.provider import stand_ins
from messaging.components.plan import listeners, topology
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.kafka import metadata
from messaging.kafka.protocol import Address, Node, NodeError, first_accessible
from messaging.security.credentials import Credentials

Server = tuple[str, int]
_LOOPBACK = "localhost"
_ANSWER_SECONDS = 10.0


def parse(servers: str) -> frozenset[Server]:
    """Returns host and port of each entry in a list with commas. Entries without a port are left out."""
    parts = (server.strip().rpartition("://")[2].rpartition(":") for server in servers.split(","))
    return frozenset((_plain(host), int(port)) for host, _, port in parts if host and port.isdecimal())


@dataclass(frozen=True)
class OwnBrokers:
    """The addresses of a platform that runs its brokers: all their listeners, and the load balancers'."""

    settings: Settings

    @cached_property
    def servers(self) -> frozenset[Server]:
        """All published addresses."""
        offsets = (0, listeners.SECURE, listeners.OPERATOR)
        return frozenset(
            (_plain(host), port + above) for host, port in self._plaintext() for above in offsets
        )

    def has(self, given: Iterable[Server]) -> bool:
        """Returns whether one of these servers is the platform's, under any name of its host."""
        return any(_same_machine(*hosts) for hosts in _on_same_port(given, self.servers))

    def _plaintext(self) -> Iterator[Server]:
        settings = self.settings
        balancer = [ports.LOAD_BALANCER + settings.port_offset] if settings.load_balancer else []
        yield from product((host.address for host in settings.hosts), balancer)
        yield from product((host.advertised for host in settings.hosts), balancer)
        for node in topology.plan(settings).brokers:
            local = [] if node.host.engine.startswith(("ssh:", "tcp:")) else [_LOOPBACK]
            hosts = (node.advertised_host, node.host.address, *local)
            yield from product(hosts, (node.external_port, *balancer))


@dataclass(frozen=True)
class OtherBrokers:
    """The addresses of a cluster that somebody else runs: the configured ones, and those it advertises."""

    bootstrap: str
    login: Credentials | None

    @cached_property
    def servers(self) -> frozenset[Server]:
        """The configured addresses."""
        return parse(self.bootstrap)

    def has(self, given: frozenset[Server]) -> bool:
        """Returns whether one of these servers is the cluster's."""
        return not given.isdisjoint(self.servers) or any(
            # Hosted clusters share IP addresses, and differ only by name.
            first == second or ((_is_ip(first) or _is_ip(second)) and _same_machine(first, second))
            for first, second in _on_same_port(given, self.servers | self._advertised)
        )

    @cached_property
    def _advertised(self) -> frozenset[Server]:
        """Empty if the cluster does not answer, which the platform's own checks report."""
        if not stand_ins:
            known = [Address(host=host, port=port, login=self.login) for host, port in sorted(self.servers)]
            with suppress(NodeError):
                broker = first_accessible(known, timeout=_ANSWER_SECONDS)
                answer = metadata.read(Node.at(broker, _ANSWER_SECONDS), [])
                return frozenset((_plain(node.host), node.port) for node in answer.brokers)
        return frozenset()


Brokers = OwnBrokers | OtherBrokers


def brokers_of(settings: Settings) -> Brokers:
    """Returns the addresses of the cluster that a platform's settings describe."""
    existing = settings.existing
    return OtherBrokers(existing.brokers, existing.credentials) if existing else OwnBrokers(settings)


def _on_same_port(given: Iterable[Server], known: Iterable[Server]) -> set[tuple[str, str]]:
    return {(first[0], second[0]) for first, second in product(given, known) if first[1] == second[1]}


def _plain(host: str) -> str:
    return host.strip("[]").rstrip(".").lower()


def _is_ip(host: str) -> bool:
    with suppress(ValueError):
        return bool(ipaddress.ip_address(host))
    return False


def _same_machine(first: str, second: str) -> bool:
    return first == second or not _resolved(first).isdisjoint(_resolved(second))


def _resolved(host: str) -> set[str]:
    with suppress(OSError, UnicodeError):
        return {str(entry[4][0]) for entry in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)}
    return set()
