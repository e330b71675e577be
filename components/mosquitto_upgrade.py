"""Upgrades a stack whose MQTT broker is Mosquitto, as up to 0.12.0. It goes with the support of those.

A hook empties Mosquitto's queue right before Pulumi creates RabbitMQ's container, and the bridge is replaced
after that. So an update that leaves RabbitMQ out, as with ``--target``, cuts no device off. Pulumi deletes
Mosquitto last, and only if nothing has failed. Unlike a resource, a hook leaves no provider in the state.
"""

import asyncio
import json
from collections.abc import Sequence

import pulumi

from messaging.cluster.findings import with_stack
from messaging.components.container import RetainedVolume, volume
from messaging.components.docker_hosts import DockerHosts
from messaging.components.dynamic import mosquitto_queue
from messaging.components.plan import bridge, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.platform import PlatformPlan
from messaging.components.runtime import deployed, sdk
from messaging.config.settings import Settings
from messaging.conventions import ports, tokens
from messaging.conventions.naming import DATA, MQTT, NETWORK
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError


def prepare(plan: PlatformPlan, hosts: DockerHosts, kafka: Sequence[pulumi.Resource]) -> None:
    """Adds the hand-over to the options of the services that follow. The deployed bridge needs ``kafka``."""
    if MQTT not in plan.services:
        return
    settings = plan.settings
    rabbitmq = plan.services[MQTT].containers[0]
    deployment = _deployment(plan)
    if settings.deployment.protect_data:
        _retain(deployment.volume, settings, hosts)
    containers = {outputs.get("name") for outputs in deployed.all_of(tokens.CONTAINER)}
    # A refresh may have dropped either container from the state.
    is_in_use = deployment.mosquitto in containers or _bridge_settings(settings).get("url") == (
        f"mqtt://{deployment.mosquitto}:{ports.MQTT}"
    )
    if rabbitmq.name in containers or not is_in_use:
        return
    if refusal := mosquitto_queue.refusal(deployment):
        raise pulumi.RunError(with_stack(refusal, settings.owner.stack))
    pulumi.log.warn(with_stack(_announcement(deployment, rabbitmq, settings), settings.owner.stack))
    brokers: list[pulumi.Resource] = []

    async def empty_queue(_args: pulumi.ResourceHookArgs) -> None:
        pulumi.log.info(
            f"waiting for the bridge to empty the queue of {deployment.mosquitto}", ephemeral=True
        )
        try:
            await asyncio.to_thread(mosquitto_queue.empty, deployment)
        except MessagingError as error:
            # After a mere error, `--continue-on-error` would go on to delete Mosquitto.
            sdk.stop(with_stack(str(error), settings.owner.stack), inline=sdk.is_inline())

    def transform(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        name = args.props.get("name") if args.type_ == tokens.CONTAINER else None
        if name == rabbitmq.name:
            brokers.append(args.resource)
            hook = pulumi.ResourceHook(f"{args.name}-hand-over", empty_queue)
            more = pulumi.ResourceOptions(
                depends_on=kafka, hooks=pulumi.ResourceHookBinding(before_create=[hook])
            )
        elif name == deployment.bridge:
            more = pulumi.ResourceOptions(depends_on=brokers)
        else:
            return None
        return pulumi.ResourceTransformationResult(args.props, pulumi.ResourceOptions.merge(args.opts, more))

    added = pulumi.ResourceOptions(transformations=[transform])
    hosts.options = pulumi.ResourceOptions.merge(hosts.options, added)


def _deployment(plan: PlatformPlan) -> mosquitto_queue.Deployment:
    settings = plan.settings
    owner = settings.owner
    mosquitto = owner.name(f"mosquitto{settings.deployment.suffix}")
    name = bridge.container_name(settings)
    configured = settings.mqtt.client_id if settings.mqtt else ""
    return mosquitto_queue.Deployment(
        engine=settings.host.engine,
        network=plan.topology.network,
        network_labels=owner.labels(NETWORK),
        mosquitto=mosquitto,
        volume=f"{mosquitto}-data",
        bridge=name,
        client_id=_bridge_settings(settings).get("clientId")
        or configured
        or f"{owner.project}-{owner.stack}-{name}",
        python_image=settings.images.services,
    )


def _bridge_settings(settings: Settings) -> dict[str, str]:
    """Returns how the deployed bridge connects to its MQTT broker."""
    file = deployed.uploaded_file(bridge.container_name(settings), service_settings.FILE)
    return dict(json.loads(file or "{}").get("mqtt", {}))


def _retain(name: str, settings: Settings, hosts: DockerHosts) -> None:
    """Changes a protected volume to a retained one, which the next update can drop from the state."""
    if not any(outputs.get("name") == name for outputs in deployed.all_of(tokens.VOLUME)):
        return
    for urn, outputs in ((Urn(urn), outputs) for urn, outputs in deployed.by_urn().items()):
        if (urn.type, outputs.get("name")) == (
            tokens.VOLUME,
            name,
        ) and tokens.RETAINED_VOLUME not in urn.types:
            volume(
                urn.name,
                name,
                settings.owner,
                DATA,
                parent=RetainedVolume(urn.name, hosts.options.parent),
                provider=hosts.providers[settings.host.name],
                opts=pulumi.ResourceOptions(protect=False, retain_on_delete=True, aliases=[str(urn)]),
            )


def _announcement(deployment: mosquitto_queue.Deployment, rabbitmq: Blueprint, settings: Settings) -> str:
    text = (
        f"RabbitMQ ({rabbitmq.name}) replaces Mosquitto ({deployment.mosquitto}). The bridge first empties "
        "Mosquitto's queue; if it cannot, the update stops, and Mosquitto goes on. Devices are disconnected "
        "until RabbitMQ has started. Retained messages and the sessions of devices are not taken over"
    )
    if settings.deployment.protect_data:
        text += f". {deployment.volume} stays until the next update and `messaging reclaim --volumes`"
    if ports.MQTT not in rabbitmq.ports:
        text += (
            ". No device gets in afterwards until it has a certificate from `messaging device add`, and "
            f"connects with TLS to port {ports.MQTT_TLS + settings.port_offset}"
        )
    return text
