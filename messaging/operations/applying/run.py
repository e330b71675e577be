"""Waits for a throw-away cluster and its registry, and adds what they lack of a catalogue."""

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from confluent_kafka.admin import NewTopic

from messaging.admin.alter import topics as alter_topics
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import CommandError
from messaging.kafka import cluster, configs
from messaging.kafka.model import Metadata
from messaging.operations import catalogue_contents, missing_versions
from messaging.operations.applying import ownership, topics
from messaging.operations.catalogue_contents import WantedTopic
from messaging.registry.client import UnreachableError
from messaging.registry.transport import OUTAGE_SECONDS
from messaging.stack.connection import ClusterAccess, ClusterConnection, NoBrokerError
from messaging.waiting import until

log = logging.getLogger(__name__)

_PAUSE_SECONDS = 0.1
_LEADER_SECONDS = 30.0


@dataclass(frozen=True, kw_only=True)
class Applied:
    """What was added, or would be, and what exists in another form."""

    topics: list[str]
    subjects: list[str]
    versions: int
    differences: list[str]


def apply(access: ClusterAccess, folder: Path, stack: str, *, wait_seconds: float, dry_run: bool) -> Applied:
    """Add the topics and schemas of the catalogue in `folder`, in the sizes for `stack`."""
    contents = catalogue_contents.of_files(folder, stack)
    if contents.versions and not access.registry:
        raise CommandError("the catalogue has schemas. Name their registry: --registry http://HOST:PORT")
    ownership.refuse_named_in_project(access, folder)
    limit = Deadline(wait_seconds)
    connection, metadata = _once_up(lambda: _connect(access), "Kafka", limit)
    ownership.refuse_owned_cluster(connection, metadata)
    with access.registry_client(OUTAGE_SECONDS) as registry:
        schemas = missing_versions.Plan()
        if registry and contents.versions:
            subjects = _once_up(registry.subjects, "the Schema Registry", limit)
            metadata = connection.cluster.metadata(deadline(), fresh=True)
            ownership.refuse_foreign_registry(access, metadata.topics, subjects)
            schemas = missing_versions.plan(registry, contents.versions)
            if dry_run and (refusals := missing_versions.refusals(registry, schemas)):
                raise CommandError("\n".join(refusals))
        differences = _differences(connection, metadata, contents.topics)
        missing = {name: topic for name, topic in contents.topics.items() if name not in metadata.topics}
        _create(connection, missing, len(metadata.brokers), dry_run=dry_run)
        if registry and not dry_run:
            missing_versions.carry_out(registry, schemas)
    if missing and not dry_run:
        _wait_for_leaders(connection, missing)
    return Applied(
        topics=sorted(missing),
        subjects=schemas.subjects,
        versions=len(schemas.versions),
        differences=[*differences, *schemas.differences.values()],
    )


def _connect(access: ClusterAccess) -> tuple[ClusterConnection, Metadata]:
    connection = access.connect()
    return connection, connection.cluster.metadata(deadline())


def _once_up[Answer](ask: Callable[[], Answer], server: str, limit: Deadline) -> Answer:
    """Repeat a request while its server may still be starting."""

    def attempt() -> Answer | Exception:
        try:
            return ask()
        except (NoBrokerError, ReadError, UnreachableError) as error:
            return error

    answer = until(
        attempt,
        done=lambda answer: not isinstance(answer, Exception),
        seconds=limit.left(),
        pause=_PAUSE_SECONDS,
        progress=lambda error, _: log.info("waiting for %s: %s", server, error),
    )
    if isinstance(answer, Exception):
        raise CommandError(f"{answer}. If {server} needs longer to start, raise --wait")
    return answer


def _differences(
    connection: ClusterConnection, metadata: Metadata, wanted: Mapping[str, WantedTopic]
) -> list[str]:
    broker = connection.cluster.addresses(deadline())[0]
    existing = cluster.configuration(broker, configs.TOPIC, wanted.keys() & metadata.topics.keys())
    lines = []
    for name, settings in sorted(existing.items()):
        if other := [*topics.differences(wanted[name], len(metadata.topics[name].partitions), settings)]:
            advice = "To get the catalogue's, remove it with `messaging topic delete`"
            lines.append(f"the topic {name} has {', '.join(other)}. {advice}")
    return lines


def _create(
    connection: ClusterConnection, missing: Mapping[str, WantedTopic], brokers: int, *, dry_run: bool
) -> None:
    fitted = {name: topics.fitted(topic, brokers) for name, topic in missing.items()}
    new = [
        NewTopic(name, topic.partitions, topic.replicas or -1, config=dict(topic.config))
        for name, topic in fitted.items()
    ]
    if new:
        alter_topics.create_all(connection.admin_client(), new, dry_run=dry_run)


def _wait_for_leaders(connection: ClusterConnection, created: Mapping[str, WantedTopic]) -> None:
    """Return when clients can use the new topics: brokers learn of them after the controller has answered."""

    def leaderless() -> list[str]:
        known = connection.cluster.metadata(deadline(), fresh=True).topics
        return [name for name in created if name not in known or known[name].offline]

    if names := until(
        leaderless, done=lambda names: not names, seconds=_LEADER_SECONDS, pause=_PAUSE_SECONDS
    ):
        raise CommandError(f"{names[0]} was created, but has no leader yet. Check the brokers' logs")
