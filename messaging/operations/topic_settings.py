"""Works out what a command's topic settings lead to, with the defaults that only the cluster knows."""

from collections.abc import Mapping
from dataclasses import dataclass

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup.restore.retention import of_brokers
from messaging.kafka import cluster as nodes
from messaging.kafka import configs, wanted_topics
from messaging.kafka.protocol import Address, first_answer
from messaging.kafka.wanted_topics import Size, WantedTopic
from messaging.report import retention
from messaging.streams import age_limit

_UNCLEAN = "unclean.leader.election.enable"
_READ = sorted({*retention.OF_TOPICS, *age_limit.SETTINGS, _UNCLEAN})


@dataclass(frozen=True, kw_only=True)
class TopicChange:
    """A change of a topic's settings."""

    settings: Mapping[str, str | None]
    """The given values and the age limit that follows from them. None resets a setting."""
    loss: str = ""
    """How the change can delete messages; empty if it cannot."""


def plan_change(cluster: KafkaReader, topic: str, changes: Mapping[str, str | None]) -> TopicChange:
    """Complete the `changes` of a topic, and say whether they can delete messages."""
    if changes.keys().isdisjoint(_READ):
        return TopicChange(settings=changes)

    def read(broker: Address) -> tuple[dict[str, str], dict[str, str]]:
        own = nodes.configuration(broker, configs.TOPIC, [topic], keys=_READ, dynamic=True)
        return own.get(topic, {}), wanted_topics.defaults(broker, [topic], _READ).get(topic, {})

    own, defaults = first_answer(cluster.addresses(deadline()), read)
    if None in changes.values():  # a topic does not show the default retention that it overrides
        defaults = of_brokers(cluster) | defaults
    before = defaults | own
    after = defaults | {name: value for name, value in {**own, **changes}.items() if value is not None}
    losses = [retention.topic_warning(topic, before, after, None)]
    if before.get(_UNCLEAN) != after.get(_UNCLEAN, "").lower() == "true":
        losses.append(f"{_UNCLEAN} lets a replica lead that lacks messages of {topic}")
    return TopicChange(
        settings={**changes, **age_limit.following(own, defaults, changes)},
        loss="; ".join(filter(None, losses)),
    )


def limit_of_new(
    cluster: KafkaReader, topic: str, partitions: int | None, replicas: int | None, config: Mapping[str, str]
) -> dict[str, str]:
    """Return the age limit that a new topic needs, unless its `config` names one."""
    size = Size(partitions=partitions or -1, replicas=replicas or -1)
    new = {topic: WantedTopic(size=size, settings=config)}

    def read(broker: Address) -> dict[str, str]:
        controller = wanted_topics.find(broker, ()).controller
        return wanted_topics.effective_settings(controller, new, (), _READ).get(topic, {})

    limit = age_limit.missing(first_answer(cluster.addresses(deadline()), read) | dict(config))
    return {} if limit.keys() & config.keys() else limit
