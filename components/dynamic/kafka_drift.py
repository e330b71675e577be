"""Finds topics and logins that differ from the state so that an update would fail, or delete in silence."""

import os
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final

from messaging.components.dynamic import retention_check
from messaging.components.dynamic.provider import notify_once
from messaging.components.dynamic.refreshing import has_refreshed
from messaging.conventions.naming import REPAIRING
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from messaging.kafka.wanted_topics import Size
from messaging.report import retention
from messaging.texts.phrases import phrase, stack_key, unless_stream
from messaging.texts.text import short_list

CHANGES: Final = "changes"
"""A check-only input: what the program knows of this update from the state. All keys are optional.

``created``, ``updated`` and ``deleted`` name topics. ``adopted`` has the replicas of those that it takes
over, and ``toAdopt`` is the whole ``kafka.adopt``.
``retention`` has the deployed retention settings of each topic, ``logins`` the deployed users, and ``quotas``
the clients whose quota is deployed.
"""
_Brokers = tuple[Mapping[str, str], Mapping[str, str]] | None
_RESTORE = "docs/restore.md#a-topic-was-deleted"


def changed_topics(changes: Mapping[str, Any]) -> list[str]:
    """The topics for which the update needs a broker."""
    return [name for kind in ("created", "adopted", "updated", "deleted") for name in changes.get(kind, ())]


def of_topics(
    address: Address,
    changes: Mapping[str, Any],
    present: Mapping[str, Size],
    wanted: Mapping[str, Mapping[str, str]],
    *,
    overrides: Mapping[str, str],
    brokers: _Brokers = None,
    ignored: Collection[str] = (),
    timeout: float,
) -> Iterator[str]:
    """Refuse changes of deleted topics, and a shorter retention. Warn if the update creates a topic again."""
    recorded = changes.get("retention", {})
    if has_refreshed() and (gone := sorted((recorded.keys() & wanted.keys()) - present.keys())):
        notify_once(f"warning: this update creates {short_list(gone)} again, empty. To restore: {_RESTORE}")
        yield from _not_adoptable([name for name in gone if name in changes.get("toAdopt", ())])
    elif not has_refreshed() and not os.environ.get(REPAIRING):
        touched = (*changes.get("updated", ()), *changes.get("deleted", ()))
        if gone := [name for name in touched if name not in present]:
            yield (
                f"this update changes {short_list(gone)}, which Kafka no longer has. To get the messages "
                f"back, see {_RESTORE}. Otherwise run `pulumi up --refresh`"
            )
    reverted = {*(recorded if has_refreshed() else changes.get("updated", ())), *changes.get("adopted", ())}
    names = reverted & present.keys() & wanted.keys()
    keys = [key for key in retention.OF_TOPICS if key not in ignored]
    live = cluster.configuration(address, configs.TOPIC, names, keys=keys, dynamic=True, timeout=timeout)
    for name, actual in sorted(live.items()):
        # The program itself warns of a change of what the state has.
        if actual != recorded.get(name) and (
            text := retention.topic_warning(name, actual, wanted[name], brokers)
        ):
            notify_once(text + retention.BY_HAND)
    planned = brokers[1] if brokers else None
    yield from retention_check.of_topics(address, live, wanted, overrides, brokers=planned, timeout=timeout)


def of_existing_names(changes: Mapping[str, Any], present: Mapping[str, Size]) -> Iterator[str]:
    """Refuse to create a topic that exists, and to adopt one that does not, or that has other replicas."""
    if taken := [name for name in changes.get("created", ()) if name in present]:
        first = len(changes.get("toAdopt", ()))
        entries = (f"messaging:kafka.adopt[{index}]={name}" for index, name in enumerate(taken, first))
        command = f"pulumi config set-all --path {' '.join(f'--plaintext {shlex.quote(e)}' for e in entries)}"
        yield phrase(
            f"Kafka already has {short_list(taken)}, which the state does not know. If a killed run has left "
            "them, run `messaging repair`. Otherwise take them over with their messages: add them to ",
            stack_key("kafka.adopt"),
            unless_stream(f", as `{command}` does"),
        )
    adopted = changes.get("adopted", {})
    yield from _not_adoptable([name for name in adopted if name not in present])
    for name, wanted in adopted.items():
        if name in present and (has := present[name].replicas) != wanted:
            yield f"topic {name} has {has} replicas and would have {wanted:g}. To adopt it, declare {has}"


def _not_adoptable(absent: Sequence[str]) -> Iterator[str]:
    if absent:
        yield phrase(
            stack_key("kafka.adopt"),
            f" has {short_list(absent)}, which Kafka lacks. Take that out; the update then creates it",
        )


def of_logins(address: Address, changes: Mapping[str, Any], *, timeout: float) -> Iterator[str]:
    """Refuse to go on without a deployed login: the official plugin can neither change nor delete it."""
    users = changes.get("logins", ())
    if not users or has_refreshed() or os.environ.get(REPAIRING):
        return
    if gone := sorted({*users} - cluster.users_with_password(address, timeout=timeout)):
        yield (
            f"Kafka no longer has the login of {short_list(gone)}. `pulumi up --refresh` creates it again. "
            "If it was removed on purpose, first give that user a new password, or take it out of the stack. "
            "If other brokers still have it, `messaging health` names the cure"
        )
