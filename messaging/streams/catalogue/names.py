"""Names in a catalogue that Kafka, Pulumi or a file system cannot hold, or cannot tell apart. Pure."""

from collections.abc import Callable, Iterable, Iterator

from messaging.conventions.naming import LONGEST_TOPIC
from messaging.streams.model import Catalogue, StreamEntry
from messaging.texts.phrases import bare_key, entry_file, phrase

_PULUMI_MARKERS = frozenset({"04da6b54-80e4-46f7-96ec-b56ff0331ba9", "4dabf18193072939515e22adb298388d"})
"""In Pulumi's protocol, these texts mark an unknown value and a special object."""


def entries_with_paths(catalogue: Catalogue) -> Iterator[tuple[tuple[str, str], StreamEntry]]:
    """Yields the path of each entry in the catalogue, with the entry."""
    for key, entries in (("streams", catalogue.streams), ("topics", catalogue.topics)):
        yield from (((key, entry.name), entry) for entry in entries)


def name_faults(
    catalogue: Catalogue, place: Callable[[tuple[str, ...]], str] | None = None
) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yields the path and the problem of each unusable name. `place` says where an entry is written."""
    owners: dict[str, tuple[str, str]] = {}
    for at, entry in entries_with_paths(catalogue):
        for name in entry.topic_names:
            if owners.setdefault(name, at) != at:
                where = f" in {place(owners[name])}" if place else ""
                yield at, f"has the topic {name}, and so has {owners[name][1]}{where}"
        if entry.name in _PULUMI_MARKERS:
            yield at, "has a name that Pulumi reserves for its own protocol"
        if len(entry.name) <= LONGEST_TOPIC < (longest := max(map(len, entry.topic_names))):
            problem = phrase(
                f"would have a dead letter queue whose name has {longest} characters, and Kafka allows "
                f"{LONGEST_TOPIC}. Shorten the name, or set ",
                bare_key("deadLetters.queues"),
                " to general or none",
            )
            yield at, problem
    streams: dict[str, str] = {}
    for stream in catalogue.streams:
        if (other := streams.setdefault(stream.name.lower(), stream.name)) != stream.name:
            problem = (
                f"differs from {other} only in case, so they would share their folders in schemas/history on "
                "macOS and Windows. Rename one, or declare it under `topics`"
            )
            yield ("streams", stream.name), problem


def collisions(names: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Pairs of topics that differ only in `.` and `_`. Kafka refuses to create the second one."""
    seen: dict[str, str] = {}
    for name in sorted(names):
        if (other := seen.setdefault(name.replace(".", "_"), name)) != name:
            yield other, name


def collision_message(first: str, second: str) -> str:
    """The refusal of two topics that collide."""
    return phrase(
        f"the topics {first} and {second} differ only in `.` and `_`, which Kafka does not allow. Rename "
        "one in ",
        entry_file(first, second),
    )
