"""The record of an unfinished `messaging recover`. Pure.

It is a resource in the state, so that every operator's `pulumi up` finds it, and is refused.
"""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self

from messaging import tokens
from messaging.naming import Owner

NAME = "recovery"
"""The logical name of the resource, and the name of its only output."""
_UPDATE = re.compile(r"`pulumi up\b[^`]*`")


@dataclass(frozen=True, kw_only=True, slots=True)
class Recovery:
    """What a recovery has decided, and how far it has got. States store the fields' names."""

    command: str
    """The command line that continues it."""
    location: str
    at: str
    """The value of ``--at`` as it was typed; empty without one."""
    point: int
    to: str
    """The location of the new backup; empty if the stack has none."""
    restored: Mapping[str, int] | None = None
    """The numbers of topics, messages, schemas and groups that are back; None until all are."""
    missing: Sequence[str] = ()
    """A sentence for each part of the point that has not come back as it was."""

    @classmethod
    def of_outputs(cls, outputs: Mapping[str, Any]) -> Self | None:
        """Read the outputs of the resource; None if they are empty."""
        return cls(**json.loads(outputs[NAME])) if NAME in outputs else None

    @classmethod
    def in_state(cls, resources: Iterable[Mapping[str, Any]]) -> Self | None:
        """Return the recovery that a state records; None if there is none."""
        record = next((item for item in resources if item["type"] == tokens.RECOVERY), {})
        return cls.of_outputs(record.get("outputs") or {})

    @property
    def refusal(self) -> str:
        """Says that it is not finished, and how to go on."""
        return (
            f"the recovery from {self.location} is not finished. Unless it still runs, run `{self.command}`"
        )

    def instead_of_update(self, text: str) -> str:
        """Replace each `pulumi up` that a text advises: the recovery's command runs it."""
        return _UPDATE.sub(lambda _: f"`{self.command}`", text)


def recorded(deployment: Mapping[str, Any], owner: Owner, recovery: Recovery | None) -> dict[str, Any]:
    """Return the state with this record, or with none."""
    resources = [item for item in deployment.get("resources") or () if item["type"] != tokens.RECOVERY]
    if recovery:
        prefix = urn_prefix(owner)
        root = f"{prefix}{tokens.STACK}::{owner.project}-{owner.stack}"
        if all(item["urn"] != root for item in resources):
            resources.insert(0, {"urn": root, "type": tokens.STACK, "custom": False})
        record = {"urn": f"{prefix}{tokens.RECOVERY}::{NAME}", "type": tokens.RECOVERY, "custom": False}
        resources.append(record | {"parent": root, "outputs": {NAME: json.dumps(asdict(recovery))}})
    return {**deployment, "resources": resources}


def urn_prefix(owner: Owner) -> str:
    """Return how the URNs of a stack begin."""
    return f"urn:pulumi:{owner.stack}::{owner.project}::"
