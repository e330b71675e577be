"""What a user's program says of its platforms, for commands that cannot ask the state. Pure.

After a disaster the state names lost hosts, or is gone. So a command previews the program, and that writes
the outline of each platform into a file.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self

from messaging.config.backup_settings import StoreAccess


@dataclass(frozen=True, kw_only=True, slots=True)
class Outline:
    """One `KafkaPlatform` as its program declares it now."""

    component: str
    config: Mapping[str, Any]
    """The settings that commands need, with the keys of a stack's file."""
    store: StoreAccess | None
    declared_store: str
    """The program's own ``backup.to``. An earlier recovery may have sent the backup elsewhere."""
    partitions: Mapping[str, int]
    """By topic."""
    unknown: Sequence[str]
    """The arguments that come from resources which an update has yet to create or change."""

    def line(self) -> str:
        """Return it as one line of the file."""
        return json.dumps(asdict(self)) + "\n"

    @classmethod
    def of_line(cls, line: str) -> Self:
        """Read one line of the file."""
        members = json.loads(line)
        return cls(**members | {"store": members["store"] and StoreAccess(**members["store"])})
