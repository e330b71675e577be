"""Lists the steps of a restore, or all reasons why it is impossible. Changes nothing."""

import logging
from collections.abc import Iterator
from functools import cached_property
from typing import Any, NamedTuple

from messaging.admin.alter import groups
from messaging.admin.lookup import deadline
from messaging.backup import contents
from messaging.backup.restore import new_topics, occupied, retention
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.schema_ids import subjects_of

log = logging.getLogger(__name__)


class RestoreStep(NamedTuple):
    """A line of the plan."""

    part: str
    what: str
    amount: int


class RestorePlanner:
    """Compares a backup with the cluster that it is to fill."""

    def __init__(self, job: RestoreJob) -> None:
        self._job = job

    def plan(self) -> list[dict[str, Any]]:
        """Return the steps of the restore, by part; an error if it is impossible."""
        job = self._job
        wanted = job.topics.values() if "topics" in job.parts else ()
        planned, faults = new_topics.missing(job.cluster, job.admin, wanted)
        steps = [RestoreStep("topics", topic.step, topic.partitions) for topic in planned]
        differences = self._differences()
        steps += differences
        steps.append(RestoreStep("quotas", "set", len(job.source.quotas)))
        if "schemas" in job.parts and job.schemas:
            steps += [RestoreStep("schemas", *step) for step in job.schemas.steps()]
        if "records" in job.parts:
            for name, warning in job.source.warnings:
                if not name or name in job.names.values():
                    log.info(warning)
            if not job.source.has_records:
                faults.append("the backup has no records: it was made without --records")
        if {*job.parts} == {"offsets"}:
            beside = [name for name, saved in job.names.items() if name != saved]
            faults += [f"{name} gets no offsets: groups belong to {job.names[name]}" for name in beside]
        offsets: dict[str, int] = {}
        if "records" in job.parts or "offsets" in job.parts:
            for name in job.names:
                if not (topic_faults := [*self._topic_faults(name)]):
                    topic_faults = self._plan_topic(name, steps, offsets)
                faults += topic_faults
        steps += [RestoreStep("offsets", f"set {group}", count) for group, count in offsets.items()]
        steps += [
            RestoreStep("offsets", f"configure the share group {group}", len(settings))
            for group, settings in job.share_groups.missing_settings().items()
        ]
        for text in (*job.share_groups.lacks(), *job.share_groups.obstacles()):
            log.info("%s", text)
        if "offsets" in job.parts and offsets:
            # Kafka describes streams groups and share groups as dead. Only its list has their state.
            known = (*job.cluster.describe([*offsets], deadline())[0], *job.cluster.groups(deadline())[0])
            reading = [group.id for group in known if group.id in offsets and group.state not in groups.IDLE]
            faults += [f"the group {name} is reading: stop its members first" for name in reading]
        if faults:
            if differences:
                log.info("\n".join(f"a restore would {step.what}" for step in differences))
            text = "\n  ".join(("nothing was restored:", *dict.fromkeys(faults)))
            raise occupied.refusal(text, job.occupied)
        return [
            {"part": part, "what": what, "count": count}
            for part, what, count in steps
            if part in job.parts and count
        ]

    def _differences(self) -> list[RestoreStep]:
        job = self._job
        part = "topics" if "topics" in job.parts else "records"
        topics = job.topics.values() if part in job.parts else ()
        keeps_old = job.keeps_old and "records" in job.parts
        return [
            RestoreStep(part, text, 1)
            for topic in topics
            for text in job.settings.differences(
                topic, lifts_retention=keeps_old and bool(job.count_expired(topic["name"]))
            )
        ]

    def _topic_faults(self, name: str) -> Iterator[str]:
        job = self._job
        existing = job.cluster.metadata(deadline()).topics.get(name)
        wanted = job.topics[name]["partitions"]
        has_records = "records" in job.parts
        if existing is None and not (has_records and "topics" in job.parts):
            yield f"there is no topic {name}: restore topics and records, too"
        elif existing and len(existing.partitions) != wanted and has_records:
            saved = job.names[name]
            yield (
                f"{name} has {len(existing.partitions)} partitions, its backup {wanted}: restore it beside "
                f"the topic with -t {saved}:{name}-restored, and the rest with --exclude {saved}"
            )
        if has_records and "schemas" not in job.parts and job.schemas and job.schemas.missing:
            lacking = sorted({*subjects_of(job.names[name])} & job.schemas.missing.keys())
            yield from (
                f"the registry lacks schemas of {subject}: restore schemas, too" for subject in lacking
            )
            keys, values, _ = job.used(name)
            if not lacking and (keys | values) - job.schemas.ids.keys() - job.schemas.lost.keys():
                yield f"the registry lacks schemas of the messages in {name}: restore schemas, too"

    def _plan_topic(self, name: str, steps: list[RestoreStep], offsets: dict[str, int]) -> list[str]:
        """Add a topic's steps, and its number of offsets to each group. Return its faults."""
        job = self._job
        saved = job.saved(name)
        has_records = "records" in job.parts
        left = {number: saved_log.total for number, saved_log in saved.logs.items()}
        wanted = saved.groups
        faults: list[str] = []
        if name in job.cluster.metadata(deadline()).topics:
            with job.target(name, is_sorted=name in job.notes) as (target, content):
                left = {
                    number: saved_log.total - target.done(number)
                    for number, saved_log in content.logs.items()
                }
                wanted = target.open_groups() if "offsets" in job.parts else {}
                if has_records:
                    faults += job.record_faults(name, target)
                else:
                    faults += target.offset_faults(is_same_topic=self._is_same(name))
        for group, partitions in wanted.items():
            offsets[group] = offsets.get(group, 0) + len(partitions)
        if has_records:
            steps += [
                RestoreStep("records", f"write {name}-{number}", count) for number, count in left.items()
            ]
            steps += [RestoreStep("records", f"leave out {text}", count) for text, count in job.damaged(name)]
            old = job.count_expired(name)
            steps.append(RestoreStep("records", self._expiry_step(name), old))
            if old and not job.keeps_old:
                for group, count in job.unread_expired(name).items():
                    log.info(retention.unread_warning(name, group, count))
            if any(left.values()) and name not in job.occupied:
                faults += job.settings.faults(job.topics[name], has_old=bool(old))
            if move := job.move(name):
                faults += job.move_faults(name, move)
                what = f"sort {name} into the partitions of its keys, whose schema gets another id"
                if move.own and len(saved.logs) > 1:
                    steps.append(RestoreStep("records", what, sum(left.values())))
        return faults

    @cached_property
    def _topic_ids(self) -> dict[str, str]:
        return contents.topic_ids(self._job.cluster)

    def _is_same(self, name: str) -> bool:
        """Return whether this topic is the saved one, by topic id: a new platform reuses the cluster id."""
        saved = self._job.source.topic_ids.get(self._job.names[name])
        return saved is not None and saved == self._topic_ids.get(name)

    def _expiry_step(self, topic: str) -> str:
        if self._job.keeps_old:
            return f"set retention.ms=-1 of {topic}, which keeps its old records"
        return f"lose from {topic} the records that are older than its retention: --keep-old keeps them"
