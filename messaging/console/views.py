"""The pages by address. A view names the data that its page needs; `app` reads and renders it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from flask import abort, request

from messaging.admin import backup_status, brokers, dead_letters, groups, messages, subjects, topics
from messaging.admin.cluster import KafkaReader
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline, ReadResult, attempt, gather, shared
from messaging.console import boards, letters, parameters
from messaging.console.verdict import judge
from messaging.registry.client import RegistryClient
from messaging.security.service_login import ServiceLogin
from messaging.streams import owners

BY_PROMETHEUS = "prometheus"

Readers = Mapping[str, Callable[[Deadline], Any]]


@dataclass(frozen=True, kw_only=True)
class ConsoleCluster:
    """A cluster of the console: its name, Kafka, and if configured its registry and Prometheus."""

    name: str
    kafka: KafkaReader
    registry: RegistryClient | None
    prometheus: Prometheus | None = None
    backup: str = ""
    """The address of its backup service, or ``prometheus`` to read the service's metrics there."""
    login: ServiceLogin | None = None
    """What the backup service asks for."""
    owners: Path | None = None
    """The file with the streams' owners and purposes."""
    stack: str = ""
    """The stack's name, for the commands that pages show."""
    manual: str = ""
    """The address of the published manual, for links to runbooks."""


View = tuple[str, Readers | Mapping[str, ReadResult], dict[str, Any]]
"""A page: its title, the readers of its parts or their results, and values from the request."""


def home(clusters: Mapping[str, ConsoleCluster]) -> View:
    """All clusters with their verdicts and most important numbers."""
    checks = {name: _checks(watched) for name, watched in clusters.items()}
    parts = gather({f"{part} of {name}": read for name in checks for part, read in checks[name].items()})
    verdicts = {name: judge({part: parts[f"{part} of {name}"] for part in checks[name]}) for name in checks}
    return "Clusters", {name: parts[f"summary of {name}"] for name in checks}, {"verdicts": verdicts}


def cluster(cluster: ConsoleCluster) -> View:
    """The verdict, brokers, and totals of the cluster."""
    details: Readers = {
        "groups": partial(groups.list_groups, cluster.kafka),
        "dead_letters": partial(dead_letters.summarize, cluster.kafka),
        "sizes": partial(brokers.disk_sizes, cluster.kafka),
        "versions": partial(brokers.versions, cluster.kafka),
        "active_controller": partial(brokers.active_controller, cluster.kafka),
    }
    parts = gather({**_checks(cluster), **details})
    return "Overview", parts, {"verdict": judge(parts)}


def _checks(cluster: ConsoleCluster) -> Readers:
    """The readers that every verdict needs: of Kafka, and of each service that the cluster has."""
    readers: dict[str, Callable[[Deadline], Any]] = {"summary": partial(overview, cluster.kafka)}
    if registry := cluster.registry:
        readers["subjects"] = lambda _: sorted(registry.subjects())
    if cluster.prometheus:
        readers["alerts"] = cluster.prometheus.alerts
    if cluster.backup == BY_PROMETHEUS and cluster.prometheus:
        readers["backup"] = partial(backup_status.from_prometheus, cluster.prometheus)
    elif cluster.backup:
        readers["backup"] = partial(backup_status.from_service, cluster.backup, user=cluster.login)
    return readers


def monitoring(cluster: ConsoleCluster) -> View:
    """Alerts and a dashboard."""
    dashboards = boards.load()
    name = request.args.get("board", "overview")
    hours = parameters.number("hours") or 1
    if cluster.prometheus is None:
        abort(
            404,
            "this cluster is not monitored: set KAFKA_CLUSTERS_<n>_PROMETHEUS to the address of a Prometheus",
        )
    if name not in dashboards:
        abort(404, f"there is no dashboard {name!r}; the dashboards are {', '.join(dashboards)}")
    panels = boards.readers(dashboards[name], cluster.prometheus, hours)
    titles = {key: board["title"] for key, board in dashboards.items()}
    values = {"board": name, "boards": titles, "hours": hours}
    return titles[name], {"alerts": cluster.prometheus.alerts, **panels}, values


def topic_list(cluster: ConsoleCluster) -> View:
    """Matching topics, paginated. The HTML page shows dead letter queues in their stream's row."""
    search = request.args.get("q", "").strip()
    every = request.args.get("all") == "1"
    internal = every or request.args.get("internal") == "1"
    queues = every or request.endpoint == "console.api_topics"
    read = partial(
        topics.list_topics,
        cluster.kafka,
        search,
        parameters.number("page") or 1,
        internal=internal,
        queues=queues,
    )
    readers: Readers = {"topics": read, "sizes": partial(brokers.disk_sizes, cluster.kafka)}
    return "Topics", readers, {"q": search, "internal": internal, "all": every}


def topic(cluster: ConsoleCluster, name: str) -> View:
    """A topic's owner, schemas, queues, partitions, configuration and consumer groups."""
    found = partial(topics.find, cluster.kafka, name)
    configuration = shared(partial(topics.configuration, cluster.kafka, name))
    readers: dict[str, Callable[[Deadline], Any]] = {
        "topic": partial(topics.detail, cluster.kafka, name),
        "related": partial(topics.related, cluster.kafka, name),
        "configuration": configuration,
        "retention": lambda deadline: topics.retention(configuration(deadline)),
        "size": lambda deadline: brokers.disk_sizes(cluster.kafka, deadline).topics.get(name),
        "consumers": lambda deadline: [
            row
            for row in groups.list_groups(cluster.kafka, deadline).rows
            if name in row.topics and (name.startswith("_") or not row.internal)
        ],
    }
    # These ask Kafka first, so that the page has status 503 while Kafka is down.
    if file := cluster.owners:
        readers["owner"] = lambda deadline: owners.of_topic(file, found(deadline).name)
    if registry := cluster.registry:
        readers["subjects"] = lambda deadline: topics.subjects_of(found(deadline).name, registry.subjects())
    return name, readers, {"name": name, "queue_of": dead_letters.stream_of(name)}


def message_list(cluster: ConsoleCluster, name: str) -> View:
    """Messages of a topic: from its end, by offset, by time, by text, or by fields."""
    query, read = parameters.query_and_reader(partial(messages.read, cluster.kafka, cluster.registry, name))
    readers: Readers = {
        "messages": read,
        "topic": partial(topics.find, cluster.kafka, name),
    }
    times = {key: request.args.get(key, "") for key in ("time", "until")}
    follows = request.args.get("follow") == "1" and query.mode == "newest" and query.until is None
    return f"Messages of {name}", readers, {"name": name, "query": query, **times, "follows": follows}


def group_list(cluster: ConsoleCluster) -> View:
    """Consumer groups with their lag; people see the internal ones only if they ask for all."""
    every = request.args.get("all") == "1"
    return "Consumer groups", {"groups": partial(groups.list_groups, cluster.kafka)}, {"all": every}


def group(cluster: ConsoleCluster) -> View:
    """A consumer group's members, and its lag in each partition."""
    name = parameters.required("id")
    return name, {"group": partial(groups.detail, cluster.kafka, name)}, {"id": name}


def subject_list(cluster: ConsoleCluster) -> View:
    """The registry's subjects that match a search."""
    search = request.args.get("q", "").strip()
    read = partial(subjects.list_subjects, _registry(cluster), search)
    return "Schemas", {"subjects": read}, {"q": search}


def subject(cluster: ConsoleCluster) -> View:
    """A subject's schema, and its changes since another version."""
    name = parameters.required("name")
    version = parameters.number("version")
    against = parameters.number("against")
    read = partial(subjects.detail, _registry(cluster), name, version, against)
    return name, {"subject": read}, {"name": name}


def dead_letter_list(cluster: ConsoleCluster) -> View:
    """The four dead letter queues of every stream, with counts and latest arrivals."""
    return "Dead letters", {"dead_letters": partial(dead_letters.summarize, cluster.kafka)}, {}


def dead_letter_queue(cluster: ConsoleCluster, stream: str, error_class: str) -> View:
    """The newest messages of a queue, or those that match a search, with their headers as columns."""
    if error_class not in dead_letters.SUFFIXES:
        abort(404, f"there is no class {error_class!r}; the classes are {', '.join(dead_letters.SUFFIXES)}")
    queue = dead_letters.queue_names(stream)[error_class]
    query, reader = parameters.query_and_reader(
        partial(messages.read, cluster.kafka, cluster.registry, queue)
    )
    read = shared(reader)
    readers: dict[str, Callable[[Deadline], Any]] = {
        "letters": lambda deadline: dead_letters.letters(read(deadline)),
        "range": lambda deadline: {key: value for key, value in read(deadline).items() if key != "messages"},
        "progress": partial(letters.progress, cluster.kafka, queue, read),
        "commands": lambda deadline: letters.commands(queue, cluster.stack, read(deadline), query.texts),
    }
    if query.texts:
        readers["searched"] = lambda deadline: read(deadline)["searched"]
    values = {"stream": stream, "error_class": error_class, "queue": queue, "query": query}
    values |= {"stack": cluster.stack, "manual": cluster.manual}
    return queue, readers, values


_UNDER = "/clusters/<cluster>"
PAGES: Mapping[str, tuple[str, str, Callable[..., View]]] = {
    "": ("home", "", home),
    _UNDER: ("cluster", "cluster", cluster),
    f"{_UNDER}/monitoring": ("monitoring", "monitoring", monitoring),
    f"{_UNDER}/topics": ("topics", "topics", topic_list),
    f"{_UNDER}/topics/<name>": ("topic", "topics", topic),
    f"{_UNDER}/topics/<name>/messages": ("messages", "topics", message_list),
    f"{_UNDER}/groups": ("groups", "groups", group_list),
    # names of groups and subjects may contain any character, so these are parameters
    f"{_UNDER}/group": ("group", "groups", group),
    f"{_UNDER}/subjects": ("subjects", "subjects", subject_list),
    f"{_UNDER}/subject": ("subject", "subjects", subject),
    f"{_UNDER}/dead-letters": ("dead_letters", "dead_letters", dead_letter_list),
    f"{_UNDER}/dead-letters/<stream>/<error_class>": ("dead_letter_queue", "dead_letters", dead_letter_queue),
}
"""By address: a page's name and template, the list that it belongs to, and its view."""


def _registry(cluster: ConsoleCluster) -> RegistryClient:
    if cluster.registry is None:
        abort(404, "there is no Schema Registry: set KAFKA_CLUSTERS_<n>_SCHEMAREGISTRY to its address")
    return cluster.registry


def overview(cluster: KafkaReader, deadline: Deadline) -> dict[str, Any]:
    """A cluster's brokers and totals, and its numbers of under-replicated and offline partitions."""
    metadata = cluster.metadata(deadline)
    by_id = {broker.id: broker for broker in metadata.brokers}
    # Brokers' own settings are useful, but the page works without them.
    configs, _ = attempt(lambda: cluster.broker_configs(by_id, deadline.share(0.4)))
    settings = {
        broker: {entry.name: entry.value for entry in entries} for broker, entries in (configs or {}).items()
    }
    partitions = [partition for topic in metadata.topics.values() for partition in topic.partitions]
    absent = sorted({replica for partition in partitions for replica in partition.replicas} - by_id.keys())
    unwell = {
        "under_replicated": sum(partition.under_replicated for partition in partitions),
        "offline": sum(partition.leader is None for partition in partitions),
    }
    return {
        "cluster_id": metadata.cluster_id or None,
        "brokers": [
            {
                "id": number,
                "host": broker.host,
                "port": broker.port,
                "rack": settings.get(number, {}).get("broker.rack"),
                "roles": sorted((settings.get(number, {}).get("process.roles") or "broker").split(",")),
                "version": settings.get(number, {}).get("inter.broker.protocol.version"),
                "leaders": sum(partition.leader == number for partition in partitions),
                "replicas": sum(number in partition.replicas for partition in partitions),
                "out_of_sync": sum(
                    number in partition.replicas and number not in partition.isr for partition in partitions
                ),
            }
            for number, broker in by_id.items()
        ],
        "absent": absent,
        "topics": len(metadata.topics),
        "listed_topics": len(topics.listed(metadata.topics.values())),
        "partitions": len(partitions),
        **unwell,
        "healthy": not (absent or any(unwell.values())),
    }
