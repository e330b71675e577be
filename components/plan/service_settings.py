"""Builds the settings file of the project's own services, which :mod:`messaging.services` reads.

It is a secret file, because it may contain the logins for Kafka, the Schema Registry and the backup's store.
"""

import json
from collections.abc import Mapping
from typing import Any

from messaging.components.plan import schema_registry, service_logins
from messaging.components.plan.service import JAVA_TLS
from messaging.components.plan.topology import Topology
from messaging.config.hosts import Host
from messaging.config.security import SWITCHED
from messaging.config.settings import Settings
from messaging.security.service_login import REGISTRY_SETTING

FILE = "/etc/messaging/settings.json"
ENVIRONMENT = {"MESSAGING_SETTINGS_FILE": FILE}


def environment(settings: Settings) -> dict[str, str]:
    """Returns the variables of a container that serves pages."""
    return ENVIRONMENT | service_logins.variables(settings)


def files(values: Mapping[str, Any]) -> dict[str, str]:
    """Returns a container's secret files."""
    return {FILE: json.dumps(values, indent=2, sort_keys=True)}


def kafka(settings: Settings, cluster: Topology) -> dict[str, Any]:
    """Returns a service's client settings. On a secured platform, its blueprint needs a ``user``."""
    if existing := settings.existing:
        login = existing.credentials.settings() if existing.credentials else {}
        return {"bootstrap.servers": existing.brokers, **login}
    tls = JAVA_TLS if settings.security.step in SWITCHED else {}
    login = {name.lower().replace("_", "."): value for name, value in tls.items()}
    return {"bootstrap.servers": ",".join(cluster.service_bootstrap), **login}


def registry(settings: Settings, host: Host) -> dict[str, str]:
    """Returns the client settings for the registry that has the stack's schemas; empty if there is none."""
    if not (access := settings.registry_access):
        if settings.existing:
            return {}
        login = {REGISTRY_SETTING: service_logins.LOGIN} if settings.security.has_users else {}
        return {"schema.registry.url": schema_registry.address(settings, host), **login}
    values = {
        "url": access.url,
        "basic.auth.user.info": "" if access.user is None else f"{access.user}:{access.password}",
        "ssl.ca.pem": access.trust,
        **(access.bearer.settings() if access.bearer else {}),
    }
    return {f"schema.registry.{name}": value for name, value in values.items() if value}
