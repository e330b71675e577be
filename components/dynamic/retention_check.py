"""Refuses a shorter retention of topics that have messages, unless an override names that very change.

It compares with the values in Kafka, because an update also reverts those that were changed by hand.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress

from messaging.components.dynamic.identity import overridable_refusals
from messaging.kafka import cluster, configs, stored_messages, wanted_topics
from messaging.kafka.protocol import Address, NodeError
from messaging.report import retention
from messaging.report.retention import Settings
from messaging.texts.text import short_list

_KEYS = list(retention.OF_TOPICS)


def of_topics(
    address: Address,
    actual: Mapping[str, Settings],
    wanted: Mapping[str, Settings],
    overrides: Mapping[str, str],
    *,
    brokers: Settings | None,
    timeout: float,
) -> Iterator[str]:
    """Refuse to change topics' `actual` settings. `brokers` are the planned ones, if the stack sets them."""
    changed = [name for name, own in actual.items() if any(own.get(k) != wanted[name].get(k) for k in _KEYS)]
    defaults: Mapping[str, Settings] = {}
    with suppress(NodeError):  # an inherited value may then be any
        defaults = wanted_topics.defaults(address, changed, _KEYS, timeout=timeout)
    planned = {} if brokers is None else retention.inherited(brokers)
    losses = {}
    for name in sorted(changed):
        inherited = defaults.get(name, {})
        # What the topic inherits before and after is judged with the brokers' settings.
        newly_inherited = {key: value for key, value in planned.items() if key in actual[name]}
        sides = {**inherited, **actual[name]}, {**inherited, **newly_inherited, **wanted[name]}
        if override := retention.topic_override(name, *sides, None):
            losses[name] = override, retention.topic_warning(name, *sides, None)
    filled = stored_messages.topics_with_messages(address, losses)
    yield from overridable_refusals((losses[name] for name in filled), overrides)


def of_recorded_topics(
    recorded: Mapping[str, Settings],
    wanted: Mapping[str, Settings],
    overrides: Mapping[str, str],
    brokers: tuple[Settings, Settings] | None,
) -> Iterator[str]:
    """Judge by the state, because no broker answers. Each topic may have messages."""
    for name in sorted(recorded.keys() & wanted.keys()):
        sides = recorded[name], wanted[name]
        if override := retention.topic_override(name, *sides, brokers):
            problem = retention.topic_warning(name, *sides, brokers)
            yield from overridable_refusals([(override, problem)], overrides)


def of_brokers(
    address: Address | None,
    before: Settings,
    after: Settings,
    overrides: Mapping[str, str],
    *,
    timeout: float,
) -> Iterator[str]:
    """Refuse new defaults that delete messages of any topic, declared or not. None: no broker answers."""
    if not (override := retention.brokers_override(before, after)):
        return
    reached = "topics without a value of their own"
    if address:
        with suppress(NodeError):
            if not (names := _inheriting(address, before, after, timeout)):
                return
            reached = short_list(names)
    problem = f"{retention.LESS}{override} in the brokers' settings deletes messages of {reached}"
    yield from overridable_refusals([(override, problem)], overrides)


def _inheriting(address: Address, before: Settings, after: Settings, timeout: float) -> list[str]:
    """Return the topics that lose messages by the brokers' new settings, which apply before a topic's own."""
    names = {partition.topic for partition in cluster.read_view(address).partitions}
    settings = cluster.configuration(address, configs.TOPIC, names, keys=_KEYS, dynamic=True, timeout=timeout)
    old, new = retention.inherited(before), retention.inherited(after)
    reached = [name for name, own in settings.items() if retention.shortened(old | own, new | own, None)]
    return stored_messages.topics_with_messages(address, reached)
