"""Declares the devices' logins at the stack's own MQTT broker."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

import pulumi

from messaging.components.container import OtherService, ServiceArgs
from messaging.components.dynamic.device_logins import DeviceLogins
from messaging.components.dynamic.healthy import READY_SECONDS, ContainerHealthy
from messaging.components.kafka_cluster import KafkaCluster

if TYPE_CHECKING:
    from messaging.components.certificates import Certificates


def declare(
    name: str,
    args: ServiceArgs,
    patterns: pulumi.Input[Mapping[str, str]],
    *,
    broker: OtherService,
    bridge: pulumi.Resource,
    cluster: KafkaCluster,
    certificates: Certificates,
) -> None:
    """Declares them after the bridge, which must know a pattern before devices may use it."""
    if not certificates.devices:
        return
    (blueprint,) = args.service.containers
    container = {**blueprint.reference, "containerId": broker.containers[blueprint.name].id}
    seconds = max(READY_SECONDS, args.settings.cluster.ready_timeout_seconds)
    healthy = ContainerHealthy(
        f"{name}-healthy", container | {"timeoutSeconds": seconds}, pulumi.ResourceOptions(parent=broker)
    )
    inputs = {
        **container,
        **cluster.connection_inputs,
        "replicationFactor": args.settings.deployment.replication_factor,
        "patterns": patterns,
        "authority": certificates.devices.certificate,
        "certificate": certificates.mqtt_certificate,
    }
    after = [healthy, bridge, cluster.provider, *certificates.files]
    DeviceLogins(f"{name}-logins", inputs, pulumi.ResourceOptions(parent=broker, depends_on=after))
