"""Looks for new points in the store that a platform was recovered from: they show that its old site is back.

This machine reads that store, with the stack's keys. It may be deleted or out of reach, which is no fault.
"""

import time
from collections.abc import Callable, Iterator
from dataclasses import asdict
from datetime import datetime

from messaging.admin import formats
from messaging.admin.backup_status import OLD_SITE_RUNBOOK
from messaging.cluster.findings import Finding
from messaging.config.keys import S3
from messaging.conventions import tokens
from messaging.operations.health.answers import Answers, OldSite
from messaging.stack import Stack, backup

_BEHIND_SECONDS = 600


def ask(stack: Stack, wait_for_logins: Callable[[], object]) -> OldSite | None:
    """Returns the old site's last point, if it is new and nobody has fetched its messages."""
    recovered = stack.recovered
    if not (recovered and recovered.old_store):
        return None
    from messaging.backup.store import Location, Notes, Store, marks  # obstore is slow to load

    keys = backup.store_of(stack) if recovered.old_store.startswith(S3) else None
    if keys:
        backup.refuse_plain_http(stack, keys.endpoint)
        wait_for_logins()  # opening a bucket hides the AWS_* variables, which Pulumi's backend may need
    store = Store.open(Location(**(asdict(keys) if keys else {}) | {"to": recovered.old_store}), seconds=1)
    newest = store.newest()
    if not newest or newest.cluster_id == recovered.cluster_id or not stack.owner.has_had(newest.cluster_id):
        return None
    if mark := marks.of_point(store, newest):
        is_back = mark.fetched.precedes(newest)
    else:  # nothing records a fetch, so the finding must end by itself
        recent = time.time() - (newest.notes.get(Notes.BEHIND) or _BEHIND_SECONDS)
        is_back = newest.time / 1000 > max(recent, _created_at(stack))
    return OldSite(recovered.old_store, newest.time) if is_back else None


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding if the old site has run since the recovery."""
    if isinstance(site := answers.old_site, OldSite):
        yield Finding(
            kind="backup-old-site",
            subject="old site",
            cause=f"the old site is back: it has written to {site.store} since the recovery, last on "
            f"{formats.iso(site.point_at)}, and may have messages that this platform lacks",
            advice=f"Shut it off, and get these messages: {OLD_SITE_RUNBOOK}",
        )


def _created_at(stack: Stack) -> float:
    """Returns when the recovered cluster was created; now, if the state does not say."""
    times = (item.get("created") for item in stack.resources if item["type"] == tokens.CLUSTER_IDENTITY)
    return min((datetime.fromisoformat(text).timestamp() for text in times if text), default=time.time())
