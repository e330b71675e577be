"""Renders HAProxy's configuration.

Two frontends serve bootstrap, one for clients inside the Docker network and one for those outside. Each leads
to the listener whose advertised addresses those clients can reach. Proxy mode adds a port for each broker.

On a secured platform, each web page has two TLS ports. One is for people, and requires a login if the
platform has users. The other is for the platform's own programs, and requires a client certificate.
With users, the backends ask for the services' login, and so do the plain ports of the Docker network.
"""

import hashlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from messaging.components.plan import haproxy_teams, listeners, service_logins
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.haproxy_teams import TeamLogins
from messaging.components.plan.pages import Page, known_names
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Node, Topology, is_proxied
from messaging.config.hosts import Host
from messaging.config.security import DONE, MTLS, PLAIN, Security
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import SCHEMA_REGISTRY
from messaging.security.credentials import FOLDER as SECRETS
from messaging.security.credentials import OWN_FILE, OWN_TRUST_FILE

INSIDE_PORT = 9095
"""The bootstrap port for applications on the Docker network."""
OUTSIDE_PORT = 19095
"""The bootstrap port for all other applications. It is published under another number."""
HEALTH_PATH = "/healthz"
VERSION_PATH = "/version"

FOLDER = "/etc/kafka-lb"
"""The mount point of the configuration volume. It hides none of the image's folders."""
FILE = f"{FOLDER}/haproxy.cfg"
# Waits for the first configuration. Then HAProxy becomes process 1 and receives the signals.
START_COMMAND = (
    "bash",
    "-c",
    (
        f"trap 'exit 0' TERM USR1; until [ -s {FILE} ]; do sleep 0.2 & wait $!; done; "
        f"exec haproxy -W -db -f {FILE}"
    ),
)

_FILES_OF_A_CONNECTION = 3
"""Two sockets, and a spare one for an old process that is still draining."""
_HEADROOM = 400

OPERATORS_FILE, USERS_FILE = "operators", "users"
"""Files with the accepted ``Authorization`` headers, one on each line."""
_TLS_BY_STEP = {PLAIN: (False,), DONE: (True,)}
"""Whether clients reach the brokers over TLS, by security step. During a transition, both work."""


@dataclass(frozen=True, slots=True)
class Config:
    """A configuration with its version."""

    text: str
    version: str


def render(
    settings: Settings,
    cluster: Topology,
    services: Mapping[str, ServicePlan],
    host: Host,
    teams: Sequence[TeamLogins] = (),
) -> Config:
    """Returns the configuration of a host's load balancer. ``services`` are by role."""
    registries = services[SCHEMA_REGISTRY].fronts
    parts = [_general(settings, haproxy_teams.GLOBAL if teams else "")]
    if settings.load_balancer:
        for secure in _TLS_BY_STEP.get(settings.security.step, (False, True)):
            parts += _brokers(cluster, settings, secure=secure)
    parts.append(_registry(registries, host, settings))
    if cluster.uses_host_addresses:
        parts += (_between_hosts(cluster, services, host), *_other_registry(registries, host, settings))
    if settings.security.is_on:
        pages = (page for service in services.values() for page in service.pages)
        parts += (_page_frontend(page, settings.security, teams) for page in pages if page.is_on(host))
    body = "\n".join(parts)
    version = hashlib.sha256((body + _statistics("", settings)).encode()).hexdigest()[:16]
    return Config(text=body + "\n" + _statistics(version, settings), version=version)


def _general(settings: Settings, tuning: str) -> str:
    connections = min(4_000, (settings.deployment.open_files - _HEADROOM) // _FILES_OF_A_CONNECTION)
    drain_seconds = settings.load_balancer.drain_seconds if settings.load_balancer else 0
    return f"""\
# Written by pulumi; a change here is undone by the next `pulumi up`.
global
  log stdout format raw local0 info
  maxconn {connections}
  hard-stop-after {drain_seconds}s
  # For a name that no container has now, Docker asks the host's name servers. Where those never answer, each
  # such server below would hold up the start for 20 s; this way it does for 2.
  setenv RES_OPTIONS "timeout:1 attempts:1"
{tuning}
defaults
  mode tcp
  log global
  option dontlognull
  option dontlog-normal
  option log-health-checks
  option clitcpka
  option srvtcpka
  option redispatch 1
  retries 3
  timeout connect 5s
  # Above the 10 minutes after which brokers close idle connections, so that it is always they who do.
  timeout client 1h
  timeout server 1h
  timeout client-fin 30s
  timeout check 3s
  default-server inter 2s fastinter 500ms downinter 1s rise 2 fall 2 init-addr last,libc,none resolvers docker
{service_logins.HAPROXY_NO_SNI}
# A container that is replaced gets another address: names are asked for again and again.
resolvers docker
  nameserver engine 127.0.0.11:53
  resolve_retries 3
  timeout resolve 1s
  timeout retry 500ms
  hold valid 1s
  hold obsolete 5s
"""


_API_VERSIONS = """\
  # An ApiVersions request; the answer repeats the correlation id 1 and says error 0.
  option tcp-check
  tcp-check connect
  tcp-check send-binary 0000000a0012000000000001ffff
  tcp-check expect binary 000000010000
"""


def _brokers(cluster: Topology, settings: Settings, *, secure: bool) -> Iterator[str]:
    """Yields the brokers' frontends. TLS passes through, so only the health checks need a certificate."""
    offset, suffix = (listeners.SECURE, "-secure") if secure else (0, "")
    check = _API_VERSIONS.replace("connect", "connect ssl", 1) if secure else _API_VERSIONS

    def server(node: Node, port: int) -> str:
        address = f"{node.name}:{port + offset}"
        check_port = listeners.INTERNAL_PORT + offset
        if cluster.has_several_hosts:
            # The inter-broker ports change one broker at a time, so check a stable one.
            check_port = listeners.EXTERNAL_PORT + listeners.OPERATOR
        if cluster.uses_host_addresses:
            # Docker cannot resolve the names of brokers on other hosts.
            address = f"{node.operator_host}:{node.external_port + offset}"
            check_port = node.external_port + listeners.OPERATOR
        tls = f" port {check_port} verify required ca-file {SECRETS}/{OWN_TRUST_FILE}"
        tls += f" verifyhost {node.name} crt {SECRETS}/{OWN_FILE}"
        return f"  server {node.name} {address} check{tls if secure else ''}"

    for kind, port, backend_port in (
        ("inside", INSIDE_PORT, listeners.CLIENT_PORT),
        ("outside", OUTSIDE_PORT, listeners.EXTERNAL_PORT),
    ):
        servers = "".join(f"{server(node, backend_port)}\n" for node in cluster.brokers)
        yield f"""\
frontend bootstrap-{kind}{suffix}
  bind :{port + offset}
  option tcplog
  default_backend brokers-{kind}{suffix}

backend brokers-{kind}{suffix}
  balance leastconn
{check}{servers}"""
    if not is_proxied(settings):
        return
    for node in cluster.brokers:
        yield f"""\
listen {node.name}{suffix}
  bind :{node.external_port - settings.port_offset + offset}
  option tcplog
{check}{server(node, listeners.EXTERNAL_PORT)} on-marked-down shutdown-sessions
"""


def _registry(registries: Sequence[Blueprint], host: Host, settings: Settings) -> str:
    """Sends all requests to the first healthy registry, so that clients read their own writes."""
    # A failed request is retried on the other registry. Shutting down sessions would abort it.
    watch = "check observe layer4 error-limit 1 on-error mark-down"
    servers = ""
    for number, registry in enumerate(registries):
        address, tls = _route(registry, host, settings)
        servers += f"  server {registry.name} {address} {watch}{tls}{' backup' if number else ''}\n"
    return f"""\
frontend registry
  mode http
  bind :{ports.SCHEMA_REGISTRY}
  option httplog
  timeout client 60s
{_demand(settings.security)}  default_backend registries

backend registries
  # Any site can make a browser send a POST that is not marked as JSON, and Confluent's registry takes it.
  acl is_json req.hdr(content-type) -m reg -i ^application/([a-z0-9.]+[+])?json
  http-request deny if METH_POST {{ req.hdr(origin) -m found }} !is_json
{_registries(settings.security)}{servers}"""


def _other_registry(registries: Sequence[Blueprint], host: Host, settings: Settings) -> Iterator[str]:
    """Yields the route by which this host's registry forwards writes to the one on another host, if any."""
    others = [registry for registry in registries if registry.host.name != host.name]
    if len(others) == 1 < len(registries):
        address, tls = _route(others[0], host, settings)
        yield f"""\
listen other-registry
  mode http
  bind :{ports.OTHER_REGISTRY}
  timeout client 60s
  timeout server 60s
{_demand(settings.security)}  server {others[0].name} {address}{tls}
"""


def _route(registry: Blueprint, host: Host, settings: Settings) -> tuple[str, str]:
    """Returns the address at which a host's load balancer reaches a registry, and the options for TLS."""
    if registry.host.name == host.name:
        return f"{registry.name}:{ports.SCHEMA_REGISTRY}", ""
    address = f"{registry.host.address}:{ports.BETWEEN_HOSTS + settings.port_offset}"
    return address, service_logins.HAPROXY_TLS if settings.security.is_on else ""


def _demand(security: Security) -> str:
    """Returns the rule that keeps a plain port to the platform's own services."""
    return service_logins.HAPROXY_DEMAND if security.is_closed else ""


def _log_in(security: Security) -> str:
    """Returns the rule that logs in to a backend, also in a transition: the backend changes later."""
    return f"  http-request set-header {service_logins.HAPROXY_HEADER}\n" if security.has_users else ""


def _registries(security: Security) -> str:
    login = f" hdr {service_logins.HAPROXY_HEADER}" if security.has_users else ""
    return f"""\
  mode http
  timeout server 60s
{_log_in(security)}  option httpchk
  http-check send meth GET uri /subjects ver HTTP/1.1 hdr Host localhost{login}
  http-check expect status 200
  # A registration may be sent again: it is the same by its content.
  retry-on conn-failure empty-response junk-response 502 503
"""


def _between_hosts(cluster: Topology, services: Mapping[str, ServicePlan], host: Host) -> str:
    """Returns the frontend through which other hosts reach this host's registries and metrics."""
    containers = [blueprint for service in services.values() for blueprint in service.containers]
    here = {blueprint.name for blueprint in containers if blueprint.host.name == host.name}
    here |= {node.name for node in cluster.nodes if node.host.name == host.name}
    registries = [registry.name for registry in services[SCHEMA_REGISTRY].fronts if registry.name in here]
    addresses = [
        address for service in services.values() for job in service.metrics.values() for address in job
    ]
    metrics = {name: address for address in addresses if (name := address.partition(":")[0]) in here}
    tls = service_logins.HAPROXY_TLS if cluster.security.is_on else ""
    uses = "".join(f"  use_backend metrics-{name} if {{ path /metrics/{name} }}\n" for name in metrics)
    servers = "".join(f"  server {name} {name}:{ports.SCHEMA_REGISTRY} check\n" for name in registries)
    backends = "".join(
        f"""
backend metrics-{name}
  mode http
  http-request set-path /metrics
  server {name} {address}
"""
        for name, address in metrics.items()
    )
    return f"""\
frontend between-hosts
  mode http
  timeout client 60s
  bind :{ports.BETWEEN_HOSTS}{tls}
{uses}  default_backend registries-here

backend registries-here
{_registries(cluster.security)}{servers}{backends}"""


def _statistics(version: str, settings: Settings) -> str:
    return f"""\
frontend statistics
  mode http
  bind :{ports.STATISTICS}
  no log
  timeout client 60s
  monitor-uri {HEALTH_PATH}
  http-request return status 200 content-type text/plain string "{version}" if {{ path {VERSION_PATH} }}
{_demand(settings.security) or known_names(ports.STATISTICS, settings)}\
  http-request use-service prometheus-exporter if {{ path /metrics }}
{PAGE}"""


PAGE = """\
  stats enable
  stats uri /stats
  stats refresh 10s
  stats show-legends
"""
"""HAProxy's statistics page, as lines of a frontend."""

_FORBIDDEN = '{"error_code":40301,"message":"services register no schemas: pulumi up does, from git"}'
_REFUSAL = f"status 403 content-type application/json string '{_FORBIDDEN}'"
_BUILT_IN = {
    ports.SCHEMA_REGISTRY: "  default_backend registries\n",
    ports.STATISTICS: PAGE,
}
"""Pages that need no backend of their own."""


def _registry_rules(teams: Sequence[TeamLogins]) -> str:
    """Returns who may send which requests to the registry."""
    identify, limit, or_team = (
        (haproxy_teams.identify(teams), haproxy_teams.limit(teams), " or team") if teams else ("", "", "")
    )
    return f"""\
  acl user req.fhdr(authorization) -m str -f {SECRETS}/{USERS_FILE}
  acl user ssl_c_used
{identify}  http-request auth unless operator or user
{limit}  # Services ask for schemas, and whether one would do.
  acl question path_reg ^/(subjects/[^/]+|compatibility/.+)$
  http-request return {_REFUSAL} unless operator or METH_GET or METH_POST question{or_team}
"""


def _page_frontend(page: Page, security: Security, teams: Sequence[TeamLogins]) -> str:
    port = page.port
    server = page.container
    operator_port = port + listeners.OPERATOR
    client_auth = (
        f" ca-file {SECRETS}/{listeners.CLIENTS_TRUST_FILE} verify optional"
        if security.profile == MTLS
        else ""
    )
    allowed = (
        _registry_rules(teams) if port == ports.SCHEMA_REGISTRY else "  http-request auth unless operator\n"
    )
    login = f"""\
  acl operator dst_port {operator_port}
  acl operator req.fhdr(authorization) -m str -f {SECRETS}/{OPERATORS_FILE}
{allowed}  http-request del-header authorization
"""
    backend = f"""\
  default_backend page-{port}

backend page-{port}
  mode http
  timeout server 60s
{_log_in(security)}  server {server} {server}:{port} check
"""
    return f"""\
frontend door-{port}
  mode http
  option httplog
  timeout client 60s
  bind :{port + listeners.SECURE} ssl crt {SECRETS}/{listeners.CLIENTS_FILE}{client_auth}
  bind :{operator_port}{service_logins.HAPROXY_TLS}
{login if security.has_users else ""}{_BUILT_IN.get(port, backend)}"""
