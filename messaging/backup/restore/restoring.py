"""Restores a backup topic by topic. What exists stays, and an interrupted restore continues."""

import logging
from collections.abc import Collection
from itertools import chain
from typing import Any

from messaging.admin.alter import topics as alter
from messaging.admin.alter import write_blocks
from messaging.admin.lookup import deadline
from messaging.backup import checkpoints, quotas
from messaging.backup.restore import new_topics, occupied
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.planning import RestorePlanner
from messaging.backup.restore.progress import Progress, reported
from messaging.errors import MessagingError
from messaging.streams import age_limit

log = logging.getLogger(__name__)


class Restore:
    """The restore of one backup into one cluster. Topics are known by their names in the cluster."""

    def __init__(self, job: RestoreJob) -> None:
        """The `job` says what is restored, and where."""
        self._job = job
        self.scope = job.scope

    def plan(self) -> list[dict[str, Any]]:
        """Return the steps of the restore, by part; an error if it is impossible."""
        return RestorePlanner(self._job).plan()

    def execute(self, *, blocks: bool = False, is_backed_up: bool = False, forgets: bool = True) -> list[str]:
        """Carry out the plan. Return a sentence for each range of messages, schema or share group left out.

        Args:
            blocks: keeps others from writing to a topic until it is filled. The login must be a super user.
            is_backed_up: tells the cluster's backup service of each restored topic.
            forgets: deletes the checkpoints at the end. With them, a further run finds nothing left to do.
        """
        job = self._job
        waiting = self._waiting()
        blocked = set()
        if blocks:
            write_blocks.block(job.cluster, job.admin, waiting)
            blocked = write_blocks.blocked(job.cluster) if "records" in job.parts else set()
        if "topics" in job.parts:
            new_topics.create(job.cluster, job.admin, job.topics.values())
        self._announce([name for name in waiting if name not in job.notes])
        lacks = [*job.share_groups.lacks(), *job.share_groups.configure()]
        if "schemas" in job.parts and job.schemas:
            job.schemas.register()
            for number, reason in job.schemas.lost.items():
                effect = (
                    "are read without that part's checks" if number in job.schemas.ids else "cannot be read"
                )
                lacks.append(
                    f"the deleted schema {number} cannot be restored: {reason}. Its messages {effect}"
                )
        progress = Progress(sum(saved.total for name in waiting for saved in job.saved(name).logs.values()))
        with reported(progress.report):
            if "records" in job.parts or "offsets" in job.parts:
                for name in job.names:
                    lacks += self._restore_topic(name, progress, is_backed_up=is_backed_up)
                    write_blocks.unblock(job.cluster, job.admin, blocked & {name})
        if "quotas" in job.parts:  # last, or they would slow down the restore itself
            quotas.write(job.cluster, job.source.quotas)
        # A later run that restores only the offsets needs the checkpoints.
        has_groups = "offsets" in job.parts
        has_records = "records" in job.parts
        ended = [name for name in job.names if has_groups or (has_records and not job.saved(name).groups)]
        checkpoints.forget(job.cluster, ended if forgets else ())
        return lacks

    def _waiting(self) -> list[str]:
        """Return the topics that have saved messages, and are not filled yet."""
        job = self._job
        if "records" not in job.parts:
            return []
        return [
            name
            for name in job.names
            if any(saved.total for saved in job.saved(name).logs.values())
            and not (name in job.notes and all(note.is_filled for note in job.notes[name].values()))
        ]

    def _announce(self, names: Collection[str]) -> None:
        """Note that these topics will be filled, for `health` and for the backup service."""
        announcements = {
            (name, number): checkpoints.RestoreCheckpoint(
                start_offset=0, producer=checkpoints.ANNOUNCED, moment=saved.moment, origin=saved.origin
            )
            for name in names
            for saved in [self._job.saved(name)]
            for number in saved.logs
            if saved.logs[number].total
        }
        checkpoints.write(self._job.cluster, announcements)

    def _restore_topic(self, name: str, progress: Progress, *, is_backed_up: bool) -> list[str]:
        job = self._job
        has_records = "records" in job.parts
        with job.target(name, is_sorted=has_records or name in job.notes) as (target, content):
            if has_records:
                # Applications may have written since the plan, and the registry may have given other ids.
                move = job.move(name)
                if faults := [
                    *job.record_faults(name, target),
                    *(job.move_faults(name, move) if move else ()),
                ]:
                    raise occupied.refusal("\n".join(dict.fromkeys(faults)), job.occupied)
                has_old = bool(job.count_expired(name))
                is_open = any(
                    saved_log.total > target.done(number) for number, saved_log in content.logs.items()
                )
                # Where brokers hide their defaults, only the created topic shows them.
                if is_open and (faults := job.settings.faults(job.topics[name], has_old=has_old)):
                    raise MessagingError("\n".join(faults))
                if job.keeps_old and has_old:
                    self._keep_for_ever(name)
                target.fill(progress)
            refused = target.set_groups() if "offsets" in job.parts else []
            if has_records and is_backed_up:
                target.record_end()
            lacks = chain((f"left out {text}" for text, _ in job.damaged(name)), target.deleted())
            return [*lacks, *refused] if has_records else refused

    def _keep_for_ever(self, name: str) -> None:
        entries = self._job.cluster.topic_config(name, deadline())
        settings = {entry.name: entry.value for entry in entries if entry.value is not None}
        unlimited = {"retention.ms": "-1"}
        changes = {**unlimited, **age_limit.following(settings, {}, unlimited)}
        alter.configure(self._job.admin, name, changes, f"the retention of {name} stays as it is")
        log.info("%s keeps its records for ever: set its retention.ms again when they are not needed", name)
