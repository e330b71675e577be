"""Plans a repair as a list of steps, which `--dry-run` prints and a run applies. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from messaging.cluster.findings import Finding, ManualChange
from messaging.cluster.salvage import LogMend
from messaging.conventions.naming import BROKER, CONTROLLER, SCHEMA_REGISTRY, SCHEMAS_TOPIC, data_volume
from messaging.errors import CommandError
from messaging.operations.health import access, durability, reachability, stored_data
from messaging.operations.health.diagnosis import Diagnosis
from messaging.operations.repair.loss import Loss, explain
from messaging.stack.state import DockerObject, StackState

RESTARTED = frozenset({"hangs", "cut-off", "fenced", reachability.CANNOT_FOLLOW})
"""The kinds of findings that a restart cures."""


class RepairStep:
    """One action of a repair."""


@dataclass(frozen=True)
class CleanUp(RepairStep):
    """Removes the containers and networks that a killed run left, and adds its topics to the state."""

    items: Sequence[DockerObject]
    topics: Sequence[str]


@dataclass(frozen=True)
class RemoveStranded(RepairStep):
    """Removes stopped containers whose network is gone. Docker would not start them on a new one."""

    items: Sequence[DockerObject]


@dataclass(frozen=True)
class Start(RepairStep):
    """Starts containers, given with their status. With `wait`, it waits until they are healthy."""

    statuses: Mapping[str, str]
    wait: bool


@dataclass(frozen=True)
class Reconnect(RepairStep):
    """Connects a container to its networks, each with its aliases."""

    name: str
    networks: Mapping[str, Sequence[str]]


@dataclass(frozen=True)
class Restart(RepairStep):
    """Restarts a container that has a finding of this kind, if that is still needed and safe by then."""

    name: str
    kind: str


@dataclass(frozen=True)
class TakeOut(RepairStep):
    """Lets other brokers lead in place of one that cannot be reached, if that is still needed and safe."""

    name: str
    kind: str


@dataclass(frozen=True)
class GiveBack(RepairStep):
    """Lets a broker that was taken out lead its partitions again."""

    name: str


@dataclass(frozen=True)
class MendFiles(RepairStep):
    """Stops a node, replaces its damaged checkpoint and index files, and starts it."""

    name: str
    paths: Sequence[str]
    is_serving: bool


@dataclass(frozen=True)
class MendLogs(RepairStep):
    """Mends the segments at which nodes wait, and starts those nodes."""

    names: Sequence[str]
    mends: Sequence[LogMend] = ()
    """What was found in the files."""


@dataclass(frozen=True)
class MendSegment(RepairStep):
    """Mends a segment of a partition's only replica, in a restart of its broker."""

    mend: LogMend


@dataclass(frozen=True)
class RebuildReplica(RepairStep):
    """Replaces a broker's replica of a partition with a copy from the broker `source`."""

    partition: str
    name: str
    source: str


@dataclass(frozen=True)
class CopyBatches(RepairStep):
    """Overwrites damaged batches, given by node and offsets, with their copies from other replicas."""

    partition: str
    batches: Sequence[tuple[str, str]]


@dataclass(frozen=True)
class FinishRebuild(RepairStep):
    """Gives a broker back the replicas that an interrupted rebuild has taken from it."""

    name: str


@dataclass(frozen=True)
class RestartExporters(RepairStep):
    """Restarts node exporters, so that they measure the disks that are mounted now."""

    names: Sequence[str]


@dataclass(frozen=True)
class RevertSetting(RepairStep):
    """Reverts a setting of one broker, or of all."""

    subject: str
    change: ManualChange


@dataclass(frozen=True)
class RevertLevel(RepairStep):
    """Reverts a subject's compatibility level."""

    subject: str
    change: ManualChange


@dataclass(frozen=True)
class SetPasswords(RepairStep):
    """Sets the deployed passwords of users again, which some brokers have lost."""

    users: Sequence[str]


@dataclass(frozen=True)
class WaitForQuorum(RepairStep):
    """Waits until a majority of controllers has all metadata, as an empty one could elect a stale leader."""

    survivors: Sequence[str]
    majority: int


@dataclass(frozen=True)
class Recreate(RepairStep):
    """Refreshes missing Docker objects and runs `pulumi up`, which also replaces the URNs in `redo`."""

    items: Sequence[DockerObject]
    redo: Sequence[str] = ()


@dataclass(frozen=True)
class ForgetAcls(RepairStep):
    """Takes ACLs out of the state, which Kafka may have lost: the next `pulumi up` creates them."""

    urns: Sequence[str]


@dataclass(frozen=True)
class ElectLeaders(RepairStep):
    """Elects unclean leaders for lost partitions `during` other steps, which cannot end without them."""

    loss: Loss
    during: Sequence[RepairStep]


@dataclass(frozen=True)
class WaitUntilHealthy(RepairStep):
    """Waits for the health checks of containers."""

    names: Sequence[str]


@dataclass(frozen=True)
class RecreateLostData(RepairStep):
    """Restarts the Schema Registries, refreshes all that Kafka holds (`urns`), and runs `pulumi up`."""

    registries: Sequence[str]
    urns: Sequence[str]
    topics: Sequence[str]
    subjects: Sequence[str]
    registers: bool = True


def without_schemas(steps: Sequence[RepairStep]) -> list[RepairStep]:
    """Returns the steps, but lost schemas stay out of the registry until the next `pulumi up`."""
    return [replace(step, registers=False) if isinstance(step, RecreateLostData) else step for step in steps]


@dataclass(frozen=True, kw_only=True)
class StackDamage:
    """How a stack differs from its state."""

    stack: str
    stopped: Mapping[str, str]
    """Docker's status of each container that does not run."""
    missing: Sequence[DockerObject]
    redo: Sequence[str]
    """URNs of the resources that wrote files to missing volumes or prepared replaced hosts."""
    loss: Loss
    stranded: Sequence[DockerObject] = ()
    """Stopped containers whose network is gone. They count as missing."""
    cures: Sequence[RepairStep] = ()
    """The steps that cure the diagnosis' other findings."""
    platform: str = ""
    """The name of the `KafkaPlatform`, if the stack has several."""


def cures(diagnosis: Diagnosis) -> list[RepairStep]:
    """Returns the steps for the findings that need neither a start nor Pulumi."""
    answers = diagnosis.answers
    # A container that is stopped or paused may be off its network, too.
    steps: list[RepairStep] = [
        Reconnect(name, networks)
        for name, inspected in answers.containers.items()
        if inspected.container.is_off_network and (networks := answers.declared.networks.get(name))
    ]
    if users := [finding.subject for finding in diagnosis.findings if _is_partly_lost_login(finding)]:
        steps.append(SetPasswords(users))
    if held := [finding.subject for finding in diagnosis.findings if finding.kind == stored_data.HELD_LOG]:
        steps.append(MendLogs(held))
    # Kafka's nodes restart last: that takes minutes, and the other cures need not wait for it.
    for finding in sorted(
        diagnosis.findings, key=lambda finding: finding.subject in answers.facts and not finding.change
    ):
        if finding.cure != answers.command("repair"):
            continue
        if finding.kind in RESTARTED:
            steps.append(Restart(finding.subject, finding.kind))
        elif finding.change:
            revert = RevertLevel if finding.kind == "level" else RevertSetting
            steps.append(revert(finding.subject, finding.change))
        elif step := _of_node(finding, diagnosis, steps):
            steps.append(step)
    # Writes wait for these.
    return sorted(steps, key=lambda step: not isinstance(step, Reconnect | TakeOut))


def _of_node(finding: Finding, diagnosis: Diagnosis, planned: Sequence[RepairStep]) -> RepairStep | None:
    """Returns the step for a node that cannot be reached or has damaged files, unless it is `planned`."""
    name = finding.subject
    answers = diagnosis.answers
    step: RepairStep | None = None
    if finding.kind in reachability.UNREACHED:
        is_planned = any(isinstance(other, TakeOut) and other.name == name for other in planned)
        step = None if is_planned else TakeOut(name, finding.kind)
    elif finding.kind == reachability.DEMOTED:
        step = GiveBack(name)
    elif finding.kind == stored_data.REBUILD_UNFINISHED:
        step = FinishRebuild(name)
    elif finding.kind in {stored_data.DAMAGED_FILE, stored_data.DAMAGED_INDEX}:
        folder = answers.folders[name]
        is_serving = stored_data.is_serving(name, answers)
        step = MendFiles(
            name, (*folder.unreadable, *(folder.damaged_indexes if is_serving else ())), is_serving
        )
    return None if step in planned else step


def _is_partly_lost_login(finding: Finding) -> bool:
    return finding.kind == "missing-login" and finding.cure.startswith("messaging")


def leaves(finding: Finding, *, accept_loss: bool) -> bool:
    """Returns whether the user still has to act on a finding after a repair."""
    if finding.kind == "missing":
        return not accept_loss
    if _is_partly_lost_login(finding):
        return False
    if finding.kind in durability.KINDS:
        return bool(finding.remedy) and finding.cure.split()[1:2] != ["repair"]
    return finding.kind in {"few-replicas", "damaged-batch", *access.KINDS} or bool(
        finding.advice and not finding.cure
    )


def plan_repair(state: StackState, damage: StackDamage, *, accept_loss: bool = False) -> list[RepairStep]:
    """Returns the steps that undo the damage; raises an error if data is lost and that is not accepted."""
    # Reconnect first: no container gets healthy off its network. Restart last, when the other nodes are back.
    has_network = all(item.kind != "network" for item in damage.missing)
    first = [step for step in damage.cures if isinstance(step, Reconnect) and has_network]
    # Nor does a node start with a damaged file. It may need the stopped ones to get healthy.
    mended = [step for step in damage.cures if isinstance(step, MendFiles) and not step.is_serving]
    logs = [step for step in damage.cures if isinstance(step, MendLogs)]
    started = [*(step.name for step in mended), *(name for step in logs for name in step.names)]
    wait = [WaitUntilHealthy(started)] if started else []
    last = [step for step in damage.cures if step not in (*first, *mended, *logs)]
    stranded = [RemoveStranded(damage.stranded)] if damage.stranded else []
    back = _bring_back(state, damage, accept_loss=accept_loss)
    return [*first, *mended, *logs, *stranded, *back, *wait, *last]


def _bring_back(state: StackState, damage: StackDamage, *, accept_loss: bool) -> list[RepairStep]:
    stopped = damage.stopped
    missing = damage.missing
    loss = damage.loss
    # An earlier loss does not block the repair of everything else.
    is_restorable = stopped or damage.cures or any(item.urn for item in missing)
    if not accept_loss and (loss.is_new or (loss and not is_restorable)):
        raise CommandError(f"nothing was repaired: {explain(loss, damage.stack, damage.platform)}")
    # A stopped node may need a missing one for a quorum, and cannot get healthy before that one is back.
    lacks_nodes = any(item.role in {BROKER, CONTROLLER} for item in missing)
    start = [Start(stopped, wait=not lacks_nodes)] if stopped else []
    wait = [WaitUntilHealthy([*stopped])] if stopped and lacks_nodes else []
    recreate = Recreate(missing, damage.redo)
    if not accept_loss:
        return [*start, *_quorum(state, missing), *([recreate] if missing else []), *wait]
    # These steps are planned even if nothing is missing, so that they complete an interrupted repair.
    topics = {*loss.topics, *loss.missing_topics, *(topic for topic, _ in loss.leaderless)} - {SCHEMAS_TOPIC}
    registries = state.names("container", SCHEMA_REGISTRY)
    data = RecreateLostData(registries, state.declared.urns, sorted(topics), loss.subjects)
    acls = [ForgetAcls(state.declared.acls)] if state.declared.acls else []
    return [*acls, ElectLeaders(loss, during=[*start, recreate]), *wait, data]


def _quorum(state: StackState, missing: Sequence[DockerObject]) -> Iterator[WaitForQuorum]:
    names = {item.name for item in missing}
    voters = state.declared.voters
    survivors = sorted(voter for voter in voters if names.isdisjoint({voter, data_volume(voter)}))
    majority = len(voters) // 2 + 1
    is_emptied = any(data_volume(voter) in names for voter in voters)
    if is_emptied and state.declared.complete and len(survivors) >= majority:
        yield WaitForQuorum(survivors, majority)
