"""Decides whether a node may keep its data where the settings say, and explains how to move it. Pure."""

import posixpath
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from messaging.cluster.node_findings import MOUNT_ADVICE
from messaging.conventions.naming import data_volume
from messaging.docker.data_folders import Content, FolderFacts
from messaging.texts.phrases import phrase, stack_key

_MANUAL = "docs/disks.md#move-the-data"
_REFRESH = "pulumi refresh --yes --target '**:Container::**' --target '**:Volume::**'"


class Objection(NamedTuple):
    """A reason to refuse an update."""

    problem: str
    override: str = ""
    """The entry of ``overrides`` that allows it; empty if none does."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Placement:
    """Where a node's data is, and should be. An empty path stands for a plain volume."""

    node: str
    wanted: str
    deployed: str | None
    """The folder according to Pulumi's state; None if the node is new on this host."""
    actual: str | None
    """The folder according to Docker; None if the node has no volume."""
    source: str = ""
    """The folder of the host that has the volume's files."""


def objections(place: Placement, facts: FolderFacts | None, least_free_mib: float) -> Iterator[Objection]:
    """Yields what is wrong with a node's folder. ``facts`` describe the wanted folder, if inspected."""
    if place.actual is not None and place.actual != place.wanted:
        if facts:
            yield from _of_disk(place, facts, least_free_mib)
            yield from _of_leftover(place, facts)
        yield Objection(_how_to_move(place))
    elif place.actual and facts and facts.content in {Content.NO_PARENT, Content.ABSENT}:
        missing = f"the data folder of {place.node}, {place.wanted}, is missing"
        yield Objection(f"{missing}. {MOUNT_ADVICE}. Then run `messaging repair`")
    elif place.actual and facts and facts.content is Content.EMPTY:
        yield from _of_disk(place, facts, 0)
    elif place.actual is None:
        yield from _of_new_volume(place, facts, least_free_mib)


def _of_new_volume(place: Placement, facts: FolderFacts | None, least_free_mib: float) -> Iterator[Objection]:
    if facts and facts.content is Content.DATA and place.deployed is not None:
        yield from _of_disk(place, facts, 0)
        return
    if facts:
        yield from _of_disk(place, facts, least_free_mib)
        yield from _of_leftover(place, facts)
    if place.deployed not in {None, place.wanted} and (facts or not place.wanted):
        yield Objection(
            f"{place.node} had its data in {place.deployed or 'a plain volume'}, and would start empty in "
            f"{place.wanted or 'a plain volume'}. Put dataFolder back, or copy the data first: {_MANUAL}",
            override=f"{place.node} starts empty in {posixpath.dirname(place.wanted) or 'a volume'}",
        )


def _of_disk(place: Placement, facts: FolderFacts, least_free_mib: float) -> Iterator[Objection]:
    chosen = posixpath.dirname(place.wanted)
    if facts.content is Content.NO_PARENT:
        yield Objection(
            f"the dataFolder {chosen} does not exist on the Docker host. Mount its disk, and create it there"
        )
        return
    if not facts.has_own_disk:
        yield Objection(
            f"the dataFolder {chosen} is on the system's disk, on Docker's, or in memory. Mount its own disk",
            override=f"data in {chosen}",
        )
    if facts.free_mib < least_free_mib:
        yield Objection(
            phrase(
                f"the dataFolder {chosen} has {facts.free_mib} MiB of free disk space, but ",
                stack_key("docker.freeDisk"),
                f" requires {least_free_mib:.0f} MiB: free some, or lower that setting",
            )
        )


def _of_leftover(place: Placement, facts: FolderFacts) -> Iterator[Objection]:
    advice = "Move it away, or choose another dataFolder"
    if facts.content is Content.FOREIGN:
        yield Objection(
            f"{place.wanted} has files of something else, or is a link or a mount point. {advice}"
        )
    elif facts.content is Content.DATA:
        yield Objection(
            f"{place.wanted} has data that this stack's state does not know: an older copy, or that of "
            f"another stack with the same names. {advice}"
        )


def _how_to_move(place: Placement) -> str:
    node = place.node
    if place.deployed is None:
        return (
            f"{node} has left a volume behind whose data is in {place.source}, which is not where the "
            "settings put it now. Remove it first: `messaging reclaim --volumes`"
        )
    if not place.wanted:
        return (
            f"{node} has its data in {place.actual}, and cannot go back to a plain volume. Set dataFolder "
            f"to {posixpath.dirname(place.source)} again, or to another folder: {_MANUAL}"
        )
    partial = f"{place.wanted}.part"
    commands = (
        f"docker stop {node}",
        f"rm -rf {partial}",
        f"cp -aT {place.source} {partial}",
        f"mv -T {partial} {place.wanted}",
        f"sync -f {place.wanted}",
        f"docker rm -v {node}",
        f"docker volume rm {data_volume(node)}",
    )
    return (
        f"{node} has its data in {place.source}, and an update does not move it to {place.wanted}. Move one "
        f"node at a time ({_MANUAL}). When this is the preview's only fault and `messaging health` finds "
        f"none, run as root on its host: `{' && '.join(commands)}`. Then here: `{_REFRESH}` and `pulumi up`"
    )
