"""The hashes by which clients choose a key's partition. Pure."""

import zlib
from collections.abc import Callable

from kafka.partitioner.default import murmur2

KEY_HASHES: tuple[Callable[[bytes], int], ...] = (lambda key: murmur2(key) & 0x7FFFFFFF, zlib.crc32)
"""murmur2, which Java's and the platform's clients use, and CRC32, which is librdkafka's default."""
