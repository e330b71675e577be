"""Plans the disk guard's container, and the rights of its user."""

from collections.abc import Sequence

from messaging.components.plan import health_checks, pages, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.settings import Settings
from messaging.conventions.naming import DISK_GUARD
from messaging.security import own_users
from messaging.services.settings_file import PORT
from messaging.streams import rights
from messaging.streams.model import StreamEntry
from messaging.streams.rights import AclRule

_MEMORY_MIB = 128
_RULES = (
    AclRule(own_users.DISK_GUARD, rights.CLUSTER, "kafka-cluster", "Describe"),  # free space
    AclRule(own_users.DISK_GUARD, rights.CLUSTER, "kafka-cluster", "AlterConfigs"),  # quotas
)


def service(
    settings: Settings, cluster: Topology, _streams: Sequence[StreamEntry] = ()
) -> ServicePlan | None:
    """Returns the disk guard, or None if it is disabled. It runs beside Prometheus."""
    if settings.disk_guard is None:
        return None
    values = {
        "kafka": service_settings.kafka(settings, cluster),
        "leastFreeBytes": settings.disk_guard.free_disk_mib * 1024 * 1024,
        "hasLogins": settings.security.has_users,
    }
    container = Blueprint(
        name=settings.owner.name(f"kafka-disk-guard{settings.deployment.suffix}"),
        role=DISK_GUARD,
        image=settings.images.services,
        network=cluster.network,
        host=pages.host(settings),
        memory_mib=_MEMORY_MIB,
        health=health_checks.http(PORT, "/health"),
        command=("python3", "-m", "messaging.services.disk_guard"),
        environment=service_settings.environment(settings),
        secret_files=service_settings.files(values),
        user=own_users.DISK_GUARD if settings.security.is_on else "",
        is_confined=True,
    )
    metrics = {DISK_GUARD: (f"{container.name}:{PORT}",)}
    return ServicePlan(containers=(container,), metrics=metrics, rules=_RULES)
