"""Checks the replicas of a partition, and rebuilds the damaged ones from a good one.

A broker leaves the partition by a reassignment and joins it again. So Kafka itself deletes the replica, never
counts the empty one as in sync or eligible, and no broker restarts.
"""

import json
import logging
from collections.abc import Collection, Iterator
from functools import partial

from messaging.admin import formats
from messaging.cluster import stored_files
from messaging.cluster.data_folder import REBUILD_FILE, HeldSegment
from messaging.cluster.roll import ProgressTimeout, Verdict
from messaging.docker.node_files import NodeFiles
from messaging.errors import CommandError
from messaging.kafka import cluster, replica_reads, segments
from messaging.kafka.model import NO_BROKER, Partition
from messaging.kafka.protocol import Address
from messaging.operations.health.stored_data import BATCH_RUNBOOK
from messaging.operations.maintenance import PATIENCE_SECONDS
from messaging.operations.repair import batch_copies, held_logs, plan, replica_choice, replica_order
from messaging.operations.repair.replica_choice import ReplicaCheck
from messaging.stack import Stack
from messaging.stack.containers import StackContainers
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

_SEGMENTS = 'cd -- "$1" && printf "%s\\n" *.log'
_IF_THERE = '[ ! -e "$1" ] || cat -- "$1"'
"""Retention and compaction may remove a segment at any time."""


def prepare(
    name: str, broker: int | None, stack: Stack, containers: StackContainers, *, accept_loss: bool
) -> list[plan.RepairStep]:
    """Reads all replicas of a partition, and returns the steps that mend them."""
    containers.confirm(stack.read_unlocked())
    if held := [node for node, segment in held_logs.held(containers).items() if segment.partition == name]:
        return [held_logs.prepare(held, containers, accept_loss=accept_loss), plan.WaitUntilHealthy(held)]
    partition = _served(name, containers)
    if broker is not None and broker not in partition.replicas:
        brokers = ", ".join(map(str, partition.replicas))
        raise CommandError(
            f"broker {broker} has no replica of {name}. Its brokers are {brokers}. If a rebuild was "
            f"interrupted, `messaging health --stack {stack.name}` says how to finish it"
        )
    nodes = replica_order.nodes_of(containers)
    names = {number: node for node, number in nodes.brokers.items()}
    offsets = replica_reads.ends(nodes.addresses[names[partition.leader]], partition.key)
    checks = {
        replica: _check(names[replica], partition, offsets, containers) for replica in partition.replicas
    }
    if len(checks) == 1 and (
        mends := _in_place(
            partition, checks[partition.leader], offsets.stop, containers, accept_loss=accept_loss
        )
    ):
        return mends
    if all(checks[replica].damaged for replica in partition.in_sync) and (
        batches := [
            (node, segments.offsets_text([damaged])[0])
            for node, damaged, holders in replica_choice.intact_copies(checks)
            if holders
        ]
    ):
        return [plan.CopyBatches(name, batches)]
    source, rebuilt = replica_choice.choose(partition, checks, broker, offsets.start, accept_loss=accept_loss)
    return [
        # Followers read through the source's index.
        *(
            plan.MendFiles(check.node, check.indexes, is_serving=True)
            for replica, check in checks.items()
            if check.indexes and replica not in rebuilt
        ),
        *(plan.RebuildReplica(name, names[replica], names[source]) for replica in rebuilt),
    ]


def _in_place(
    partition: Partition,
    check: ReplicaCheck,
    committed: int,
    containers: StackContainers,
    *,
    accept_loss: bool,
) -> list[plan.RepairStep]:
    """Returns the steps that mend the damaged segments of an only replica."""
    bases = _bases(replica_order.files_of(containers, check.node), partition)
    damaged = {max((base for base in bases if base <= at.start), default=bases[0]) for at in check.damaged}
    wanted = (HeldSegment(partition=partition.name, base=base, cut_bytes=0) for base in sorted(damaged))
    steps = (
        held_logs.prepare_serving(check.node, each, committed, containers, accept_loss=accept_loss)
        for each in wanted
    )
    return [step for step in steps if step]


def copy_batches(step: plan.CopyBatches, containers: StackContainers) -> None:
    """Mends the replicas batch by batch; raises an error if damage is left."""
    partition = _served(step.partition, containers)
    nodes = replica_order.nodes_of(containers)
    names = {number: node for node, number in nodes.brokers.items() if number in partition.replicas}
    offsets = replica_reads.ends(nodes.addresses[names[partition.leader]], partition.key)

    def copies(node: str, offset: int) -> Iterator[bytes]:
        others = (nodes.addresses[other] for other in names.values() if other != node)
        return filter(None, (replica_reads.intact_batch(other, partition.key, offset) for other in others))

    for node in dict(step.batches):
        log.info("copying intact batches of %s to %s", partition.name, node)
        files = replica_order.files_of(containers, node)
        for base in _bases(files, partition):
            path = f"{partition.name}/{base:020}.log"
            scan = partial(_scan, files, path, base, (), offsets.stop)
            batch_copies.mend_segment(files, path, scan, partial(copies, node))
    checks = {number: _check(node, partition, offsets, containers) for number, node in names.items()}
    if left := [
        f"offset {segments.offsets_text([damaged])[0]} on {node} "
        + (f"(intact on {short_list(holders)})" if holders else "(intact on no broker)")
        for node, damaged, holders in replica_choice.intact_copies(checks)
    ]:
        can_rebuild = not all(checks[replica].damaged for replica in partition.in_sync)
        advice = "Run the repair again: it can now rebuild them" if can_rebuild else f"See {BATCH_RUNBOOK}"
        raise CommandError(f"replicas of {partition.name} are still damaged: {short_list(left)}. {advice}")


def rebuild(step: plan.RebuildReplica, containers: StackContainers) -> None:
    """Replaces one replica with a copy of the source's."""
    ids = replica_order.nodes_of(containers).ids
    broker = ids[step.name]
    source = ids[step.source]
    partition = _served(step.partition, containers)
    if not {broker, source} <= {*partition.replicas}:
        raise CommandError(f"the replicas of {partition.name} have changed meanwhile. Run the repair again")
    files = replica_order.files_of(containers, step.name)
    earlier = replica_order.read_record(files, REBUILD_FILE)
    files.write(REBUILD_FILE, json.dumps({partition.name: partition.replicas} | earlier))
    others = (source, *(replica for replica in partition.replicas if replica not in {source, broker}))
    replica_order.assign(containers, {partition.key: (*others, broker)})
    replica_order.elect(containers, lambda now: now.key == partition.key)
    if _served(partition.name, containers).leader != source:
        raise CommandError(
            f"{step.source} has not become the leader of {partition.name}. Run the repair again"
        )
    # A follower cannot get past a damaged batch of its leader, so it may only catch up now.
    for node in (node for node in ids if ids[node] in others):
        _wait_for_copy(partition, node, containers)
    log.info("removing the replica of %s from %s", partition.name, step.name)
    replica_order.assign(containers, {partition.key: others})
    finish(step.name, containers)


def finish(name: str, containers: StackContainers) -> None:
    """Gives the partitions in a broker's record their replicas again, and checks the broker's copies."""
    files = replica_order.files_of(containers, name)
    nodes = replica_order.nodes_of(containers)
    broker = nodes.ids[name]
    addresses = {number: nodes.addresses[node] for node, number in nodes.brokers.items()}
    record = replica_order.read_record(files, REBUILD_FILE)
    damage = []
    for partition in (part for part in nodes.look()[1].partitions if part.name in record):
        if broker not in partition.replicas:
            _wait_until_deleted(partition, name, addresses[broker])
        # The leader stays the first replica during the copy: Kafka could move it to a damaged one.
        copying = (*partition.replicas, *(() if broker in partition.replicas else (broker,)))
        cluster.move(nodes.anyone(), {partition.key: copying})
        log.info("copying %s to %s", partition.name, name)
        _wait_for_copy(partition, name, containers)
        copied = _served(partition.name, containers)
        offsets = replica_reads.ends(addresses[copied.leader], partition.key)
        if (check := _check(name, copied, offsets, containers)).damaged:
            damage.append((partition.name, check))
        if sorted(record[partition.name]) == sorted(copying):
            replica_order.assign(containers, {partition.key: tuple(record[partition.name])})
    files.remove(REBUILD_FILE)
    for partition_name, check in damage:
        raise CommandError(
            f"the replica of {partition_name} on {check.damage}. Run `messaging repair --replica "
            f"{partition_name} --stack {containers.stack}`. If that was just done, check the disk of {name}"
        )


def _served(name: str, containers: StackContainers) -> Partition:
    """Returns a partition; raises an error unless all its brokers serve, and its replicas stay."""
    address, view = replica_order.nodes_of(containers).look()
    partition = next((partition for partition in view.partitions if partition.name == name), None)
    if partition is None:
        raise CommandError(f"there is no partition {name}. Name it as TOPIC-PARTITION, such as orders-0")
    health = f"`messaging health --stack {containers.stack}`"
    if absent := [str(replica) for replica in partition.replicas if replica not in view.broker_ids]:
        raise CommandError(
            f"{name} was not rebuilt: broker {short_list(absent)} is down. Follow {health} first"
        )
    if partition.leader == NO_BROKER:
        raise CommandError(f"{name} was not rebuilt: it has no leader. Follow {health} first")
    if partition.key in cluster.reassignments(address):
        raise CommandError(
            f"{name} was not rebuilt: it is being moved. Wait until {health} no longer says so"
        )
    return partition


def _check(node: str, partition: Partition, offsets: range, containers: StackContainers) -> ReplicaCheck:
    """Reads a replica from its files. One that is in sync must have these offsets up to their end."""
    log.info("checking %s on %s", partition.name, node)
    files = replica_order.files_of(containers, node)
    bases = _bases(files, partition)
    nodes = replica_order.nodes_of(containers)
    address = nodes.addresses[node]
    end = offsets.stop if nodes.ids[node] in partition.in_sync else 0
    damaged: list[range] = []
    indexes: list[str] = []
    for base in bases:
        stem = f"{partition.name}/{base:020}"
        entries = stored_files.offset_entries(files.run(_IF_THERE, f"{stem}.index"))
        scan = _scan(files, f"{stem}.log", base, {position for _, position in entries}, offsets.stop)
        is_newest = base == bases[-1]
        damaged += scan.damaged
        if not scan.damaged and (scan.end < end if is_newest else scan.is_cut):
            damaged.append(range(scan.end, scan.end + 1))
        odd = [
            base + offset for offset, at in entries if not base <= scan.starts.get(at, -1) <= base + offset
        ]
        if (
            odd
            and not damaged
            and (not is_newest or replica_reads.failing_indexes(address, {f"{stem}.index": odd}))
        ):
            indexes.append(f"{stem}.index")
    check = ReplicaCheck(node=node, first=bases[0], damaged=tuple(damaged), indexes=tuple(indexes))
    if damaged:
        log.info("%s on %s", partition.name, check.damage)
    return check


def _bases(files: NodeFiles, partition: Partition) -> list[int]:
    return [int(file.removesuffix(".log")) for file in files.run(_SEGMENTS, partition.name).decode().split()]


def _scan(
    files: NodeFiles, path: str, base: int, positions: Collection[int], committed: int
) -> segments.Scan:
    return segments.scan(files.stream(_IF_THERE, path), base, positions, committed)


def _wait_until_deleted(partition: Partition, name: str, address: Address) -> None:
    """A broker that learns of both reassignments at once would keep its replica."""
    if not until(lambda: partition.key not in cluster.log_sizes(address), seconds=replica_order.SECONDS):
        raise CommandError(f"{name} has not deleted its replica of {partition.name}. Run the repair again")


def _wait_for_copy(partition: Partition, name: str, containers: StackContainers) -> None:
    nodes = replica_order.nodes_of(containers)
    broker = nodes.ids[name]
    patience = ProgressTimeout(seconds=PATIENCE_SECONDS, hopeless_seconds=PATIENCE_SECONDS)

    def progress() -> Verdict:
        now = [part for part in nodes.look()[1].partitions if part.key == partition.key]
        copied = cluster.log_sizes(nodes.addresses[name]).get(partition.key, 0)
        return Verdict(passes=all(broker in part.in_sync for part in now), progress=(-copied,))

    def report(verdict: Verdict, _: float) -> None:
        log.info("%s has copied %s of %s", name, formats.size(-verdict.progress[0]), partition.name)

    if not until(
        progress, done=lambda verdict: verdict.passes, give_up=patience.is_over, progress=report
    ).passes:
        raise CommandError(
            f"{name} makes no progress in copying {partition.name}. Kafka keeps trying: "
            f"`messaging health --stack {containers.stack}` says what is wrong"
        )
