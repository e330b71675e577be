"""Reads the flags of an update, a preview or a destroy as the CLI does, also from its variables. Pure."""

import csv
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from messaging.wrapper.request import with_single_flags

_SHORT = {"c": "config", "m": "message", "t": "target", "x": "exclude", "r": "refresh", "h": "help"}
_FOR_PROGRAM = ("config", "config-file", "client", "exec-kind")
_WITH_VALUE = {
    *_FOR_PROGRAM,
    "message",
    "target",
    "exclude",
    "replace",
    "target-replace",
    "save-plan",
    "plan",
}
_SWITCHES_FOR_PROGRAM = ("config-path", "refresh", "run-program", "ignore-protect", "skip-config-validation")


class Flags:
    """The flags of one command line."""

    def __init__(self, arguments: Sequence[str], environment: Mapping[str, str]) -> None:
        self._environment = environment
        self._given: dict[str, list[str]] = defaultdict(list)
        words = with_single_flags(arguments)
        for word in words:
            if word == "--":
                break
            if word.startswith("--"):
                name, has_value, value = word[2:].partition("=")
            elif word.startswith("-") and word[1:2] in _SHORT:
                name, has_value, value = _SHORT[word[1]], word[2:], word[2:].removeprefix("=")
            else:
                continue
            if not has_value:
                value = next(words, "") if name in _WITH_VALUE else "true"
            self._given[name].append(value)

    def values(self, *names: str) -> list[str]:
        """The values of flags that may be repeated. Those on the command line add to the variable's."""
        return [
            value
            for name in names
            for value in (*next(csv.reader(self._variable(name).splitlines()), ()), *self._given[name])
        ]

    def is_set(self, name: str) -> bool:
        """Whether a switch is on."""
        if given := self._given[name]:
            return given[-1].lower() in {"1", "t", "true"}
        return self._variable(name).lower() in {"1", "true"}

    @property
    def targets(self) -> list[str]:
        """The patterns of the only resources that may change; empty if all may."""
        return self.values("target", "target-replace")

    @property
    def excludes(self) -> list[str]:
        """The patterns of the resources that must not change. Pulumi ignores them beside targets."""
        return [] if self.targets else self.values("exclude")

    @property
    def replaces(self) -> list[str]:
        """The patterns of the resources that are replaced even without a change."""
        return self.values("replace", "target-replace")

    @property
    def has_plan(self) -> bool:
        """Whether the command makes a plan, or follows one."""
        is_experimental = self._environment.get("PULUMI_EXPERIMENTAL", "").lower() in {"1", "true"}
        return bool(self.values("save-plan", "plan")) or self.is_set("strict") or is_experimental

    @property
    def for_program(self) -> list[str]:
        """The arguments with which another preview sees the same program, configuration and state."""
        names = (*_FOR_PROGRAM, *_SWITCHES_FOR_PROGRAM)
        return [f"--{name}={value}" for name in names for value in self._given[name]]

    def _variable(self, name: str) -> str:
        return self._environment.get(variable_of(name), "")


def variable_of(flag: str) -> str:
    """The environment variable that sets a flag."""
    return f"PULUMI_OPTION_{flag.upper().replace('-', '_')}"


def matches(urn: str, patterns: Iterable[str]) -> bool:
    """Whether a pattern names this URN: ``**`` stands for any text, and ``*`` for one without a colon."""
    return any(
        re.fullmatch(re.escape(pattern).replace(r"\*\*", ".*").replace(r"\*", "[^:]*"), urn)
        for pattern in patterns
    )
