"""Marks the store of a lost platform as retired, so that its site is noticed if it comes back."""

import logging
import time
from contextlib import suppress

from messaging.admin import formats
from messaging.admin.backup_status import OLD_SITE_RUNBOOK
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup.store import Point, Store, StoreError, marks
from messaging.backup.store.marks import Mark, Stamp
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.stack.recovery import Recovery

log = logging.getLogger(__name__)


def retire(store: Store, decided: Recovery) -> str:
    """Mark the store from which a recovery reads. Return a sentence if that fails, else nothing."""
    try:
        point = store.point(decided.point)
    except StoreError as error:  # its messages may be back already, so the recovery goes on
        return f"{store.location.to} could not be marked as retired: {error}"
    return mark(store, point, cluster_id=decided.cluster_id, to=decided.to)


def mark(store: Store, point: Point, *, cluster_id: str, to: str) -> str:
    """Note that `point` is recovered into a new cluster. Return a sentence if that fails, else nothing.

    It can be repeated. The store of another platform gets no mark: that one is copied, not replaced.
    """
    if cluster_id == point.cluster_id or not are_of_one_platform(cluster_id, point.cluster_id):
        return ""
    try:
        earlier = next((known for known in marks.read(store) if known.cluster_id == cluster_id), None)
        newest = Stamp.of(next(store.readable(store.numbers(point.number)[::-1]), point))
        current = Mark(
            time=earlier.time if earlier else int(time.time() * 1000),
            to=to,
            cluster_id=cluster_id,
            old_cluster_id=point.cluster_id,
            point=Stamp.of(point),
            newest=earlier.newest if earlier else newest,
            fetched=earlier.fetched if earlier else newest,
            spans=tuple(point.spans),
        )
        if current != earlier:
            marks.write(store, current)
    except StoreError as error:
        return (
            f"{store.location.to} could not be marked as retired, so the old site raises no alert if it "
            f"comes back. Keep the option --after @{formats.iso(point.time)} for {OLD_SITE_RUNBOOK}. "
            f"The cause: {error}"
        )
    return ""


def moment_for(store: Store, cluster: KafkaReader) -> int | None:
    """Return the time of the point that a recovery has chosen for a cluster. All later ones are stranded."""
    own = _into(store, cluster)
    return own.point.time if own and own.point.number in store.numbers() else None


def correct(store: Store, restored: Point, cluster: KafkaReader) -> None:
    """Let the mark of a recovery by hand name the point that was really restored."""
    own = _into(store, cluster)
    if own and (failure := mark(store, restored, cluster_id=own.cluster_id, to=own.to)):
        log.warning(failure)


def _into(store: Store, cluster: KafkaReader) -> Mark | None:
    with suppress(StoreError):
        for known in marks.read(store):
            if known.cluster_id == cluster.metadata(deadline()).cluster_id:
                return known
    return None


def warnings(store: Store, cluster_id: str = "") -> list[str]:
    """Return sentences for the plan if the store is marked, unless by the recovery into `cluster_id`."""
    remarks = marks.remarks(store)
    if not remarks or all(known.cluster_id == cluster_id for known in marks.read(store)):
        return []
    return [*remarks, "this store lacks all that the recovered cluster got. Make sure that it no longer runs"]
