"""Checks the small files and the indexes that Kafka keeps beside its logs. Pure.

Kafka replaces a damaged producer snapshot by itself. It exits at any other file that it cannot parse, and
uses an index without checking it.
"""

import base64
import json
import re
import struct
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Any

METADATA_FOLDER = "__cluster_metadata-0"
TOPIC_ID_FILE = "partition.metadata"
IDENTITY_FILE = "meta.properties"
VOTE_FILE = "quorum-state"
EPOCHS_FILE = "leader-epoch-checkpoint"
OFFSET_FILES = (
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
    "log-start-offset-checkpoint",
    "cleaner-offset-checkpoint",
)
INDEXES = ("index", "timeindex", "txnindex")
WHOLE_ENTRIES = 408
"""A number of bytes that ends on an entry in all three kinds of index."""
PARTITION_FOLDER = re.compile(r"([\w.-]+)-(\d+)")

_OFFSET_ENTRY = struct.Struct(">ii")
_TIME_ENTRY = struct.Struct(">qi")
_ABORTED_ENTRY = struct.Struct(">hqqqq")
_TOPIC_ID = re.compile(rb"version:\s+0\s+topic_id:\s+[\w-]{22}\s*")
_METADATA_TOPIC_ID = (1).to_bytes(16)
_TOPIC_RECORD = b"\x01\x02\x00"
"""In the metadata log: the version of the frame, and the type and version of a topic's record."""
_ONE_BYTE = 0x80


def is_readable(name: str, content: bytes) -> bool:
    """Returns whether Kafka can parse a small file, given its name without the folder."""
    if name == TOPIC_ID_FILE:
        return bool(_TOPIC_ID.fullmatch(content))
    if name == IDENTITY_FILE:
        return all(re.search(rb"(?m)^%b=[\w-]+$" % key, content) for key in (b"cluster.id", b"node.id"))
    if name == VOTE_FILE:
        try:
            return {"data_version", "leaderEpoch"} <= {*json.loads(content).keys()}
        except (ValueError, AttributeError):
            return False
    if not content:
        return True
    version, *lines = content.splitlines()
    entry = rb"-?\d+\s+-?\d+\s*" if name == EPOCHS_FILE else rb"[\w.-]+\s+\d+\s+-?\d+\s*"
    count, *entries = lines or [b"0"]
    return (version, count) == (b"0", b"%d" % len(entries)) and all(re.fullmatch(entry, at) for at in entries)


def offset_entries(content: bytes) -> list[Any]:
    """Returns the relative offsets and positions in an offset index, without the zeros at its end."""
    return _entries(_OFFSET_ENTRY, content)


def _entries(layout: struct.Struct, content: bytes) -> list[Any]:
    used = -(-len(content.rstrip(b"\0")) // layout.size) * layout.size
    return list(layout.iter_unpack(content[: min(used, len(content) - len(content) % layout.size)]))


def odd_offsets(content: bytes, log_bytes: int) -> list[int]:
    """Returns the relative offsets of the entries of an offset index that cannot be right.

    In the newest segment that proves nothing: Kafka leaves old entries behind when it truncates the log.
    """
    entries = offset_entries(content)
    odd = {offset for offset, position in entries if offset < 0 or not 0 <= position < log_bytes}
    for earlier, later in pairwise(entries):
        if earlier[0] >= later[0] or earlier[1] >= later[1]:
            odd |= {earlier[0], later[0]}
    return sorted(odd)


def is_sound_time_index(content: bytes, *, is_newest: bool) -> bool:
    """Returns whether a time index can be right. That of the newest segment may have old entries."""
    entries = _entries(_TIME_ENTRY, content)
    if any(time < -1 or offset < 0 for time, offset in entries):
        return False
    if is_newest:
        return True
    # Retention goes by the last entry, so zeros there make the segment look old. One entry may be of 1970.
    is_padded = len(content) // _TIME_ENTRY.size > max(1, len(entries))
    return not is_padded and all(a[0] <= b[0] and a[1] <= b[1] for a, b in pairwise(entries))


def is_sound_transaction_index(content: bytes) -> bool:
    """Returns whether an index of aborted transactions can be right."""
    whole = content[: len(content) - len(content) % _ABORTED_ENTRY.size]
    return all(
        version == 0 and producer >= 0 and 0 <= first <= last and last > 0
        for version, producer, first, last, _ in _ABORTED_ENTRY.iter_unpack(whole)
    )


def topic_id_file(topic: str, metadata: Iterable[bytes]) -> str:
    """Returns a `partition.metadata` with the last id that a node's metadata gives a topic; empty if none.

    Without the right id, Kafka would set the partition's folder aside and begin an empty one.
    """
    is_metadata = f"{topic}-0" == METADATA_FOLDER
    ids = [_METADATA_TOPIC_ID] if is_metadata else list(_topic_ids(topic, metadata))
    return f"version: 0\ntopic_id: {base64.urlsafe_b64encode(ids[-1]).decode()[:22]}" if ids else ""


def _topic_ids(topic: str, chunks: Iterable[bytes]) -> Iterator[bytes]:
    length = len(topic) + 1
    varint = bytes([length] if length < _ONE_BYTE else [length % _ONE_BYTE + _ONE_BYTE, length // _ONE_BYTE])
    start = _TOPIC_RECORD + varint + topic.encode()
    record = re.compile(re.escape(start) + rb"(.{16})\x00", re.DOTALL)
    rest = b""
    for chunk in chunks:
        data = rest + chunk
        yield from record.findall(data)
        rest = data[-(len(start) + 16) :]
