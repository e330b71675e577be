"""Plans the containers of Prometheus, Alertmanager, the exporters and Grafana."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus

from messaging.components.plan import (
    broker_properties,
    login_files,
    monitoring_files,
    page_proxy,
    pages,
    service_logins,
)
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.health_checks import http_by_wget, refuses_wget
from messaging.components.plan.pages import Page
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.hosts import Host
from messaging.config.keys import CONSOLE, LOCAL
from messaging.config.monitoring_settings import MonitoringSettings
from messaging.config.security import SWITCHED
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import BACKUP, MEASURED_FOLDER, MONITORING
from messaging.security import own_users
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.streams.model import StreamEntry

_ALERTMANAGER = 9093
_NODE_EXPORTER = 9100
_KAFKA_EXPORTER = 9308
_MANUAL_FOLDER = "/etc/prometheus/manual"
"""Prometheus serves this folder under ``/user``."""
_SMALL_MIB = 64
_GRAFANA_MIB = 768
_TLS = (
    "--tls.enabled",
    f"--tls.ca-file={FOLDER}/{OWN_TRUST_FILE}",
    f"--tls.cert-file={FOLDER}/{OWN_FILE}",
    f"--tls.key-file={FOLDER}/{OWN_FILE}",
)
_SERVER_TLS = (
    *(flag.replace("--", "--server.") for flag in _TLS),
    "--server.tls.mutual-auth-enabled",
)
_AMTOOL = {
    **dict.fromkeys(
        ("/etc/amtool/config.yml", "/etc/prometheus/amtool.yml"),  # the second is Debian's
        json.dumps({"http.config.file": "/etc/amtool/http.yml"}),
    ),
    "/etc/amtool/http.yml": json.dumps({"basic_auth": service_logins.BASIC_AUTH}),
}
"""With these files, the runbooks' commands in Alertmanager's container log in."""
_GRAFANA_OPEN = {
    # Anonymous, read-only access: there is no password to leak.
    "GF_AUTH_ANONYMOUS_ENABLED": "true",
    "GF_AUTH_ANONYMOUS_ORG_ROLE": "Viewer",
    "GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION": "true",
    "GF_SERVER_HTTP_PORT": str(page_proxy.SERVER_PORT),
}
_GRAFANA_CLOSED = {
    "GF_SECURITY_ADMIN_USER": service_logins.USER,
    "GF_SECURITY_ADMIN_PASSWORD__FILE": service_logins.PASSWORD,
    # Nobody can guess that password, but anybody could lock the operator out by trying.
    "GF_SECURITY_DISABLE_BRUTE_FORCE_LOGIN_PROTECTION": "true",
    "GF_METRICS_ENABLED": "false",
}
_GRAFANA_SETTINGS = {
    "GF_AUTH_DISABLE_LOGIN_FORM": "true",
    "GF_ANALYTICS_REPORTING_ENABLED": "false",
    "GF_ANALYTICS_CHECK_FOR_UPDATES": "false",
    "GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES": "false",
    "GF_NEWS_NEWS_FEED_ENABLED": "false",
    "GF_SECURITY_DISABLE_GRAVATAR": "true",
    # The Prometheus data source and the panels in use are part of Grafana itself.
    "GF_PLUGINS_PREINSTALL_DISABLED": "true",
    "GF_PLUGINS_PLUGIN_ADMIN_ENABLED": "false",
    "GF_PLUGINS_PUBLIC_KEY_RETRIEVAL_DISABLED": "true",
    "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": f"{monitoring_files.DASHBOARDS}/overview.json",
}


def service(
    settings: Settings, cluster: Topology, streams: Sequence[StreamEntry], others: Mapping[str, ServicePlan]
) -> ServicePlan | None:
    """Returns the monitoring of the Kafka nodes and the ``others``, or None if it is disabled.

    In an existing cluster, which other teams use too, it watches only the topics of ``streams``.
    """
    monitoring = settings.monitoring
    if monitoring is None:
        return None
    host = pages.host(settings)
    page = _prometheus_page(settings)
    alertmanager = _alertmanager(monitoring, page, cluster, settings)
    watched = _watched_hosts(host, cluster, settings)
    exporters = tuple(_node_exporter(machine, cluster, settings) for machine in watched)
    lag = _kafka_exporter(cluster, settings)
    targets: dict[str, Sequence[str]] = {
        "kafka": [f"{node.name}:{broker_properties.METRICS_PORT}" for node in cluster.nodes],
        "host": [f"{exporter.name}:{_NODE_EXPORTER}" for exporter in exporters],
        "alertmanager": [f"{alertmanager.name}:{_own_port(_ALERTMANAGER, settings)}"],
        "offsets": [f"{exporter.name}:{_KAFKA_EXPORTER}" for exporter in lag],
    }
    if settings.existing and BACKUP in others:
        # These stacks have the backup's job before the canary's. Another order would replace Prometheus.
        targets |= others[BACKUP].metrics
    for other in others.values():
        targets |= other.metrics
    hosts = {blueprint.name: blueprint.host for other in others.values() for blueprint in other.containers}
    hosts |= {node.name: node.host for node in cluster.nodes}
    hosts |= {exporter.name: exporter.host for exporter in exporters}
    elsewhere = {
        name: f"{location.address}:{ports.BETWEEN_HOSTS + settings.port_offset}"
        for name, location in hosts.items()
        if location.name != host.name
    }
    is_secure = settings.security.is_on
    topics = [topic for stream in streams for topic in stream.topic_names] if settings.existing else []
    config = monitoring_files.prometheus(
        cluster.network,
        targets,
        topics,
        elsewhere=elsewhere,
        is_secure=is_secure,
        has_folders=any(exporter.read_only_folders for exporter in exporters),
        recovered_id=settings.owner.recovered_id,
        logins=_logins(targets, settings, has_exporter=bool(lag)),
    )
    prometheus = replace(
        _prometheus(monitoring, config, page, cluster, settings),
        live_files=monitoring_files.kafka_targets(targets["kafka"], elsewhere, is_secure=is_secure),
    )
    if elsewhere and is_secure:
        # The other hosts' load balancers require a client certificate.
        prometheus = replace(prometheus, user=own_users.NOBODY)
    grafana = _grafana(cluster, settings)
    return ServicePlan(
        containers=(*_guarded(prometheus, page, settings), alertmanager, *exporters, *lag, *grafana),
        pages=(_grafana_page(settings), page) if grafana else (page,),
        metrics={job: tuple(addresses) for job, addresses in targets.items()},
    )


def address(settings: Settings) -> str:
    """Returns Prometheus' URL on the Docker network."""
    return f"http://{_front('prometheus', settings)}:{ports.PROMETHEUS}"


def manual_url(monitoring: MonitoringSettings, settings: Settings) -> str:
    """Returns where people read the manual: Prometheus serves it, unless it is published elsewhere."""
    return monitoring.manual_url or f"{_prometheus_page(settings).url(settings)}/user"


def _prometheus_page(settings: Settings) -> Page:
    container = _front("prometheus", settings)
    return Page(port=ports.PROMETHEUS, container=container, host=pages.host(settings), output="prometheusUrl")


def node_exporter_name(settings: Settings, host: Host) -> str:
    """Returns the name of a host's node exporter."""
    return f"{_name('node-exporter', settings)}{host.suffix}"


def _front(kind: str, settings: Settings) -> str:
    """Returns the container that has a page's port: its server if that asks for a login, or else a proxy."""
    return _name(kind if settings.security.is_closed else f"{kind}-proxy", settings)


def _own_port(usual: int, settings: Settings) -> int:
    """Returns a server's port. Without a login, it is one that browsers refuse."""
    return usual if settings.security.is_closed else page_proxy.SERVER_PORT


def _guarded(server: Blueprint, page: Page, settings: Settings) -> tuple[Blueprint, ...]:
    """Returns a page's server, and after it the proxy, if it needs one."""
    if page.container == server.name:
        return (server,)
    return page_proxy.in_front_of(server, page.container, page.port, settings)[::-1]


def _asking(server: Blueprint, port: int, settings: Settings) -> Blueprint:
    """Makes Prometheus, Alertmanager or a node exporter ask for the login, on a platform with users."""
    if not settings.security.is_closed:
        return server
    return replace(
        server,
        command=(*server.command, f"--web.config.file={service_logins.WEB_CONFIG}"),
        health=refuses_wget(port, HTTPStatus.UNAUTHORIZED),
    )


def _logins(
    targets: Mapping[str, Sequence[str]], settings: Settings, *, has_exporter: bool
) -> dict[str, Mapping[str, object]]:
    """Returns the settings with which Prometheus logs in, by job."""
    if not settings.security.is_closed:
        return {}
    logins: dict[str, Mapping[str, object]] = {
        job: {"basic_auth": dict(service_logins.BASIC_AUTH)} for job in targets
    }
    if has_exporter:
        logins["offsets"] = {"scheme": "https", "tls_config": monitoring_files.TLS}
    return logins


def _prometheus(
    monitoring: MonitoringSettings, config: str, page: Page, cluster: Topology, settings: Settings
) -> Blueprint:
    port = _own_port(ports.PROMETHEUS, settings)
    server = replace(
        _base("prometheus", "prometheus", http_by_wget(port, "/-/ready"), cluster, settings),
        memory_mib=monitoring.memory_mib,
        entrypoint="/bin/prometheus",
        command=(
            "--config.file=/etc/prometheus/prometheus.yml",
            "--storage.tsdb.path=/prometheus",
            f"--storage.tsdb.retention.time={monitoring.retention_seconds}s",
            f"--storage.tsdb.retention.size={monitoring.disk_mib}MB",
            f"--web.external-url={page.url(settings)}",
            f"--web.user-assets={_MANUAL_FOLDER}",
            f"--web.listen-address=:{port}",
        ),
        manual_folder=_MANUAL_FOLDER,
        files={
            "/etc/prometheus/prometheus.yml": config,
            "/etc/prometheus/rules/limits.yaml": monitoring_files.limits(monitoring),
            "/etc/prometheus/rules/alerts.yaml": monitoring_files.alerts(
                manual_url(monitoring, settings),
                settings.owner.stack,
                are_own=settings.existing is None,
                has_bridge=bool(settings.mqtt),
                is_durable=settings.deployment.durable,
            ),
            **(monitoring_files.classic_redirect() if settings.images.source == LOCAL else {}),
        },
        ports=pages.published(ports.PROMETHEUS, settings),
        data_volume=f"{_name('prometheus', settings)}-data",
        data_folder="/prometheus",
    )
    return _asking(server, port, settings)


def _alertmanager(
    monitoring: MonitoringSettings, page: Page, cluster: Topology, settings: Settings
) -> Blueprint:
    receivers = monitoring.receivers
    is_closed = settings.security.is_closed
    # The runbooks' commands use the usual port inside the container.
    addresses = () if is_closed else (f":{page_proxy.SERVER_PORT}", f"127.0.0.1:{_ALERTMANAGER}")
    server = replace(
        _base("alertmanager", "alertmanager", http_by_wget(_ALERTMANAGER, "/-/ready"), cluster, settings),
        entrypoint="/bin/alertmanager",
        command=(
            "--config.file=/etc/alertmanager/alertmanager.yml",
            "--storage.path=/alertmanager",
            "--cluster.listen-address=",  # disables clustering
            # Notifications contain links, and only Prometheus has a published page.
            f"--web.external-url={page.url(settings)}/alerts",
            "--web.route-prefix=/",
            *(f"--web.listen-address={address}" for address in addresses),
        ),
        files={
            "/etc/alertmanager/alertmanager.yml": monitoring_files.alertmanager(receivers),
            **(_AMTOOL if is_closed else {}),
        },
        secret_files={
            monitoring_files.secret_file(receiver): receiver.secret
            for receiver in receivers
            if receiver.secret
        },
        data_volume=f"{_name('alertmanager', settings)}-data",
        data_folder="/alertmanager",
    )
    return _asking(server, _ALERTMANAGER, settings)


def _data_folders(host: Host, cluster: Topology, settings: Settings) -> list[str]:
    """Returns the folders that are chosen for the nodes on a host."""
    chosen = {
        settings.cluster.folder_of(node.id, host) for node in cluster.nodes if node.host.name == host.name
    }
    return sorted(chosen - {""})


def _watched_hosts(own: Host, cluster: Topology, settings: Settings) -> Sequence[Host]:
    """Returns the hosts that Prometheus on ``own`` monitors: only those of the stack's own brokers."""
    if settings.existing:
        return ()
    return settings.hosts if cluster.uses_host_addresses else (own,)


def _node_exporter(host: Host, cluster: Topology, settings: Settings) -> Blueprint:
    secured = settings.security.is_on
    # The certificates' expiry times are in a file on its secrets volume.
    textfile_folders = (monitoring_files.TEXTFILES, FOLDER) if secured else (monitoring_files.TEXTFILES,)
    exporter = replace(
        _base("node-exporter", "nodeExporter", http_by_wget(_NODE_EXPORTER, "/"), cluster, settings),
        entrypoint="/bin/node_exporter",
        name=node_exporter_name(settings, host),
        host=host,
        read_only_folders={
            f"{monitoring_files.DISKS}{folder}/{MEASURED_FOLDER}": f"{folder}/{MEASURED_FOLDER}"
            for folder in _data_folders(host, cluster, settings)
        },
        command=tuple(f"--collector.textfile.directory={folder}" for folder in textfile_folders),
        user=own_users.NOBODY if secured else "",
    )
    return _asking(exporter, _NODE_EXPORTER, settings)


def _kafka_exporter(cluster: Topology, settings: Settings) -> tuple[Blueprint, ...]:
    """Returns the consumer lag exporter, unless the console exports lag or there is no image."""
    if settings.ui_product == CONSOLE or "kafkaExporter" not in settings.images.monitoring:
        return ()
    arguments: tuple[str, ...] = tuple(f"--kafka.server={address}" for address in cluster.service_bootstrap)
    login: Mapping[str, str] = {}
    if settings.existing:
        arguments = (f"@{login_files.EXPORTER}",)
        login = login_files.of_exporter(settings.existing)
    exporter = replace(
        _base(
            "kafka-exporter", "kafkaExporter", http_by_wget(_KAFKA_EXPORTER, "/healthz"), cluster, settings
        ),
        command=(
            *arguments,
            "--concurrent.enable",  # without it, one group's lag is missing from some scrapes
            *(_TLS if settings.security.step in SWITCHED else ()),
        ),
        secret_files=login,
        user=own_users.UI if settings.security.is_on else "",
    )
    if settings.security.is_closed:
        health = refuses_wget(_KAFKA_EXPORTER, HTTPStatus.BAD_REQUEST)  # its answer to a request without TLS
        exporter = replace(exporter, command=(*exporter.command, *_SERVER_TLS), health=health)
    return (exporter,)


def _grafana(cluster: Topology, settings: Settings) -> tuple[Blueprint, ...]:
    """Returns Grafana's containers, unless there is no image."""
    if "grafana" not in settings.images.monitoring:
        return ()
    is_closed = settings.security.is_closed
    health = http_by_wget(_own_port(ports.GRAFANA, settings), "/api/health")
    login = {
        "basicAuth": True,
        "basicAuthUser": service_logins.USER,
        "secureJsonData": {"basicAuthPassword": f"$__file{{{service_logins.PASSWORD}}}"},
    }
    grafana = replace(
        _base("grafana", "grafana", health, cluster, settings),
        memory_mib=_GRAFANA_MIB,
        environment=_GRAFANA_SETTINGS | (_GRAFANA_CLOSED if is_closed else _GRAFANA_OPEN),
        files={
            **monitoring_files.grafana(address(settings), login if is_closed else {}),
            **monitoring_files.dashboards(settings),
        },
        ports=pages.published(ports.GRAFANA, settings),
    )
    return _guarded(grafana, _grafana_page(settings), settings)


def _grafana_page(settings: Settings) -> Page:
    return Page(
        port=ports.GRAFANA,
        container=_front("grafana", settings),
        host=pages.host(settings),
        output="grafanaUrl",
        is_for_tools=False,
    )


def _name(kind: str, settings: Settings) -> str:
    return settings.owner.name(f"{kind}{settings.deployment.suffix}")


def _base(kind: str, image: str, health: tuple[str, ...], cluster: Topology, settings: Settings) -> Blueprint:
    """Returns what all monitoring containers have in common. ``image`` is a key of ``messaging:images``."""
    return Blueprint(
        name=_name(kind, settings),
        role=MONITORING,
        image=settings.images.monitoring[image],
        network=cluster.network,
        host=pages.host(settings),
        health=health,
        memory_mib=_SMALL_MIB,
        user=own_users.NOBODY if settings.security.is_closed else "",
    )
