"""Validates a service's rights on topics, on prefixes and on extra consumer groups. Pure."""

import re
from collections.abc import Iterator
from difflib import get_close_matches

from messaging.security.own_users import reserved
from messaging.streams.catalogue.names import entries_with_paths
from messaging.streams.managed_topics import prefix_faults
from messaging.streams.model import Catalogue
from messaging.streams.rights import MESSAGES, METADATA, is_reader, named_services

RIGHTS = ("produce", "consume", "repair")
PREFIX = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,248}\*")
"""It cannot cover the internal topics, which begin with an underscore."""
PREFIXES = "prefixes that begin with a letter or digit and end with `*`"
TOPIC = re.compile(rf"{PREFIX.pattern}|[A-Za-z0-9]([A-Za-z0-9._-]{{0,247}}[A-Za-z0-9])?")
"""A name or a prefix. A name that ends with a separator is a prefix that has lost its star."""
TOPICS = "topics' names, or prefixes that end with `*`; both begin with a letter or digit"
DEPTHS = (METADATA, MESSAGES)
GROUP = re.compile(r"(?!.*::)[A-Za-z0-9._:@/-]{1,249}\*?")
GROUPS = "groups' names of letters, digits and `._:@/-`, with `*` at the end for a prefix"


def service_faults(catalogue: Catalogue) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yields the path and the problem of each invalid right of a service."""
    for at, stream in entries_with_paths(catalogue):
        for right in RIGHTS:
            # a service named like a node would be a super user
            reasons = filter(None, map(reserved, getattr(stream, right)))
            yield from (((*at, "access", right), reason) for reason in reasons)
    readers = {name for stream in catalogue.entries for name in (*stream.consume, *stream.repair)}
    services = named_services(catalogue)
    for service in catalogue.services:
        at = ("services", service.name)
        if reason := reserved(service.name):
            yield at, reason
        elif service.is_empty:
            yield at, "gives no right. It must have produce, consume, repair, manage, inspect or groups"
        elif service.groups and not (is_reader(service) or service.name in readers):
            problem = (
                "has groups, but reads no stream. Correct its name, give it `consume`, or name it in "
                "access.consume of a stream"
            )
            yield at, problem
        for problem in prefix_faults(service, catalogue.entries, services):
            yield (*at, "manage"), problem


def topic_advice(topics: object) -> str:
    """What to add to the refusal of a name or prefix in `produce` or `consume`, or of a list of them."""
    given = [str(topic) for topic in (topics if isinstance(topics, list) else [topics])]
    if "*" in given:
        return f". To let a tool look at all topics, give it `inspect: {MESSAGES}` instead"
    prefixes = [
        f"{topic}*" for topic in given if not TOPIC.fullmatch(topic) and PREFIX.fullmatch(f"{topic}*")
    ]
    return f". For a prefix, write {' and '.join(prefixes)}" if prefixes else ""


def near_misses(catalogue: Catalogue) -> Iterator[str]:
    """Yields a warning for each right on a foreign topic whose name looks like a slip for a declared one."""
    declared = {topic for entry in catalogue.entries for topic in entry.topic_names}
    spellings = {topic.lower(): topic for topic in sorted(declared)}
    for service in catalogue.services:
        named = {topic for topic in (*service.produce, *service.consume) if not topic.endswith("*")}
        for topic in sorted(named - declared):
            for close in get_close_matches(topic.lower(), spellings, n=1, cutoff=0.9):
                yield (
                    f"services.{service.name} has rights on {topic}, which the catalogue does not declare. "
                    f"Did you mean {spellings[close]}?"
                )
