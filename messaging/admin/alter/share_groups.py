"""Sets the start offsets and the settings of share groups."""

from collections.abc import Mapping

from messaging.admin.alter import groups
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.errors import MessagingError
from messaging.kafka import configs
from messaging.kafka.groups import set_share_offsets
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, Node, UnknownRequestError, first_answer

_CALL_SECONDS = 20.0
"""The first share group of a cluster waits until Kafka has created the topic for its state."""
NO_SHARE_GROUPS = "this Kafka cannot set the offsets of share groups"
_REFUSALS = {
    29: "this login may not read the topic",
    30: "this login lacks the right Read on the group",
    35: NO_SHARE_GROUPS,
    69: "the cluster has another kind of group with this name, or this Kafka cannot create a share group",
}


class RefusedError(MessagingError):
    """Kafka refuses a change of a share group, and would refuse it again. The message is the reason."""


def set_offsets(cluster: KafkaReader, group: str, offsets: Mapping[PartitionId, int]) -> None:
    """Set where a share group without members goes on. Kafka forgets what it has acknowledged beyond."""

    def send(coordinator: Address) -> set[int]:
        try:
            errors = set_share_offsets(Node.at(coordinator, _CALL_SECONDS), group, offsets)
        except UnknownRequestError:
            raise RefusedError(NO_SHARE_GROUPS) from None
        if refusals := errors & _REFUSALS.keys():
            raise RefusedError(_REFUSALS[max(refusals)])
        return errors

    groups.change(cluster, group, send)


def configure(cluster: KafkaReader, group: str, settings: Mapping[str, str]) -> None:
    """Set some of a group's settings. The group need not exist yet."""
    (result,) = first_answer(
        cluster.addresses(Deadline(SECONDS)),
        lambda broker: configs.alter(Node.at(broker, _CALL_SECONDS), configs.GROUP, {group: settings}),
    ).values()
    if result.code:
        raise RefusedError(result.reason.rstrip("."))
