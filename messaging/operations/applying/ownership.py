"""Refuses a cluster or a Schema Registry that a stack owns: its next update would find foreign topics.

A cluster's id is a hash of its stack's name, so it tells nothing without that name. A stack's own brokers
show by their listeners. On an existing cluster, a stack leaves no mark other than the canary's topic, so the
stack files of the catalogue's project are read, too.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from messaging.admin.lookup import deadline
from messaging.conventions.kafka_objects import addresses_in
from messaging.conventions.naming import CANARY_TOPIC, SCHEMAS_TOPIC
from messaging.errors import CommandError, MessagingError
from messaging.kafka.model import Metadata
from messaging.stack.connection import ClusterAccess, ClusterConnection
from messaging.stack.project import StackFiles
from messaging.stack.state_file import find_project

_LISTENERS = (
    {("CLIENT", "9092"), ("EXTERNAL", "19092")},
    {("APPS", "9192"), ("OUTSIDE", "19192")},
)
"""Names and ports of a stack's listeners for applications, without and with TLS. Each broker has a pair."""
_ADVICE = (
    "`messaging apply` is only for throw-away brokers, so nothing was changed. "
    "Deploy a stack's catalogue with `pulumi up`"
)


def refuse_named_in_project(access: ClusterAccess, folder: Path) -> None:
    """Refuse the existing cluster or the registry of a stack in the project of `folder`, if it has one."""
    given = {("kafka", "brokers"): access.brokers, ("schemaRegistry", "url"): access.registry}
    for stack in _stacks(folder):
        for (section, key), address in given.items():
            named = ""
            with suppress(MessagingError):  # `pulumi` reports a broken file
                named = str(stack.section(section).get(key) or "")
            if named and (named == address or addresses_in(named) & addresses_in(address)):
                raise CommandError(f"a stack uses this {section}.{key}: see {stack.file.name}. {_ADVICE}")


def refuse_owned_cluster(connection: ClusterConnection, metadata: Metadata) -> None:
    """Refuse a cluster that shows a stack's marks, or hides them from this login."""
    at = connection.platform.brokers
    if CANARY_TOPIC in metadata.topics:
        raise CommandError(f"a stack uses the cluster at {at}: it has the topic {CANARY_TOPIC}. {_ADVICE}")
    try:
        (settings,) = connection.cluster.broker_configs([metadata.brokers[0].id], deadline()).values()
    except MessagingError as error:
        raise CommandError(
            f"the brokers at {at} do not show their settings, so a stack may own them ({error}). {_ADVICE}"
        ) from None
    if any(entry.name == "listeners" and are_of_a_stack(entry.value or "") for entry in settings):
        raise CommandError(
            f"a stack owns the cluster at {at}: its brokers have a stack's listeners. {_ADVICE}"
        )


def are_of_a_stack(listeners: str) -> bool:
    """Whether a broker's setting `listeners` is that of a stack's broker."""
    ports = set(re.findall(r"(\w+)://[^,]*:(\d+)", listeners))
    return any(pair <= ports for pair in _LISTENERS)


def refuse_foreign_registry(
    access: ClusterAccess, topics: Collection[str], subjects: Collection[str]
) -> None:
    """Refuse a registry that serves another cluster: this one has neither its store nor its streams."""
    streams = {match[1] for name in subjects if (match := re.fullmatch(r"(.+)-(?:key|value)", name))}
    if streams and SCHEMAS_TOPIC not in topics and streams.isdisjoint(topics):
        raise CommandError(
            f"the registry at {access.registry} serves another cluster: it has schemas of streams such as "
            f"{min(streams)}, and {access.brokers} has none of them, nor the topic {SCHEMAS_TOPIC}. {_ADVICE}"
        )


def _stacks(folder: Path) -> Iterator[StackFiles]:
    try:
        project = find_project(folder)
    except CommandError:
        return
    for file in sorted(project.glob("Pulumi.*.yaml")):
        yield StackFiles(project, file.stem.removeprefix("Pulumi."))
