"""Reads from a state what Kafka and the Schema Registry should hold. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.conventions import tokens
from messaging.docker.data_folders import NodeFolder
from messaging.kafka.protocol import Address
from messaging.security.credentials import Credentials, Login, of_registry
from messaging.stack.state_file import topic_name


@dataclass(frozen=True, kw_only=True, slots=True)
class DeployedTopic:
    """A topic as the last update deployed it."""

    name: str
    partitions: int
    replicas: int
    config: Mapping[str, str]


@dataclass(frozen=True, kw_only=True, slots=True)
class Declared:
    """What Kafka and the Schema Registry should hold."""

    topics: Mapping[str, int]
    """The replication factor of each topic that was created."""
    wanted_topics: frozenset[str]
    """The topics that the last update declared; a refresh does not remove them."""
    subjects: frozenset[str]
    wanted_subjects: frozenset[str]
    registry: str
    """The address of the Schema Registry; empty if no schema is registered."""
    registry_user: str
    """Empty if the registry needs no login."""
    registry_login: Credentials | Login | None
    """The registry's CA and the client certificate; None without TLS."""
    brokers: Mapping[int, str]
    voters: frozenset[str]
    complete: bool
    """Whether the cluster was complete once, so that it may hold more than is declared."""
    urns: tuple[str, ...]
    """The URNs of all resources in Kafka and the registry."""
    acls: tuple[str, ...] = ()
    """The URNs of the ACLs among `urns`."""
    deployed_topics: tuple[DeployedTopic, ...] = ()
    subject_inputs: tuple[Mapping[str, Any], ...] = ()
    """The inputs of each subject. Shared types come before the subjects that reference them."""
    node_ids: dict[str, int] = field(default_factory=dict)
    addresses: Mapping[str, Address] = field(default_factory=dict)
    """Where each broker answers the platform's own programs."""
    settings: Mapping[str, str] | None = None
    """The dynamic settings of all brokers; None until they are deployed."""
    networks: Mapping[str, Mapping[str, tuple[str, ...]]] = field(default_factory=dict)
    """By container: its networks, each with its aliases there."""
    folders: Mapping[str, NodeFolder] = field(default_factory=dict)
    """The folders on chosen disks, by the names of their volumes."""

    @property
    def nodes(self) -> set[str]:
        """The names of all of Kafka's containers, created or not."""
        return {*self.brokers.values(), *self.voters}


def read(resources: Iterable[Mapping[str, Any]]) -> Declared:
    """Read what a state's resources declare."""
    urns: dict[str, str] = {}
    inputs: dict[str, list[Mapping[str, Any]]] = defaultdict(list)
    for resource in resources:
        if resource.get("delete"):
            continue
        kind = str(resource.get("type"))
        name = {"name": topic_name(resource)} if kind == tokens.TOPIC else {}
        inputs[kind].append({**(resource.get("inputs") or {}), **name})
        if kind.startswith(tokens.KAFKA_PREFIX) or kind == tokens.SUBJECT:
            urns[str(resource.get("urn"))] = kind
    identity, check = (
        next(iter(inputs[kind]), {}) for kind in (tokens.CLUSTER_IDENTITY, tokens.CATALOGUE_CHECK)
    )
    deployed = tuple(
        DeployedTopic(
            name=str(topic.get("name")),
            partitions=int(topic.get("partitions") or 1),
            replicas=int(topic.get("replicationFactor") or 1),
            config=topic.get("config") or {},
        )
        for topic in inputs[tokens.TOPIC]
    )
    topics = {topic.name: topic.replicas for topic in deployed}
    subjects = frozenset(str(subject.get("subject")) for subject in inputs[tokens.SUBJECT])
    wanted_subjects = subjects | (check.get("subjects") or {}).keys()
    registry = next(iter(inputs[tokens.SUBJECT]), check) if wanted_subjects else {}
    brokers = {int(node): str(name) for node, name in (identity.get("brokers") or {}).items()}
    voters = frozenset(
        str(voter).partition("@")[2].rpartition(":")[0] for voter in identity.get("voters") or ()
    )
    quorum = (str(voter).rpartition(":")[0].partition("@") for voter in identity.get("voters") or ())
    node_ids = {name: int(number) for number, _, name in quorum} | {name: n for n, name in brokers.items()}
    ready, settings = (
        next(iter(inputs[kind]), {}) for kind in (tokens.CLUSTER_READY, tokens.CLUSTER_SETTINGS)
    )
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
        complete=bool(inputs[tokens.CLUSTER_READY]),
        urns=tuple(urns),
        acls=tuple(urn for urn, kind in urns.items() if kind == tokens.ACL),
        deployed_topics=deployed,
        subject_inputs=tuple(inputs[tokens.SUBJECT]),
        node_ids=node_ids,
        addresses={
            node["name"]: Address(
                host=node["host"], port=int(node["port"]), login=Login.of(node.get("login"))
            )
            for node in ready.get("nodes") or ()
            if node.get("name") and node.get("port")
        },
        settings=settings.get("settings"),
        folders={
            folder["volume"]: NodeFolder(
                path=folder["path"], cluster_id=folder["clusterId"], image=folder["image"]
            )
            for folder in inputs[tokens.DATA_FOLDER]
        },
        networks={
            str(container.get("name")): {
                network["name"]: tuple(network.get("aliases") or ())
                for network in container.get("networksAdvanced") or ()
            }
            for container in inputs[tokens.CONTAINER]
        },
    )


NOTHING = read(())
"""What an empty state declares."""
