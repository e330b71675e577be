"""Validated reading of mappings that people write: configuration and the stream catalogue.

An invalid value becomes a :class:`Fault`, and reading continues, so that all faults of a file are reported at
once.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from messaging.texts import slips
from messaging.texts.phrases import bare_key, join_phrases, phrase
from messaging.texts.text import shown

Section = Mapping[str, Any]
"""The values of a mapping's keys, validated and with defaults filled in."""
_LONGEST_ADVICE = 300


@dataclass(frozen=True, slots=True)
class Fault:
    """An invalid or missing value."""

    path: tuple[str, ...]
    """The keys that lead to it, from the top of the file."""
    problem: str
    """What was given and what is allowed, as the rest of a sentence that begins with the key's name."""
    example: Any = None
    """The value that was meant, or for a missing key any valid one; None if there is none."""
    is_missing: bool = False
    """Whether the key is required, and was not given."""
    has_no_effect: bool = False
    """Whether the key's whole section has no effect in the stack's environment."""
    written_as: str = ""
    """The key as its file has it, if it lacks the prefix of the others."""


def written(value: object) -> str:
    """A value as one writes it in YAML, on one line."""
    text = yaml.safe_dump(value, default_flow_style=True, allow_unicode=True, width=float("inf"))
    return text.removesuffix("...\n").strip()


def describe(file: str, faults: Sequence[Fault], prefix: str) -> str:
    """Describe the faults of a file whose keys have this prefix, with the YAML that corrects them."""
    lines = [f"{file} has {'1 fault' if len(faults) == 1 else f'{len(faults)} faults'}:"]
    example: dict[str, Any] = {}
    for fault in faults:
        name = fault.written_as or (prefix + ".".join(fault.path) if fault.path else "the file")
        lines.append(f"  - {name} {fault.problem}.")
        if fault.example not in (None, "", ()):
            *parents, last = prefix + fault.path[0], *fault.path[1:]
            section = example
            for key in parents:
                section = section.setdefault(key, {})
            section[last] = fault.example
    if example:
        text = yaml.safe_dump({"config": example} if prefix else example, sort_keys=False)
        lines += [f"For instance, in {file}:", *(f"  {line}" for line in text.splitlines())]
    return "\n".join(lines)


class Fields:
    """The keys of one mapping. Ask for each valid key, then call :meth:`done`."""

    def __init__(
        self, values: object, faults: list[Fault], path: tuple[str, ...] = (), *, environment: str = ""
    ) -> None:
        """Start reading ``values`` at ``path``; anything but a mapping or None is a fault."""
        self.environment = environment
        """The environment whose defaults apply."""
        self._faults = faults
        self._path = path
        self._known: set[str] = set()
        self._values: Mapping[str, Any] = {}
        if isinstance(values, Mapping):
            self._values = {str(key): value for key, value in values.items()}
        elif values is not None:
            self.fault(None, f"must be a mapping of keys, but is {shown(values)}")

    def fault(self, key: str | None, problem: str) -> None:
        """Adds a fault of a key, or of the whole mapping if ``key`` is None."""
        fault = Fault(self._path if key is None else (*self._path, key), problem)
        if key is not None or fault not in self._faults:  # a section may be opened twice
            self._faults.append(fault)

    def given(self, key: str) -> object:
        """A key's value as it is written; None if it is missing."""
        return self._values.get(key)

    def refuse(self, key: str, problem: str) -> None:
        """Adds a fault if a key was given that belongs elsewhere."""
        if key in self._values:
            self._values = {name: value for name, value in self._values.items() if name != key}
            self.fault(key, problem)

    def has(self, key: str) -> bool:
        """Whether a key was given. Asking also marks the key as valid for :meth:`done`."""
        self._known.add(key)
        return key in self._values

    def has_value(self, key: str) -> bool:
        """Whether a key was given as anything but the empty string, which stands for its default."""
        return self.has(key) and self._values[key] != ""

    def names(self) -> tuple[str, ...]:
        """All keys that were given, for mappings whose keys are names."""
        self._known.update(self._values)
        return tuple(self._values)

    def section(self, key: str) -> "Fields":
        """The mapping below a key; empty if it is missing."""
        self._known.add(key)
        return Fields(self._values.get(key), self._faults, (*self._path, key), environment=self.environment)

    def value(
        self,
        key: str,
        default: Any,
        parse: Callable[[Any], Any],
        allowed: str,
        instead: Any,
        *,
        example: Any = None,
        meant: Callable[[Any], Iterable[slips.Meaning]] = lambda _: (),
    ) -> Any:
        """Parse a key's value or default; ``parse`` returns None for what is not ``allowed``.

        A key without a default is required. If it is missing or invalid, reading continues with ``instead``.
        Only a missing key's fault offers ``example``. For a refused value it offers what ``meant`` returns,
        and never another value: whoever pastes a default gets what they did not ask for.
        """
        if default is None:
            fallback = instead
        else:
            parsed_default = parse(default)
            fallback = default if parsed_default is None else parsed_default
        is_given = self.has(key)
        given = self._values.get(key)
        if default is not None and (not is_given or given == default == ""):
            return fallback
        if is_given and (parsed := parse(given)) is not None:
            return parsed
        problem = phrase(f"is {shown(given) if is_given else 'missing'}. It must be ", allowed)
        if is_given:
            meanings = [meaning for meaning in meant(given) if meaning.value != ""]
            meanings = [meaning for meaning in meanings if parse(meaning.value) is not None]
            ways = ", or as ".join(f"{written(way.value)} {way.condition}".strip() for way in meanings)
            if 0 < len(ways) <= _LONGEST_ADVICE:
                problem = phrase(problem, f". Write it as {ways}")
            example = meanings[0].value if len(meanings) == 1 else None
        self._faults.append(Fault((*self._path, key), problem, example, not is_given))
        return fallback

    def plain(self, key: str) -> str:
        """Return a required string, number or boolean, spelled as in a properties file."""

        def parse(value: object) -> str | None:
            if isinstance(value, bool):
                return str(value).lower()
            if isinstance(value, float) and value.is_integer():
                return str(int(value))
            return str(value) if isinstance(value, str | int | float) and str(value).strip() else None

        return str(self.value(key, None, parse, "a text or a number", ""))

    def secret(self, key: str) -> str:
        """Return a string that no message may quote; empty if it is missing."""
        value = self._values.get(key, "") if self.has(key) else ""
        if not isinstance(value, str | int):
            self.fault(key, "must be a text")
        return str(value)

    def done(self) -> None:
        """Report unknown keys, with the valid ones and the closest match."""
        for key in self._values:
            if key in self._known:
                continue
            close = slips.closest(key, self._known)
            suggestion = phrase("Did you mean ", bare_key(close), "? ") if close else ""
            valid = join_phrases(", ", map(bare_key, sorted(self._known)))
            problem = phrase("is not known. ", suggestion, "Valid here: ", valid)
            if not self._known:
                problem = "has no effect in this stack's environment. Remove it"
            self._faults.append(Fault((*self._path, key), problem, has_no_effect=not self._known))
