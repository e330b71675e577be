"""Restores the settings of share groups, and names the groups that a restore cannot bring back.

Their start offsets are set with those of the consumer groups, topic by topic.
"""

from collections.abc import Collection, Iterator

from messaging.admin.alter import share_groups as alter
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import attempt
from messaging.backup import share_groups
from messaging.backup.share_groups import DOCS, ShareGroups
from messaging.kafka.model import SHARE


class ShareGroupRestore:
    """The share groups of one restore."""

    def __init__(
        self, cluster: KafkaReader, saved: ShareGroups | None, topics: Collection[str], *, is_whole: bool
    ) -> None:
        """`topics` are those whose groups are restored. `saved` is None in a backup of an earlier release."""
        self._cluster = cluster
        self._is_early = saved is None and bool(topics)
        self._groups = (saved or {}) if is_whole else share_groups.of_topics(saved, topics)

    def lacks(self) -> list[str]:
        """Return a sentence for each group that is known not to come back in full."""
        lacks = [*share_groups.lacks(self._groups)]
        if self._is_early:
            # Kafka forgets that a group has read a topic when the topic is deleted, so any may have.
            listed, _ = attempt(lambda: self._cluster.groups(deadline())[0])
            reason = "the backup is of an earlier version, which did not save share groups"
            lacks += [share_groups.skips(group.id, reason) for group in listed or () if group.kind == SHARE]
        return lacks

    def obstacles(self) -> Iterator[str]:
        """Yield, for a plan, a sentence for each group whose start offsets Kafka is going to refuse."""
        if not (names := [*share_groups.offsets(self._groups)]):
            return
        kinds = {group.id: group.kind for group in self._cluster.groups(deadline())[0]}
        starts = self._cluster.share_offsets(names, deadline())
        for name in names:
            if kinds.get(name, SHARE) != SHARE:
                yield share_groups.skips(name, f"the cluster has a {kinds[name]} group with this name")
            elif starts.get(name, {}) is None:
                yield share_groups.skips(name, alter.NO_SHARE_GROUPS)

    def missing_settings(self) -> dict[str, dict[str, str]]:
        """Return the saved settings that each group does not have. A value that it has now stays."""
        saved = {name: settings for name, group in self._groups.items() if (settings := group["settings"])}
        present = self._cluster.group_settings([*saved], deadline()) if saved else {}
        missing = {
            name: {key: value for key, value in settings.items() if key not in present.get(name, {})}
            for name, settings in saved.items()
        }
        return {name: settings for name, settings in missing.items() if settings}

    def configure(self) -> Iterator[str]:
        """Set the missing settings, and yield a sentence for each one that Kafka refuses."""
        for name, settings in self.missing_settings().items():
            try:
                alter.configure(self._cluster, name, settings)
            except alter.RefusedError:
                # Some are valid only together, but a refused one must not cost the others.
                yield from self._configure_each(name, settings)

    def _configure_each(self, group: str, settings: dict[str, str]) -> Iterator[str]:
        for key, value in settings.items():
            try:
                alter.configure(self._cluster, group, {key: value})
            except alter.RefusedError as error:
                yield f"the share group {group} lacks its setting {key}={value}: {error}. See {DOCS}"
