"""Finds what a topic would lose against the state: replicas, or partitions and so all messages. Pure."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from messaging.errors import MessagingError
from messaging.texts.phrases import for_platform, override_example, phrase

_REPLICAS = "replicationFactor"
_NOUNS = {"partitions": "partitions", _REPLICAS: "replicas"}


def unapproved(
    known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str]
) -> dict[str, str]:
    """Returns the properties that would shrink without an override, each with the override that it needs."""
    return {
        key: f"{wanted['name']} {noun} {known[key]:g} -> {wanted[key]:g}"
        for key, noun in _NOUNS.items()
        if isinstance(wanted.get(key), int | float) and known.get(key, 0) > wanted[key] > 0
        if not _is_approved(key, wanted, overrides)
    }


def guard_plain_topic(
    known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str], ignored: Collection[str]
) -> list[str]:
    """Raises if a user's ``kafka.Topic`` would shrink. Returns further properties for it to ignore."""
    for key, change in unapproved(known, wanted, overrides).items():
        if key not in ignored and "*" not in ignored:
            loss = (
                "fewer brokers would have each message" if key == _REPLICAS else "that deletes its messages"
            )
            problem = (
                f"the topic {wanted['name']} has {known[key]:g} {_NOUNS[key]} and would have {wanted[key]:g}"
            )
            advice = f"Declare {known[key]:g}. If you want this one change, allow it: "
            raise MessagingError(
                for_platform(phrase(f"{problem}: {loss}. {advice}", override_example(change)))
            )
    # A refresh in this run may have found more replicas than the state that the program has read.
    is_unchanged = _REPLICAS in known and known[_REPLICAS] == wanted.get(_REPLICAS)
    return [_REPLICAS] if is_unchanged and not _is_approved(_REPLICAS, wanted, overrides) else []


def _is_approved(key: str, wanted: Mapping[str, Any], overrides: Collection[str]) -> bool:
    """An override may name Kafka's number, which the state does not have before a refresh."""
    change = re.compile(rf"{re.escape(wanted['name'])} {_NOUNS[key]} \d+ -> {wanted[key]:g}")
    return any(map(change.fullmatch, overrides))
