"""A temporary value for a setting of a topic, while a command needs it.

The previous value is kept in Kafka, as the metadata of a group's offset in that topic: if a command is
killed, the next one restores it.
"""

import json
from collections.abc import Iterable
from contextlib import suppress

from messaging.admin.alter import groups
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.conventions.naming import SETTING_GROUP_PREFIX
from messaging.errors import MessagingError
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from messaging.kafka.protocol import Address, NodeError, first_answer
from messaging.waiting import until

_OF_TOPIC = "dynamic topic config"


def change(cluster: KafkaReader, topic: str, name: str, value: str) -> bool:
    """Changes the setting until `put_back`, and waits until the brokers use it.

    Returns False if it has that value already, or the cluster has no such setting.
    """
    current = {entry.name: entry for entry in cluster.topic_config(topic, Deadline(SECONDS))}.get(name)
    if current is None or current.value == value:
        return False
    if not _saved(cluster, topic, name):
        before = current.value if current.source == _OF_TOPIC else None
        groups.commit(cluster, _group(topic, name), {(topic, 0): 0}, json.dumps(before))
    _set(cluster, topic, name, value)
    return True


def put_back(cluster: KafkaReader, topic: str, name: str) -> None:
    """Restores the value from before `change`, if there is one, and waits until the brokers use it."""
    if saved := _saved(cluster, topic, name):
        _set(cluster, topic, name, json.loads(saved))
        groups.delete_if_exists(cluster, _group(topic, name))


def previous(cluster: KafkaReader, topic: str, known: Iterable[str]) -> dict[str, str | None]:
    """The values that `put_back` would restore, by setting; `known` are the names of the cluster's groups."""
    prefix = _group(topic, "")
    notes = {
        group.removeprefix(prefix): cluster.notes(group, Deadline(SECONDS))
        for group in known
        if group.startswith(prefix)
    }
    return {name: json.loads(note[topic, 0]) for name, note in notes.items() if (topic, 0) in note}


def _group(topic: str, name: str) -> str:
    return f"{SETTING_GROUP_PREFIX}{topic}.{name}"


def _saved(cluster: KafkaReader, topic: str, name: str) -> str | None:
    # Earlier releases committed the offset in __consumer_offsets, so any partition counts.
    return next(iter(cluster.notes(_group(topic, name), Deadline(SECONDS)).values()), None)


def _set(cluster: KafkaReader, topic: str, name: str, value: str | None) -> None:
    brokers = cluster.addresses(Deadline(SECONDS))
    first_answer(brokers, lambda broker: nodes.configure(broker, configs.TOPIC, {topic: {name: value}}))
    if not until(lambda: _is_known(cluster, topic, name, value), seconds=SECONDS, pause=0.1):
        raise MessagingError(f"not all brokers know the new {name} of {topic} yet. Run the command again")


def _is_known(cluster: KafkaReader, topic: str, name: str, value: str | None) -> bool:
    """Whether the topic's leaders, and all other brokers that answer, use the value (None: the default)."""
    try:
        metadata = cluster.metadata(Deadline(SECONDS), fresh=True)
    except ReadError:
        return False
    if topic not in metadata.topics:
        return True
    waiting = {partition.leader for partition in metadata.topics[topic].partitions}
    for broker in metadata.brokers:
        address = Address(host=broker.host, port=broker.port, login=cluster.login)
        with suppress(NodeError):
            settings = nodes.configuration(
                address, configs.TOPIC, [topic], keys=[name], dynamic=value is None
            )
            if settings.get(topic, {}).get(name) != value:
                return False
            waiting.discard(broker.id)
    return not waiting
