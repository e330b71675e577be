"""Creates, reads and writes the topic with the list of devices."""

from collections.abc import Iterable
from typing import Any

from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import NewTopic

from messaging.admin import lookup
from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.scan import scan
from messaging.backup import checkpoints
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.devices.records import DeviceList, Record
from messaging.errors import CommandError
from messaging.stack.connection import ClusterConnection
from messaging.waiting import until

PARTITION = (DEVICES_TOPIC, 0)
_SECONDS = 30.0
_LEADER_SECONDS = 10.0
_SETTINGS = {"cleanup.policy": "compact", "retention.ms": "-1", "retention.bytes": "-1"}


class MissingListError(CommandError):
    """Kafka does not have the topic."""


class UnfinishedListError(CommandError):
    """A restore is filling the topic, so it may have a login without its revocation."""


def create(connection: ClusterConnection, replicas: int) -> None:
    """Creates the topic unless it exists."""

    def exists() -> bool:
        return DEVICES_TOPIC in connection.cluster.metadata(lookup.deadline(), fresh=True).topics

    if exists():
        return
    admin = connection.admin_client()
    try:
        new = NewTopic(DEVICES_TOPIC, 1, replicas, config=_SETTINGS)
        admin.create_topics([new], request_timeout=_SECONDS)[DEVICES_TOPIC].result()
    except KafkaException as error:
        if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise CommandError(f"cannot create the topic {DEVICES_TOPIC}: {error_text(error)}") from None
    until(exists, seconds=_SECONDS, pause=0.1)


def end(cluster: KafkaReader) -> int:
    """Returns the offset of the topic's next record."""
    if DEVICES_TOPIC not in cluster.metadata(lookup.deadline()).topics:
        raise MissingListError(
            f"the list of devices, {DEVICES_TOPIC}, is missing. Restore it with `messaging restore -t "
            f"{DEVICES_TOPIC}`, or begin an empty one with `pulumi up`"
        )
    bounds = lookup.reachable_watermarks(cluster, [PARTITION], _LEADER_SECONDS)
    if PARTITION not in bounds:
        raise CommandError(f"no broker leads {DEVICES_TOPIC}. `messaging health` says why")
    return bounds[PARTITION].high


def read(cluster: KafkaReader) -> tuple[DeviceList, int]:
    """Returns the list, and the offset up to which it was read."""
    offset = end(cluster)
    if DEVICES_TOPIC in checkpoints.partly_filled(cluster):
        raise UnfinishedListError(f"the restore of {DEVICES_TOPIC} is not finished. Finish it first")
    records = scan(cluster.client, {PARTITION: 0}, {PARTITION: offset})
    return DeviceList.of_records((record.key, record.value) for record in records), offset


def write(cluster: KafkaReader, records: Iterable[Record]) -> None:
    """Appends records, and returns when Kafka has acknowledged all."""
    if not (records := list(records)):
        return
    settings = {
        "enable.idempotence": True,
        "message.timeout.ms": int(_SECONDS * 1000),
        "queue.buffering.max.messages": 0,
    }
    producer = Producer(cluster.client | settings)
    errors: list[Any] = []
    for key, value in records:
        producer.produce(
            DEVICES_TOPIC, value, key, partition=0, on_delivery=lambda error, _: errors.append(error)
        )
    if producer.flush(2 * _SECONDS) or any(errors):
        reason = next((error.str() for error in errors if error), "no answer in time")
        raise CommandError(f"Kafka did not write to {DEVICES_TOPIC}: {reason}")
