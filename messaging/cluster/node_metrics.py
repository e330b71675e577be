"""Works out the quorum from what each node's metrics say about itself. Pure.

Brokers pass questions about the quorum on to the controller that they last used. If that one is cut off,
they wait for it for up to a minute, long after the others have elected a new one.
"""

import re
from collections.abc import Collection, Mapping
from typing import NamedTuple

from messaging.kafka.model import CAUGHT_UP_WITHIN_MS, Quorum

_RAFT = re.compile(r"^kafka_server_raft_metrics_current_(leader|epoch)(?:\{.*\})? (\S+)$", re.MULTILINE)


class Allegiance(NamedTuple):
    """The controller that a node takes for the leader, and in which epoch."""

    leader: int
    epoch: int


def allegiance(page: str) -> Allegiance | None:
    """Reads a node's page of metrics; None if it says nothing about the quorum."""
    values = {name: int(float(value)) for name, value in _RAFT.findall(page)}
    return Allegiance(**values) if values.keys() == set(Allegiance._fields) else None


def elected(allegiances: Mapping[int, Allegiance], voters: Collection[int]) -> Quorum | None:
    """Returns the quorum whose leader a majority follows, itself included; the others count as behind."""
    for node, own in allegiances.items():
        following = {voter for voter in voters if allegiances.get(voter) == own}
        if own.leader == node and 2 * len(following) > len(voters):
            times = {voter: CAUGHT_UP_WITHIN_MS if voter in following else -1 for voter in sorted(voters)}
            return Quorum(leader_id=node, voters=times, epoch=own.epoch)
    return None
