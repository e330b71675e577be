"""StreamCheck: the catalogue's checks for one ``Stream``, before any of its topics or schemas changes."""

from collections.abc import Iterator, Mapping
from typing import Any

from messaging.components.dynamic import topics
from messaging.components.dynamic.catalogue import PENDING, REGISTRY_MUST_ANSWER, schema_refusals
from messaging.components.dynamic.existing import ExistingIdentityProvider
from messaging.components.dynamic.identity import overridable_refusals, shrinking_topics
from messaging.components.dynamic.provider import PREVIEWING, DynamicResource, EmptyProvider
from messaging.components.dynamic.stopped import KEPT
from messaging.texts.phrases import for_stream

KEPT_BROKERS = "keptBrokers"
"""A check-only input of the form of ``kept``, for the brokers. In this check, ``kept`` has the registry."""
BROKERS_SETTINGS = "brokersSettings"
"""A check-only input: the settings of the platform's own brokers, as deployed and as planned."""


class StreamCheckProvider(EmptyProvider):
    """Does all its work in its check."""

    id_format = "stream"
    ignored_inputs = ("overruled",)
    check_only = (
        *ExistingIdentityProvider.check_only,
        *("label", "nodes", "overrides", PREVIEWING, REGISTRY_MUST_ANSWER, PENDING, KEPT, KEPT_BROKERS),
        BROKERS_SETTINGS,
    )

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse schemas that the registry would reject, and topics that the cluster cannot have."""
        refused = schema_refusals(olds, news)
        if "nodes" in news:
            refused += _in_own_cluster(olds, news)
        else:
            refused += ExistingIdentityProvider().check_inputs(olds, news)
        return [f"{news['label']}: {for_stream(reason)}" for reason in refused]


class StreamCheck(DynamicResource, provider=StreamCheckProvider):
    """A stream's ``topics`` and ``subjects``.

    On the platform's own cluster, ``nodes`` has the brokers. On a shared cluster, the resource also has
    the inputs of an ``ExistingIdentity``.
    """


def _in_own_cluster(olds: Mapping[str, Any], news: dict[str, Any]) -> Iterator[str]:
    wanted = news["topics"]
    shrinking = dict(shrinking_topics(olds.get("topics", {}), wanted))
    yield from overridable_refusals(shrinking.items(), news["overrides"])
    yield from topics.refusals(
        news
        | {
            "partitions": {name: topic["partitions"] for name, topic in wanted.items()},
            KEPT: news.get(KEPT_BROKERS, ()),
            "topicSettings": {name: topic["config"] for name, topic in wanted.items()},
            "newTopics": sorted(wanted.keys() - olds.get("topics", {}).keys()),
            # The comparison with the state has judged these already.
            "overrides": {**shrinking, **news["overrides"]},
        },
        news.get(BROKERS_SETTINGS),
    )
