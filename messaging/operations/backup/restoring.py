"""Restores a backup into a cluster. What exists stays, and an interrupted restore continues.

The end of a partition shows how much of it is restored, because nothing else writes to it. The offset at
which its restore began is kept as the committed offset of a temporary consumer group, with the id of
its producer and the time of its point as metadata.
"""

import logging
import threading
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing, suppress
from functools import cache, cached_property
from itertools import groupby
from typing import Any

from confluent_kafka.admin import AdminClient

from messaging.admin import formats
from messaging.admin.alter import groups
from messaging.admin.alter import topics as alter
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import PartitionId, Topic, Watermarks
from messaging.admin.timed_reads import ReadError
from messaging.errors import MessagingError
from messaging.kafka.availability import is_internal
from messaging.operations.backup import batches, new_topics, quotas, replays, retention, snapshot
from messaging.operations.backup.filling import Filling
from messaging.operations.backup.log import Log, watermarks
from messaging.operations.backup.schema_ids import SchemaIds, subjects_of
from messaging.operations.backup.schemas import NewIds, Schemas, needed
from messaging.operations.backup.source import Source
from messaging.operations.replay.ledger import Ledger
from messaging.registry.client import RegistryClient
from messaging.waiting import until

log = logging.getLogger(__name__)

PARTS = ("topics", "quotas", "schemas", "records", "offsets")
GROUP = snapshot.RESTORE_GROUP
_COORDINATOR_SECONDS = 120
_WRITERS = 4
"""Partitions of a topic that are filled at the same time."""


def interrupted(cluster: KafkaReader) -> dict[PartitionId, int | None]:
    """Return the partitions of an interrupted restore, each with the time of its point; None for a file."""

    def read() -> dict[PartitionId, str] | None:
        with suppress(ReadError):
            return cluster.notes(GROUP, deadline())
        log.info("waiting for Kafka's group coordinators")
        return None

    # A new cluster creates __consumer_offsets when it is first asked for a group.
    notes = until(read, seconds=_COORDINATOR_SECONDS, done=lambda answer: answer is not None)
    notes = cluster.notes(GROUP, deadline()) if notes is None else notes
    moments = {partition: note.partition(" ")[2] for partition, note in notes.items()}
    return {partition: int(moment) if moment else None for partition, moment in moments.items()}


class Restore:
    """The restore of one backup into one cluster."""

    def __init__(
        self,
        source: Source,
        cluster: KafkaReader,
        admin: AdminClient,
        registry: RegistryClient | None,
        *,
        parts: Collection[str],
        chosen: Collection[str],
        keeps_old: bool = False,
    ) -> None:
        """Read the backup's `chosen` topics and `parts`; empty means all."""
        self._source, self._cluster, self._admin = source, cluster, admin
        # Without the records, their offsets mean nothing.
        parts = parts or (PARTS if source.has_records else {*PARTS} - {"records", "offsets"})
        self._parts = parts
        self._keeps_old = keeps_old
        every = {topic["name"]: topic for topic in source.topics}
        # Early backups may have the topics of services.
        topics = {
            name: topic for name, topic in every.items() if topic.get("isData") or not is_internal(name)
        }
        if internal := sorted(filter(is_internal, set(chosen) - topics.keys())):
            raise MessagingError(f"{', '.join(internal)}: what services keep for themselves is not restored")
        if unknown := sorted(set(chosen) - topics.keys()):
            raise MessagingError(f"the backup has no topic {', '.join(unknown)}. It has: {', '.join(topics)}")
        self._topics = {name: topic for name, topic in topics.items() if not chosen or name in chosen}
        subjects, deleted = source.subjects, source.deleted
        self._log = cache(source.log)
        self._ids = SchemaIds(subjects, deleted)
        self._used = cache(self._used_by)
        self._schemas = None
        if registry and {"schemas", "records"} & set(parts):
            if chosen:
                ids = {number for topic in chosen for some in self._used(topic) for number in some}
                names = {subject for topic in chosen for subject in subjects_of(topic)}
                subjects, deleted = needed(subjects, deleted, names, ids)
            self._schemas = Schemas(registry, subjects, deleted)
        self._totals = {
            partition: self._log(partition).total
            for partition in sorted(source.partitions)
            if partition[0] in self._topics and "records" in parts
        }
        """Number of records that the backup has of each partition."""
        self._groups = {
            group: offsets
            for group, rows in source.groups.items()
            if (offsets := {(topic, number): at for topic, number, at in rows if topic in self._topics})
        }

    def plan(self) -> list[dict[str, Any]]:
        """Return the steps of the restore, by part; an error if it is impossible."""
        existing = self._cluster.metadata(deadline()).topics
        planned, faults = self._new_topics() if "topics" in self._parts else ([], [])
        steps = [("topics", topic.step, topic.partitions) for topic in planned]
        steps.append(("quotas", "set", len(self._source.quotas)))
        if self._schemas:
            missing, levels = self._schemas.missing, self._schemas.open_levels
            steps += [("schemas", f"register {subject}", count) for subject, count in missing.items()]
            steps += [("schemas", f"set {subject} to {level}", 1) for subject, level in levels.items()]
        if "records" in self._parts:
            for name, warning in self._source.warnings:
                if not name or name in self._topics:
                    log.info(warning)
            faults += self._other_restores()
            faults += self._topic_faults(existing)
            begun = self._begun()
            for partition, total in self._totals.items():
                done, fault = self._done(partition, begun) if partition[0] in existing else (0, "")
                faults += [fault] if fault else []
                steps.append(("records", f"write {partition[0]}-{partition[1]}", total - done))
            steps += [("records", self._aging(name), count) for name, count in self._old.items()]
        if "offsets" in self._parts:
            faults += self._group_faults()
            steps += [
                ("offsets", f"set {name}", len(partitions)) for name, partitions in self._groups.items()
            ]
        if faults:
            raise MessagingError("nothing was restored:\n" + "\n".join(f"  {fault}" for fault in faults))
        return [
            {"part": part, "what": what, "count": count}
            for part, what, count in steps
            if part in self._parts and count
        ]

    @cached_property
    def _old(self) -> dict[str, int]:
        """How many records are older than their topic's retention allows, by topic."""
        now = int(time.time() * 1000)
        counts: Counter[str] = Counter()
        for name, topic in self._topics.items():
            kept = retention.of_topic(self._cluster, name, topic["config"])
            for partition in self._totals if kept >= 0 else ():
                if partition[0] == name:
                    counts[name] += self._log(partition).count_older(now - kept)
        return +counts

    def _aging(self, topic: str) -> str:
        if self._keeps_old:
            return f"set retention.ms=-1 of {topic}, which keeps its old records"
        return f"lose from {topic}, as Kafka deletes what is older than its retention: --keep-old keeps it"

    def _new_topics(self) -> tuple[list[new_topics.Planned], list[str]]:
        """Return the topics that the cluster lacks, and why it refuses some."""
        metadata = self._cluster.metadata(deadline())
        planned, faults = [], []
        for name, topic in self._topics.items():
            try:
                if name not in metadata.topics:
                    planned.append(new_topics.plan(self._admin, topic, len(metadata.brokers)))
            except MessagingError as error:
                faults.append(str(error))
        return planned, faults

    def _other_restores(self) -> Iterator[str]:
        """Name the topics that were partly restored from something else: counts of records would not fit."""
        moments = {topic: moment for (topic, _), moment in interrupted(self._cluster).items()}
        for topic, moment in moments.items():
            if topic in self._topics and moment != self._source.moment:
                other = "a file" if moment is None else f"the point --at @{formats.iso(moment)}"
                yield f"{topic} is partly restored from {other}: continue that restore, or delete the topic"

    def _topic_faults(self, existing: Mapping[str, Topic]) -> Iterator[str]:
        if not self._source.has_records:
            yield "the backup has no records: it was made without --records"
        missing = self._schemas.missing if self._schemas and "schemas" not in self._parts else {}
        needs = {subject for name in self._topics for subject in subjects_of(name)}
        for subject in sorted(needs & missing.keys()):
            yield f"the registry lacks schemas of {subject}: restore schemas, too"
        for name, topic in self._topics.items():
            if missing and self._schemas and not {*subjects_of(name)} & missing.keys():
                keys, values, _ = self._used(name)
                if (keys | values) - self._schemas.ids.keys():
                    yield f"the registry lacks schemas of the messages in {name}: restore schemas, too"
            count = len(existing[name].partitions) if name in existing else 0
            if not count and "topics" not in self._parts:
                yield f"there is no topic {name}: restore topics, too"
            elif count not in (0, topic["partitions"]):
                yield f"{name} has {count} partitions, its backup {topic['partitions']}"

    def _group_faults(self) -> Iterator[str]:
        cluster_id = self._cluster.metadata(deadline()).cluster_id
        if "records" not in self._parts and self._source.cluster_id != cluster_id:
            yield "offsets mean nothing in another cluster without the records: restore them, too"
        for group in self._cluster.describe(list(self._groups), deadline())[0]:
            if group.state not in groups.IDLE:
                yield f"the group {group.id} is reading: stop its members first"

    def execute(self) -> None:
        """Carries out the plan."""
        if "topics" in self._parts:
            self._create_topics()
        if self._schemas and "schemas" in self._parts:
            self._schemas.register()
        if self._keeps_old:
            for name in self._old:
                alter.configure(
                    self._admin, name, {"retention.ms": "-1"}, f"the retention of {name} stays as it is"
                )
                log.info(
                    "%s keeps its records for ever: set its retention.ms again when they are not needed", name
                )
        begun = self._write() if "records" in self._parts else {}
        if "offsets" in self._parts:
            self._set_groups(begun)
        self._record_replays(begun)
        if "quotas" in self._parts:  # last, or they would slow down the restore itself
            quotas.write(self._cluster, self._source.quotas)
        if begun:
            groups.forget(self._cluster, GROUP)

    def _create_topics(self) -> None:
        planned, faults = self._new_topics()
        if faults:
            raise MessagingError("\n".join(faults))
        for topic in planned:
            alter.create(self._admin, topic.name, topic.partitions, topic.replicas, topic.config)
            log.info("created %s", topic.name)
        if not until(
            lambda: all(self._has_leaders(topic.name) for topic in planned), seconds=SECONDS, pause=0.2
        ):
            raise MessagingError("the new topics have no leaders yet. Run the same command again")

    def _has_leaders(self, name: str) -> bool:
        topic = self._cluster.metadata(deadline(), fresh=True).topics.get(name)
        return topic is not None and len(topic.online_partitions) == self._topics[name]["partitions"]

    def _used_by(self, topic: str) -> tuple[set[int], set[int], set[int]]:
        partitions = (partition for partition in self._source.partitions if partition[0] == topic)
        return self._ids.used(topic, (batch for each in partitions for batch in self._log(each).batches()))

    def _new_ids(self, topic: str, side: int) -> Mapping[int, int]:
        """Return new schema ids for the keys (0) or values (1) of a topic, by the old ones."""
        ids = self._schemas.ids if self._schemas else {}
        is_same = self._source.cluster_id == self._cluster.metadata(deadline()).cluster_id
        keeps_ids = all(old == new for old, new in ids.items())
        if not self._schemas or (is_same and keeps_ids):
            return {}
        new = NewIds(ids)
        if subjects_of(topic)[side] in self._ids.subjects:
            return new
        if keeps_ids and self._ids.known <= ids.keys():
            return {}
        return {old: new[old] for old in self._used(topic)[side] if new[old] != old}

    def _begun(self) -> dict[PartitionId, int]:
        """Return where an interrupted restore began to fill each partition."""
        return self._cluster.committed([GROUP], deadline()).get(GROUP, {})

    def _marks(self, partition: PartitionId) -> Watermarks:
        return watermarks(self._cluster, [partition])[partition]

    def _done(self, partition: PartitionId, begun: Mapping[PartitionId, int]) -> tuple[int, str]:
        """Return how many records of a partition are restored, and the reason if it cannot be restored."""
        name, total = f"{partition[0]}-{partition[1]}", self._totals[partition]
        marks = self._marks(partition)
        if partition in begun:
            done = marks.high - begun[partition]
            return done, "" if done <= total else f"{name} was written to by others"
        if total and marks.count:
            return 0, f"{name} has {marks.count:,} messages already: delete or trim the topic first"
        return 0, ""

    def _write(self) -> dict[PartitionId, int]:
        """Restores the records; returns the offset where each partition began."""
        begun, notes = self._begun(), self._cluster.notes(GROUP, deadline())
        filled = [partition for partition, total in self._totals.items() if total]
        with closing(Log(self._cluster)) as target:
            for topic, partitions in groupby(filled, key=lambda partition: partition[0]):
                producers = {}
                for partition in partitions:
                    if partition not in notes:
                        begun.setdefault(partition, self._marks(partition).high)
                        notes[partition] = f"{target.new_producer()} {self._source.moment or ''}".strip()
                        groups.commit(self._cluster, GROUP, {partition: begun[partition]}, notes[partition])
                    producers[partition] = int(notes[partition].partition(" ")[0])
                self._fill_topic(topic, producers, begun)
        return begun

    def _fill_topic(
        self, topic: str, producers: Mapping[PartitionId, int], begun: Mapping[PartitionId, int]
    ) -> None:
        ids, stop = [self._new_ids(topic, side) for side in (0, 1)], threading.Event()
        with Filling(self._cluster, topic) as filling, ThreadPoolExecutor(_WRITERS) as pool:
            try:
                running = [
                    pool.submit(self._fill, filling, partition, begun, producer, ids=ids, stop=stop)
                    for partition, producer in producers.items()
                ]
                for each in as_completed(running):
                    each.result()
            finally:
                stop.set()  # after an error or Ctrl-C, the other partitions do not go on

    def _fill(
        self,
        filling: Filling,
        partition: PartitionId,
        begun: Mapping[PartitionId, int],
        producer: int,
        *,
        ids: Sequence[Mapping[int, int]],
        stop: threading.Event,
    ) -> None:
        """Writes the records that a partition lacks.

        An earlier run may have been killed while sending a batch. Kafka stores that batch once, as this run
        sends it with the same producer id and sequence number.
        """
        if stop.is_set():
            return
        (done, fault), saved = self._done(partition, begun), self._log(partition)
        if not fault and done < saved.total:
            start = saved.offset_after(done)
            with closing(Log(self._cluster)) as target:
                for data, count in batches.pieces(saved.batches(start), start, ids[0], ids[1], filling.limit):
                    if stop.is_set():
                        return
                    filling.write(target, partition, data, producer, done)
                    done += count
        written = self._marks(partition).high - begun[partition]
        if written != self._totals[partition]:
            name = f"{partition[0]}-{partition[1]} has {written} of {self._totals[partition]} records"
            raise MessagingError(f"{name}: something else wrote to it. Delete the topic and restore it again")
        log.info("%s-%s: %s records", partition[0], partition[1], f"{written:,}")

    def _set_groups(self, begun: Mapping[PartitionId, int]) -> None:
        committed: dict[PartitionId, set[int]] = {}
        for partitions in self._groups.values():
            for partition, offset in partitions.items():
                committed.setdefault(partition, set()).add(offset)
        new = {partition: self._new_offsets(partition, old, begun) for partition, old in committed.items()}
        for group, partitions in self._groups.items():
            offsets = {partition: new[partition][offset] for partition, offset in partitions.items()}
            groups.commit(self._cluster, group, offsets)
            log.info("%s: %s offsets", group, len(offsets))

    def _record_replays(self, begun: Mapping[PartitionId, int]) -> None:
        replayed = {}
        for topic, number, first, note in self._source.replays:
            partition = (topic, number)
            if partition in begun and self._totals.get(partition):
                old = Ledger(first, note)
                if any(marks := [old.was_replayed(offset) for offset in self._log(partition).offsets()]):
                    replayed[partition] = (begun[partition], marks)
        if replayed:
            replays.write(self._cluster, replayed)

    def _new_offsets(
        self, partition: PartitionId, offsets: Collection[int], begun: Mapping[PartitionId, int]
    ) -> dict[int, int]:
        """Return the restored offsets, by the offsets of the backup that they correspond to."""
        if "records" not in self._parts:
            return {offset: offset for offset in offsets}
        if partition not in begun:
            return dict.fromkeys(offsets, self._marks(partition).high)
        counts = self._log(partition).counts_before(offsets)
        return {offset: begun[partition] + count for offset, count in counts.items()}
