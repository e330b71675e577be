"""Damages the files of a Kafka node, whether it runs or not. Needs root, and the node on this machine.

A partition is named like its folder: `sensor-data-3`.
"""

import itertools
import struct
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from messaging.components.plan.broker_properties import DATA_FOLDER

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


@dataclass(frozen=True, kw_only=True)
class Damage:
    """Bytes of a file that were changed in place."""

    file: Path
    position: int
    right: bytes
    wrong: bytes

    def is_there(self) -> bool:
        """Returns whether the file still has the wrong bytes, and was neither rebuilt nor removed."""
        try:
            with self.file.open("rb") as content:
                content.seek(self.position)
                return content.read(len(self.wrong)) == self.wrong
        except FileNotFoundError:
            return False

    def undo(self) -> None:
        """Puts the right bytes back, if the wrong ones are still there."""
        if self.is_there():
            _overwrite(self.file, self.position, self.right)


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


def change_base_offset(batch: Batch, offset: int) -> Damage:
    """Gives a batch another base offset, which its checksum does not cover."""
    right, wrong = batch.offsets[0].to_bytes(8), offset.to_bytes(8)
    _overwrite(batch.segment, batch.position, wrong)
    return Damage(file=batch.segment, position=batch.position, right=right, wrong=wrong)


def change_bit(file: Path, position: int) -> Damage:
    """Inverts the lowest bit of one byte."""
    with file.open("rb") as content:
        content.seek(position)
        (byte,) = content.read(1)
    return _overwrite(file, position, bytes([byte ^ 1]))


def change_bit_of_text(node: Container, partition: str, text: bytes, distance: int = 0) -> Damage:
    """Changes one bit `distance` bytes behind the start of a text: `5000` becomes `4000`."""
    for segment in sorted((data_folder(node) / partition).glob("*.log")):
        if (position := segment.read_bytes().find(text)) >= 0:
            return change_bit(segment, position + distance)
    raise AssertionError(f"{node.name} has no {text!r} in {partition}")


def change_bit_of_batch(batch: Batch, share: float = 0.5) -> Damage:
    """Changes one bit of a batch's records, so far into them. That may break their compression."""
    distance = int((batch.size - _HEADER.size - 1) * share)
    return change_bit(batch.segment, batch.position + _HEADER.size + distance)


def damage_checkpoint(node: Container, name: str = CHECKPOINTS[0]) -> Damage:
    """Overwrites a checkpoint with zeros, as a power failure can. Stop the node first: it rewrites them.

    Args:
        node: the stopped node.
        name: one of CHECKPOINTS, or `PARTITION/leader-epoch-checkpoint`.
    """
    file = data_folder(node) / name
    return _overwrite(file, 0, bytes(file.stat().st_size))


def damage_index(node: Container, partition: str) -> Damage:
    """Lets all entries but the last of a replica's newest offset index point into the middle of a batch.

    Kafka's check at the start does not notice that. It writes an entry for each 4 KiB of messages.
    """
    index = max((data_folder(node) / partition).glob("*.index"))
    entries = list(itertools.takewhile(any, _INDEX_ENTRY.iter_unpack(index.read_bytes())))[:-1]
    assert entries, f"{partition} on {node.name} is too small to have two index entries"
    wrong = b"".join(_INDEX_ENTRY.pack(offset, position + 16) for offset, position in entries)
    return _overwrite(index, 0, wrong)


def _overwrite(file: Path, position: int, wrong: bytes) -> Damage:
    with file.open("r+b") as content:
        content.seek(position)
        right = content.read(len(wrong))
        content.seek(position)
        content.write(wrong)
    return Damage(file=file, position=position, right=right, wrong=wrong)
