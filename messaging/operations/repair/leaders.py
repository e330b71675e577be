"""Takes a broker that cannot be reached out of the leadership, and gives that back."""

import json
import logging

from messaging.cluster import demotion, maintenance
from messaging.cluster.findings import Finding
from messaging.cluster.node_findings import restart_obstacle
from messaging.errors import CommandError
from messaging.operations import restart
from messaging.operations.health import reachability
from messaging.operations.health.diagnosis import Diagnosis, diagnose_nodes
from messaging.operations.maintenance import PATIENCE_SECONDS, NodeWatcher
from messaging.operations.repair import curing, replica_order
from messaging.stack import Stack
from messaging.stack.containers import GRACE_SECONDS, HEALTHY_SECONDS, StackContainers
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)


def take_out(name: str, stack: Stack, containers: StackContainers) -> None:
    """Lets other brokers lead, and restarts this one. It leads again only if that has opened its ports."""
    diagnosis = until(
        lambda: diagnose_nodes(stack),
        seconds=curing.RECOVERY_SECONDS / 2,
        done=lambda now: not _faults(name, now),
    )
    if not (faults := _faults(name, diagnosis)):
        log.info("%s has recovered by itself", name)
        return
    if not any(fault.cure for fault in faults):
        raise CommandError(f"{name} was not taken out: {faults[0].text}")
    has_closed_port = any(
        route.target == name and not works for route, works in diagnosis.answers.routes.items()
    )
    _demote(name, containers)
    if not _restart_if_safe(name, stack, containers):
        log.info("%s leads again after a repair that finds it reachable", name)
        return
    containers.wait_for([name])
    diagnosis = until(
        lambda: diagnose_nodes(stack), seconds=HEALTHY_SECONDS / 3, done=lambda now: _is_back(name, now)
    )
    if faults := _faults(name, diagnosis):
        if name not in diagnosis.answers.demoted:
            raise CommandError(f"the restart did not help: {faults[0].cause}. {faults[0].advice}")
        log.warning("other brokers lead in place of %s, because %s", name, faults[0].text)
    elif has_closed_port and _is_back(name, diagnosis):
        give_back(name, stack, containers)
    else:
        log.info("other brokers lead in place of %s. When its fault is fixed, run the repair again", name)


def give_back(name: str, stack: Stack, containers: StackContainers) -> None:
    """Gives a demoted broker its former places among the replicas, and lets it lead once it is in sync."""
    files = replica_order.files_of(containers, name)
    broker = containers.nodes().ids[name]
    former = replica_order.read_record(files, demotion.RECORD_FILE)
    refusal = f"{name} does not lead again, because it is not in sync"
    NodeWatcher(containers, stack.state).wait(
        [name], maintenance.have_caught_up, f"waiting for {name}", refusal
    )
    log.info("giving %s its partitions back", name)
    replica_order.assign(containers, demotion.reinstated(replica_order.settled(containers), broker, former))
    replica_order.elect(containers, lambda partition: partition.name in former)
    files.remove(demotion.RECORD_FILE)


def _faults(name: str, diagnosis: Diagnosis) -> list[Finding]:
    return [
        each for each in diagnosis.findings if each.subject == name and each.kind in reachability.UNREACHED
    ]


def _is_back(name: str, diagnosis: Diagnosis) -> bool:
    """Returns whether a diagnosis has judged the ports of a restarted broker."""
    kinds = {finding.kind for finding in diagnosis.findings if finding.subject == name}
    return not kinds.isdisjoint({*reachability.UNREACHED, reachability.DEMOTED}) or (
        not kinds and name not in diagnosis.answers.demoted
    )


def _demote(name: str, containers: StackContainers) -> None:
    broker = containers.nodes().ids[name]
    partitions = replica_order.settled(containers)
    if positions := demotion.positions(partitions, broker):
        log.info("letting other brokers lead in place of %s", name)
        files = replica_order.files_of(containers, name)
        earlier = replica_order.read_record(files, demotion.RECORD_FILE)
        files.write(demotion.RECORD_FILE, json.dumps(positions | earlier))
        replica_order.assign(containers, demotion.demoted(partitions, broker))
    if late := replica_order.elect(containers, lambda partition: partition.leader == broker):
        raise CommandError(f"{name} still leads {short_list(late)}. Run the repair again")


def _restart_if_safe(name: str, stack: Stack, containers: StackContainers) -> bool:
    """Restarts a broker if only that lets others lead, or if no partition needs it; returns whether it did.

    A restart also renews Docker's forwarding of its ports.
    """
    broker = containers.nodes().ids[name]
    reason = "another restart has its turn"

    def attempt() -> bool | None:
        nonlocal reason
        with restart.turn(containers) as is_ours:
            if not is_ours:
                return None
            diagnosis = diagnose_nodes(stack)
            stack.read_unlocked()
            if _needs_restart(name, diagnosis):
                log.info("restarting %s", name)
                containers.engine(name).client.restart(name, timeout=GRACE_SECONDS)
                return True
        findings = [finding.text for finding in diagnosis.findings if finding.subject == name]
        reason = next(iter(findings), "")
        is_out = diagnosis.view and not demotion.led_by(diagnosis.view.partitions, broker)
        return False if is_out or not findings else None

    restarted = until(attempt, seconds=PATIENCE_SECONDS, done=lambda restarted: restarted is not None)
    if restarted is None:
        raise CommandError(f"{name} was not restarted, and still leads partitions: {reason}")
    return restarted


def _needs_restart(name: str, diagnosis: Diagnosis) -> bool:
    answers = diagnosis.answers
    faults = _faults(name, diagnosis)
    if any(fault.cure for fault in faults if fault.kind == reachability.NO_FOLLOWERS):
        return True
    if sum(node.broker for node in answers.nodes) == 1:
        return bool(faults)
    (node,) = (node for node in answers.nodes if node.name == name)
    return bool(faults) and not restart_obstacle(node, answers.facts[name], diagnosis.view, diagnosis.quorum)
