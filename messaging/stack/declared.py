"""What a state says that Kafka and the Schema Registry hold, and what of it goes with a volume. Pure."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from messaging.kafka.availability import NO_BROKER, Partition
from messaging.kafka.cluster import View
from messaging.naming import data_volume
from messaging.security.credentials import Credentials, Login, of_registry

_IN_KAFKA = "kafka:index/"
_TOPIC = "kafka:index/topic:Topic"
_DYNAMIC = "pulumi-python:dynamic/messaging:"
SCHEMAS_TOPIC = "_schemas"
"""Where the platform's own Schema Registry keeps everything."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Declared:
    """What there must be; all of it is empty for a state that says nothing."""

    topics: Mapping[str, int]
    """Those that were made, with the number of their copies."""
    wanted_topics: frozenset[str]
    """Those that the last update was to make or keep: a refresh does not forget them."""
    subjects: frozenset[str]
    wanted_subjects: frozenset[str]
    registry: str
    """The address of the Schema Registry; empty if no schema is registered."""
    registry_user: str
    """Who it lets in; empty for everyone."""
    registry_login: Credentials | Login | None
    """Whom to trust there, and the certificate that the platform's own asks for; None for neither."""
    brokers: Mapping[int, str]
    voters: frozenset[str]
    complete: bool
    """Whether the cluster was complete once, so that it may hold more than is declared."""
    urns: tuple[str, ...]
    """Of everything that Kafka or the registry holds."""

    @property
    def nodes(self) -> set[str]:
        """The names of all of Kafka's containers, made or not."""
        return {*self.brokers.values(), *self.voters}


@dataclass(frozen=True, kw_only=True, slots=True)
class Loss:
    """What nothing brings back: it goes with volumes now, or went before and is not mended yet."""

    volumes: tuple[str, ...] = ()
    brokers: frozenset[int] = frozenset()
    unsure: bool = False
    """Whether it may be more: no broker says who had what, or most controllers have forgotten it."""
    partitions: frozenset[tuple[str, int]] = frozenset()
    """Those that are known to go with the volumes; internal ones, too."""
    topics: tuple[str, ...] = ()
    subjects: tuple[str, ...] = ()
    unled: frozenset[tuple[str, int]] = frozenset()
    """Partitions that nobody may lead, though all brokers with a replica are there."""
    missing_topics: tuple[str, ...] = ()
    """Not there any more, or not yet."""

    @property
    def goes(self) -> bool:
        """Whether anything goes with the volumes, or may."""
        return bool(self.unsure or self.partitions or self.topics or self.subjects)

    def __bool__(self) -> bool:
        """Whether there is any."""
        return bool(self.goes or self.unled or self.missing_topics)


def read(resources: Iterable[Mapping[str, Any]]) -> Declared:
    """What a state declares, by the resources that it holds."""
    urns = []
    inputs: dict[str, list[Mapping[str, Any]]] = defaultdict(list)
    for found in resources:
        if found.get("delete"):
            continue
        kind = str(found.get("type")).removeprefix(_DYNAMIC)
        inputs[kind].append(found.get("inputs") or {})
        if kind.startswith(_IN_KAFKA) or kind == "Subject":
            urns.append(str(found.get("urn")))
    identity, check = (next(iter(inputs[kind]), {}) for kind in ("ClusterIdentity", "CatalogueCheck"))
    topics = {str(one.get("name")): int(one.get("replicationFactor") or 1) for one in inputs[_TOPIC]}
    subjects = frozenset(str(one.get("subject")) for one in inputs["Subject"])
    wanted_subjects = subjects | (check.get("subjects") or {}).keys()
    registry = next(iter(inputs["Subject"]), check) if wanted_subjects else {}
    brokers = {int(one): str(name) for one, name in (identity.get("brokers") or {}).items()}
    voters = frozenset(str(one).partition("@")[2].rpartition(":")[0] for one in identity.get("voters") or ())
    return Declared(
        topics=topics,
        wanted_topics=frozenset(topics) | (identity.get("topics") or {}).keys(),
        subjects=subjects,
        wanted_subjects=wanted_subjects,
        registry=str(registry.get("registryUrl") or ""),
        registry_user=str(registry.get("registryUser") or ""),
        registry_login=of_registry(registry),
        brokers=brokers,
        voters=voters,
        complete=bool(inputs["ClusterReady"]),
        urns=tuple(urns),
    )


def lost(
    declared: Declared,
    volumes: Collection[str],
    view: View | None,
    eligible: Mapping[tuple[str, int], Collection[int]],
    *,
    keeps_schemas: bool,
) -> Loss:
    """What had its only copy on these volumes, which are gone, and what an earlier loss has left.

    Where no broker answers, a topic counts as lost that may have had all copies there. ``eligible`` are
    brokers that have everything of a partition though none of them is in sync, as far as Kafka knows;
    ``keeps_schemas`` says whether the Schema Registry keeps the subjects in this cluster.
    """
    of_nodes = {data_volume(name): name for name in declared.nodes}
    nodes = {of_nodes[volume] for volume in volumes if volume in of_nodes}
    brokers = frozenset(broker for broker, name in declared.brokers.items() if name in nodes)
    gone = Loss(volumes=tuple(sorted(of_nodes.keys() & set(volumes))), brokers=brokers)
    schemas = tuple(sorted(declared.subjects)) if keeps_schemas else ()
    # Without most of its memory the quorum knows of no topic, whatever is left of the records.
    forgets = declared.complete and len(declared.voters & nodes) > (len(declared.voters) - 1) // 2
    if forgets or view is None:
        topics = sorted(name for name, copies in declared.topics.items() if forgets or copies <= len(brokers))
        unsure = declared.complete and (forgets or bool(brokers))
        return replace(
            gone, unsure=unsure, topics=tuple(topics), subjects=schemas if topics or forgets else ()
        )
    going = frozenset(
        (one.topic, one.number)
        for one in view.partitions
        if _is_lost(one, brokers, eligible.get((one.topic, one.number), ()))
    )
    topics_going = {topic for topic, _ in going}
    return replace(
        gone,
        partitions=going,
        topics=tuple(sorted(topics_going - {SCHEMAS_TOPIC})),
        subjects=schemas if SCHEMAS_TOPIC in topics_going else (),
        unled=unled_in(view),
        missing_topics=tuple(sorted(declared.wanted_topics - {one.topic for one in view.partitions})),
    )


def _is_lost(partition: Partition, brokers: Collection[int], eligible: Collection[int]) -> bool:
    """Whether no other broker has everything that was acknowledged."""
    if holders := {*(partition.in_sync or eligible)}:
        return holders.issubset(brokers)
    # Kafka counts nobody as in sync once the last one is gone. So it may be this one that had everything.
    return not set(brokers).isdisjoint(partition.replicas)


def unled_in(view: View) -> frozenset[tuple[str, int]]:
    """Partitions that nobody may lead, though all brokers with a replica are there."""
    return frozenset(
        (one.topic, one.number)
        for one in view.partitions
        if one.leader == NO_BROKER and not one.in_sync and view.broker_ids.issuperset(one.replicas)
    )


NOTHING = read(())
"""What a state declares that says nothing."""
