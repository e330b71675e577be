"""Plans the HAProxy containers, one on each host. Without ``loadBalancer``, they serve only the pages."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from messaging.components.plan import haproxy_config, health_checks, listeners, topology
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.pages import Page, has_balancer
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.hosts import Host
from messaging.config.security import DONE
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import LOAD_BALANCER
from messaging.security import own_users
from messaging.streams.model import StreamEntry

_PAGES_MIB = 128


def name(settings: Settings, host: Host) -> str:
    """Returns the name of a host's load balancer, or an empty string if the platform has none."""
    suffix = f"{settings.deployment.suffix}{host.suffix}"
    return settings.owner.name(f"kafka-lb{suffix}") if has_balancer(settings) else ""


def service(
    settings: Settings, cluster: Topology, _streams: Sequence[StreamEntry] = ()
) -> ServicePlan | None:
    """Returns the load balancers, or None if the settings have none."""
    if not has_balancer(settings):
        return None
    hosts = settings.hosts if cluster.uses_host_addresses else (settings.host,)
    containers = tuple(_balancer(host, cluster, settings) for host in hosts)
    if settings.load_balancer is None:
        return ServicePlan(containers=containers)
    page = Page(port=ports.STATISTICS, container=containers[0].name, output="loadBalancerUrl", path="/stats")
    metrics = {"load-balancer": tuple(f"{balancer.name}:{ports.STATISTICS}" for balancer in containers)}
    return ServicePlan(containers=containers, pages=(page,), metrics=metrics)


def _balancer(host: Host, cluster: Topology, settings: Settings) -> Blueprint:
    balancer = name(settings, host)
    return Blueprint(
        name=balancer,
        role=LOAD_BALANCER,
        image=settings.images.load_balancer,
        network=cluster.network,
        host=host,
        memory_mib=settings.load_balancer.memory_mib if settings.load_balancer else _PAGES_MIB,
        health=health_checks.http(ports.STATISTICS, haproxy_config.HEALTH_PATH),
        command=haproxy_config.START_COMMAND,
        ports=_published(cluster, settings),
        open_files=settings.deployment.open_files,
        data_volume=f"{balancer}-config",
        data_folder=haproxy_config.FOLDER,
        user=own_users.BALANCER if settings.security.is_on else "",
    )


def with_page_ports(pages: Iterable[Page], balancer: ServicePlan, settings: Settings) -> ServicePlan:
    """Adds two TLS ports for each web page: one for people, one for the platform's programs."""
    if not settings.security.is_on:
        return balancer
    pages = tuple(pages)

    def with_ports(blueprint: Blueprint) -> Blueprint:
        numbers = [
            page.port + above
            for page in pages
            if page.is_on(blueprint.host)
            for above in (listeners.SECURE, listeners.OPERATOR)
        ]
        published = {number: number + settings.port_offset for number in numbers}
        return replace(blueprint, ports={**blueprint.ports, **published})

    return replace(balancer, containers=tuple(map(with_ports, balancer.containers)))


def _published(cluster: Topology, settings: Settings) -> dict[int, int]:
    """Returns the ports for Kafka clients and, without security, for the registry and statistics."""
    offset = settings.port_offset
    # Brokers advertise these ports, so they differ inside and outside only by the offset.
    is_proxied = topology.is_proxied(settings)
    proxied = [node.external_port - offset for node in cluster.brokers] if is_proxied else []
    published = {
        haproxy_config.OUTSIDE_PORT: ports.LOAD_BALANCER,
        **{port: port for port in (ports.SCHEMA_REGISTRY, ports.STATISTICS, *proxied)},
    }
    if settings.security.is_on:
        above = listeners.SECURE
        clients = (haproxy_config.OUTSIDE_PORT, *proxied)
        secure = {port + above: published[port] + above for port in clients}
        published = secure if settings.security.step == DONE else published | secure
    if settings.load_balancer is None:
        published = {}
    if cluster.uses_host_addresses:
        published = {**published, ports.BETWEEN_HOSTS: ports.BETWEEN_HOSTS}
    return {inside: outside + offset for inside, outside in published.items()}
