"""Finds topics that Kafka would not create or change as declared, before any is changed.

Kafka cannot remove partitions. If a refresh has recorded partitions that were added by hand, the official
kafka plugin deletes the topic with its messages and creates it again. It also removes replicas that were
added by hand. The brokers validate the settings.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from messaging.cluster.shrinking import PARTITIONS, REPLICAS, Shrink
from messaging.components.dynamic import kafka_drift, retention_check, stopped
from messaging.components.dynamic.provider import (
    PREVIEWING,
    EmptyProvider,
    addresses,
    notify,
)
from messaging.components.dynamic.refreshing import has_refreshed
from messaging.kafka import cluster, wanted_topics
from messaging.kafka.protocol import ANSWER_SECONDS, Address, NodeError, first_answer
from messaging.kafka.wanted_topics import Size, WantedTopic
from messaging.texts.phrases import entry_file, first_few, override_example, phrase, stack_key, unless_stream
from messaging.texts.text import short_list

LOOK_SECONDS = 2.0
"""How long a preview waits for all brokers together."""
RECORDED: Final = "recorded"
"""A check-only input: the size of each deployed topic as the state has it, and as it is wanted."""
RecordedSizes = Mapping[str, Mapping[str, Mapping[str, float]]]
Brokers = tuple[Mapping[str, str], Mapping[str, str]] | None


class TopicCheckProvider(EmptyProvider):
    """Destroys what the component ``Standalone`` of up to 0.12.0 deployed: those states name this class."""

    id_format = "topics"


def refusals(props: Mapping[str, Any], brokers: Brokers = None) -> list[str]:
    """Refuse topics that would lose ``partitions``, replicas or messages, or have invalid ``topicSettings``.

    None of ``newTopics`` may exist yet, unless the state has it. ``brokers`` are their settings before and
    after this update.
    """
    timeout = LOOK_SECONDS / len(props["nodes"]) if props.get(PREVIEWING) else ANSWER_SECONDS

    def present(address: Address) -> tuple[Address, Mapping[str, Size]]:
        cluster.check_cluster_id(address, str(props["clusterId"]), timeout=timeout)
        return address, wanted_topics.find(address, {*wanted, *changed}, timeout=timeout).topics

    wanted = {topic: int(count) for topic, count in props.get("partitions", {}).items()}
    changes = props.get(kafka_drift.CHANGES, {})
    changed = kafka_drift.changed_topics(changes)
    if not (wanted or changed or changes.get("logins")):
        return []
    try:
        address, sizes = first_answer(addresses(props).values(), present)
    except NodeError:
        return _without_broker(props, changed, brokers)
    refused = []
    try:
        counts = {name: size.partitions for name, size in sizes.items() if name in wanted}
        refused += shrinking(counts, wanted, props.get("overrides", ()))
        refused += _more_replicas(sizes, props.get(RECORDED, {}))
        refused += fewer_replicas(sizes, props.get(RECORDED, {}), props.get("overrides", ()))
        refused += stale_state_refusals(sizes, props.get(RECORDED, {}))
        refused += kafka_drift.of_existing_names(changes, sizes)
        known = {*changes.get("adopted", ()), *changes.get("created", ()), *props.get(RECORDED, ())}
        if foreign := [name for name in props.get("newTopics", ()) if name in counts and name not in known]:
            refused.append(
                phrase(
                    f"the cluster already has topics that this stack does not know: {', '.join(foreign)}. To "
                    "take them over with their messages, add them to ",
                    stack_key("kafka.adopt"),
                    ". If they are somebody else's, choose another name",
                )
            )
        settings = props.get("topicSettings", {})
        refused += kafka_drift.of_topics(
            address,
            changes,
            sizes,
            settings,
            overrides=props.get("overrides", {}),
            brokers=brokers,
            timeout=timeout,
        )
        if props.get(PREVIEWING):  # an update may have restarted brokers by now, and should finish
            refused += kafka_drift.of_logins(address, changes, timeout=timeout)
        topics = {
            # One replica, because this update may change the number of brokers.
            name: WantedTopic(size=Size(partitions=wanted[name], replicas=1), settings=values)
            for name, values in settings.items()
        }
        new = {name: topic for name, topic in topics.items() if name not in counts}
        kept = {name: topic for name, topic in topics.items() if name in counts}
        refused += first_few(
            {
                name: phrase(
                    f"Kafka refuses the topic {name}: {reason}. Correct ",
                    unless_stream("its stream in "),
                    entry_file(name),
                )
                for name, reason in (
                    *wanted_topics.refused_topics(address, new, timeout=timeout),
                    *wanted_topics.refused_settings(address, kept, timeout=timeout),
                )
            }
        )
    except NodeError:
        refused = refused or _shorter_than_recorded(props, brokers)
    return refused


def _shorter_than_recorded(props: Mapping[str, Any], brokers: Brokers) -> list[str]:
    """Refuse a shorter retention by the state. A preview leaves that to the update, which asks again."""
    recorded = {} if props.get(PREVIEWING) else props.get(kafka_drift.CHANGES, {}).get("retention", {})
    wanted, overrides = (props.get(key, {}) for key in ("topicSettings", "overrides"))
    return [*retention_check.of_recorded_topics(recorded, wanted, overrides, brokers)]


def _without_broker(props: Mapping[str, Any], changed: list[str], brokers: Brokers) -> list[str]:
    """Judge by the state alone. In an update, a broker may answer again by the time the plugin asks."""
    recorded = {} if props.get(PREVIEWING) else props.get(RECORDED, {})
    sizes = {name: Size.of(topic["state"]) for name, topic in recorded.items()}
    refused = [*fewer_replicas(sizes, recorded, props.get("overrides", ()))]
    refused += _shorter_than_recorded(props, brokers)
    if changed:
        refused += stopped.refusals(f"the topic {short_list(changed)}", props.get(stopped.KEPT, ()))
    return refused


def shrinking(present: Mapping[str, int], wanted: Mapping[str, int], overrides: Collection[str]) -> list[str]:
    """A refusal for each topic that has more partitions than wanted, unless an override allows it."""
    return first_few(
        {
            topic: phrase(
                f"topic {topic} has {count} partitions and would have {wanted[topic]}: Kafka cannot take any "
                f"away, so the topic would be deleted with its messages. Give its stream {count} "
                "partitions, in ",
                entry_file(topic),
                f", and run `pulumi up --refresh`. If the messages may go: `messaging topic delete {topic}`, "
                "then `pulumi up --refresh`",
            )
            for topic, count in sorted(present.items())
            if count > wanted[topic]
            and not Shrink(topic, PARTITIONS, count, wanted[topic]).is_allowed(overrides)
        }
    )


def stale_state_refusals(present: Mapping[str, Size], recorded: RecordedSizes) -> list[str]:
    """Find the topics that the plugin would treat wrongly, because it trusts the state.

    Refuse if it would replace one. If it would only skip or repeat a change, warn: a run with ``--refresh``
    reads the same state, and is the cure.
    """
    replaced = []
    unfinished = []
    for name, size, state, wanted in _compared(present, recorded):
        # More partitions than wanted are refused with advice of their own: a refresh does not help there.
        is_stale = state.partitions != size.partitions <= wanted.partitions
        if state.partitions > wanted.partitions >= size.partitions:
            replaced.append(name)
        elif (is_stale and wanted.partitions in {state.partitions, size.partitions}) or (
            state.replicas != size.replicas == wanted.replicas
        ):
            unfinished.append(name)
    if unfinished:
        notify(
            f"Kafka and Pulumi's state differ in the partitions or replicas of {short_list(unfinished)}, as "
            "after a failed or killed update. Run `pulumi up --refresh` to finish it"
        )
    return [
        f"Pulumi's state has partitions of {name} that Kafka never added, so this update would delete the "
        "topic with its messages. Run `pulumi refresh` first"
        for name in replaced
    ]


def _more_replicas(present: Mapping[str, Size], recorded: RecordedSizes) -> Iterator[str]:
    """Refuse to add replicas. The plugins would copy at full speed, and to brokers of any rack."""
    for (before, after), (first, *others) in _reassigned(present, recorded).items():
        if after < before:
            continue
        alike = f", like {short_list(others)}" if others else ""
        yield (
            f"topic {first} has {before} replicas and would have {after}{alike}, but an update "
            f"moves no data. Put {before} back. Once {after} brokers run, `messaging "
            f"rebalance --copies {after} --execute` raises all topics. Then run `pulumi "
            "refresh`, and declare that number for all streams: see docs/runbooks/changes.md#more-replicas"
        )


def fewer_replicas(
    present: Mapping[str, Size], recorded: RecordedSizes, overrides: Collection[str]
) -> Iterator[str]:
    """Refuse to remove replicas without an override. The plugins keep the first ones, on whatever racks."""
    for (before, after), names in _reassigned(present, recorded).items():
        losses = [Shrink(name, REPLICAS, before, after) for name in names if after < before]
        if refused := [shrink for shrink in losses if not shrink.is_allowed(overrides)]:
            first, *others = refused
            alike = f", like {short_list([shrink.topic for shrink in others])}" if others else ""
            yield phrase(
                f"topic {first.topic} has {before} replicas and would have {after}{alike}: fewer brokers "
                f"would have each message. Give its stream {before} replicas, in ",
                entry_file(*(shrink.topic for shrink in refused)),
                ". If you want this change, allow it for each topic: ",
                override_example(first.override),
            )


def _reassigned(present: Mapping[str, Size], recorded: RecordedSizes) -> dict[tuple[int, int], list[str]]:
    """Return the topics whose replicas this update would change, by their number before and after."""
    changes: dict[tuple[int, int], list[str]] = {}
    for name, size, state, wanted in _compared(present, recorded):
        # The plugin acts if the state differs. The program may have read it before this run's refresh.
        if wanted.replicas != size.replicas and (wanted.replicas != state.replicas or has_refreshed()):
            changes.setdefault((size.replicas, wanted.replicas), []).append(name)
    return changes


def _compared(present: Mapping[str, Size], recorded: RecordedSizes) -> Iterator[tuple[str, Size, Size, Size]]:
    """Yield each deployed topic with its size in Kafka, in the state and in the program."""
    for name in sorted(present.keys() & recorded.keys()):
        yield name, present[name], Size.of(recorded[name]["state"]), Size.of(recorded[name]["wanted"])
