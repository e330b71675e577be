"""Collects the health of a stack from Kafka's nodes, the Schema Registry and the other checks."""

import logging
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from dataclasses import replace

from messaging.admin.lookup import deadline
from messaging.errors import CommandError
from messaging.kafka import cluster, observe
from messaging.kafka.protocol import Address, NodeError
from messaging.naming import BROKER, CONTROLLER, SCHEMA_REGISTRY
from messaging.operations.health import checks
from messaging.operations.health.checks import Finding, Target
from messaging.operations.health.cluster import Problem, Report, Schemas, Status, judge
from messaging.operations.upgrade import released_levels
from messaging.registry.client import RegistryClient, RegistryError
from messaging.security.credentials import Login
from messaging.stack import Stack
from messaging.stack.connection import Connection
from messaging.stack.containers import StackContainers, unanswered
from messaging.stack.state import State

log = logging.getLogger(__name__)


def report(stack: Stack, connect: Callable[[], Connection]) -> Report:
    """Returns the stack's health. Warns if there is no state with which to detect missing nodes."""
    if stack.uses_existing_cluster:
        return _existing_cluster(stack, connect())
    with stack.containers(partly=True) as containers:
        return own_cluster(stack, containers, connect)


def own_cluster(stack: Stack, containers: StackContainers, connect: Callable[[], Connection]) -> Report:
    """Returns the health of a stack that runs its own brokers."""
    # During a run, this is the last saved state, which is enough to notice a missing node.
    try:
        state, why = stack.state, f"Pulumi knows no stack {stack.name}"
    except CommandError as error:
        state, why = State(), str(error)
    if not state.there:
        log.info("missing nodes, topics and subjects cannot be detected: %s", why)
    expected = state.names("container", BROKER, CONTROLLER)
    nodes, unknown = containers.nodes(broker=not expected), containers.unknown_nodes(state)
    missing = set(expected) - nodes.ids.keys() - unknown.keys()
    if not missing and not containers.silent and containers.is_stopped():
        text = f"the platform is stopped. Start it: `messaging start --stack {stack.name}`"
        stopped = judge(nodes.facts(), nodes.brokers, stack=stack.name)
        return replace(stopped, problems=(Problem(Status.CRITICAL, text),))
    features, moving, released = {}, {}, {}
    for name, address in nodes.addresses.items():
        with suppress(NodeError):
            features[name] = cluster.features(address)
            moving = cluster.moving(address)
    try:
        released = released_levels(containers, features)
    except CommandError as error:
        log.info("an unfinished upgrade may go unnoticed: %s", error)
    kafka = judge(
        nodes.facts(missing, unknown),
        nodes.brokers | {name: number for number, name in state.declared.brokers.items() if name in unknown},
        stack=stack.name,
        features=[*features.values()],
        released=released,
        moving=[f"{topic}-{number}" for topic, number in sorted(moving)],
        declared=state.declared,
        schemas=_schemas(state),
    )
    if len(containers.engines) + len(containers.silent) > 1:
        hosts = [{"name": name, "answers": name in containers.engines} for name in sorted(state.hosts)]
        silent = unanswered(containers.silent) or [""]
        kafka = _with(kafka, [Finding("hosts", hosts, problem) for problem in silent])
    login = Login.of(state.outputs.get("operators"))
    target = Target(stack=stack, outputs=state.outputs, connect=connect, containers=containers, login=login)
    return _with(kafka, (check(target) for check in checks.CHECKS))


def _existing_cluster(stack: Stack, connection: Connection) -> Report:
    """Returns what clients notice of an existing cluster, and whether the stack's topics are there."""
    platform, reader = connection
    brokers = {f"{broker.host}:{broker.port}": broker for broker in reader.metadata(deadline()).brokers}
    addresses = {
        name: (Address(host=broker.host, port=broker.port, login=reader.login),)
        for name, broker in brokers.items()
    }
    try:
        with platform.registry_client() as registry:
            schemas = Schemas(subjects=registry.subjects()) if registry else None
    except RegistryError as error:
        schemas = Schemas(error=str(error))
    kafka = judge(
        observe.facts(addresses, None, addresses, cluster_id=platform.cluster_id),
        {name: broker.id for name, broker in brokers.items()},
        stack=stack.name,
        declared=stack.state.declared,
        schemas=schemas,
        is_own=False,
    )
    target = Target(stack=stack, outputs=stack.state.outputs, connect=lambda: connection)
    return _with(kafka, (checks.lag(target), checks.monitoring(target)))


def _with(kafka: Report, results: Iterable[Finding | None]) -> Report:
    """Adds the findings of checks to a report."""
    findings = [finding for finding in results if finding]
    problems = [Problem(Status.DEGRADED, finding.problem) for finding in findings if finding.problem]
    return Report(
        problems=(*kafka.problems, *problems),
        facts={**kafka.facts, **{finding.name: finding.facts for finding in findings}},
        summary=(*(finding.summary for finding in findings if finding.summary), *kafka.summary),
    )


def _schemas(state: State) -> Schemas | None:
    """Asks the Schema Registry for its subjects; None if the stack has none, or a password is needed."""
    declared, address = state.declared, state.declared.registry
    if not address:
        return None
    if declared.registry_user:
        log.info("missing subjects cannot be detected: %s asks for a password", address)
        return None
    try:
        with closing(RegistryClient(address, login=declared.registry_login)) as registry:
            return Schemas(subjects=registry.subjects(), containers=state.names("container", SCHEMA_REGISTRY))
    except RegistryError as error:
        return Schemas(error=str(error))
