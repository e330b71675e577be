"""ServicePlan: what the platform knows about containers other than Kafka nodes.

The load balancer's TLS ports, the stack's outputs, Prometheus' targets and the ACLs are derived from it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.pages import Page
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.streams.rights import AclRule


@dataclass(frozen=True, kw_only=True, slots=True)
class ServicePlan:
    """The containers that do one job, such as the Schema Registry."""

    containers: tuple[Blueprint, ...]
    pages: tuple[Page, ...] = ()
    metrics: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Scrape addresses by job name. ``monitoring/prometheus.yaml`` has each job's own settings."""
    rules: tuple[AclRule, ...] = ()
    """The access rules of its Kafka users."""
    outputs: Mapping[str, str] = field(default_factory=dict)
    """Stack outputs by name, besides the URLs of its pages."""

    @property
    def fronts(self) -> tuple[Blueprint, ...]:
        """The containers that others talk to: all but those behind a proxy."""
        return tuple(blueprint for blueprint in self.containers if not blueprint.proxy)


JAVA_TLS = {
    "SECURITY_PROTOCOL": "SSL",
    "SSL_KEYSTORE_TYPE": "PEM",
    "SSL_KEYSTORE_LOCATION": f"{FOLDER}/{OWN_FILE}",
    "SSL_TRUSTSTORE_TYPE": "PEM",
    "SSL_TRUSTSTORE_LOCATION": f"{FOLDER}/{OWN_TRUST_FILE}",
}
"""The client settings with which a Java service reaches the brokers of a secured platform."""
