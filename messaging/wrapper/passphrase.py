"""Gives development stacks their empty passphrase, and keeps all other stacks from getting one."""

import base64
import hashlib
from collections.abc import Mapping, MutableMapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from messaging.plugins.cli import find
from messaging.texts.text import read_bytes
from messaging.workspace.backends import CLOUD

_PASSPHRASE = "PULUMI_CONFIG_PASSPHRASE"  # noqa: S105 - a name
_PASSPHRASE_FILE = "PULUMI_CONFIG_PASSPHRASE_FILE"  # noqa: S105 - a name
_ROUNDS = 1_000_000
"""PBKDF2 iterations with which Pulumi derives a key from a passphrase."""


def is_used(stack_file: Mapping[str, Any], requested: str, backend: str) -> bool:
    """Whether a passphrase encrypts a stack's secrets; `requested` is the provider that the command names."""
    provider = requested or stack_file.get("secretsprovider") or "default"
    if provider == "default":
        return "encryptionsalt" in stack_file or not backend.startswith(CLOUD)
    return provider == "passphrase"


def for_development(salt: str, environment: MutableMapping[str, str]) -> None:
    """Sets the empty passphrase, unless one is given and the stack may need it."""
    if _given(environment) is None or (environment.get(_PASSPHRASE) != "" and _matches_empty(salt)):
        environment[_PASSPHRASE] = ""


def refuse_empty(stack: str, environment: Mapping[str, str]) -> None:
    """Raises an error if the given passphrase is empty."""
    if _given(environment) == "":
        raise find.NoCliError(
            f"the passphrase for the stack {stack} is empty: anyone with its files can read its secrets. "
            f"Choose one, and set {_PASSPHRASE} or {_PASSPHRASE_FILE} to it"
        )


def drop_empty(environment: MutableMapping[str, str]) -> None:
    """Removes an empty passphrase, so that the CLI asks for a real one if it needs one after all."""
    while _given(environment) == "":
        del environment[_PASSPHRASE if _PASSPHRASE in environment else _PASSPHRASE_FILE]


def _given(environment: Mapping[str, str]) -> str | None:
    """The passphrase in the environment; for an unreadable file, which the CLI reports, its name."""
    file = environment.get(_PASSPHRASE_FILE)
    if _PASSPHRASE in environment or not file:
        return environment.get(_PASSPHRASE)
    with suppress(OSError, ValueError):
        return read_bytes(Path(file)).decode().strip()
    return file


def _matches_empty(salt: str) -> bool:
    """Whether the empty passphrase opens the test message in a stack's `encryptionsalt`."""
    from cryptography.exceptions import InvalidTag  # loaded late: few commands get here
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    try:
        _, seed, _, nonce, message = salt.split(":")
        key = hashlib.pbkdf2_hmac("sha256", b"", base64.b64decode(seed), _ROUNDS)
        AESGCM(key).decrypt(base64.b64decode(nonce), base64.b64decode(message), None)
    except (ValueError, InvalidTag):
        return False
    return True
