"""Plans the HAProxy in front of a server that would answer any web page in a browser.

Kafka UI, Prometheus, Grafana and Confluent's registry answer under every host name, so a site can point its
own name at them (DNS rebinding). The first two also allow every origin. A server that asks for a login needs
no proxy, except Kafka UI, which cannot check that login itself.

Rules in the load balancer would not do: a development platform and an existing cluster have none.
"""

from dataclasses import replace

from messaging.components.plan import health_checks, pages, service_logins
from messaging.components.plan.blueprint import Blueprint
from messaging.config.settings import Settings
from messaging.security import own_users

SERVER_PORT = 6666
"""The server's own port. Browsers refuse it, so no page gets past the proxy by the container's address."""
_FILE = "/usr/local/etc/haproxy/haproxy.cfg"
"""Where HAProxy's image looks for its configuration."""
_HEALTH_PATH = "/proxy-health"
_MEMORY_MIB = 64
_OTHER_ORIGIN = "This service does not answer pages of another origin."


def in_front_of(server: Blueprint, name: str, port: int, settings: Settings) -> tuple[Blueprint, Blueprint]:
    """Returns the proxy, which has the page's port and publishes the server's ports, and then the server."""
    proxy = Blueprint(
        name=name,
        role=server.role,
        image=settings.images.load_balancer,
        network=server.network,
        host=server.host,
        memory_mib=_MEMORY_MIB,
        health=health_checks.http(port, _HEALTH_PATH),
        files={_FILE: _config(server, port, settings)},
        ports=server.ports,
        user=own_users.NOBODY if settings.security.is_closed else "",
    )
    return proxy, replace(server, ports={}, proxy=name)


def _config(server: Blueprint, port: int, settings: Settings) -> str:
    is_closed = settings.security.is_closed
    return f"""\
global
  log stdout format raw local0 warning
  maxconn 1000
  hard-stop-after 1s

resolvers engine
  parse-resolv-conf
  hold valid 1s

defaults
  mode http
  log global
  timeout connect 5s
  timeout client 5m
  timeout server 5m
  default-server init-addr none resolvers engine
{service_logins.HAPROXY_NO_SNI}
frontend page
  bind :{port}
  monitor-uri {_HEALTH_PATH}
  monitor fail if {{ nbsrv(server) eq 0 }}
{service_logins.HAPROXY_DEMAND if is_closed else pages.known_names(port, settings)}\
  # To https and localhost, browsers say where a request comes from. Another site may only link to the page.
  acl is_told req.hdr(sec-fetch-site) -m found
  acl is_own req.hdr(sec-fetch-site) -m str same-origin none
  acl is_link req.hdr(sec-fetch-dest) -m str document
  http-request {pages.refusal(_OTHER_ORIGIN)} if is_told !is_own !is_link or is_told !is_own !METH_GET
  # Elsewhere they name the origin of each request that could read or change anything.
  http-request set-var(txn.host) req.fhdr(host),lower
  acl has_origin req.hdr(origin) -m found
  acl is_own_origin req.fhdr(origin),lower,field(3,/),strcmp(txn.host) eq 0
  http-request {pages.refusal(_OTHER_ORIGIN)} if !is_told has_origin !is_own_origin
  http-response del-header access-control- -m beg
  http-response set-header X-Frame-Options SAMEORIGIN
  default_backend server

backend server
  server {server.name} {server.name}:{SERVER_PORT}{service_logins.HAPROXY_TLS if is_closed else ""}
"""
