"""Policies that keep data: complete streams, protection, volumes, and rolling changes of nodes."""

from collections.abc import Iterable

from pulumi_policy import PolicyResource

from messaging.guardrails.ignoring import unless_deployed
from messaging.guardrails.inheritance import is_left_to_cluster, value_of
from messaging.guardrails.reading import (
    CONTAINER,
    NETWORK,
    ROLE,
    STREAM,
    SUBJECT,
    TOPIC,
    VOLUME,
    Findings,
    Resource,
    nodes,
    number,
    of_type,
    streams,
)
from messaging.guardrails.rule import policy

_QUEUES = {
    "": ".dlq",
    "validation_error": ".dlq.validation_error",
    "processing_error": ".dlq.processing_error",
    "poison": ".dlq.poison",
}
"""The suffixes of a stream's dead letter queues, by class of error."""
_REBUILT = [
    f"messaging:index:{name}"
    for name in ("LoadBalancer", "Certificates", "Monitoring", "Bridge", "NodeNames", "RetainedVolume")
]
"""Components whose volumes need no protection.

Their content can be recreated or matters only briefly, or the volume stays on its Docker engine after the
stack has removed it.
"""
_FOLDERS = ("log.dirs", "log.dir", "metadata.log.dir")
"""Settings with a node's data folders."""


@policy("stream-dead-letters", fix="Let EventStream expand the catalogue; add no topic beside it.")
def _dead_letters(resources: list[Resource]) -> Findings:
    """Every stream has its topic and its dead letter queues, by default four."""
    topics = of_type(resources, TOPIC)
    for name, stream in streams(resources).items():
        if missing := [topic for topic in (name, *_queues(name, stream)) if topic not in topics]:
            yield stream, f"The stream {name} has no topic {', '.join(missing)}."


@policy("dead-letter-retention", fix="Raise deadLetters.retention; leave cleanup.policy at delete.")
def _dead_letter_retention(resources: list[Resource]) -> Findings:
    """Dead letter queues are not compacted, and keep messages at least as long as their stream."""
    topics = of_type(resources, TOPIC)
    for name, stream in streams(resources).items():
        for queue in (topics[queue] for queue in _queues(name, stream) if queue in topics):
            if (cleanup := queue.settings.get("cleanup.policy", "delete")) != "delete":
                yield queue, f"{queue} has cleanup.policy {cleanup}; only delete is allowed."
            is_known = name in topics and not is_left_to_cluster(queue, "retention.ms")
            if is_known and _retention_ms(queue) < _retention_ms(topics[name]):
                problem = f"{queue} keeps dead letters for less time than {name} keeps messages."
                yield queue, unless_deployed(queue, "retention.ms", problem)


def _queues(name: str, stream: Resource) -> list[str]:
    """The dead letter queues of a stream; a plain topic has none."""
    stated = stream.props.get("queues")
    error_classes = _QUEUES if stated is None else stated
    return [f"{name}{_QUEUES[error_class]}" for error_class in error_classes]


def _retention_ms(topic: Resource) -> float:
    if value_of(topic, "cleanup.policy") == "compact":
        return 0
    retention = number(value_of(topic, "retention.ms")) or 0
    return float("inf") if retention == -1 else retention


@policy("topic-names-differ", fix="Rename one of them.")
def _names_differ(resources: list[Resource]) -> Findings:
    """The names of two topics never differ only in dots and underscores."""
    first_names: dict[str, str] = {}
    for name, topic in of_type(resources, TOPIC).items():
        first = first_names.setdefault(name.replace(".", "_"), name)
        if first != name:
            yield topic, f"The topics {first} and {name} differ in dots and underscores alone."


@policy("stream-owner", STREAM, fix="Add owner and purpose to the stream.")
def _owner(stream: Resource) -> Iterable[str]:
    """Every stream has an owner and a description."""
    for key in ("owner", "purpose"):
        if not str(stream.props.get(key) or "").strip():
            yield f"The stream {stream.name} states no {key}."


@policy(
    "data-protected", TOPIC, VOLUME, NETWORK, SUBJECT, fix="Create it with protect=True.", rebuilt=_REBUILT
)
def _protected(resource: Resource, rebuilt: list[str]) -> Iterable[str]:
    """Topics, volumes, networks and schemas are protected against deletion."""
    if not resource.source.opts.protect and not any(f"{component}$" in resource.urn for component in rebuilt):
        yield f"{resource} is not protected, so a change may delete or replace it."


@policy("backup-configured", fix="Set messaging:backup.to, or the argument `backup`.", is_opt_in=True)
def _backup(resources: list[Resource]) -> Findings:
    """A cluster with brokers of its own has a continuous backup."""
    has_backup = any(item.labels.get(ROLE) == "backup" for item in of_type(resources, CONTAINER).values())
    if has_backup:
        return
    for node in nodes(resources)[:1]:
        yield node, "The cluster has no backup: replicas do not bring back a deleted topic or lost hosts."


@policy("data-on-volume", fix="Mount a docker.Volume of its own there.")
def _on_volume(resources: list[Resource]) -> Findings:
    """A Kafka node keeps its data on a named volume of its own."""
    volumes = of_type(resources, VOLUME)
    used = [
        name
        for container in of_type(resources, CONTAINER).values()
        for name in {*_mounts(container).values()}
    ]
    for node in nodes(resources):
        settings = node.settings
        mounts = _mounts(node)
        folders = [folder for name in _FOLDERS for folder in settings.get(name, "").split(",") if folder]
        if not folders:
            yield node, f"{node} does not say in log.dirs where its data is."
        for folder in folders:
            # The innermost mount determines where the folder is stored.
            covering = [path for path in mounts if f"{folder}/".startswith(f"{path.rstrip('/')}/")]
            volume = mounts[max(covering, key=len)] if covering else ""
            if volume not in volumes:
                storage = volume or "no named volume"
                yield node, f"{node} keeps {folder} on {storage}; a volume of this stack is required."
            elif used.count(volume) > 1:
                yield node, f"{node} keeps {folder} on {volume}, which another container mounts, too."


def _mounts(container: Resource) -> dict[str, str]:
    """The mount points of a container, each with its volume's name; empty for other mounts."""
    sources = {entry["containerPath"]: entry.get("volumeName") or "" for entry in container.items("volumes")}
    sources |= {mount["target"]: mount.get("source") or "" for mount in container.items("mounts")}
    return sources | dict.fromkeys(container.props.get("tmpfs") or {}, "")


@policy("nodes-one-by-one", fix="Name the previous node in depends_on.")
def _one_by_one(resources: list[Resource]) -> Findings:
    """Kafka nodes are changed one after another."""
    known: dict[str, frozenset[str]] = {}
    containers = nodes(resources)
    for index, node in enumerate(containers):
        for other in containers[index + 1 :]:
            waits = node.urn in _dependencies(other.source, known)
            if not waits and other.urn not in _dependencies(node.source, known):
                yield other, f"{other} and {node.name} do not wait for each other: both may stop."


def _dependencies(node: PolicyResource, known: dict[str, frozenset[str]]) -> frozenset[str]:
    """The URNs of all direct and indirect dependencies of a resource."""
    if node.urn not in known:
        chains = ({direct.urn} | _dependencies(direct, known) for direct in node.dependencies)
        known[node.urn] = frozenset().union(*chains)
    return known[node.urn]


@policy("nodes-of-plain-values", fix="Use the literal name or address, and order by depends_on.")
def _plain_values(resources: list[Resource]) -> Findings:
    """A Kafka node is built from plain values, not from outputs of other resources."""
    for node in nodes(resources):
        for key, sources in sorted(node.source.property_dependencies.items()):
            for source in sources:
                yield node, f"{node} takes {key} from {source.name}, and is deleted before that one is."
