"""Which routes to a broker's listeners are tried, and which broker is at fault if some are closed. Pure.

A broker's heartbeats go out on connections that it opens itself. So Kafka keeps a broker as a leader
although neither its followers nor its clients get through to it.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from messaging.kafka.model import Partition

THIS_MACHINE = ""
_PUBLISHED = ("EXTERNAL", "OUTSIDE")
_FOR_APPLICATIONS = (*_PUBLISHED, "CLIENT", "APPS")


@dataclass(frozen=True, kw_only=True, slots=True)
class Route:
    """The way from a broker's container, or from this machine, to one listener of a broker."""

    source: str
    target: str
    listener: str
    host: str
    port: int
    is_encrypted: bool = False

    @property
    def is_for_followers(self) -> bool:
        """Whether replication uses it. Otherwise applications do."""
        return self.listener not in _FOR_APPLICATIONS

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


def routes_between(brokers: Mapping[str, Mapping[str, str]]) -> Iterator[Route]:
    """Yields the routes that should be open, given the variables of each broker's container."""
    for target, variables in brokers.items():
        bound = _listeners(variables.get("KAFKA_LISTENERS", ""))
        protocols = variables.get("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "").split(",")
        peers = [name for name in brokers if name != target]
        advertised = _listeners(variables.get("KAFKA_ADVERTISED_LISTENERS", ""))
        for listener, address in advertised.items():
            ways = []
            if listener == variables.get("KAFKA_INTER_BROKER_LISTENER_NAME"):
                ways = [(peer, address) for peer in peers]
            elif listener in _FOR_APPLICATIONS and listener in bound:
                ways = [(target, (target, bound[listener][1]))]
                if listener in _PUBLISHED:
                    # A host's DNS name may lead to another site, which says nothing about this broker's port.
                    own_host, _ = advertised.get("OPERATOR", address)
                    ways.append((THIS_MACHINE, (own_host, address[1])))
                elif address[0] == target:  # other hosts' containers need not reach a published port
                    ways += [(peer, address) for peer in peers]
            for source, (host, port) in ways:
                yield Route(
                    source=source,
                    target=target,
                    listener=listener,
                    host=host,
                    port=port,
                    is_encrypted=f"{listener}:PLAINTEXT" not in protocols,
                )


def _listeners(text: str) -> dict[str, tuple[str, int]]:
    entries = (entry.partition("://") for entry in text.split(",") if entry)
    return {name: (at.rpartition(":")[0], int(at.rpartition(":")[2])) for name, _, at in entries}


def blind_followers(is_open: Mapping[Route, bool]) -> set[str]:
    """Returns the brokers that reach none of the others, which do reach each other."""
    replication = {route: works for route, works in is_open.items() if route.is_for_followers}
    reached = {route.target for route, works in replication.items() if works}
    blind = set()
    for source in {route.source for route in replication}:
        own = {route.target: works for route, works in replication.items() if route.source == source}
        if len(own) > 1 and not any(own.values()) and own.keys() <= reached:
            blind.add(source)
    return blind


def closed_by_target(is_open: Mapping[Route, bool]) -> list[Route]:
    """Returns the closed routes whose target is at fault, and not their source."""
    blind = blind_followers(is_open)
    # An operator's machine need not be allowed to use the applications' ports at all.
    usable = {
        (route.source, route.listener)
        for route, works in is_open.items()
        if works and route.source != route.target
    }
    return [
        route
        for route, works in is_open.items()
        if not works
        and (
            route.source not in blind
            if route.is_for_followers
            else route.source == route.target or (route.source, route.listener) in usable
        )
    ]


def left_alone(partitions: Collection[Partition], serving: Collection[int]) -> set[int]:
    """Returns the one leader that has lost several followers in a partition, if they follow all others well.

    An idle partition says nothing: its followers stay in sync without fetching. Nor does a cluster with one
    leader: after a stop of all brokers, the first one leads everything while the others catch up.
    """
    lagging = [partition for partition in partitions if not set(serving).isdisjoint(partition.missing)]
    leaders = {partition.leader for partition in lagging}
    is_alone = any(len(part.in_sync) == 1 and len({*part.missing} & {*serving}) > 1 for part in lagging)
    follow_others = any(part.leader not in leaders and len(part.in_sync) > 1 for part in partitions)
    return leaders if is_alone and follow_others and len(leaders) == 1 else set()
