"""Checks the batches in an archive's members of records. Pure.

A member's own checksum says only that it is as it was written, and earlier releases saved damaged batches.
"""

from messaging.kafka import damage
from messaging.kafka.damage import DamagedRange, Scan


def offsets(name: str) -> tuple[int, int]:
    """Return the first offset of a member, and the one after its last."""
    first, following = name.rpartition("/")[2].split("-")
    return int(first), int(following)


def scan(name: str, data: bytes, *, unpacks: bool) -> Scan:
    """Return the intact batches of a member, and the damaged ranges. With `unpacks`, decompress them, too."""
    return damage.of_saved(data, *offsets(name), unpacks=unpacks)


def explain(name: str, damaged: DamagedRange) -> str:
    """Describe a damaged range of a member."""
    _, topic, number, _ = name.split("/")
    return f"{topic}-{number} was saved with damage at {damaged.offsets}: {damaged.reason}"
