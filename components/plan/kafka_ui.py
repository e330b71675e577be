"""Plans Kafka UI behind its proxy, or the project's console, which reads the same environment."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from messaging.components.plan import (
    backup,
    health_checks,
    login_files,
    monitoring,
    monitoring_files,
    page_proxy,
    pages,
    schema_registry,
    service_logins,
)
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.pages import Page
from messaging.components.plan.service import JAVA_TLS, ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.keys import CONSOLE, KAFKA_UI, LOCAL
from messaging.config.security import SWITCHED
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import UI
from messaging.security import own_users
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.streams import rights
from messaging.streams.model import StreamEntry

OWNERS_FILE = "/etc/stream-owners.json"
"""The console reads the streams' owners and purposes here. It is written into the running container."""
_HEALTH_PATH = "/actuator/health"
_HEALTH_PORT = 6667
"""Has only Spring's own pages, on the container's loopback address."""
_KAFKA_UI_CLOSED = {
    "SERVER_SSL_CERTIFICATE": f"file:{FOLDER}/{OWN_FILE}",
    "SERVER_SSL_CERTIFICATEPRIVATEKEY": f"file:{FOLDER}/{OWN_FILE}",
    "SERVER_SSL_TRUSTCERTIFICATE": f"file:{FOLDER}/{OWN_TRUST_FILE}",
    "SERVER_SSL_CLIENTAUTH": "need",
    "MANAGEMENT_SERVER_ADDRESS": "127.0.0.1",
    "MANAGEMENT_SERVER_PORT": str(_HEALTH_PORT),
    "MANAGEMENT_SERVER_SSL_ENABLED": "false",
    # Spring makes a property of each file in this folder, and fills it in.
    "SPRING_CONFIG_IMPORT": f"configtree:{FOLDER}/",
    "KAFKA_CLUSTERS_0_SCHEMAREGISTRYAUTH_USERNAME": service_logins.USER,
    "KAFKA_CLUSTERS_0_SCHEMAREGISTRYAUTH_PASSWORD": f"${{{service_logins.PASSWORD_NAME}}}",
}
"""Kafka UI's server then answers only to the proxy's certificate, and logs in to the registry."""


def service(
    settings: Settings, cluster: Topology, _streams: Sequence[StreamEntry] = ()
) -> ServicePlan | None:
    """Returns the UI that the settings select, or None if they select none."""
    if not settings.ui_product:
        return None
    page = _page(cluster, settings)
    containers: tuple[Blueprint, ...] = (page,)
    if settings.ui_product == KAFKA_UI:
        port = _HEALTH_PORT if settings.security.is_closed else page_proxy.SERVER_PORT
        server = replace(
            page,
            name=settings.owner.name(f"kafka-ui-server{settings.deployment.suffix}"),
            health=health_checks.http_by_wget(port, _HEALTH_PATH),
        )
        containers = page_proxy.in_front_of(server, page.name, ports.UI, settings)
    return ServicePlan(
        containers=containers,
        pages=(Page(port=ports.UI, container=page.name, host=page.host, output="uiUrl", is_for_tools=False),),
        metrics={"offsets": (f"{page.name}:{ports.UI}",)} if settings.ui_product == CONSOLE else {},
        rules=tuple(rights.of_inspector(own_users.UI, rights.MESSAGES)),
    )


def _page(cluster: Topology, settings: Settings) -> Blueprint:
    has_dashboards = settings.ui_product == CONSOLE and settings.monitoring is not None
    guards = pages.names(ports.UI, settings).variables() | service_logins.variables(settings)
    of_console = guards | {
        "KAFKA_CLUSTERS_0_OWNERS": OWNERS_FILE,
        "KAFKA_CLUSTERS_0_STACK": settings.owner.stack,
    }
    if settings.monitoring:
        of_console["KAFKA_CLUSTERS_0_MANUAL"] = monitoring.manual_url(settings.monitoring, settings)
    own = of_console if settings.ui_product == CONSOLE else _of_kafka_ui(settings)
    return Blueprint(
        name=settings.owner.name(f"kafka-ui{settings.deployment.suffix}"),
        role=UI,
        image=settings.images.ui,
        network=cluster.network,
        host=pages.host(settings),
        memory_mib=settings.ui_memory_mib,
        health=health_checks.http(ports.UI, _HEALTH_PATH),
        environment=dict(sorted((_variables(cluster, settings) | _backup(settings) | own).items())),
        files=monitoring_files.dashboards(settings) if has_dashboards else {},
        secret_files=_files(cluster, settings),
        user=own_users.UI if settings.security.is_on else "",
        is_confined=settings.images.source == LOCAL,
        ports=pages.published(ports.UI, settings),
    )


def _files(cluster: Topology, settings: Settings) -> dict[str, str]:
    """Returns the login files for an existing cluster; none for the stack's own cluster."""
    if settings.existing is None:
        return {}
    has_prometheus = settings.ui_product == CONSOLE and settings.monitoring
    prometheus = monitoring.address(settings) if has_prometheus else ""
    access = settings.registry_access
    reading = _reading(has_registry=access is not None) if settings.ui_product == KAFKA_UI else {}
    return login_files.of_page(cluster.network, settings.existing, access, prometheus, reading)


def _reading(*, has_registry: bool) -> dict[str, Any]:
    """Returns the settings with which Kafka UI shows messages as `messaging topic consume` does."""
    # A key or value that has no schema falls back to text.
    serdes = {"defaultKeySerde": "SchemaRegistry", "defaultValueSerde": "SchemaRegistry"}
    return {"consumerProperties": {"isolation.level": "read_committed"}, **(serdes if has_registry else {})}


def _backup(settings: Settings) -> dict[str, str]:
    """Tells the console where the backup's status is: Prometheus has it from a service on another host."""
    if settings.ui_product != CONSOLE or settings.backup is None:
        return {}
    source = backup.address(settings) or ("prometheus" if settings.monitoring else "")
    return {"KAFKA_CLUSTERS_0_BACKUP": source} if source else {}


def _of_kafka_ui(settings: Settings) -> dict[str, str]:
    """Returns the variables that only Kafka UI's server reads."""
    # A size, because Java misses the container's limit on some kernels. Large messages need much memory
    # outside the heap, and so does the optimizing compiler.
    options = f"-Xmx{settings.ui_memory_mib // 2}m -XX:TieredStopAtLevel=1"
    if settings.existing and (oauth := settings.existing.oauth):
        options += f" -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={oauth.grant.url}"
    return {
        "JAVA_OPTS": options,
        "GITHUB_RELEASE_INFO_ENABLED": "false",
        "SERVER_PORT": str(page_proxy.SERVER_PORT),
        **(_KAFKA_UI_CLOSED if settings.security.is_closed else {}),
    }


def _variables(cluster: Topology, settings: Settings) -> dict[str, str]:
    if settings.existing:
        return {"SPRING_CONFIG_ADDITIONAL_LOCATION": login_files.CLUSTERS}
    of_cluster = {
        "BOOTSTRAPSERVERS": ",".join(cluster.service_bootstrap),
        "NAME": cluster.network,
        "SCHEMAREGISTRY": schema_registry.address(settings, pages.host(settings)),
    }
    if settings.security.step in SWITCHED:
        of_cluster |= {f"PROPERTIES_{name}": value for name, value in JAVA_TLS.items()}
    if settings.ui_product == CONSOLE:
        if settings.monitoring:
            of_cluster["PROMETHEUS"] = monitoring.address(settings)
    else:
        of_cluster |= _as_variables(_reading(has_registry=True))
        if settings.deployment.protect_data:
            # Kafka UI has no roles here, and deletes a topic in two clicks.
            of_cluster["READONLY"] = "true"
    return {f"KAFKA_CLUSTERS_0_{name}": value for name, value in of_cluster.items()}


def _as_variables(values: Mapping[str, Any], prefix: str = "") -> dict[str, str]:
    """Spells a part of Kafka UI's configuration file as variables."""
    variables: dict[str, str] = {}
    for key, value in values.items():
        name = prefix + key.upper().replace(".", "_")
        variables |= _as_variables(value, f"{name}_") if isinstance(value, Mapping) else {name: value}
    return variables
