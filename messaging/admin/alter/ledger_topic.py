"""Creates the topic that records which dead letters were replayed."""

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.ledger import ReplayError
from messaging.admin.timed_reads import Deadline
from messaging.conventions.naming import REPLAYS_TOPIC
from messaging.kafka.model import TopicMetadata

LARGEST_RECORD = 8 * 1024 * 1024
"""Bytes, the most that MSK Serverless allows. Ten million messages, half replayed, take under 2 MB."""
_SECONDS = 20.0
_IN_SYNC = "min.insync.replicas"
_LIMIT = "max.message.bytes"
_OF_TOPIC = "dynamic topic config"
_REFUSED_SETTING = (KafkaError.INVALID_CONFIG, KafkaError.POLICY_VIOLATION, KafkaError.INVALID_REQUEST)


def create(cluster: KafkaReader, queue: TopicMetadata) -> None:
    """Creates the topic of ledgers with as many replicas as the queue has, unless it exists.

    It gets only settings that the queue itself overrides, so none that `kafka.without` names. If a hosted
    service refuses a setting, the topic is created without it.
    """
    deadline = Deadline(_SECONDS)
    if REPLAYS_TOPIC in cluster.metadata(deadline, fresh=True).topics:
        return
    entries = cluster.topic_config(queue.name, deadline)
    own = {entry.name: str(entry.value) for entry in entries if entry.source == _OF_TOPIC}
    in_sync = {_IN_SYNC: own[_IN_SYNC]} if _IN_SYNC in own else {}
    limit = {_LIMIT: str(LARGEST_RECORD)} if _LIMIT in own else {}
    admin = AdminClient(cluster.client)
    for settings in (in_sync | limit, in_sync, limit, {}):
        new = NewTopic(REPLAYS_TOPIC, 1, queue.replication, config={"cleanup.policy": "compact", **settings})
        try:
            admin.create_topics([new], request_timeout=_SECONDS)[REPLAYS_TOPIC].result()
        except KafkaException as error:
            if settings and error.args[0].code() in _REFUSED_SETTING:
                continue
            if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
                raise ReplayError(
                    f"nothing was replayed: cannot create {REPLAYS_TOPIC}: {error_text(error)}"
                ) from None
        return
