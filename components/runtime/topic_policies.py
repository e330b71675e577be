"""Decides which values of a topic the policies judge, and which violations are only warnings. Pure."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from pulumi.runtime import rpc

Values = Mapping[str, Any]
DEPLOYED = "__deployed"
"""The property that shows the pack a topic as the state has it."""
_INPUTS = ("name", "partitions", "replicationFactor", "config")
_PATH_PART = re.compile(r'\["([^"]*)"\]|\[(\*)\]|([^.\[]+)')


@dataclass(frozen=True, kw_only=True, slots=True)
class Verdict:
    """A topic's violations of mandatory policies."""

    refused: Sequence[str] = ()
    tolerated: Sequence[str] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class JudgedTopic:
    """A topic on a production platform."""

    declared: Values
    deployed: Values
    """Empty if it is new."""
    ignore_changes: Sequence[str] = ()
    is_of_stream: bool = False
    has_own_provider: bool = False
    analyze: Callable[[Values, Sequence[str]], list[str]]
    """Returns the pack's mandatory violations for properties and ignored paths."""

    def before(self) -> Verdict:
        """Judges what Pulumi is going to send to Kafka."""
        return self._verdict(self._sent())

    def after(self, outputs: Values, *, is_created: bool) -> Verdict:
        """Judges the engine's result, which differs after a transform, an import or a replacement."""
        if is_created and self.deployed:
            new = replace(self, deployed={})
            return Verdict(refused=[*new.before().refused, *new.after(outputs, is_created=True).refused])
        values = {**self._sent(), **self._inputs(outputs)}
        return Verdict() if values == self._sent() else self._verdict(values)

    def _verdict(self, values: Values) -> Verdict:
        violations = self._violations(values)
        if not (violations and self.deployed):
            return Verdict(refused=violations)
        old = {*self._violations(self._inputs(self.deployed))}
        if not self.has_own_provider:
            old -= {*self._violations(self.declared)}
        self._violations(values)  # the pack keeps the last values for its policies about the whole stack
        return Verdict(
            refused=[violation for violation in violations if violation not in old],
            tolerated=[violation for violation in violations if violation in old],
        )

    def _violations(self, values: Values) -> list[str]:
        deployed = self._inputs(self.deployed)
        paths = dict.fromkeys((*self.ignore_changes, *(f'config["{name}"]' for name in self._ignored())))
        return self.analyze({**values, DEPLOYED: deployed}, [*paths])

    def _sent(self) -> Values:
        """Returns the declared values, with the deployed ones where changes are ignored."""
        if not self.deployed:
            return self.declared
        deployed = self._inputs(self.deployed)
        values = {**self.declared, **{key: deployed[key] for key in deployed if self._ignores(key)}}
        if (ignored := self._ignored()) and isinstance(values.get("config", {}), Mapping):
            values["config"] = {name: value for name, value in _config(values).items() if name not in ignored}
            values["config"] |= {name: value for name, value in _config(deployed).items() if name in ignored}
        return values

    def _inputs(self, outputs: Values) -> Values:
        """Returns the known inputs among outputs, without the settings that `kafka.without` names."""
        values = {key: outputs[key] for key in _INPUTS if outputs.get(key) not in (None, rpc.UNKNOWN)}
        if self.is_of_stream and "config" in values:
            values["config"] = {
                name: value
                for name, value in _config(values).items()
                if name in _config(self.declared) or not self._ignores("config", name)
            }
        return values

    def _ignored(self) -> list[str]:
        names = {**_config(self.declared), **_config(self.deployed)}
        return [name for name in names if self._ignores("config", name)]

    def _ignores(self, *keys: str) -> bool:
        return any(_covers(path, keys) for path in self.ignore_changes)


def _config(values: Values) -> Values:
    config = values.get("config")
    return config if isinstance(config, Mapping) else {}


def _covers(path: str, keys: Sequence[str]) -> bool:
    """Returns whether one of Pulumi's property paths, such as ``config.*``, includes a property."""
    parts = ["".join(groups) for groups in _PATH_PART.findall(path)]
    return 0 < len(parts) <= len(keys) and all(
        part in {key, "*"} for part, key in zip(parts, keys, strict=False)
    )
