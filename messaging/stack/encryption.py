"""Reads from a stack's file what encrypts its secrets, and so the backup's copy of them."""

import hashlib
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from messaging.errors import CommandError
from messaging.stack.project import read_mapping

INPUT = "encryption"
"""The input of the copy's resource that has the `fingerprint`."""
OUTDATED_COPY = (
    "the backup's copy of the passwords and certificates still needs the stack's former passphrase or key"
)


def fingerprint(file: Path) -> str:
    """Return a text that changes with the passphrase or key; empty if the file names neither."""
    with suppress(CommandError):
        content = read_mapping(file)
        if any(keys := [content.get("encryptedkey"), content.get("encryptionsalt")]):
            return hashlib.sha256(repr(keys).encode()).hexdigest()[:16]
    return ""


def has_changed(file: Path, copies: Iterable[Mapping[str, Any]]) -> bool:
    """Whether a copy, given by its outputs, was made with another key. Earlier releases did not note it."""
    current = fingerprint(file)
    return bool(current) and any(copy.get(INPUT, current) != current for copy in copies)
