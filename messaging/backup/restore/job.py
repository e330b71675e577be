"""Pairs the chosen content of a backup with a cluster, for both the plan and its execution."""

import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, cached_property
from tempfile import TemporaryFile, gettempdir
from typing import Any

from confluent_kafka.admin import AdminClient

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup import checkpoints, legacy
from messaging.backup.restore import moving, retention
from messaging.backup.restore.held_topics import Scope
from messaging.backup.restore.needed_schemas import needed
from messaging.backup.restore.overlaps import Overlap
from messaging.backup.restore.schema_ids import NewIds, SchemaIds, subjects_of
from messaging.backup.restore.schemas import SchemaRestore
from messaging.backup.restore.selection import PARTS, choice
from messaging.backup.restore.settings_check import SettingsCheck
from messaging.backup.restore.share_groups import ShareGroupRestore
from messaging.backup.restore.source import SavedTopic, Source, describe_damage
from messaging.backup.restore.target import TargetTopic
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.errors import MessagingError
from messaging.kafka import batches
from messaging.kafka.model import has_internal_prefix
from messaging.registry.client import RegistryClient
from messaging.streams.dead_letters import stream_of


class RestoreJob:
    """What a restore is to write, and where. Topics are known by their names in the cluster."""

    def __init__(
        self,
        source: Source,
        cluster: KafkaReader,
        admin: AdminClient,
        registry: RegistryClient | None,
        *,
        parts: Collection[str],
        chosen: Collection[str],
        excluded: Collection[str] = (),
        keeps_old: bool = False,
        accepts_loss: bool = False,
    ) -> None:
        """Read the backup's `chosen` topics and `parts`; empty means all."""
        self.source = source
        self.cluster = cluster
        self.admin = admin
        self._registry = registry
        # Without the records, their offsets mean nothing. Quotas belong to no topic.
        unasked = {*(() if source.has_records else ("records", "offsets")), *(("quotas",) if chosen else ())}
        self.parts = parts or {*PARTS} - unasked
        self.keeps_old = keeps_old
        self._is_whole = not chosen
        # Early backups may have the topics of services.
        self._backup_topics = {
            topic["name"]: topic
            for topic in source.topics
            if topic.get("isData") or not has_internal_prefix(topic["name"])
        }
        names = choice(chosen) or {name: name for name in self._backup_topics}
        self.names = {name: saved for name, saved in names.items() if saved not in excluded}
        unknown = sorted({*names.values(), *excluded} - self._backup_topics.keys())
        if internal := [*filter(has_internal_prefix, unknown)]:
            raise MessagingError(f"{', '.join(internal)}: internal topics are not restored")
        if unknown:
            raise MessagingError(
                f"the backup has no topic {', '.join(unknown)}. It has: {', '.join(self._backup_topics)}"
            )
        self.topics: dict[str, dict[str, Any]] = {
            name: self._backup_topics[saved] | {"name": name} for name, saved in self.names.items()
        }
        self._deleted = legacy.with_places(source.subjects, source.deleted)
        self._ids = SchemaIds(source.subjects, self._deleted)
        self.saved = cache(self._saved_as)
        self.used = cache(self._used_by)
        self.settings = SettingsCheck(cluster, keeps_old=keeps_old, accepts_loss=accepts_loss)
        self.occupied: dict[str, list[Overlap]] = {}
        self.scope = Scope(names=self.names, parts=self.parts, is_whole=self._is_whole)

    def is_empty(self) -> bool:
        """Whether the backup has nothing of the chosen parts and topics."""
        has_part = {
            "topics": self.names,
            "records": self.names,
            "quotas": self.source.quotas,
            "schemas": self.source.subjects or self.source.deleted,
            "offsets": self.source.share_groups
            or any(row[0] in self.names.values() for rows in self.source.groups.values() for row in rows),
        }
        return not any(has_part[part] for part in self.parts)

    def _saved_as(self, name: str) -> SavedTopic:
        """Return a topic's saved content. A renamed copy gets no offsets: groups read the live topic."""
        saved = self.source.topic(self.names[name])
        return saved if name == self.names[name] else replace(saved, groups={}, ledgers={})

    def _used_by(self, name: str) -> tuple[set[int], set[int], set[int]]:
        contents = (data for saved in self.saved(name).logs.values() for data in saved.contents())
        stored = (batch for data in contents for batch in batches.pooled(data))
        try:
            return self._ids.used(self.names[name], stored)
        except batches.UnreadableError as error:
            raise batches.UnreadableError(f"{name} cannot be read: {error}") from None

    @cached_property
    def notes(self) -> dict[str, dict[int, checkpoints.RestoreCheckpoint]]:
        """The checkpoints of earlier runs, by topic and partition."""
        by_topic: dict[str, dict[int, checkpoints.RestoreCheckpoint]] = {}
        for (topic, number), note in checkpoints.read(self.cluster).items():
            by_topic.setdefault(topic, {})[number] = note
        return by_topic

    @cached_property
    def schemas(self) -> SchemaRestore | None:
        """The restore of the schemas that the chosen topics need; None without a registry."""
        if self._registry is None:
            return None
        subjects = self.source.subjects
        deleted = self._deleted
        level = self.source.level if self._is_whole else None
        if self._is_whole and (not self.source.is_partial or {*self.parts} == {"schemas"}):
            return SchemaRestore(self._registry, subjects, deleted, level=level)

        def of_topics(names: Collection[str]) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
            ids = {number for name in names for used_ids in self.used(name) for number in used_ids}
            return needed(
                subjects,
                deleted,
                {subject for name in names for subject in subjects_of(self.names[name])},
                ids,
            )

        chosen, gone = of_topics(self.names)
        in_place, _ = of_topics([name for name, saved in self.names.items() if name == saved])
        untouched = {subject["subject"] for subject in chosen} - {subject["subject"] for subject in in_place}
        return SchemaRestore(
            self._registry, chosen, gone, level=level, untouched=untouched, spare=self._ids.by_id
        )

    @cached_property
    def share_groups(self) -> ShareGroupRestore:
        """The share groups of the topics that are restored with their offsets, under their own names."""
        has_offsets = "offsets" in self.parts
        topics = [name for name, saved in self.names.items() if has_offsets and name == saved]
        is_whole = has_offsets and self._is_whole
        return ShareGroupRestore(self.cluster, self.source.share_groups, topics, is_whole=is_whole)

    def record_faults(self, name: str, target: TargetTopic) -> list[str]:
        """Return why a topic cannot be filled, and note it in `occupied` if so."""
        faults = [*target.record_faults()]
        if faults:
            self.occupied[name] = target.overlaps()
        return faults

    def damaged(self, name: str) -> Iterator[tuple[str, int]]:
        """Yield a description and the length of each range of offsets that is left out."""
        for number, saved in self.saved(name).logs.items():
            for first, following in saved.damaged:
                yield describe_damage((self.names[name], number), first, following), following - first

    def count_expired(self, name: str) -> int:
        """Return how many records are older than their topic's retention allows."""
        kept = retention.topic_retention_ms(self.cluster, name, self.topics[name]["config"])
        limit = int(time.time() * 1000) - kept
        return sum(saved.count_older(limit) for saved in self.saved(name).logs.values()) if kept >= 0 else 0

    def unread_expired(self, name: str) -> dict[str, int]:
        """Return how many of the records of `count_expired` each group has not read."""
        kept = retention.topic_retention_ms(self.cluster, name, self.topics[name]["config"])
        return self.saved(name).unread_older(int(time.time() * 1000) - kept) if kept >= 0 else {}

    def move(self, name: str) -> moving.KeyPlacement | None:
        """Return how to repartition a topic; None if its keys keep their ids or it has one partition."""
        stream, _ = stream_of(self.names[name]) or ("", "")
        of_stream = self._backup_topics[stream]["partitions"] if stream in self._backup_topics else 0
        if not (self.schemas and self.schemas.changing) or max(len(self.saved(name).logs), of_stream) == 1:
            return None
        if not (changing := self.used(name)[0] & self.schemas.changing):
            return None
        ids = {old: self.schemas.ids.get(old, old) for old in changing}
        return moving.plan(self.saved(name), ids, of_stream)

    def move_faults(self, name: str, move: moving.KeyPlacement) -> list[str]:
        """Return why a topic's keys cannot be sorted into their new partitions."""
        if move.own or name != self.names[name] or stream_of(name):
            return []
        fault = (
            f"the keys of {name} get another schema id, so producers may choose other partitions for them, "
            "and neither murmur2 nor CRC32 chose the old ones. Restore into a registry without other "
            f"schemas. Or restore the rest with --exclude {name}, and then keep the partitions beside the "
            f"topic: -t {name}:{name}-restored"
        )
        return [fault]

    @contextmanager
    def target(self, name: str, *, is_sorted: bool) -> Iterator[tuple[TargetTopic, SavedTopic]]:
        """Yield the target topic and its saved content, repartitioned if its keys get new schema ids."""
        saved = self.saved(name)
        move = self.move(name) if is_sorted else None
        with TemporaryFile() as file:
            try:
                saved = moving.moved(saved, move, file) if move else saved
            except OSError as error:
                raise MessagingError(
                    f"{name} cannot be sorted in {gettempdir()}: {error.strerror}. "
                    "Set TMPDIR to a folder with room for it"
                ) from None
            if is_sorted and "records" in self.parts:
                saved = replace(saved, ids=(self._new_ids(name, 0), self._new_ids(name, 1)))
            yield TargetTopic(self.cluster, name, saved, self.notes.get(name, {})), saved

    def _new_ids(self, name: str, side: int) -> Mapping[int, int]:
        """Map old schema ids to new ones, for the keys (0) or values (1) of a topic."""
        ids = self.schemas.ids if self.schemas else {}
        is_same = are_of_one_platform(self.source.cluster_id, self.cluster.metadata(deadline()).cluster_id)
        keeps_ids = all(old == new for old, new in ids.items())
        if not self.schemas or (is_same and keeps_ids):
            return {}
        new = NewIds(ids)
        if subjects_of(self.names[name])[side] in self._ids.subjects:
            return new
        if keeps_ids and self._ids.by_id.keys() <= ids.keys():
            return {}
        return {old: new[old] for old in self.used(name)[side] if new[old] != old}
