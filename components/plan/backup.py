"""Plans the container of the continuous backup."""

from collections.abc import Iterable

from messaging.components.plan import health_checks, pages, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.backup_settings import BackupSettings, StoreAccess
from messaging.config.hosts import Host
from messaging.config.settings import Settings
from messaging.conventions import history
from messaging.conventions.naming import BACKUP
from messaging.security import own_users
from messaging.services.settings_file import PORT
from messaging.streams import rights
from messaging.streams.model import StreamEntry
from messaging.streams.rights import AclRule

_RULES = (
    AclRule(own_users.BACKUP, rights.TOPIC, "*", "Read"),
    AclRule(own_users.BACKUP, rights.TOPIC, "*", "DescribeConfigs"),
    AclRule(own_users.BACKUP, rights.GROUP, "*", "Describe"),
    AclRule(own_users.BACKUP, rights.GROUP, "*", "DescribeConfigs"),  # the settings of share groups
    AclRule(own_users.BACKUP, rights.CLUSTER, "kafka-cluster", "Describe"),
    AclRule(own_users.BACKUP, rights.CLUSTER, "kafka-cluster", "DescribeConfigs"),  # quotas
)


def service(settings: Settings, cluster: Topology, streams: Iterable[StreamEntry]) -> ServicePlan | None:
    """Returns the backup service, or None if the stack has no backup."""
    backup = settings.backup
    if backup is None:
        return None
    host = _host(backup, settings)
    topics = [topic for stream in streams for topic in stream.topic_names]
    container = Blueprint(
        name=_name(settings),
        role=BACKUP,
        image=settings.images.services,
        network=cluster.network,
        host=host,
        memory_mib=backup.memory_mib,
        health=health_checks.http(PORT, "/health"),
        command=("python3", "-m", "messaging.services.backup"),
        environment=service_settings.environment(settings),
        secret_files=_files(backup, host, settings, cluster, topics),
        host_folder=backup.store.to if backup.store.is_folder else "",
        user=own_users.BACKUP if settings.security.is_on else "",
        is_confined=True,
    )
    return ServicePlan(containers=(container,), metrics={BACKUP: (f"{container.name}:{PORT}",)}, rules=_RULES)


def address(settings: Settings) -> str:
    """Returns the service's URL for the web page; empty without a backup, or if it runs on another host."""
    is_near = settings.backup and _host(settings.backup, settings).name == pages.host(settings).name
    return f"http://{_name(settings)}:{PORT}" if is_near else ""


def store_settings(store: StoreAccess) -> dict[str, str]:
    """Returns the member ``store`` of the service's settings file."""
    return {
        "to": store.to,
        "endpoint": store.endpoint,
        "region": store.region,
        "authority": store.authority,
        "accessKey": store.access_key,
        "secret": store.secret,
    }


def _name(settings: Settings) -> str:
    return settings.owner.name(f"kafka-backup{settings.deployment.suffix}")


def _host(backup: BackupSettings, settings: Settings) -> Host:
    """Returns the service's host. It does not move with the web page: a store's folder would stay behind."""
    return next((host for host in settings.hosts if host.name == backup.host), settings.host)


def _files(
    backup: BackupSettings, host: Host, settings: Settings, cluster: Topology, topics: Iterable[str]
) -> dict[str, str]:
    values = {
        "kafka": service_settings.kafka(settings, cluster) | service_settings.registry(settings, host),
        "store": store_settings(backup.store),
        "everySeconds": backup.every_seconds,
        "keepSeconds": backup.keep_seconds,
        "behindSeconds": backup.behind_seconds,
        # The service finds all other topics by itself, so a new one does not replace it.
        "declared": sorted(topic for topic in topics if topic.startswith("_")),
    }
    stores = {"history": history.written(backup.history)} if backup.history else {}
    return service_settings.files(values | stores)
