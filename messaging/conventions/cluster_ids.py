"""The ids of a platform's Kafka clusters: the first one, and a new one for each recovery. Pure.

Kafka refuses a node with another id, so the nodes of a lost site cannot join the recovered cluster. All ids
of one platform begin alike, which tells its backups and its teams' stacks from those of another platform.
"""

import base64
import hashlib
import re
import secrets

FORM = re.compile(r"\w[\w-]{20}[AQgw]", re.ASCII)
"""16 bytes in base64, without padding."""
_SHARED_CHARACTERS = 12


def first(project: str, stack: str, instance: str) -> str:
    """The id of a cluster that was never recovered. It is deterministic, so it matches existing volumes."""
    # Kafka's tools would take an id that begins with a dash for an option.
    attempt = 0
    identifier = "-"
    while identifier.startswith("-"):
        origin = "\0".join((project, stack, instance, str(attempt)))
        identifier = _encoded(hashlib.sha256(origin.encode()).digest()[:16])
        attempt += 1
    return identifier


def successor(cluster_id: str) -> str:
    """A new id for the same platform. It is random: two recoveries from one backup must differ, too."""
    return cluster_id[:_SHARED_CHARACTERS] + _encoded(secrets.token_bytes(16))[_SHARED_CHARACTERS:]


def are_of_one_platform(one: str, other: str) -> bool:
    """Whether two ids are equal, or differ only by recoveries."""
    are_generated = all(map(FORM.fullmatch, (one, other)))
    return one == other or (are_generated and one[:_SHARED_CHARACTERS] == other[:_SHARED_CHARACTERS])


def _encoded(identifier: bytes) -> str:
    return base64.urlsafe_b64encode(identifier).decode().rstrip("=")
