"""Plans the topics in a cluster that somebody else runs, and the services beside it."""

from dataclasses import replace

from messaging.components.plan import services, topology
from messaging.components.plan.platform import PlatformPlan, refuse_undeclared
from messaging.config.existing_cluster import ExistingClusterSettings
from messaging.config.settings import Settings
from messaging.errors import MessagingError
from messaging.streams import age_limit, topics
from messaging.streams.model import Catalogue, TopicSpec
from messaging.texts.phrases import CATALOGUE_FILE, phrase, stack_key

_MAX_BROKERS = 2**15
"""Stands for the unknown number of brokers. The cluster's identity checks the replication factors."""


def plan(
    settings: Settings,
    existing: ExistingClusterSettings,
    catalogue: Catalogue,
    *,
    has_more_streams: bool = False,
) -> PlatformPlan:
    """Returns a platform without Kafka nodes. With ``has_more_streams``, the program may declare more."""
    if settings.registry_access is None and catalogue.subjects:
        raise MessagingError(
            phrase(
                stack_key("schemaRegistry.url"),
                " is missing: the registry for the schemas of ",
                CATALOGUE_FILE,
                ". Topics under `topics` there need none",
            )
        )
    streams = {
        stream: tuple(_without_fixed_settings(topic, existing) for topic in group)
        for stream, group in topics.plan(catalogue.entries, settings.environment, promises(settings)).items()
    }
    if not has_more_streams:
        refuse_undeclared(existing.adopted, [topic for group in streams.values() for topic in group])
    no_nodes = replace(topology.plan(settings), nodes=())
    planned = services.plan(settings, no_nodes, catalogue.entries)
    return PlatformPlan(settings=settings, topology=no_nodes, nodes=(), services=planned, streams=streams)


def promises(settings: Settings) -> topics.TopicConstraints:
    """Returns the defaults and limits for topics in a cluster that others use, too."""
    deployment = settings.deployment
    return topics.TopicConstraints(
        brokers=_MAX_BROKERS,
        replication_factor=deployment.replication_factor,
        min_insync_replicas=deployment.min_insync_replicas,
        is_durable=deployment.durable,
        has_other_topics=True,
    )


def _without_fixed_settings(topic: TopicSpec, existing: ExistingClusterSettings) -> TopicSpec:
    return replace(topic, config=age_limit.for_cluster(topic.config, existing.without))
