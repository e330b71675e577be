"""The names of devices, and the users with which they log in at the MQTT broker. Pure.

A login stands for one key of one device. So a revoked key stays revoked when the name is added again, and
a command that runs twice arrives at the same login.
"""

import hashlib
import re
from collections.abc import Iterable, Iterator

from messaging.texts.text import shown

LONGEST = 128
MOST_DEVICES = 100_000
"""The limit for one command."""
_LEVEL = r"[A-Za-z0-9][A-Za-z0-9_.:@-]*"
_NAME = re.compile(rf"{_LEVEL}(/{_LEVEL})*")
_RESERVED = {"bridge": "the bridge's client id", "authority": "the authority's file"}
_FOLDER_LIKE_FILE = re.compile(r"\.(pem|key)/", re.IGNORECASE)
_PLAIN = re.compile(r"[A-Za-z0-9_.@/-]{1,47}")
"""A login has 64 characters at most, as a certificate's common name. RabbitMQ splits it at a colon."""
_LOGIN = re.compile(r"(.+)\+[0-9a-f]{16}")


def fault(name: str) -> str:
    """Returns why a device cannot have this name; empty if it can."""
    if len(name) > LONGEST:
        return f"the name {shown(name)} has {len(name)} characters, and may have {LONGEST}"
    if not _NAME.fullmatch(name):
        return (
            f"the name {shown(name)} is not allowed. Use A-Z, a-z, 0-9 and _.:@-, begin with a letter or "
            "digit, and put / between the levels of a name that fills several"
        )
    if owner := _RESERVED.get(name.lower()):
        return f"the name {name} is taken by {owner}. Choose another"
    if _FOLDER_LIKE_FILE.search(name):
        return f"the name {name} has .pem or .key before a /, as the files of another device do"
    return ""


def look_alikes(given: Iterable[str], known: Iterable[str]) -> Iterator[str]:
    """Yields a fault for each new name that differs from another only by case: they would share files."""
    known = set(known)
    first = {name.lower(): name for name in sorted(known)}
    for name in given:
        if name not in known and (other := first.setdefault(name.lower(), name)) != name:
            yield f"the name {name} differs from {other} only by case. Write it the same, or choose another"


def login(name: str, public_key: bytes) -> str:
    """Returns the user of a device with this key, such as ``s-1+3fa9c2d1e0b7a845``."""
    return f"{stem(name)}+{_digest(public_key)}"


def stem(name: str) -> str:
    """Returns the part that all logins of a device have in common, and those of no other."""
    return name if _PLAIN.fullmatch(name) else f"{name[:30].replace(':', '-')}~{_digest(name.encode())}"


def stem_of(user: str) -> str:
    """Returns the stem of a login; empty for a user that is not a device, such as the bridge."""
    match = _LOGIN.fullmatch(user)
    return match[1] if match else ""


def _digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]
