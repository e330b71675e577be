"""CatalogueCheck: compares the stream catalogue with what is deployed, before anything changes.

It refuses unconfirmed deletions of streams, and schemas that the registry would reject. It is a resource
because only a resource's check gets the old inputs in every preview. All streams depend on it.
"""

import hashlib
import json
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Any

from messaging.components.dynamic import stopped
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify
from messaging.components.dynamic.subject import READ_SECONDS, open_registry
from messaging.languages.compatibility import LEVELS
from messaging.registry.check import find_version, is_version, refusal, subject_from_inputs, unportable
from messaging.registry.client import RateLimitError, RegistryClient, RegistryError, UnreachableError
from messaging.registry.reverts import how_to_delete
from messaging.streams.dead_letters import DeadLetterClass, queue_names
from messaging.texts.phrases import entry_file, first_few, phrase
from messaging.texts.text import short_list

REGISTRY_MUST_ANSWER = "registryMustAnswer"
"""A check-only input: the registry is external, so no update will start it."""
PLATFORM = "platform"
"""A check-only input: the platform's label, if the streams are a program's. Absent for a catalogue."""
IN_CLUSTER = "inCluster"
"""A check-only input: all of the program's streams in this cluster, each with its dead letter queues."""
ELSEWHERE = "elsewhere"
"""A check-only input: the entries that only other stacks have, each as `deleted` would name it here."""
UNJUDGED = "unjudged"
"""A check-only input: by subject, the changes in git that only the registry can judge."""
PENDING = "pending"
"""A check-only input: the subjects that this update changes, each with whether it ``isEdited``."""


class CatalogueCheckProvider(EmptyProvider):
    """Does all its work in its check."""

    id_format = "catalogue"
    names_entries = True
    check_only = (REGISTRY_MUST_ANSWER, PLATFORM, IN_CLUSTER, ELSEWHERE, UNJUDGED, PENDING, stopped.KEPT)

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse what would lose data or break consumers."""
        return [*_losses(olds, news), *schema_refusals(olds, news)]


class CatalogueCheck(DynamicResource, provider=CatalogueCheckProvider):
    """The catalogue's streams, and the declared schema of each subject."""


def schema_refusals(olds: Mapping[str, Any], news: dict[str, Any]) -> list[str]:
    """Return what the registry would refuse, and replace the schemas in ``news`` with their digests."""
    refused = _refused(olds, news)
    # The schemas themselves are in the state of their subjects.
    news["subjects"] = {name: _digest(values) for name, values in news["subjects"].items()}
    return refused


def _digest(values: Mapping[str, Any]) -> str:
    # Pulumi passes the keys of a mapping in any order.
    references = [dict(sorted(reference.items())) for reference in values.get("references", ())]
    ordered = dict(sorted(values.items())) | ({"references": references} if references else {})
    return hashlib.sha256(
        json.dumps(ordered, separators=(",", ":"), ensure_ascii=False).encode()
    ).hexdigest()[:16]


def _losses(olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[str]:
    """Return a refusal for each topic that would be deleted without being listed in `deleted`."""
    before = _queues(olds)
    after = {**news.get(IN_CLUSTER, {}), **_queues(news)}
    deleted = {*news["deleted"]}
    platform = news.get(PLATFORM, "")
    consent = _consent(platform)
    for name, old_queues in before.items():
        gone = [
            topic for topic in (name, *old_queues) if name not in after or topic not in (name, *after[name])
        ]
        if gone and (name in deleted or {*gone} <= deleted):
            notify(f"deleting {', '.join(gone)} with all messages, as {consent} allows")
    elsewhere = news.get(ELSEWHERE, {})
    streams = {}
    for name, old_queues in before.items():
        if name in after or name in deleted:
            continue
        if name in elsewhere:
            streams[name] = left_out_refusal(name, elsewhere[name])
        else:
            streams[name] = removal_refusal(name, platform, noun="stream" if old_queues else "topic")
    queues = {
        queue: queue_refusal(queue, name, platform)
        for name in before
        if name in after
        for queue in before[name]
        if queue not in after[name] and queue not in deleted
    }
    return first_few(streams) + first_few(queues)


def removal_refusal(name: str, platform: str, *, noun: str = "topic") -> str:
    """Refuse an unconfirmed deletion. ``platform`` is the component's label; empty for the catalogue."""
    return (
        f"the {noun} {name} is no longer in the {'program' if platform else 'catalogue'}, and would be "
        f"removed with all its messages. Put it back; or to keep it outside of this stack, run `messaging "
        f"topic release {name}`; or if the messages may go, add {name} to {_consent(platform)}. "
        "A renamed one is a new one: keep both until nobody reads the old one"
    )


def left_out_refusal(name: str, item: str) -> str:
    """Refuse the unconfirmed deletion of an entry that other stacks keep. ``item`` is NAME@STACK."""
    return phrase(
        f"the list `stacks` of {name} leaves out this stack, so it would be removed here with all its "
        f"messages. Add {item.partition('@')[2]} to that list in ",
        replace(entry_file(name), is_catalogue=False),
        "; or to keep it outside of this stack, run "
        f"`messaging topic release {name}`; or if the messages may go, add {item} to {_consent('')}",
    )


def queue_refusal(queue: str, stream: str, platform: str) -> str:
    """Refuse the unconfirmed deletion of a dead letter queue whose stream stays."""
    return (
        f"the dead letter queue {queue} would be removed with its messages. Keep the queues of {stream}; or "
        f"if these messages may go, add {queue} to {_consent(platform)}"
    )


def _consent(platform: str) -> str:
    return (
        f"the argument `deleted` of {platform}" if platform else "the list `deleted` in schemas/streams.yaml"
    )


def _queues(props: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """The dead letter queues of each stream and plain topic."""
    fewer = props.get("queues") or {}
    return {
        name: queue_names(name, map(DeadLetterClass, fewer.get(name, DeadLetterClass)))
        for name in props.get("streams") or ()
    }


def _refused(olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[str]:
    """Returns the registry's refusals. Unchanged subjects count, too: their last check may have been skipped.

    The stack's own registry need not answer, because this run may be about to start it.
    """
    if not news["subjects"]:
        return []
    deployed = olds.get("subjects") or {}
    pending = news.get(PENDING) or {}
    edited = {
        name
        for name, values in news["subjects"].items()
        if pending.get(name, {}).get("isEdited") or _is_edited(values, deployed.get(name))
    }
    refusals: list[str] = []
    unreachable: list[UnreachableError] = []

    def check(registry: RegistryClient, values: Mapping[str, Any]) -> str | None:
        try:
            if not unreachable:  # otherwise each subject would wait for the timeout again
                name = values["subject"]
                return _refusal(registry, values, is_deployed=name in deployed, is_edited=name in edited)
        except UnreachableError as error:
            unreachable.append(error)
        except RegistryError as error:
            return f"{values['subject']}: {error}"
        return None

    try:
        with open_registry(news, READ_SECONDS) as registry, ThreadPoolExecutor(8) as pool:
            registry.subjects()
            refusals += filter(None, pool.map(partial(check, registry), news["subjects"].values()))
    except UnreachableError as error:
        unreachable.append(error)
    except RegistryError as error:
        return [str(error)]
    if unreachable:
        refusals += [*_without_registry(olds, news, unreachable), *_unportable(news["subjects"], deployed)]
    for name, changes in (news.get(UNJUDGED) or {}).items():
        if name in edited:
            reason = f"{name}: {'; '.join(changes)}. Only the registry can judge that"
            if unreachable:
                refusals.append(f"{reason}, and {unreachable[0]}. Deploy this change once it answers")
            elif not any(text.startswith(f"{name}: ") for text in refusals):
                notify(f"{reason}, and it accepts the change")
    return refusals


def _without_registry(
    olds: Mapping[str, Any], news: Mapping[str, Any], errors: list[UnreachableError]
) -> list[str]:
    """Returns a refusal if the update needs a registry that does not answer, and will not start it."""
    if news.get(REGISTRY_MUST_ANSWER) or any(isinstance(error, RateLimitError) for error in errors):
        return [f"the schemas could not be checked: {errors[0]}"]
    pending = short_list(sorted(news.get(PENDING, ())))
    if pending and (down := stopped.refusals(f"the schema of {pending}", news.get(stopped.KEPT, ()))):
        return down
    if olds:
        notify(f"{errors[0]}: schemas are compared with the versions in git only")
    return []


def _unportable(subjects: Mapping[str, Any], deployed: Mapping[str, str]) -> list[str]:
    """Returns a refusal for each new schema that is not portable. Used when no registry answers."""
    new = (subject_from_inputs(values) for name, values in subjects.items() if name not in deployed)
    return [
        f"{reason}. If a restore will bring this very schema, use `compatibility: NONE` until then"
        for subject in new
        if subject.compatibility != "NONE" and (reason := unportable(subject))
    ]


def _is_edited(values: Mapping[str, Any], deployed: str | None) -> bool:
    with_any_level = {_digest({**values, "compatibility": level}) for level in LEVELS}
    return deployed is not None and deployed not in with_any_level


def _refusal(
    registry: RegistryClient, values: Mapping[str, Any], *, is_deployed: bool, is_edited: bool
) -> str | None:
    """Returns why the registry would refuse a subject."""
    name = values["subject"]
    subject = subject_from_inputs(values)
    if reason := refusal(registry, subject, as_newest=is_edited):
        return reason
    newest = None if is_edited else registry.latest(name)
    if newest is None or is_version(registry, subject, newest, newest.references):
        return None
    is_registered = bool(find_version(registry, subject))
    if is_deployed or is_registered:
        problem = (
            f"{name}: version {newest.version} (id {newest.id}) is the newest in the registry, "
            "and not that in git"
        )
        if subject.is_shared_type:
            notify(f"{problem}. Streams use the one in git; the type's next change must fit the newest")
        else:
            # Going back needs a version to go back to.
            way_back = f" {how_to_delete(registry, subject, [newest])}" if is_registered else ""
            notify(
                f"{problem}. Clients use it, and it is left alone. To take it over, put it into the "
                f"schema's file.{way_back}"
            )
    return None
