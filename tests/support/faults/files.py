"""Damages the files of a Kafka node, whether it runs or not. Needs root, and the node on this machine.

A partition is named like its folder: `sensor-data-3`.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from components.plan.broker_properties import DATA_FOLDER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from docker.models.containers import Container

CHECKPOINTS = (
    "replication-offset-checkpoint",
    "recovery-point-offset-checkpoint",
    "log-start-offset-checkpoint",
)
"""The checkpoints of a whole node. Each partition also has a `leader-epoch-checkpoint`."""
_HEADER = struct.Struct(">qi11xi34x")
"""A batch's first offset, its length after that field, and the distance to its last offset."""
_BEFORE_LENGTH = 12
_INDEX_ENTRY = struct.Struct(">ii")


@dataclass(frozen=True, kw_only=True)
class Batch:
    """Where a batch of records is stored."""

    segment: Path
    position: int
    size: int
    offsets: range


def data_folder(node: Container) -> Path:
    """Returns the folder on this machine that holds a node's data."""
    (name,) = (mount["Name"] for mount in node.attrs["Mounts"] if mount["Destination"] == DATA_FOLDER)
    volume = node.client.volumes.get(name).attrs
    return Path((volume["Options"] or {}).get("device") or volume["Mountpoint"])


def batches(node: Container, partition: str) -> Iterator[Batch]:
    """Yields the complete batches of a node's replica, in order."""
    for segment in sorted((data_folder(node) / partition).glob("*.log")):
        content = segment.read_bytes()
        position = 0
        while position + _HEADER.size <= len(content):
            first, length, distance = _HEADER.unpack_from(content, position)
            size = _BEFORE_LENGTH + length
            if size < _HEADER.size or position + size > len(content):
                break
            offsets = range(first, first + distance + 1)
            yield Batch(segment=segment, position=position, size=size, offsets=offsets)
            position += size


def change_bit(file: Path, position: int) -> None:
    """Inverts the lowest bit of one byte, in place. A second call undoes it."""
    with file.open("r+b", buffering=0) as content:
        content.seek(position)
        (byte,) = content.read(1)
        content.seek(position)
        content.write(bytes([byte ^ 1]))


def change_bit_of_text(node: Container, partition: str, text: bytes, distance: int = 0) -> None:
    """Changes one bit `distance` bytes behind the start of a text: `5000` becomes `4000`."""
    for segment in sorted((data_folder(node) / partition).glob("*.log")):
        if (position := segment.read_bytes().find(text)) >= 0:
            change_bit(segment, position + distance)
            return
    raise AssertionError(f"{node.name} has no {text!r} in {partition}")


def change_bit_of_batch(batch: Batch, share: float = 0.5) -> None:
    """Changes one bit of a batch's records, so far into them. That may break their compression."""
    change_bit(batch.segment, batch.position + _HEADER.size + int((batch.size - _HEADER.size - 1) * share))


def damage_checkpoint(node: Container, name: str = CHECKPOINTS[0]) -> None:
    """Overwrites a checkpoint with zeros, as a power failure can. Stop the node first: it rewrites them.

    Args:
        node: the stopped node.
        name: one of CHECKPOINTS, or `PARTITION/leader-epoch-checkpoint`.
    """
    file = data_folder(node) / name
    file.write_bytes(bytes(max(file.stat().st_size, 8)))


def damage_index(node: Container, partition: str) -> None:
    """Lets all entries of a replica's offset indexes but the last point into the middle of a batch.

    Kafka's check at the start does not notice that. It writes an entry for each 4 KiB of messages.
    """
    damaged = 0
    for index in (data_folder(node) / partition).glob("*.index"):
        with index.open("r+b", buffering=0) as content:
            entries = [entry for entry in _INDEX_ENTRY.iter_unpack(content.read()) if any(entry)][:-1]
            content.seek(0)
            content.write(b"".join(_INDEX_ENTRY.pack(offset, position + 16) for offset, position in entries))
        damaged += len(entries)
    assert damaged, f"{partition} on {node.name} is too small to have two index entries"
