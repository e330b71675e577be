"""ClusterSettings: Kafka's cluster-wide dynamic settings, which change without a restart.

Kafka keeps such a setting even if the update that set it fails, so the live values are compared, too. A
value for one broker alone overrides the cluster-wide one, so an update removes it.

The check runs before any topic changes, so it also refuses to replace topics that have more partitions than
declared.
"""

import os
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from operator import not_
from typing import Any

from messaging.components.dynamic import kafka_drift, retention_check, stopped, topics
from messaging.components.dynamic.provider import (
    PREVIEWING,
    DynamicResource,
    EmptyProvider,
    Refusal,
    addresses,
    notify,
    notify_once,
)
from messaging.components.dynamic.restart_reasons import changes
from messaging.components.dynamic.topics import LOOK_SECONDS
from messaging.config.broker_settings import DYNAMIC, are_forgotten, same
from messaging.conventions.naming import REPAIRING
from messaging.kafka import cluster, configs
from messaging.kafka.model import has_internal_prefix
from messaging.kafka.protocol import ANSWER_SECONDS, Address, NodeError, first_answer
from messaging.report import by_hand, retention
from messaging.texts.phrases import phrase, stack_key
from messaging.texts.text import short_list
from messaging.waiting import until

APPLIED_SECONDS = 15.0
PAUSE_SECONDS = 0.1


class ClusterSettingsProvider(EmptyProvider):
    """Sets the declared settings, and removes other dynamic ones that a stack could have set."""

    id_format = "settings"
    ignored_inputs = ("nodes", "clusterId")
    names_entries = True
    check_only = (
        PREVIEWING,
        "partitions",
        "topicSettings",
        "overrides",
        topics.RECORDED,
        kafka_drift.CHANGES,
        stopped.KEPT,
    )

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse values that the brokers reject or that are unsafe, and report the dynamic changes."""
        before = olds.get("settings", {})
        wanted = news["settings"]
        refused = topics.refusals(news, (before, wanted))
        if olds and before != wanted:
            _report_changes(before, wanted, news.get("topicSettings", {}))
            refused = refused or stopped.refusals("the brokers' settings", news.get(stopped.KEPT, ()))
            with suppress(NodeError):
                address, _ = _live_settings(news, LOOK_SECONDS / len(news["nodes"]))
                refused += _objections(address, dict(wanted.items() - before.items()))
                refused += _min_in_sync_refusals(address, olds, news)
        if olds and not os.environ.get(REPAIRING):
            refused += _retention_refusals(before, news)
        return refused

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether the declared values differ from the state's or from the live ones."""
        drifted = False
        before = olds.get("settings", {})
        wanted = news["settings"]
        with suppress(NodeError):
            _, live = _live_settings(news, LOOK_SECONDS / len(news["nodes"]))
            # The check has already reported the program's own changes.
            actual, declared = (
                {name: value for name, value in values.items() if before.get(name) == wanted.get(name)}
                for values in (_managed(live, wanted), wanted)
            )
            if are_forgotten(before, live):
                notify_once("Kafka has none of its dynamic settings, as after a loss of its metadata")
                _report_changes(actual, declared, {})
            else:
                _report_by_hand(by_hand.ALL_BROKERS, actual, declared)
            drifted = actual != declared
            for broker, own in _own_settings(news, LOOK_SECONDS).items():
                common = {name: wanted[name] for name in own if name in wanted}
                _report_by_hand(f"broker {broker}", own, common)
                drifted = drifted or own != common
        return drifted or super().changed(olds, news)

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Set the declared values, and wait until the brokers use them."""
        address, live = _live_settings(news)
        of_brokers = _own_settings(news)
        kept = _kept_in_repair(live, of_brokers, news["settings"])
        wanted = {name: value for name, value in news["settings"].items() if name not in kept}
        # Send only what differs. Setting min.insync.replicas writes a record that crashes a Kafka 4.1 node at
        # its next start, if a topic was created and deleted since its last snapshot.
        changed: dict[str, str | None] = dict(_unapplied(live, wanted))
        changed |= dict.fromkeys({*olds.get("settings", {}), *_managed(live, wanted)} - {*wanted, *kept})
        cluster.configure(address, configs.BROKER, {cluster.WHOLE_CLUSTER: changed})
        for broker, own in of_brokers.items():
            # Only a broker itself changes its own settings.
            removed = dict.fromkeys(own.keys() - kept)
            cluster.configure(addresses(news)[broker], configs.BROKER, {str(broker): removed})
        _wait_until_applied(news | {"settings": wanted})


class ClusterSettings(DynamicResource, provider=ClusterSettingsProvider):
    """The brokers' dynamic settings; ``partitions`` has the partition count of each declared topic."""


def _live_settings(
    props: Mapping[str, Any], timeout: float = ANSWER_SECONDS
) -> tuple[Address, dict[str, str]]:
    """Return the first broker that answers and the cluster-wide settings; a NodeError if none answers."""

    def read(address: Address) -> tuple[Address, dict[str, str]]:
        cluster.check_cluster_id(address, str(props["clusterId"]), timeout=timeout)
        settings = cluster.configuration(
            address, configs.BROKER, [cluster.WHOLE_CLUSTER], dynamic=True, timeout=timeout
        )
        return address, settings[cluster.WHOLE_CLUSTER]

    return first_answer(addresses(props).values(), read)


def _own_settings(props: Mapping[str, Any], timeout: float = ANSWER_SECONDS) -> dict[int, dict[str, str]]:
    """Return, for each broker that answers, its own values of the settings that a stack can set."""

    def read(broker: int, address: Address) -> dict[str, str]:
        try:
            cluster.check_cluster_id(address, str(props["clusterId"]), timeout=timeout)
            return _managed(cluster.own_settings(address, broker, timeout=timeout), props["settings"])
        except NodeError:
            return {}

    brokers = addresses(props)
    with ThreadPoolExecutor(len(brokers)) as pool:
        answers = zip(brokers, pool.map(read, brokers, brokers.values()), strict=True)
        return {broker: own for broker, own in answers if own}


def _retention_refusals(recorded: Mapping[str, str], news: Mapping[str, Any]) -> list[str]:
    """Refuse an unconfirmed shorter default retention, also if the update only reverts a change by hand."""
    address = None
    present = [] if news.get(PREVIEWING) else [recorded]
    timeout = LOOK_SECONDS if news.get(PREVIEWING) else ANSWER_SECONDS
    with suppress(NodeError):
        address, live = _live_settings(news, timeout / len(news["nodes"]))
        present = _in_force(live, _own_settings(news, timeout))
    overrides = news.get("overrides", {})
    refusals = (
        refusal
        for settings in present
        for refusal in retention_check.of_brokers(
            address, settings, news["settings"], overrides, timeout=timeout
        )
    )
    return list(dict.fromkeys(refusals))


def _kept_in_repair(
    live: Mapping[str, str], own: Mapping[int, Mapping[str, str]], wanted: Mapping[str, str]
) -> set[str]:
    """Return the changes by hand that a repair leaves alone, because reverting them would delete messages."""
    if not os.environ.get(REPAIRING) or are_forgotten(wanted, live):
        return set()
    return {name for each in _in_force(live, own) for name in retention.shortened_of_brokers(each, wanted)}


def _in_force(live: Mapping[str, str], own: Mapping[int, Mapping[str, str]]) -> list[Mapping[str, str]]:
    """Return the cluster-wide settings, and those of each broker that has values of its own."""
    return [live, *({**live, **values} for values in own.values())]


def _objections(address: Address, changed: Mapping[str, str]) -> list[str]:
    """Return Kafka's objections to new values, without applying them."""
    if not changed or not (together := cluster.settings_rejection(address, changed)):
        return []
    # Kafka reports only one of several invalid values, so validate each value separately.
    alone = {
        name: cluster.settings_rejection(address, {name: value}) for name, value in sorted(changed.items())
    }
    refusals = [
        phrase("Kafka refuses ", stack_key("cluster.settings", name), f": {reason}")
        for name, reason in alone.items()
        if reason
    ]
    return refusals or [f"Kafka refuses {', '.join(alone)} together: {together}"]


def _managed(live: Mapping[str, str], wanted: Mapping[str, str]) -> dict[str, str]:
    """Return the live settings that a stack can set; equal values are spelled as declared."""
    return {
        name: wanted[name] if name in wanted and same(value, wanted[name]) else value
        for name, value in live.items()
        if name in wanted or name in DYNAMIC
    }


def _unapplied(live: Mapping[str, str], wanted: Mapping[str, str]) -> dict[str, str]:
    """Return the declared settings that differ from the live ones."""
    return {name: value for name, value in wanted.items() if name not in live or not same(live[name], value)}


def _report_by_hand(owner: str, actual: Mapping[str, str], declared: Mapping[str, str]) -> None:
    """Print each manually changed value that an update will revert."""
    shorter = retention.shortened_of_brokers(actual, declared)
    for name in sorted({*actual, *declared}):
        now, wanted = (values.get(name, by_hand.DEFAULT) for values in (actual, declared))
        if now != wanted:
            setting = by_hand.Setting(owner=owner, name=name, declared=wanted, actual=now)
            notify_once(f"{retention.LESS if name in shorter else 'dynamic: '}{setting}")


def _report_changes(
    before: Mapping[str, str], after: Mapping[str, str], declared: Mapping[str, Mapping[str, str]]
) -> None:
    """Print the changes, with a separate line for those that shorten retention."""
    shorter = retention.shortened_of_brokers(before, after)
    for kind, names in ((retention.LESS, shorter), ("dynamic: ", {*before, *after} - {*shorter})):
        olds, news = ({name: side[name] for name in side if name in names} for side in (before, after))
        if lines := changes(olds, news):
            reach = _reach(before, after, declared) if declared and kind == retention.LESS else ""
            notify(f"{kind}{', '.join(lines)} while the brokers run{reach}")


def _reach(
    before: Mapping[str, str], after: Mapping[str, str], declared: Mapping[str, Mapping[str, str]]
) -> str:
    """Say which of the declared topics lose messages by the brokers' new settings, and which do not."""
    old, new = (
        {name: side[common] for name, common in retention.OF_BROKERS.items() if common in side}
        for side in (before, after)
    )
    reached = {
        topic
        for topic, own in declared.items()
        if retention.shortened({**old, **own}, {**new, **own}, ({}, {}))
    }
    text = ". This deletes messages of topics without a value of their own"
    if reached:
        text += f", such as {short_list(sorted(reached))}"
    if spared := declared.keys() - reached:
        text += f". It does not affect {short_list(sorted(spared))}"
    return text


def _min_in_sync_refusals(address: Address, olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[str]:
    """Refuse to raise min.insync.replicas if Kafka's internal topics would have no spare replica."""
    before, least = (int(props["settings"].get(cluster.MIN_IN_SYNC, 0)) for props in (olds, news))
    # A stack that requires all brokers to be in sync does not expect a spare replica.
    if not before < least < len(news["nodes"]):
        return []
    short = {
        partition.topic
        for partition in cluster.read_view(address).partitions
        if has_internal_prefix(partition.topic) and not partition.is_canary
        if partition.min_in_sync < least and len(partition.replicas) <= least
    }
    own = cluster.configuration(address, configs.TOPIC, short, keys=[cluster.MIN_IN_SYNC], dynamic=True)
    return [
        f"min.insync.replicas cannot be raised to {least}: with any broker away, nothing could be written to "
        f"{topic}. First: `messaging rebalance --copies {least + 1} --execute`, which takes "
        f"{least + 1} brokers"
        for topic in sorted(short)
        if not own.get(topic)
    ]


def _wait_until_applied(props: Mapping[str, Any]) -> None:
    """Wait until each broker that answers uses the values; the others read them when they start."""

    def unapplied(broker: str, address: Address) -> list[str]:
        live = cluster.configuration(address, configs.BROKER, [broker])[broker]
        return sorted(_unapplied(live, props["settings"]))

    for broker, address in addresses(props).items():
        with suppress(NodeError):
            ask = partial(unapplied, str(broker), address)
            if names := until(ask, done=not_, seconds=APPLIED_SECONDS, pause=PAUSE_SECONDS):
                raise Refusal(
                    f"broker {broker} has not applied {', '.join(names)} after {APPLIED_SECONDS:.0f} s. "
                    "`messaging health` shows whether it is cut off from the controllers. Then run "
                    "`pulumi up` again"
                )
