"""Compares a plan with the deployed stack, to keep the first broker's name and to warn of deletions."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

import pulumi

from messaging.cluster.findings import with_stack
from messaging.components import judges
from messaging.components.dynamic.topics import RECORDED
from messaging.components.plan import bridge, service_settings
from messaging.components.plan.platform import PlatformPlan
from messaging.components.runtime import deployed
from messaging.config.settings import Settings
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.naming import MONITORING
from messaging.report import partitions, retention
from messaging.streams.model import StreamEntry, TopicSpec


def with_brokers(settings: Settings) -> Settings:
    """Adds to the settings the first broker's deployed name, and whether there have been several brokers.

    Production needs neither, because it has always had several brokers.
    """
    if settings.deployment.durable:
        return settings
    cluster_id = settings.owner.cluster_id()
    identity, drain = (
        next((outputs for outputs in deployed.all_of(kind) if outputs.get("clusterId") == cluster_id), {})
        for kind in (tokens.CLUSTER_IDENTITY, tokens.BROKER_DRAIN)
    )
    brokers = identity.get("brokers", {})
    return replace(
        settings, first_broker=brokers.get("1", ""), had_several_brokers=bool(drain) or len(brokers) > 1
    )


def with_broker_ports(settings: Settings) -> Settings:
    """Adds to the settings the ports of the deployed brokers."""
    nodes = (
        node
        for ready in deployed.all_of(tokens.CLUSTER_READY)
        for node in deployed.revealed(ready).get("nodes", ())
    )
    ports = {node["name"]: int(node["port"]) for node in nodes if node.get("port")}
    return replace(settings, cluster=replace(settings.cluster, deployed_ports=ports))


def brokers_settings(settings: Settings, prefix: str) -> tuple[Mapping[str, str], Mapping[str, str]]:
    """Returns the brokers' settings, from which topics inherit, as deployed and as planned."""
    before = deployed.outputs(tokens.CLUSTER_SETTINGS, f"{prefix}kafka-settings").get("settings", {})
    return before, settings.cluster.kafka_settings


def deployed_topic(name: str, prefix: str) -> Mapping[str, Any]:
    """Returns a topic's outputs in the state, under whatever URN; empty if the topic is new."""
    return judges.current().moves.outputs_of(kafka_objects.topic(name), prefix)


def recorded_sizes(topics: Iterable[TopicSpec], prefix: str) -> dict[str, Any]:
    """Returns the input by which a check compares deployed topics' sizes with Kafka's, if there are any."""
    sizes = {}
    for topic in topics:
        known = deployed_topic(topic.name, prefix)
        if known.keys() >= {"partitions", "replicationFactor"}:
            sizes[topic.name] = {
                "state": {"partitions": known["partitions"], "replicationFactor": known["replicationFactor"]},
                "wanted": {"partitions": topic.partitions, "replicationFactor": topic.replication_factor},
            }
    return {RECORDED: sizes} if sizes else {}


def warn_of_topic(
    resource: pulumi.Resource,
    topic: TopicSpec,
    known: Mapping[str, Any],
    brokers: tuple[Mapping[str, str], Mapping[str, str]] | None,
    ignored: Collection[str],
) -> None:
    """Warns if a topic's new settings delete messages, or if more partitions move its keys."""
    sides = (known.get("config") or {}, topic.config)
    before, after = ({name: side[name] for name in side if name not in ignored} for side in sides)
    if known.get("name") == topic.name and (
        text := retention.topic_warning(topic.name, before, after, brokers)
    ):
        pulumi.log.warn(text, resource)
    if text := partitions.warning(known, {"name": topic.name, "partitions": topic.partitions}):
        pulumi.log.warn(text, resource)


def warn_of_containers(plan: PlatformPlan, prefix: str) -> None:
    """Warns if a change of the containers deletes metrics, or the offsets of consumer groups."""
    before = {container.get("name"): container for container in deployed.all_of(tokens.CONTAINER)}
    for blueprint in (*plan.nodes[-1:], *plan.containers_of(MONITORING)):
        after = {"command": blueprint.command, "envs": map("=".join, blueprint.environment.items())}
        if blueprint.name in before and (text := retention.container_warning(before[blueprint.name], after)):
            pulumi.log.warn(text)
    name = f"{prefix}{MONITORING}"
    if MONITORING not in plan.services and deployed.has(tokens.MONITORING, name):
        pulumi.log.warn(f"{retention.LESS}monitoring.enabled true -> false deletes all metrics and silences")


def warn_of_routes(settings: Settings, streams: Iterable[StreamEntry]) -> None:
    """Warns of each stream that the bridge stops filling, because its queued messages are then lost."""
    file = deployed.uploaded_file(bridge.container_name(settings), service_settings.FILE)
    bridged = streams if settings.mqtt else ()
    for stream, pattern in bridge.dropped_routes(file, bridged).items():
        warning = (
            f"the bridge stops writing to {stream}: messages that the MQTT broker has acknowledged and still "
            f"queues for {pattern} will not reach Kafka. Before this update, stop the devices that publish "
            "there, and check with `messaging health` that the bridge is connected and not behind"
        )
        pulumi.log.warn(with_stack(warning, settings.owner.stack))
