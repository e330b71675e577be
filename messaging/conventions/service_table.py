"""The table of services: all containers of a platform other than Kafka's nodes. Pure.

Plan, declaration, start order, endpoints, `health`, drift, restore and the package's build read it.
:mod:`messaging.components.plan.services` adds each entry's planner.
docs/internals/contributing.md says how to add a service.
"""

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field

from messaging.conventions import naming


class Stage(enum.IntEnum):
    """When `messaging start` starts a service. Kafka's nodes and the earlier stages are healthy by then."""

    REGISTRY = 1
    BALANCER = 2
    """The load balancer resolves its backends' names when it starts, which is slow if they do not run."""
    CLIENTS = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class ServiceEntry:
    """What the platform knows about a service without planning it."""

    role: str
    """The role in its containers' labels, and its name in resources and in `health`."""
    stage: Stage = Stage.CLIENTS
    addresses: Mapping[str, str] = field(default_factory=dict)
    """The stack outputs that have its addresses, each with its label in `messaging endpoints`."""
    program: str = ""
    """The module that its container runs, if the program is this project's."""
    health: str = ""
    """The module that reads the service's status: see :mod:`messaging.operations.health.service_checks`.
    Without one, `health` checks only its containers."""
    needs_own_cluster: bool = False
    """Whether it never runs beside an existing cluster."""
    follows_streams: bool = False
    """Whether its secret files or ACLs depend on the streams, which a user's program declares later."""
    writes_to_streams: bool = False
    """Whether it produces to the users' topics, and so must obey :mod:`messaging.conventions.holds`."""
    stores_messages: bool = False
    """Whether its volume has acknowledged messages, so that production protects it."""


SERVICES = (
    ServiceEntry(
        role=naming.SCHEMA_REGISTRY,
        stage=Stage.REGISTRY,
        addresses={"schemaRegistryUrl": "Schema Registry"},
        needs_own_cluster=True,
    ),
    ServiceEntry(
        role=naming.LOAD_BALANCER,
        stage=Stage.BALANCER,
        addresses={"loadBalancerUrl": "Load balancer"},
        needs_own_cluster=True,
    ),
    ServiceEntry(role=naming.UI, addresses={"uiUrl": "UI"}, program="messaging.console"),
    ServiceEntry(role=naming.MONITORING, addresses={"prometheusUrl": "Prometheus", "grafanaUrl": "Grafana"}),
    ServiceEntry(role=naming.CANARY, program="messaging.services.canary"),
    ServiceEntry(
        role=naming.BACKUP,
        program="messaging.services.backup",
        health="messaging.operations.health.backup",
        follows_streams=True,
    ),
    ServiceEntry(role=naming.MQTT, health="messaging.operations.health.mqtt_broker", stores_messages=True),
    ServiceEntry(
        role=naming.BRIDGE,
        addresses={"mqttUrl": "MQTT"},
        program="messaging.services.bridge",
        health="messaging.operations.health.bridge",
        follows_streams=True,
        writes_to_streams=True,
    ),
    ServiceEntry(
        role=naming.DISK_GUARD,
        program="messaging.services.disk_guard",
        health="messaging.operations.health.disk_guard",
        needs_own_cluster=True,
    ),
)
"""Within a stage, services start in this order, and stop in reverse. Add new ones at the end: Prometheus'
jobs have this order, too, and a different order replaces Prometheus' container."""


def entry(role: str) -> ServiceEntry:
    """Returns the entry of the service with this role."""
    return {service.role: service for service in SERVICES}[role]


def stream_writers() -> tuple[str, ...]:
    """Returns the roles of the services that produce to the users' topics."""
    return tuple(service.role for service in SERVICES if service.writes_to_streams)


def is_status_finding(kind: str) -> bool:
    """Returns whether a kind of finding comes from a service's own status. These begin with ``ROLE-``."""
    return any(kind.startswith(f"{service.role}-") for service in SERVICES if service.health)
