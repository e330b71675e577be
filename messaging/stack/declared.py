"""Reads from a state what Kafka and the Schema Registry should hold. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from messaging.security.credentials import Credentials, Login, of_registry

_IN_KAFKA = "kafka:index/"
_TOPIC = "kafka:index/topic:Topic"
_DYNAMIC = "pulumi-python:dynamic/messaging:"
SCHEMAS_TOPIC = "_schemas"
"""Where the platform's own Schema Registry keeps everything."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DeployedTopic:
    """A topic as the last update deployed it."""

    name: str
    partitions: int
    replicas: int
    config: Mapping[str, str]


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
    deployed_topics: tuple[DeployedTopic, ...] = ()
    subject_inputs: tuple[Mapping[str, Any], ...] = ()
    """The inputs of each subject. Shared types come before the subjects that reference them."""

    @property
    def nodes(self) -> set[str]:
        """The names of all of Kafka's containers, made or not."""
        return {*self.brokers.values(), *self.voters}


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
        deployed_topics=tuple(
            DeployedTopic(
                name=str(topic.get("name")),
                partitions=int(topic.get("partitions") or 1),
                replicas=int(topic.get("replicationFactor") or 1),
                config=topic.get("config") or {},
            )
            for topic in inputs[_TOPIC]
        ),
        subject_inputs=tuple(inputs["Subject"]),
    )


NOTHING = read(())
"""What a state declares that says nothing."""
