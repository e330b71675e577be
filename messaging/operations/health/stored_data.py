"""Judges the data on Kafka's nodes: damaged files and batches, and folders that were set aside. Pure."""

from collections.abc import Iterator, Sequence
from functools import partial

from messaging.admin import formats
from messaging.cluster.data_folder import DataFolder, HeldSegment
from messaging.cluster.findings import Finding, Severity
from messaging.cluster.roll import Probe
from messaging.cluster.stored_files import VOTE_FILE
from messaging.kafka import segments
from messaging.kafka.model import Quorum, View
from messaging.operations.health.answers import Answers
from messaging.texts.text import counted, short_list

DAMAGED_FILE = "damaged-file"
DAMAGED_INDEX = "damaged-index"
HELD_LOG = "held-log"
REBUILD_UNFINISHED = "rebuild-unfinished"
HELD_RUNBOOK = "docs/runbooks/disks.md#a-node-waits-for-a-repair"
FILES_RUNBOOK = "docs/runbooks/disks.md#a-checkpoint-or-index-file-is-damaged"
BATCH_RUNBOOK = "docs/runbooks/disks.md#a-batch-is-damaged"
_FROM_DAMAGE = frozenset({"crashed", "starting", "stopped"})
_COME_FIRST = frozenset({"out-of-disk", "no-disk", "paused"})


def judge(
    answers: Answers, view: View | None, quorum: Quorum | None, of_nodes: Sequence[Finding]
) -> list[Finding]:
    """Returns the findings `of_nodes` and those about stored data. A damaged file explains a crash."""
    kinds = {finding.subject: finding.kind for finding in of_nodes}
    findings = [
        finding
        for name, folder in sorted(answers.folders.items())
        if kinds.get(name) not in _COME_FIRST
        for finding in _of_folder(name, folder, answers, quorum, is_well=name not in kinds)
    ]
    explained = {finding.subject for finding in findings if finding.kind == DAMAGED_FILE}
    held = {finding.subject for finding in findings if finding.kind == HELD_LOG}
    return [
        *(
            each
            for each in of_nodes
            if each.subject not in held and not (each.subject in explained and each.kind in _FROM_DAMAGE)
        ),
        *findings,
        *_of_batches(answers, view),
        *_of_strays(answers, view),
    ]


def is_serving(name: str, answers: Answers) -> bool:
    """Returns whether Kafka has started on a node, so that a stop must wait for the right moment."""
    fact = answers.facts[name]
    return fact.answers or bool(fact.container and fact.container.probe is Probe.ANSWERS)


def _of_folder(
    name: str, folder: DataFolder, answers: Answers, quorum: Quorum | None, *, is_well: bool
) -> Iterator[Finding]:
    finding = partial(Finding, subject=name, cure=answers.command("repair"))
    if folder.held:
        yield finding(kind=HELD_LOG, cause=_held(name, folder.held), advice=f"See {HELD_RUNBOOK}")
    if files := folder.unreadable:
        when = "will not start again" if is_serving(name, answers) else "cannot start"
        cause = f"{name} {when} with {counted(len(files), 'damaged file')}: {short_list(files)}"
        has_lost_vote = name in answers.declared.voters and any(path.endswith(VOTE_FILE) for path in files)
        if has_lost_vote and len(answers.declared.voters) > 1 and quorum is None:
            advice = (
                "It has forgotten its vote, so the other controllers must elect a leader first: "
                f"see {FILES_RUNBOOK}"
            )
            yield finding(kind=DAMAGED_FILE, cause=cause, advice=advice, cure="")
        else:
            they_hold = "It holds" if len(files) == 1 else "They hold"
            yield finding(
                kind=DAMAGED_FILE, cause=cause, advice=f"{they_hold} no messages, and can be made again"
            )
    if is_well and (files := folder.damaged_indexes):
        yield finding(
            kind=DAMAGED_INDEX,
            cause=f"reads from {name} may miss messages, because of "
            f"{counted(len(files), 'damaged index file')}: {short_list(files)}",
            advice=f"Kafka makes {'it' if len(files) == 1 else 'them'} again from its log at a restart",
        )
    if is_well and folder.is_rebuilding:
        yield finding(
            kind=REBUILD_UNFINISHED,
            cause=f"the rebuild of a replica on {name} is not finished",
            advice="Unless it still runs, finish it",
        )


def _held(name: str, held: HeldSegment) -> str:
    if held.cut_bytes:
        return (
            f"{name} waits for a repair: {held.partition} has a damaged batch, and Kafka's start would "
            f"delete the {formats.size(held.cut_bytes)} from there to the end of its segment"
        )
    return (
        f"{name} waits for a repair: the recovery of {held.partition} has failed twice, at an I/O error or "
        "a wrong offset, and Kafka would empty a segment"
    )


def _of_batches(answers: Answers, view: View | None) -> Iterator[Finding]:
    if not view or not answers.damaged_batches:
        return
    names = {node.id: node.name for node in answers.nodes}
    for partition in view.partitions:
        if partition.key in answers.damaged_batches:
            broker, offsets = answers.damaged_batches[partition.key]
            has_others = len(partition.replicas) > 1
            cure = f"{answers.command('repair')} --replica {partition.name} --broker {broker}"
            yield Finding(
                kind="damaged-batch",
                subject=names[broker],
                status=Severity.CRITICAL,
                cause=f"consumers of {partition.name} stop at a damaged batch on "
                f"{names[broker]}, at offset {segments.offsets_text([offsets])[0]}",
                advice=f"{'See' if has_others else 'It has no other replica: see'} {BATCH_RUNBOOK}",
                cure=cure if has_others else "",
            )


def _of_strays(answers: Answers, view: View | None) -> Iterator[Finding]:
    existing = {partition.topic for partition in view.partitions} if view else answers.declared.wanted_topics
    for name, folder in sorted(answers.folders.items()):
        if strays := folder.stray_bytes:
            # Kafka also sets aside what was deleted or moved while the broker was down.
            topics = {partition.rpartition("-")[0] for partition in strays}
            is_needed = topics & answers.declared.wanted_topics - existing
            yield Finding(
                kind="stray",
                subject=name,
                status=Severity.DEGRADED if is_needed else Severity.HEALTHY,
                cause=f"folders named -stray on {name} hold {formats.size(sum(strays.values()))} of messages "
                f"that Kafka does not serve: {short_list(list(strays))}",
                advice="Copy them before it restarts: see docs/runbooks/disks.md#stray-folders-hold-messages",
            )
