"""The topics that the streams of a catalogue become on a cluster. Pure."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field

from messaging.errors import MessagingError
from messaging.streams import model
from messaging.streams.catalogue.names import collision_message, collisions
from messaging.streams.model import StreamEntry, TopicSpec
from messaging.texts.phrases import (
    entry_file,
    first_few,
    join_phrases,
    phrase,
    unless_stream,
    with_entry_files,
)
from messaging.texts.text import short_list

_REMOTE = "remote.storage.enable"


@dataclass(frozen=True, kw_only=True, slots=True)
class TopicConstraints:
    """Defaults and limits of a cluster for topics."""

    brokers: int
    replication_factor: int
    min_insync_replicas: int
    is_durable: bool = False
    """Whether the failure of one broker must never stop producers."""
    largest_bytes: int = model.LARGEST_BYTES
    """The largest batch that its brokers accept."""
    has_other_topics: bool = False
    """Whether topics may exist that the stack has not created. Their names may collide."""
    defaults: Mapping[str, str] = field(default_factory=dict)
    """The retention, cleanup policy and age limit that topics inherit; empty if others run the brokers."""
    lacks_tiered_storage: bool = False
    """Whether its brokers are known to refuse `remote.storage.enable`."""


def plan(
    entries: Collection[StreamEntry], environment: str, promises: TopicConstraints
) -> dict[str, tuple[TopicSpec, ...]]:
    """The topics of each entry, its own first; the error lists all that the cluster cannot have."""
    planned = {
        entry.name: model.topics(
            entry,
            environment,
            min_insync_replicas=promises.min_insync_replicas,
            replication_factor=promises.replication_factor,
            largest_bytes=promises.largest_bytes,
            defaults=promises.defaults,
        )
        for entry in entries
    }
    if refusals := [*_refusals(planned, promises)]:
        raise MessagingError(with_entry_files(join_phrases("\n", refusals), model.entry_files(entries)))
    return planned


def _refusals(planned: Mapping[str, tuple[TopicSpec, ...]], promises: TopicConstraints) -> Iterator[str]:
    if not promises.has_other_topics:
        pairs = collisions(topic.name for topics in planned.values() for topic in topics)
        yield from first_few({second: collision_message(first, second) for first, second in pairs})
    own = {name: topics[0] for name, topics in planned.items()}
    remote = [name for name, topic in own.items() if topic.config.get(_REMOTE) == "true"]
    if promises.lacks_tiered_storage and remote:
        yield phrase(
            f"topics with {_REMOTE}: {short_list(remote)}. This stack's brokers have no tiered storage, "
            "and would refuse them. Remove the setting in ",
            entry_file(*remote),
            unless_stream(", or move it below the `environments` of a stack whose cluster has that"),
        )
    replicas = {name: topic.replication_factor for name, topic in own.items()}
    if many := {name: f"{name} ({count})" for name, count in replicas.items() if count > promises.brokers}:
        yield phrase(
            f"topics with more replicas than there are brokers, {promises.brokers}: "
            f"{short_list([*many.values()])}. Give them fewer in ",
            entry_file(*many),
        )
    needed = {
        name: int(topic.config.get("min.insync.replicas", promises.min_insync_replicas))
        for name, topic in own.items()
    }
    weak = {
        name: f"{name} ({count}; a write needs {needed[name]})"
        for name, count in replicas.items()
        if count <= needed[name] and name not in many
    }
    if promises.is_durable and weak:
        yield phrase(
            f"topics with too few replicas: {short_list([*weak.values()])}. One broker's failure would stop "
            "writers. Give them at least one more in ",
            entry_file(*weak),
            " than a write needs",
        )
