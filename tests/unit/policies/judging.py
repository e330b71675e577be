"""Builds resources from plain properties, and runs a policy on them."""

import copy
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from messaging.guardrails import pack  # noqa: F401 - brings every policy
from messaging.guardrails.reading import ACL, CONTAINER, STREAM, TOPIC, VOLUME, Resource
from messaging.guardrails.rule import RULES

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

DATA = "/var/lib/kafka/data"
QUEUES = tuple(f"sensor-data.dlq{kind}" for kind in ("", ".validation_error", ".processing_error", ".poison"))
SETTINGS = {"min.insync.replicas": "2", "retention.ms": "2592000000", "cleanup.policy": "delete"}
ENVIRONMENT = {
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_MIN_INSYNC_REPLICAS": "2",
    "KAFKA_DEFAULT_REPLICATION_FACTOR": "3",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "3",
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "3",
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "2",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": "3",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": "2",
    "KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE": "false",
    "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false",
    "KAFKA_LOG_DIRS": DATA,
    "KAFKA_LISTENERS": "CONTROLLER://0.0.0.0:9093,EXTERNAL://0.0.0.0:19092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,EXTERNAL:SASL_SSL",
}
BROKER: dict[str, Any] = {
    "image": "example/kafka:4.1.2@sha256:" + "0" * 64,
    "labels": [{"label": "com.iotplatform.messaging.role", "value": "broker"}],
    "command": ["/etc/confluent/docker/run", "KAFKA_HEAP_OPTS=-Xmx2048m"],
    "ports": [{"internal": 19092.0, "external": 9092.0}, {"internal": 9101.0, "ip": "127.0.0.1"}],
    "healthcheck": {"tests": ["CMD", "ask", "localhost"]},
    "memory": 3072.0,
    "memorySwap": 3072.0,
    "restart": "unless-stopped",
    "destroyGraceSeconds": 60.0,
    "stopTimeout": 60.0,
}
"""Numbers are floats, as the engine hands them over."""


def resource(
    kind: str,
    name: str,
    props: Mapping[str, Any],
    *,
    protect: bool = True,
    ignoring: Iterable[str] = (),
    after: Iterable[Any] = (),
    sources: Mapping[str, Any] | None = None,
) -> Any:
    """A resource that depends on those in `after`, and takes properties from those in `sources`."""
    return SimpleNamespace(
        resource_type=kind,
        name=name,
        urn=f"urn:pulumi:prod::messaging::{kind}::{name}",
        props=copy.deepcopy({key: value for key, value in props.items() if value is not None}),
        opts=SimpleNamespace(protect=protect, ignore_changes=[*ignoring], parent=None),
        provider=None,
        dependencies=[*after],
        property_dependencies={key: [source] for key, source in (sources or {}).items()},
    )


def broker(name: str = "kafka-1", env: Mapping[str, str | None] | None = None, **changed: Any) -> Any:
    """A compliant broker with the given changes. None removes a variable or property."""
    links = {key: changed.pop(key) for key in ("after", "sources") if key in changed}
    variables = (ENVIRONMENT | {**(env or {})}).items()
    props = BROKER | {
        "name": name,
        "envs": [f"{key}={value}" for key, value in variables if value is not None],
        "volumes": [{"volumeName": f"{name}-data", "containerPath": DATA}],
    }
    return resource(CONTAINER, name, props | changed, **links)


def topic(name: str = "sensor-data", settings: Mapping[str, Any] | None = None, **changed: Any) -> Any:
    """A compliant topic with the given changes. None removes a setting or property."""
    given = {key: value for key, value in (SETTINGS | {**(settings or {})}).items() if value is not None}
    return resource(TOPIC, name, {"name": name, "replicationFactor": 3.0, "config": given} | changed)


def stack(**changed: Any) -> list[Any]:
    """A compliant stack: three brokers, a backup, a stream. Keywords add, replace or (None) remove parts."""
    first = broker()
    second = broker("kafka-2", after=[first])
    nodes = (first, second, broker("kafka-3", after=[second]))
    by_name = {item.name: item for item in (*nodes, *map(topic, ("sensor-data", *QUEUES)))}
    by_name |= {
        f"{item.name}-data": resource(VOLUME, f"{item.name}-data", {"name": f"{item.name}-data"})
        for item in nodes
    }
    role = [{"label": "com.iotplatform.messaging.role", "value": "backup"}]
    by_name["backup"] = broker("backup", labels=role, envs=None, command=None, volumes=None, ports=None)
    by_name["stream"] = resource(STREAM, "sensor-data", {"owner": "telemetry", "purpose": "Measurements."})
    return [item for item in (by_name | changed).values() if item]


def acls(user: str, operation: str, kind: str, *names: str, parent: str = "Users") -> list[Any]:
    """A user's ACLs below one of our components; a prefix ends with a star."""
    resources = []
    for name in names:
        props = {
            "aclPrincipal": f"User:{user}",
            "aclOperation": operation,
            "aclResourceType": kind,
            "aclResourceName": name.removesuffix("*"),
            "resourcePatternTypeFilter": "Prefixed" if name.endswith("*") else "Literal",
        }
        acl = resource(ACL, f"{user}-{name}", props)
        acl.urn = acl.urn.replace(ACL, f"messaging:index:{parent}${ACL}")
        resources.append(acl)
    return resources


def reader(service: str, *groups: str, user: str = "") -> list[Any]:
    """The ACLs of a service's own groups, and of further ones."""
    return acls(user or service, "Read", "Group", service, f"{service}-*", *groups)


def said(policy: str, resources: Iterable[Any], **thresholds: Any) -> list[str]:
    """The violations that a policy finds in the resources."""
    rule = RULES[policy]
    declared = {}
    wrapped = [Resource(item, declared) for item in resources]
    declared |= {item.urn: item for item in wrapped}
    if not rule.types:
        return [violation for _, violation in rule.judge(wrapped)]
    config = {**rule.thresholds, **thresholds}
    return [
        violation for item in wrapped if item.type in rule.types for violation in rule.against(item, config)
    ]
