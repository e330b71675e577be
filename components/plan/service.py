"""A service: all that the rest of the platform knows of a kind of container beside Kafka's nodes. Pure.

The load balancer's encrypted ports, the stack's outputs, Prometheus' targets and rights in Kafka follow from
it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from components.plan.blueprint import Blueprint
from components.plan.pages import Page
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.streams.rights import Rule


@dataclass(frozen=True, kw_only=True, slots=True)
class Service:
    """The containers that do one job, such as the Schema Registry."""

    containers: tuple[Blueprint, ...]
    pages: tuple[Page, ...] = ()
    metrics: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Where Prometheus asks, by its job; ``monitoring/prometheus.yaml`` has what is special about one."""
    rules: tuple[Rule, ...] = ()
    """What its users may do in Kafka."""


JAVA_TLS = {
    "SECURITY_PROTOCOL": "SSL",
    "SSL_KEYSTORE_TYPE": "PEM",
    "SSL_KEYSTORE_LOCATION": f"{FOLDER}/{OWN_FILE}",
    "SSL_TRUSTSTORE_TYPE": "PEM",
    "SSL_TRUSTSTORE_LOCATION": f"{FOLDER}/{OWN_TRUST_FILE}",
}
"""With which a service that is written in Java reaches the brokers of a secured platform."""
