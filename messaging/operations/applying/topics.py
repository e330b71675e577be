"""Fits a catalogue's topics to a cluster's size, and compares them with those that exist. Pure."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from messaging.operations.catalogue_contents import WantedTopic

_MIN_IN_SYNC = "min.insync.replicas"


def fitted(topic: WantedTopic, brokers: int) -> WantedTopic:
    """The topic with no more replicas than there are brokers, and a write that needs no more than those."""
    config = dict(topic.config)
    if _MIN_IN_SYNC in config:
        config[_MIN_IN_SYNC] = str(min(int(config[_MIN_IN_SYNC]), brokers))
    return replace(topic, replicas=topic.replicas and min(topic.replicas, brokers), config=config)


def differences(wanted: WantedTopic, partitions: int, settings: Mapping[str, str]) -> Iterator[str]:
    """What an existing topic has in place of the catalogue's values. Replicas depend on the cluster."""
    if partitions != wanted.partitions:
        yield f"partitions {partitions} instead of {wanted.partitions}"
    for name, value in wanted.config.items():
        actual = settings.get(name, "")
        if name != _MIN_IN_SYNC and _plain(actual) != _plain(value):
            yield f"{name}={actual} instead of {value}"


def _plain(value: str) -> object:
    """Kafka prints numbers and lists in its own way."""
    try:
        return float(value)
    except ValueError:
        return {item.strip().lower() for item in value.split(",")}
