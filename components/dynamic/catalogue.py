"""CatalogueCheck: the stream catalogue held against what is there, before anything is touched.

A resource, because only a resource's check is given the old inputs, in every preview. It refuses to
lose a stream without consent, and schemas that the running registry would refuse, all of them at once.
Everything else depends on it. It makes nothing itself.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any

from components.dynamic.provider import DynamicResource, EmptyProvider, tell
from components.dynamic.subject import opened
from messaging.avro import schema
from messaging.avro.compatibility import LEVELS
from messaging.registry.check import refusal, wanted_of
from messaging.registry.client import RateLimitError, RegistryError, UnreachableError
from messaging.streams.dead_letters import DeadLetterClass, queue_names

if TYPE_CHECKING:
    from messaging.registry.client import RegistryClient

REGISTRY_MUST_ANSWER = "registryMustAnswer"
"""An input that is not kept: somebody else runs the registry, so no update starts it."""


class CatalogueCheckProvider(EmptyProvider):
    """Looks in its check; the other operations only remember."""

    called = "catalogue"

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """What would lose data or break consumers."""
        wanted = {name: _digest(values) for name, values in news["subjects"].items()}
        must_answer = bool(news.pop(REGISTRY_MUST_ANSWER, False))
        refused = _refused(news, olds.get("subjects") or {}, is_first=not olds, must_answer=must_answer)
        found = [*_losses(olds, news), *refused]
        # The schemas themselves are in the state of their subjects.
        news["subjects"] = wanted
        return found


class CatalogueCheck(DynamicResource, provider=CatalogueCheckProvider):
    """The catalogue as one thing: which streams there are, and what their subjects should be."""


def _digest(values: Mapping[str, Any]) -> str:
    # Pulumi passes the keys of a mapping in any order.
    references = [dict(sorted(reference.items())) for reference in values.get("references", ())]
    ordered = dict(sorted(values.items())) | ({"references": references} if references else {})
    told = schema.one_line(ordered)
    return hashlib.sha256(told.encode()).hexdigest()[:16]


def _losses(olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[str]:
    """Topics that would go with their messages, though nobody has agreed to that."""
    before, after, agreed = _queues(olds), _queues(news), {*news["deleted"]}
    streams = [
        f"the {'stream' if before[name] else 'topic'} {name} is no longer in the catalogue, and would be "
        f"removed with all its messages. Put it back; or to keep it outside of this stack, run `messaging "
        f"topic release {name}`; or if the messages may go, add {name} to the list `deleted` in "
        "schemas/streams.yaml. A renamed one is a new one: keep both until nobody reads the old one"
        for name in before
        if name not in after and name not in agreed
    ]
    queues = [
        f"the dead letter queue {queue} would be removed with its messages. Keep the queues of {name}; or if "
        f"these messages may go, add {queue} to the list `deleted` in schemas/streams.yaml"
        for name in before
        if name in after
        for queue in before[name]
        if queue not in after[name] and queue not in agreed
    ]
    return streams + queues


def _queues(props: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """The dead letter queues of each stream and plain topic."""
    fewer = props.get("queues") or {}
    return {
        name: queue_names(name, map(DeadLetterClass, fewer.get(name, DeadLetterClass)))
        for name in props.get("streams") or ()
    }


def _refused(
    news: Mapping[str, Any], deployed: Mapping[str, str], *, is_first: bool, must_answer: bool = False
) -> list[str]:
    """Returns what the registry would refuse, also of unchanged subjects: it may have been down for those.

    The stack's own registry need not answer, because this run may be about to start it.
    """
    if not news["subjects"]:
        return []
    refusals: list[str] = []
    silence: list[UnreachableError] = []

    def check(registry: RegistryClient, values: Mapping[str, Any]) -> str | None:
        try:
            if not silence:  # each subject would wait as long again
                return _refusal(registry, values, deployed.get(values["subject"]))
        except UnreachableError as error:
            silence.append(error)
        except RegistryError as error:
            return f"{values['subject']}: {error}"
        return None

    try:
        with opened(news) as registry, ThreadPoolExecutor(8) as pool:
            registry.subjects()
            refusals += filter(None, pool.map(partial(check, registry), news["subjects"].values()))
    except UnreachableError as error:
        silence.append(error)
    except RegistryError as error:
        return [str(error)]
    if silence and (must_answer or any(isinstance(error, RateLimitError) for error in silence)):
        refusals.append(f"the schemas could not be checked: {silence[0]}")
    elif silence and not is_first:
        tell(f"{silence[0]}: schemas are compared with the versions in git only")
    return refusals


def _refusal(registry: RegistryClient, values: Mapping[str, Any], deployed: str | None) -> str | None:
    """Returns why the registry would refuse a subject; ``deployed`` is its digest in the state, if any."""
    name = values["subject"]
    with_any_level = {_digest({**values, "compatibility": level}) for level in LEVELS}
    is_edited = deployed is not None and deployed not in with_any_level
    if reason := refusal(registry, wanted_of(values), as_newest=is_edited):
        return reason
    newest = None if is_edited else registry.latest(name)
    if newest is None or schema.same(newest.text, values["schema"]):
        return None
    if deployed or registry.find(name, values["schema"]):
        tell(
            f"{name}: version {newest.version} (id {newest.id}) is the newest in the registry, and not that "
            "in git. Clients use it, and it is left alone. To take it over, put it into the .avsc file; "
            f"to drop it, run `messaging schema delete {name} --version {newest.version}`"
        )
    return None
