"""The topics that the streams of a catalogue become on a cluster. Pure."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from messaging.errors import MessagingError
from messaging.streams import model
from messaging.streams.catalogue_names import collision_message, collisions
from messaging.streams.model import StreamEntry, TopicSpec
from messaging.texts.phrases import CATALOGUE_FILE, join_phrases, phrase, unless_stream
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
    entries: Iterable[StreamEntry], environment: str, promises: TopicConstraints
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
    names = [topic.name for topics in planned.values() for topic in topics]
    if not promises.has_other_topics and (pairs := [*collisions(names)]):
        raise MessagingError(join_phrases("\n", (collision_message(*pair) for pair in pairs)))
    remote = [name for name, topics in planned.items() if topics[0].config.get(_REMOTE) == "true"]
    if promises.lacks_tiered_storage and remote:
        raise MessagingError(
            phrase(
                f"topics with {_REMOTE}: {short_list(remote)}. This stack's brokers have no tiered storage, "
                "and would refuse them. Remove the setting in ",
                CATALOGUE_FILE,
                unless_stream(", or move it below the `environments` of a stack whose cluster has that"),
            )
        )
    replicas = {name: topics[0].replication_factor for name, topics in planned.items()}
    if many := [f"{name} ({count})" for name, count in replicas.items() if count > promises.brokers]:
        raise MessagingError(
            phrase(
                f"topics with more replicas than there are brokers, {promises.brokers}: {', '.join(many)}. "
                "Give them fewer in ",
                CATALOGUE_FILE,
            )
        )
    needed = {
        name: int(topics[0].config.get("min.insync.replicas", promises.min_insync_replicas))
        for name, topics in planned.items()
    }
    weak = [
        f"{name} ({count}; a write needs {needed[name]})"
        for name, count in replicas.items()
        if count <= needed[name]
    ]
    if promises.is_durable and weak:
        raise MessagingError(
            phrase(
                f"topics with too few replicas: {', '.join(weak)}. One broker's failure would stop writers. "
                "Give them at least one more in ",
                CATALOGUE_FILE,
                " than a write needs",
            )
        )
    return planned
