"""What a recovery leaves in the stack's file, where it survives a loss of the state. Pure.

``messaging:recovered`` has an entry for each recovered platform, named like its instance.
"""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Self

from messaging.conventions import cluster_ids, history
from messaging.conventions.history import HistoryStore
from messaging.conventions.naming import Owner

NAMESPACE = "messaging"
KEY = "recovered"
_NAMES = {"cluster_id": "clusterId", "old_store": "from", "new_store": "to", "instead_of": "insteadOf"}


@dataclass(frozen=True, kw_only=True, slots=True)
class Recovered:
    """The last recovery of a platform."""

    cluster_id: str
    old_store: str = ""
    """The location of the lost site's backup."""
    new_store: str = ""
    """Where the backup goes while a user's program still names `instead_of`."""
    instead_of: str = ""
    history: tuple[HistoryStore, ...] = ()
    """Where this recovery and earlier ones have left older messages behind."""

    @classmethod
    def find(cls, entries: object, owner: Owner) -> Self | None:
        """Return an owner's entry. One that was copied from the file of another stack does not count.

        Raises:
            ValueError: the entry has no valid cluster id.
        """
        entry = entries.get(_entry_name(owner)) if isinstance(entries, Mapping) else entries
        if entry is None:
            return None
        if not (isinstance(entry, Mapping) and cluster_ids.FORM.fullmatch(str(entry.get("clusterId")))):
            raise ValueError(
                f"{path_of(owner)} has no clusterId of 22 characters. `messaging recover` writes this "
                "entry: take it from the history of the stack's file"
            )
        texts = {field: str(entry.get(name) or "") for field, name in _NAMES.items()}
        found = cls(**texts, history=history.read(entry.get("history")))
        return found if owner.has_had(found.cluster_id) else None

    def by_path(self, owner: Owner) -> dict[str, str]:
        """Return the values by their keys for `pulumi config set --path`; empty ones, too."""
        return {f"{path_of(owner)}.{name}": getattr(self, field) for field, name in _NAMES.items()} | {
            f"{path_of(owner)}.history[{index}].{name}": value
            for index, store in enumerate(self.history)
            for name, value in store.members().items()
        }


def path_of(owner: Owner) -> str:
    """Return the key of an owner's entry."""
    return f"{NAMESPACE}:{KEY}.{_entry_name(owner)}"


def mismatch(owner: Owner, actual: str) -> str:
    """Say that the stack's file names another cluster of this platform than the `actual` one."""
    if actual == cluster_ids.first(owner.project, owner.stack, owner.instance):
        remove = shlex.join(("pulumi", "config", "rm", "--path", path_of(owner), "--stack", owner.stack))
        return (
            f"this is the Kafka cluster {actual}, but the stack's file says that a recovery has replaced it "
            f"with {owner.cluster_id()}. Use the state and the hosts of the recovered platform. Only if you "
            f"have given that one up: `{remove}`"
        )
    words = ("--path", "--plaintext", f"{path_of(owner)}.clusterId", actual, "--stack", owner.stack)
    return (
        f"a recovery has given this Kafka cluster the id {actual}, but the stack's file stands for "
        f"{owner.cluster_id()}. Get the file that the last recovery has written. If that is lost, and no "
        f"later recovery has replaced this cluster: `pulumi config set {shlex.join(words)}`"
    )


def _entry_name(owner: Owner) -> str:
    return owner.instance or "platform"
