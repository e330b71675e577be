"""Sets the start offsets and the settings of share groups."""

from collections.abc import Mapping
from itertools import groupby

from messaging.admin.alter import groups
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.errors import MessagingError
from messaging.kafka import cluster as nodes
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, UnknownRequestError, ask, call, error_name, first_answer

_CALL_SECONDS = 20.0
"""The first share group of a cluster waits until Kafka has created the topic for its state."""
_SET = 0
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
    from messaging.admin.group_requests import AlterShareOffsetsRequest, AlterShareOffsetsResponse

    topics = [
        (topic, [(number, offset) for (_, number), offset in partitions])
        for topic, partitions in groupby(sorted(offsets.items()), key=lambda item: item[0][0])
    ]

    def send(coordinator: Address) -> set[int]:
        request = AlterShareOffsetsRequest(group_id=group, topics=topics, version=0)
        try:
            response = ask(coordinator, request, AlterShareOffsetsResponse, timeout=_CALL_SECONDS)
        except UnknownRequestError:
            raise RefusedError(NO_SHARE_GROUPS) from None
        errors = {partition.error_code for topic in response.responses for partition in topic.partitions}
        errors.add(response.error_code)
        if refusals := errors & _REFUSALS.keys():
            raise RefusedError(_REFUSALS[max(refusals)])
        return errors

    groups.change(cluster, group, send)


def configure(cluster: KafkaReader, group: str, settings: Mapping[str, str]) -> None:
    """Set some of a group's settings. The group need not exist yet."""
    resources = [(nodes.GROUP, group, [(key, _SET, value) for key, value in settings.items()])]
    fields = {"resources": resources, "validate_only": False}
    (result,) = first_answer(
        cluster.addresses(Deadline(SECONDS)),
        lambda broker: call(broker, "IncrementalAlterConfigs", **fields, version=1, timeout=_CALL_SECONDS),
    ).responses
    if result.error_code:
        raise RefusedError((result.error_message or error_name(result.error_code)).rstrip("."))
