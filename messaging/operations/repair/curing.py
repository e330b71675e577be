"""Applies the steps that cure findings without Pulumi."""

import logging
from contextlib import suppress

from messaging.cluster.findings import Finding, ManualChange
from messaging.errors import CommandError
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import NodeError
from messaging.operations.health import checks
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.repair import plan
from messaging.report.by_hand import ALL_BROKERS
from messaging.stack import Stack
from messaging.stack.containers import HEALTHY_SECONDS, StackContainers
from messaging.waiting import until

log = logging.getLogger(__name__)

RECOVERY_SECONDS = 10.0
"""How long a container may take to recover by itself, as after a long garbage collection."""
GRACE_SECONDS = 10
"""A process that hangs, or that reaches no controller, cannot shut down cleanly however long it may take."""
_APPLIED_SECONDS = 15.0


def reconnect(step: plan.Reconnect, containers: StackContainers) -> None:
    """Connects a container to its declared networks."""
    client = containers.engine(step.name).client
    attached = client.inspect_container(step.name)["NetworkSettings"]["Networks"] or {}
    for network in step.networks.keys() - attached.keys():
        log.info("connecting %s to %s", step.name, network)
        client.connect_container_to_network(step.name, network, aliases=list(step.networks[network]) or None)


def restart(name: str, stack: Stack, containers: StackContainers) -> None:
    """Restarts a container, if a new diagnosis still asks for that and finds it safe."""

    def fault() -> Finding | None:
        findings = diagnose(stack).findings
        return next(
            (finding for finding in findings if finding.subject == name and finding.kind in plan.RESTARTED),
            None,
        )

    finding = until(fault, seconds=RECOVERY_SECONDS, done=lambda finding: finding is None)
    if finding is None:
        log.info("%s has recovered without a restart", name)
        return
    if not finding.cure:
        raise CommandError(f"{name} was not restarted: {finding.text}")
    log.info("restarting %s", name)
    containers.engine(name).client.restart(name, timeout=GRACE_SECONDS)
    containers.wait_for([name])
    if finding := until(fault, seconds=HEALTHY_SECONDS / 3, done=lambda finding: finding is None):
        raise CommandError(f"the restart did not help: {finding.cause}. {finding.advice}".rstrip(". "))


def revert_setting(subject: str, change: ManualChange, containers: StackContainers) -> None:
    """Removes a broker's own setting, or gives all brokers the declared value again."""
    nodes = containers.nodes()
    if subject == ALL_BROKERS:
        address = nodes.anyone()
        resource = cluster.WHOLE_CLUSTER
        value = change.declared
    else:
        address = nodes.addresses[subject]
        resource = str(nodes.ids[subject])
        value = None
    cluster.configure(address, configs.BROKER, {resource: {change.name: value}})

    def is_applied() -> bool:
        with suppress(NodeError):
            live = cluster.configuration(address, configs.BROKER, [resource], dynamic=True)[resource]
            return live.get(change.name) != change.actual
        return False

    if not until(is_applied, seconds=_APPLIED_SECONDS):
        raise CommandError(f"{change.name} of {subject} is still {change.actual}. Run the repair again")


def revert_level(subject: str, change: ManualChange, stack: Stack) -> None:
    """Gives a subject its declared compatibility level again."""
    with checks.registry(stack, stack.state.declared, seconds=_APPLIED_SECONDS) as registry:
        if registry:
            registry.set_compatibility(subject, str(change.declared))
