"""Validates a service's rights on topic prefixes and on extra consumer groups. Pure."""

import re
from collections.abc import Iterator

from messaging.security.own_users import reserved
from messaging.streams.catalogue_names import entries_with_paths
from messaging.streams.managed_topics import prefix_faults
from messaging.streams.model import Catalogue
from messaging.streams.rights import named_services

RIGHTS = ("produce", "consume", "repair")
PREFIX = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,248}\*")
"""It cannot cover the internal topics, which begin with an underscore."""
PREFIXES = "prefixes that begin with a letter or digit and end with `*`"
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
    readers.update(service.name for service in catalogue.services if service.manage)
    services = named_services(catalogue)
    for service in catalogue.services:
        at = ("services", service.name)
        if reason := reserved(service.name):
            yield at, reason
        elif service.is_empty:
            yield at, "gives no right. It must have produce, consume, repair, manage or groups"
        elif service.groups and not (service.consume or service.repair or service.name in readers):
            problem = (
                "has groups, but reads no stream. Correct its name, give it `consume`, or name it in "
                "access.consume of a stream"
            )
            yield at, problem
        for problem in prefix_faults(service, catalogue.entries, services):
            yield (*at, "manage"), problem
