"""Checks the settings of the topics that a restore fills against the saved ones."""

from collections.abc import Mapping
from functools import cached_property
from typing import Any

from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline, listed_groups
from messaging.backup.restore import differences, retention
from messaging.backup.restore.differences import ComparedSettings
from messaging.streams import age_limit


class SettingsCheck:
    """The methods take a topic's entry in the backup, with the name that it has in the cluster."""

    def __init__(self, cluster: KafkaReader, *, keeps_old: bool, accepts_loss: bool) -> None:
        self._cluster = cluster
        self._keeps_old = keeps_old
        self._accepts_loss = accepts_loss

    def differences(self, topic: Mapping[str, Any], *, lifts_retention: bool) -> list[str]:
        """Return a line of the plan for each setting that differs from the saved one, and stays as it is."""
        saved = _saved(topic)
        live = self._live(topic)
        unlimited = {differences.RETENTION: differences.UNLIMITED}
        changed = unlimited | age_limit.following(live.effective, {}, unlimited) if lifts_retention else {}
        return [
            f"leave {topic['name']} with {differences.described(name, saved, live)}"
            for name in differences.differing(saved, live)
            if name not in changed
        ]

    def faults(self, topic: Mapping[str, Any], *, has_old: bool) -> list[str]:
        """Return why Kafka would delete restored messages. `has_old`: some are past the retention."""
        if self._accepts_loss:
            return []
        saved = _saved(topic)
        live = self._live(topic)
        needed = differences.deleting(saved, live, has_old=has_old, keeps_old=self._keeps_old)
        if not needed:
            return []
        causes = " and ".join(differences.described(name, saved, live) for name in needed)
        values = " and ".join(f"{name}={value}" for name, value in needed.items())
        if self._exists(topic):
            advice = f"Set {values}, in the catalogue or with `messaging topic config`"
        else:
            advice = f"Create it with --only topics, then set {values} with `messaging topic config`"
        if not differences.deleting(saved, live, has_old=has_old, keeps_old=True):
            advice += ", or add --keep-old"
        fault = f"Kafka would delete restored messages of {topic['name']} because of {causes}"
        return [f"{fault}. {advice}. To restore with these settings anyway, add --accept-loss"]

    def _exists(self, topic: Mapping[str, Any]) -> bool:
        return topic["name"] in self._cluster.metadata(deadline()).topics

    def _live(self, topic: Mapping[str, Any]) -> ComparedSettings:
        """Return the settings that a topic will have after the restore."""
        if not self._exists(topic):
            return ComparedSettings(own=topic["config"], inherited=self._broker_defaults)
        own: dict[str, str] = {}
        inherited: dict[str, str] = {}
        for entry in self._cluster.topic_config(topic["name"], deadline()):
            if entry.value is not None:
                (own if entry.source == "dynamic topic config" else inherited)[entry.name] = entry.value
        # A killed restore has left temporary values, which this one sets back.
        lasting = own | topic_setting.previous(self._cluster, topic["name"], self._groups)
        return ComparedSettings(
            own={name: value for name, value in lasting.items() if value is not None},
            inherited=self._broker_defaults | inherited if None in lasting.values() else inherited,
        )

    @cached_property
    def _broker_defaults(self) -> dict[str, str]:
        return retention.of_brokers(self._cluster)

    @cached_property
    def _groups(self) -> list[str]:
        return [group.id for group in listed_groups(self._cluster)[0]]


def _saved(topic: Mapping[str, Any]) -> ComparedSettings:
    return ComparedSettings(own=topic["config"], inherited=topic.get("inherited", {}))
