"""Plans the canary's container, and the rights of its user."""

from collections.abc import Sequence

from messaging.components.plan import health_checks, pages, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.settings import Settings
from messaging.conventions.naming import CANARY, CANARY_CLIENT, CANARY_TOPIC
from messaging.security import own_users
from messaging.services.settings_file import PORT
from messaging.streams import rights
from messaging.streams.model import StreamEntry
from messaging.streams.rights import AclRule

_MEMORY_MIB = 128
_RULES = (
    AclRule(own_users.CANARY, rights.TOPIC, CANARY_TOPIC, "Write"),
    AclRule(own_users.CANARY, rights.TOPIC, CANARY_TOPIC, "Read"),
    AclRule(own_users.CANARY, rights.TOPIC, "*", "Describe"),
    AclRule(own_users.CANARY, rights.TOPIC, "*", "DescribeConfigs"),
    # Its consumer never joins the group, but asks for the coordinator.
    AclRule(own_users.CANARY, rights.GROUP, CANARY_CLIENT, "Describe"),
)


def service(settings: Settings, cluster: Topology, streams: Sequence[StreamEntry] = ()) -> ServicePlan | None:
    """Returns the canary, or None if it is disabled. It runs beside Prometheus."""
    if not settings.has_canary:
        return None
    values: dict[str, object] = {"kafka": service_settings.kafka(settings, cluster)}
    if settings.existing:
        # The other topics are other teams'. Only production has alerts on these numbers.
        measured = streams if settings.deployment.durable else ()
        values["topics"] = sorted(topic for stream in measured for topic in stream.topic_names)
    container = Blueprint(
        name=settings.owner.name(f"kafka-canary{settings.deployment.suffix}"),
        role=CANARY,
        image=settings.images.services,
        network=cluster.network,
        host=pages.host(settings),
        memory_mib=_MEMORY_MIB,
        health=health_checks.http(PORT, "/health"),
        command=("python3", "-m", "messaging.services.canary"),
        environment=service_settings.environment(settings),
        secret_files=service_settings.files(values),
        user=own_users.CANARY if settings.security.is_on else "",
        is_confined=True,
    )
    return ServicePlan(containers=(container,), metrics={CANARY: (f"{container.name}:{PORT}",)}, rules=_RULES)
