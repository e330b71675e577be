"""Mends a segment at which a node's start script has stopped Kafka's recovery, or one of an only replica.

It reads only files: after a crash of all brokers, the partition has no leader until this node is back.
"""

import hashlib
import logging
import math
import mmap
import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from functools import cache

from messaging.cluster import salvage
from messaging.cluster.data_folder import HELD_FILE, HeldSegment
from messaging.cluster.held_nodes import held_on
from messaging.cluster.salvage import Gap, LogMend, Patch
from messaging.cluster.stored_files import INDEXES, METADATA_FOLDER, TOPIC_ID_FILE
from messaging.docker.node_files import NodeFiles
from messaging.errors import CommandError
from messaging.kafka import segments
from messaging.operations.health.stored_data import HELD_RUNBOOK
from messaging.operations.repair import curing, plan, replica_order
from messaging.operations.restart import RollingRestart
from messaging.stack import Stack
from messaging.stack.containers import HEALTHY_SECONDS, StackContainers, unanswered
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

_NAMES = 'shopt -s nullglob; for file in "$1"/*.$2; do echo "${file##*/}"; done'
_PATCH_FILE = "messaging-patch"
# Arguments: the segment, the gap's position, size and hash, and the file that keeps the gap, if any.
_REPLACE = f"""trap 'rm -f {_PATCH_FILE} messaging-segment' EXIT
gap() {{ dd if="$1" iflag=skip_bytes,count_bytes skip="$2" count="$3" bs=64K status=none; }}
[[ $(gap "$@" | sha256sum) == "$4 "* ]] || {{ echo "$1 has changed meanwhile" >&2; exit 1; }}
[[ ! $5 ]] || gap "$@" >"./$5" || exit
{{ head -c "$2" -- "$1" && cat {_PATCH_FILE} && tail -c +$(($2 + $3 + 1)) -- "$1"; }} >messaging-segment &&
rm -f -- "${{1%.log}}".{{{",".join(INDEXES)}}} && sync -f . && mv -- messaging-segment "$1" && sync -f ."""


def held(containers: StackContainers) -> dict[str, HeldSegment]:
    """Returns the segment at which each node waits, or has waited before it was stopped."""
    unhealthy = containers.unhealthy(containers.kafka_nodes())
    return {node: segment for node in unhealthy if (segment := _held_on(node, containers))}


def _held_on(node: str, containers: StackContainers) -> HeldSegment | None:
    return held_on(replica_order.files_of(containers, node))


def prepare(names: Sequence[str], containers: StackContainers, *, accept_loss: bool) -> plan.MendLogs:
    """Reads the segments at which these nodes wait; raises an error if a mend would give up messages."""
    mends = [
        # After an error, Kafka has not reached the end of the segment, which may be a torn write.
        _mend_of(name, segment, math.inf if segment.cut_bytes else 0, containers, accept_loss=accept_loss)
        for name in names
        if (segment := _held_on(name, containers))
    ]
    return plan.MendLogs(names, mends)


def prepare_serving(
    node: str, segment: HeldSegment, committed: int, containers: StackContainers, *, accept_loss: bool
) -> plan.MendSegment | None:
    """Reads a segment of a node that serves; raises an error if its mend would give up messages."""
    mend = _mend_of(node, segment, committed, containers, accept_loss=accept_loss)
    return plan.MendSegment(mend) if mend.patches else None


def mend_in_restart(mend: LogMend, stack: Stack, containers: StackContainers) -> None:
    """Applies a mend to a node that serves, in a restart by the rules of a rolling one."""
    files = replica_order.files_of(containers, mend.node)
    RollingRestart(stack, containers, [mend.node], lambda: _replace_gaps(mend, files)).run()


def mend_and_start(step: plan.MendLogs, containers: StackContainers) -> None:
    """Applies the mends, and goes on with each further segment at which a node stops."""
    containers.confirm()
    nodes = containers.kafka_nodes()
    tried = set()
    while True:
        for mend in step.mends:
            if (mend.node, mend.segment) in tried and not mend.patches:
                raise CommandError(
                    f"{mend.node} still cannot recover {mend.segment.path}, although no batch in it is "
                    f"damaged. Look for errors of its disk in `dmesg` on its host, and see {HELD_RUNBOOK}"
                )
            tried.add((mend.node, mend.segment))
            _apply(mend, containers)
        # A broker recovers its logs only once there is a quorum.
        containers.start(nodes, wait=False)
        until(lambda: held(containers) or not containers.unhealthy(nodes), seconds=HEALTHY_SECONDS, pause=1)
        if not (names := [*held(containers)]):
            return
        step = prepare(names, containers, accept_loss=False)


def _apply(mend: LogMend, containers: StackContainers) -> None:
    files = replica_order.files_of(containers, mend.node)
    for change in mend.changes():
        log.info("%s", change)
    if _held_on(mend.node, containers) != mend.segment:
        raise CommandError(f"{mend.node} was started again meanwhile. Run the repair again")
    files.client.stop(mend.node, curing.GRACE_SECONDS)
    _replace_gaps(mend, files)
    files.remove(HELD_FILE)


def _replace_gaps(mend: LogMend, files: NodeFiles) -> None:
    # From the end, so that the other positions stay right.
    for patch in reversed(mend.patches):
        gap = patch.gap
        files.write(_PATCH_FILE, patch.content)
        place = (str(gap.position), str(len(gap.stored)), hashlib.sha256(gap.stored).hexdigest())
        files.run(_REPLACE, mend.segment.path, *place, "" if patch.source else mend.kept_file(gap))


def _mend_of(
    node: str, segment: HeldSegment, finished: float, containers: StackContainers, *, accept_loss: bool
) -> LogMend:
    """From the offset `finished` on, a gap at the segment's end stays: it may be an unfinished write."""
    with ExitStack() as downloads:
        own, *others = (
            _Replica(replica_order.files_of(containers, name), segment.partition, downloads)
            for name in sorted(containers.kafka_nodes(), key=lambda name: name != node)
        )
        others = [other for other in others if other.topic_id() == own.topic_id()]
        next_base = next((base for base in own.offsets_of("log") if base > segment.base), None)
        gaps = salvage.gaps(own.segment(segment.base), segment.base, next_base)
        patches = [_patch(gap, own, others) for gap in gaps]
        patches = [
            each
            for each in patches
            if each.source or not each.gap.is_last or each.gap.offsets.start < finished
        ]
        # A node reads no metadata that its newest snapshot has.
        needed_from = max(own.offsets_of("checkpoint"), default=0)
    lost = [patch.gap for patch in patches if not patch.source and patch.gap.offsets.stop > needed_from]
    if lost and (not accept_loss or (segment.partition == METADATA_FOLDER and others)):
        raise CommandError(_refusal(node, segment.partition, lost, containers, has_others=bool(others)))
    return LogMend(node=node, segment=segment, patches=tuple(patches))


class _Replica:
    """The files of a partition on one node. Each segment is downloaded once, when it is needed."""

    def __init__(self, files: NodeFiles, partition: str, downloads: ExitStack) -> None:
        self.node = files.node
        self.partition = partition
        self._files = files
        self._downloads = downloads
        self.segment = cache(self._download)

    def topic_id(self) -> bytes:
        return self._files.read(f"{self.partition}/{TOPIC_ID_FILE}")

    def offsets_of(self, suffix: str) -> list[int]:
        return [int(name[:20]) for name in self._files.run(_NAMES, self.partition, suffix).split()]

    def segments_from(self, offset: int) -> Iterator[tuple[int, segments.Segment]]:
        bases = self.offsets_of("log")
        if earlier := [base for base in bases if base <= offset]:
            yield from ((base, self.segment(base)) for base in bases if base >= earlier[-1])

    def _download(self, base: int) -> segments.Segment:
        path = f"{self.partition}/{base:020}.log"
        log.info("reading %s on %s", path, self.node)
        with tempfile.TemporaryFile() as file:
            file.writelines(self._files.stream('cat -- "$1"', path))
            file.flush()
            if not os.fstat(file.fileno()).st_size:
                return b""
            return self._downloads.enter_context(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ))


def _patch(gap: Gap, own: _Replica, others: Sequence[_Replica]) -> Patch:
    if content := salvage.restored(gap):
        return Patch(gap=gap, content=content, source=own.node)
    for other in others:
        if (copy := salvage.copy_of(gap, other.segments_from(gap.offsets.start))) is not None:
            return Patch(gap=gap, content=copy, source=other.node)
    # Kafka must not give these offsets to new messages. Its reader of metadata refuses an empty batch.
    takes_filler = gap.offsets and own.partition != METADATA_FOLDER
    return Patch(gap=gap, content=segments.empty_batch(gap.offsets, gap.epoch) if takes_filler else b"")


def _refusal(
    node: str, partition: str, lost: Sequence[Gap], containers: StackContainers, *, has_others: bool
) -> str:
    offsets = short_list([salvage.offsets_of(gap) for gap in lost])
    lacks = "no other node has an intact copy" if has_others else "it has no other replica"
    silent = "".join(f" But {why}." for why in unanswered(containers.silent))
    command = f"`messaging repair --replica {partition} --accept-loss --stack {containers.stack}`"
    advice = f"To give up only these messages, and keep all others, run {command}"
    if partition == METADATA_FOLDER:
        advice = f"To give up these changes of the cluster, and keep all others, run {command}"
        if has_others:
            advice = "Without it, its metadata would differ from theirs, so it must be rebuilt"
    return (
        f"{partition} on {node} was not mended: its batch at offset {offsets} is damaged, and {lacks}."
        f"{silent} {advice}. See {HELD_RUNBOOK}"
    )
