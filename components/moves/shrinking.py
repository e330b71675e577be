"""Finds what a topic would lose against the state: replicas, partitions or messages. Pure."""

from collections.abc import Collection, Mapping
from typing import Any

from pulumi.runtime.rpc import UNKNOWN

from messaging.cluster.shrinking import PARTITIONS, REPLICAS, Shrink, shrinks
from messaging.errors import MessagingError
from messaging.report import retention
from messaging.texts.phrases import for_platform, override_example, phrase


def unapproved(
    known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str]
) -> dict[str, str]:
    """Returns the properties that would shrink without an override, each with the override that it needs."""
    return {shrink.key: shrink.override for shrink in _refused(known, wanted, overrides)}


def guard_plain_topic(
    known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str], ignored: Collection[str]
) -> list[str]:
    """Raises if a user's ``kafka.Topic`` would shrink. Returns further properties for it to ignore."""
    for shrink in _refused(known, wanted, overrides):
        if shrink.key not in ignored and "*" not in ignored:
            problem = f"the topic {shrink.problem}. Declare {shrink.before}"
            advice = "If you want this one change, allow it: "
            raise MessagingError(
                for_platform(phrase(f"{problem}. {advice}", override_example(shrink.override)))
            )
    _guard_retention(known, wanted, overrides, ignored)
    # A refresh in this run may find more than the state that the program has read. The official plugin
    # would then remove the replicas, or replace the topic. The next run knows the number, and refuses.
    possible = [
        Shrink(str(wanted.get("name")), key, int(number) + 1, int(number))
        for key in (PARTITIONS, REPLICAS)
        if isinstance(number := wanted.get(key), int | float) and number == known.get(key)
    ]
    return [shrink.key for shrink in possible if not shrink.is_allowed(overrides, may_have_grown=True)]


def _guard_retention(
    known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str], ignored: Collection[str]
) -> None:
    """Raises if a user's ``kafka.Topic`` gets a shorter retention. No broker is asked whether it is empty."""
    old, new = (side.get("config") or {} for side in (known, wanted))
    if not isinstance(new, Mapping) or not {"config", "*"}.isdisjoint(ignored):
        return
    keys = [
        key for key in retention.OF_TOPICS if f'config["{key}"]' not in ignored and new.get(key) != UNKNOWN
    ]
    before, after = ({key: side[key] for key in keys if key in side} for side in (old, new))
    name = str(wanted.get("name"))
    override = retention.topic_override(name, before, after, None)
    if override and override not in overrides:
        problem = retention.topic_warning(name, before, after, None)
        advice = ". If you want this one change, allow it: "
        raise MessagingError(for_platform(phrase(problem, advice, override_example(override))))


def _refused(known: Mapping[str, Any], wanted: Mapping[str, Any], overrides: Collection[str]) -> list[Shrink]:
    losses = shrinks(str(wanted.get("name")), known, wanted)
    return [shrink for shrink in losses if not shrink.is_allowed(overrides, may_have_grown=True)]
