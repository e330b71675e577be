"""Starts the console: reads the environment, opens the port, and serves until it is stopped.

It reads the same variables as kafbat's kafka-ui, and the same configuration file, which keeps logins out of
the container's environment.
"""

import logging
import os
import re
import signal
import socket
import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from waitress import create_server

from messaging.admin.cluster import KafkaReader
from messaging.admin.page_schemas import REGISTRY_SECONDS
from messaging.admin.prometheus import Prometheus
from messaging.console.app import create_app
from messaging.console.views import BY_PROMETHEUS, ConsoleCluster
from messaging.conventions.host_names import HostNames
from messaging.errors import MessagingError
from messaging.registry.client import RegistryClient
from messaging.security import client_settings
from messaging.security.client_settings import ClientSettingsError
from messaging.security.credentials import Credentials
from messaging.security.oauth_logins import Bearer
from messaging.security.service_login import ServiceLogin
from messaging.texts.documents import DocumentError, read_yaml_file

THREADS = 8
MAX_BODY_BYTES = 64 * 1024  # nothing is ever uploaded

DEFAULT_PORT = 8080
MAX_PORT = 65535

_FILE_VARIABLE = "SPRING_CONFIG_ADDITIONAL_LOCATION"
_CLUSTER_VARIABLE = re.compile(r"KAFKA_CLUSTERS_(\d+)_")
# An address is shown on pages, and so has no password.
_ADDRESS = r"(https?://[^\s/@?#,]+(/[^\s@?#,]*)?)?"
_RULES = {
    "NAME": (r"[^/\\?#\x00-\x1f\x7f]{1,100}", "at most 100 characters, none of them / \\ ? or #"),
    "BOOTSTRAPSERVERS": (r"[^\s,/]+:\d{1,5}(, *[^\s,/]+:\d{1,5})*", "give host:port, or several with commas"),
    "SCHEMAREGISTRY": (_ADDRESS, "give one address such as http://schema-registry-dev:8081"),
    "PROMETHEUS": (_ADDRESS, "give one address such as http://prometheus:9090"),
    "BACKUP": (f"{BY_PROMETHEUS}|{_ADDRESS}", "give one address such as http://kafka-backup:8080"),
}
"""The pattern and the hint for each variable of a cluster."""
_AUTHORITY = "SSL_TRUSTSTORELOCATION"
"""Names a PEM file with the registry's CA, if the system does not trust it."""
_DEFAULTS = {"NAME": "default"}
_PROPERTIES = "PROPERTIES_"
"""The part of a variable's name that marks a setting of Kafka's clients."""

_log = logging.getLogger("console")


def main() -> int:
    """Serve until SIGTERM or SIGINT; 1 if the port is taken, 2 if the environment cannot be used."""
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s", stream=sys.stdout)
    try:
        clusters, port, path = from_environment(os.environ)
        login = ServiceLogin.from_variables(os.environ)
    except MessagingError as error:
        for fault in str(error).splitlines():
            _log.error("%s", fault)
        return 2
    host_names = HostNames.from_variables(os.environ)
    host_names = replace(host_names, names=(*host_names.names, socket.gethostname()))
    try:
        server = create_server(
            create_app(clusters, path, host_names, login),
            host="0.0.0.0",  # noqa: S104 - in a container the published port decides who gets here
            port=port,
            threads=THREADS,
            max_request_body_size=MAX_BODY_BYTES,
            ident=None,
        )
    except OSError as error:
        _log.error("cannot listen on port %s: %s; set SERVER_PORT", port, error.strerror)
        return 1
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    names = ", ".join(cluster.name for cluster in clusters)
    _log.info("listening on port %s%s for %s", server.effective_port, path, names)
    server.run()
    # A read that still waits for a broker that is down must not hold up the end of the process.
    logging.shutdown()
    os._exit(0)


def from_environment(environment: Mapping[str, str]) -> tuple[tuple[ConsoleCluster, ...], int, str]:
    """The clusters, the port, and the path that all pages are under: empty or ``/a/b``.

    An empty value counts as an absent one. The error lists all faults, one a line.
    """
    faults = HostNames.from_variables(environment).faults()
    values = {name: value.strip() for name, value in environment.items() if value.strip()}
    if file := values.get(_FILE_VARIABLE):
        try:
            values = dict(_variables("", read_yaml_file(Path(file)))) | values
        except DocumentError as error:
            faults.append(f"{_FILE_VARIABLE} is {Path(file)}, which cannot be read: {error}")
    indexes = sorted({int(match[1]) for name in values if (match := _CLUSTER_VARIABLE.match(name))})
    if not indexes:
        faults.append("no cluster: set KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS, for example to kafka-dev:9092")
    clusters = tuple(_cluster(f"KAFKA_CLUSTERS_{index}_", values, faults) for index in indexes)
    if len({cluster.name for cluster in clusters}) < len(clusters):
        faults.append("each cluster needs a KAFKA_CLUSTERS_<n>_NAME of its own")
    port = values.get("SERVER_PORT", str(DEFAULT_PORT))
    if not re.fullmatch(r"[0-9]{1,5}", port) or int(port) > MAX_PORT:
        faults.append(f"SERVER_PORT is {port!r}; allowed: 0 (any free port) to {MAX_PORT}")
    path = values.get("SERVER_SERVLET_CONTEXT_PATH", "")
    if not re.fullmatch(r"(/[A-Za-z0-9._~-]+)*/?", path):
        faults.append(f"SERVER_SERVLET_CONTEXT_PATH is {path!r}; give a path such as /kafka-ui")
    if faults:
        raise MessagingError("\n".join(faults))
    return clusters, int(port), path.rstrip("/")


def _cluster(prefix: str, environment: Mapping[str, str], faults: list[str]) -> ConsoleCluster:
    """Builds a cluster from the variables with `prefix`, without connecting. Appends to `faults`."""
    values = {name: environment.get(f"{prefix}{name}", _DEFAULTS.get(name, "")) for name in _RULES}
    faults += [
        f"{prefix}{name}: {wanted}"
        for name, (rule, wanted) in _RULES.items()
        if not re.fullmatch(rule, values[name])
    ]
    begin = f"{prefix}{_PROPERTIES}"
    properties = {
        name.removeprefix(begin).lower().replace("_", "."): value
        for name, value in environment.items()
        if name.startswith(begin)
    }
    login = None
    try:
        login = client_settings.login(properties)
    except ClientSettingsError as error:
        faults += [f"{begin}…: {fault}" for fault in str(error).splitlines()]
    except ImportError:
        faults.append(f"{begin}…: only PEM files can be read here, with a key that is not encrypted")
    bearer = client_settings.bearer(properties, login, faults)
    registry = values["SCHEMAREGISTRY"]
    prometheus = values["PROMETHEUS"]
    own = ServiceLogin.from_variables(environment)
    return ConsoleCluster(
        name=values["NAME"],
        kafka=KafkaReader(values["BOOTSTRAPSERVERS"].replace(" ", ""), login),
        registry=_registry(registry, bearer, own, prefix, environment, faults) if registry else None,
        prometheus=Prometheus(prometheus, user=own) if prometheus else None,
        backup=values["BACKUP"],
        login=own,
        stack=environment.get(f"{prefix}STACK", ""),
        manual=environment.get(f"{prefix}MANUAL", "").rstrip("/"),
        owners=Path(file) if (file := environment.get(f"{prefix}OWNERS")) else None,
    )


def _registry(
    address: str,
    bearer: Bearer | None,
    own: ServiceLogin | None,
    prefix: str,
    environment: Mapping[str, str],
    faults: list[str],
) -> RegistryClient:
    """The registry at this address, with the variables' authority, and their user or else ``own``."""
    user, password, authority = (
        environment.get(f"{prefix}{name}", "")
        for name in ("SCHEMAREGISTRYAUTH_USERNAME", "SCHEMAREGISTRYAUTH_PASSWORD", _AUTHORITY)
    )
    login = Credentials() if bearer else None
    if authority:
        try:
            login = client_settings.login({"ssl.ca.location": authority})
        except ClientSettingsError as error:
            faults.append(f"{prefix}{_AUTHORITY}: {error}")
    return RegistryClient(
        address,
        user=(user, password) if user else own,
        login=replace(login, trusts_system=True, bearer=bearer) if login else None,
        seconds=REGISTRY_SECONDS,
    )


def _variables(name: str, value: object) -> Iterator[tuple[str, str]]:
    """Yield a part of Kafka UI's configuration file as the equivalent variables."""
    if isinstance(value, Mapping | list):
        parts = value.items() if isinstance(value, Mapping) else enumerate(value)
        for key, part in parts:
            below = str(key).upper().replace(".", "_")
            yield from _variables(f"{name}_{below}" if name else below, part)
    elif value is not None:
        yield name, str(value)


if __name__ == "__main__":
    sys.exit(main())
