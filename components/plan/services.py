"""Plans the services of :mod:`messaging.conventions.service_table`, for an own or an existing cluster."""

from collections.abc import Callable, Sequence

from messaging.components.plan import (
    backup,
    bridge,
    canary,
    disk_guard,
    kafka_ui,
    load_balancer,
    monitoring,
    rabbitmq,
    schema_registry,
)
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.settings import Settings
from messaging.conventions import naming, service_table
from messaging.streams.model import StreamEntry

Planner = Callable[[Settings, Topology, Sequence[StreamEntry]], ServicePlan | None]
"""Returns a service, or None if the stack does not have it. The streams include plain topics."""

PLANNERS: dict[str, Planner] = {
    naming.SCHEMA_REGISTRY: schema_registry.service,
    naming.LOAD_BALANCER: load_balancer.service,
    naming.UI: kafka_ui.service,
    naming.CANARY: canary.service,
    naming.BACKUP: backup.service,
    naming.MQTT: rabbitmq.service,
    naming.BRIDGE: bridge.service,
    naming.DISK_GUARD: disk_guard.service,
}
"""The planner of each entry by role, except monitoring: that is planned from all others."""


def plan(settings: Settings, cluster: Topology, streams: Sequence[StreamEntry]) -> dict[str, ServicePlan]:
    """Returns the services that the stack has, by role."""
    services = {}
    for entry in service_table.SERVICES:
        if entry.role == naming.MONITORING or (entry.needs_own_cluster and settings.existing):
            continue
        if service := PLANNERS[entry.role](settings, cluster, streams):
            services[entry.role] = service
    if service := monitoring.service(settings, cluster, streams, services):
        services[naming.MONITORING] = service
    if balancer := services.get(naming.LOAD_BALANCER):
        pages = [page for service in services.values() for page in service.pages]
        services[naming.LOAD_BALANCER] = load_balancer.with_page_ports(pages, balancer, settings)
    return services
