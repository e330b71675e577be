"""Finds the offsets up to which an archive saves its partitions."""

from collections.abc import Sequence
from contextlib import closing
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.log.brokers import Ends
from messaging.backup.log.reader import LogReader
from messaging.backup.log.views import UNCONFIRMED
from messaging.errors import MessagingError
from messaging.kafka.model import Metadata, PartitionId
from messaging.texts.text import short_list
from messaging.waiting import until

_SECONDS = 60.0
_AGREEMENT_SECONDS = 10.0


def current_metadata(cluster: KafkaReader, chosen: Sequence[str]) -> Metadata:
    """Return the cluster's topics; an error if the broker that answers lacks some that are to be saved."""
    with closing(LogReader(cluster)) as reader:

        def ask() -> tuple[Metadata, list[str]]:
            newest = reader.layout().topics
            metadata = cluster.metadata(Deadline(_SECONDS), fresh=True)
            widths = {name: len(topic.partitions) for name, topic in metadata.topics.items()}
            wanted = (name for name in newest if not chosen or name in chosen)
            return metadata, [name for name in wanted if widths.get(name, 0) < len(newest[name].partitions)]

        metadata, unknown = until(ask, seconds=_AGREEMENT_SECONDS, done=lambda answer: not answer[1])
    if unknown:
        raise MessagingError(
            f"a broker does not know all partitions of {short_list(unknown)}, so it may be cut off from the "
            "others. Stop the broker that `messaging health` names, and run the same command again"
        )
    return metadata


def read(cluster: KafkaReader, partitions: Sequence[PartitionId]) -> dict[PartitionId, Ends]:
    """Return the offsets of all these partitions, from their newest leaders."""
    with closing(LogReader(cluster)) as reader:
        return reader.ends(partitions)


def doubts(description: dict[str, Any]) -> list[tuple[str, str]]:
    """Return a topic and a sentence for each partition of an archive whose end no other broker confirmed."""
    return [
        (topic, f"{topic}-{number} may lack its newest messages in the backup: {UNCONFIRMED}")
        for topic, number in description.get("unconfirmed", ())
    ]
