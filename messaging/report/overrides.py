"""Finds the overrides that a change adds, rewrites or lacks. One that is not used yet changes no resource."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from messaging.conventions import tokens
from messaging.report import retention, sources
from messaging.report.changes import Caution, needed_overrides
from messaging.report.preview import REFRESH, Step

_RECORDING = frozenset({tokens.CLUSTER_IDENTITY, tokens.EXISTING_IDENTITY})
"""The resources that have a platform's overrides among their inputs, also in a user's own program."""


def in_steps(steps: Iterable[Step]) -> Iterator[Caution]:
    """Yields a caution for each override that differs from the state or the base's plan."""
    for step in steps:
        if step.type in _RECORDING and step.operation != REFRESH:
            yield from _cautions(_mapping(step.old.get("overrides")), _mapping(step.new.get("overrides")))


def lacking(changed: Sequence[Step], planned: Iterable[Step]) -> Iterator[Caution]:
    """Yields a caution for each shorter retention that no override of the `planned` resources confirms.

    Only a broker knows whether the topics have messages, so a preview without one has refused nothing.
    """
    given = {
        name for step in planned if step.type in _RECORDING for name in _mapping(step.new.get("overrides"))
    }
    for name in needed_overrides(changed):
        if retention.UNKNOWN in name:
            remedy = "the override that a preview with the cluster names"
        elif name not in given:
            remedy = f"the override '{name}'"
        else:
            continue
        yield Caution(
            f"The change {name} is refused if it affects a topic with messages, unless the stack has "
            f"{remedy}: docs/streams.md#a-shorter-retention",
            "a shorter retention may need an override",
        )


def in_files(before: Path, after: Path) -> Iterator[Caution]:
    """Yields the same from two versions of a stack's file, which need no plan that has succeeded."""
    yield from _cautions(_in_file(before), _in_file(after))


def _in_file(file: Path) -> dict[str, str]:
    entries = _mapping(sources.configuration(file).get("overrides"))
    return {
        change: f"{_mapping(why).get('reason')} (approved by {_mapping(why).get('approvedBy')})"
        for change, why in entries.items()
    }


def _cautions(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[Caution]:
    for change, reason in sorted(new.items()):
        if change not in old:
            text = f"The new override '{change}' allows a change that a check would refuse, now or later"
            yield Caution(f"{text}: {reason}.", "an override is added")
        elif old[change] != reason:
            text = f"The override '{change}' has another reason or approver: {reason}."
            yield Caution(text, "an override changes")


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, dict) else {}
