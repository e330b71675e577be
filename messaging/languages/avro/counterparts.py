"""Pairs the branches of a source's union with those of a target's, for a copy. Pure.

A reader takes the first branch with a similar name. A copy is stricter, because it is stored for good.
"""

from collections import Counter, defaultdict
from typing import Any

from messaging.languages.avro import matching
from messaging.languages.avro.matching import Type
from messaging.languages.avro.scalars import NAMED, MisfitError


class Counterparts:
    """Finds the target's branch for a value. Either union may have a single branch."""

    def __init__(self, source: matching.Union, target: matching.Union) -> None:
        self._source = source
        self.target = target
        self._by_name = _paired_by_name(source, target)
        self._taken = {branch["name"] for branch in self._by_name.values()}

    def of(self, written: Type, value: Any) -> Type | None:
        """The branch for a value of one of the source's branches; None if the target has none of its kind.

        A named type that has no counterpart by name is matched by its contents. Raises a MisfitError if
        these could also be those of another type.
        """
        if written["type"] not in NAMED:
            return self.target.branch(written)
        if written["name"] in self._by_name:
            return self._by_name[written["name"]]
        fitting = [branch for branch in self.target.branches if _could_hold(branch, written, value)]
        if not fitting:
            return None
        has_twin = any(
            branch is not written and _could_hold(branch, written, value) for branch in self._source.branches
        )
        if has_twin or len(fitting) > 1 or fitting[0]["name"] in self._taken:
            names = " or ".join(branch["name"] for branch in fitting)
            problem = (
                f"has a {written['name']}, which the target lacks. It has {names}, but that may mean "
                f"something else. If the type was renamed, give it the alias {written['name']}"
            )
            raise MisfitError(("", problem))
        return fitting[0]


def _paired_by_name(source: matching.Union, target: matching.Union) -> dict[str, Type]:
    """The target's branch by the source's name. The closest names are paired first, and a tie pairs none."""
    by_closeness = defaultdict(list)
    for written in source.branches:
        if written["type"] in NAMED:
            for branch in {branch["name"]: branch for branch in target.namesakes(written)}.values():
                by_closeness[_closeness(written["name"], branch)].append((written["name"], branch))
    paired: dict[str, Type] = {}
    source_claims: Counter[str] = Counter()
    target_claims: Counter[str] = Counter()
    for closeness in sorted(by_closeness, reverse=True):
        pairs = [
            (name, branch)
            for name, branch in by_closeness[closeness]
            if not source_claims[name] and not target_claims[branch["name"]]
        ]
        source_claims.update(name for name, _ in pairs)
        target_claims.update(branch["name"] for _, branch in pairs)
        paired |= {
            name: branch
            for name, branch in pairs
            if source_claims[name] == target_claims[branch["name"]] == 1
        }
    return paired


def _closeness(name: str, branch: Type) -> tuple[bool, bool, int]:
    """Whether the branch has this full name, or this alias, and how many last parts the names share."""
    aliases = branch.get("aliases", ())
    shared_parts = max(_shared_last_parts(name, other) for other in (branch["name"], *aliases))
    return branch["name"] == name, name in aliases, shared_parts


def _shared_last_parts(name: str, other: str) -> int:
    """2 for `refund.Created` and `shop.refund.Created`."""
    pairs = list(zip(reversed(name.split(".")), reversed(other.split(".")), strict=False))
    return next((number for number, (first, second) in enumerate(pairs) if first != second), len(pairs))


def _could_hold(branch: Type, written: Type, value: Any) -> bool:
    """Whether a branch of the same kind has the value's symbol, size or field names."""
    if branch["type"] != written["type"]:
        return False
    if branch["type"] == "enum":
        return value in branch["symbols"]
    if branch["type"] == "fixed":
        return bool(branch["size"] == written["size"])
    required = {field["name"] for field in branch["fields"] if "default" not in field}
    return required <= set(value) <= {field["name"] for field in branch["fields"]}
