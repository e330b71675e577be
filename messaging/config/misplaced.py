"""Finds the keys of a stack's file that nothing would read, and where they belong. Pure.

Pulumi passes any prefix to a program, and ignores whatever is beside ``config``. So a key that is ours but
for its prefix, its case or its indent would have no effect. Previews and commands both refuse it here.
Keys of providers, of Pulumi and of the user's own code pass.
"""

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.config import keys
from messaging.config.fields import Fault, Fields
from messaging.config.rules import Key, ValueRule, is_valid
from messaging.conventions import recovered
from messaging.texts.slips import is_typo, squashed
from messaging.texts.text import shell_word
from messaging.workspace.stack_files import PREFIX, entries

_Path = tuple[str, ...]
_NAME = "NAME"
"""Stands for a name that the user chooses."""
_OF_PROVIDERS = frozenset({"docker:host"})
"""A provider's key that is spelled like one of ours."""
_WITHOUT_OUR_KEYS = ("kafka", "pulumi")
"""Prefixes that are not the user's, and whose own keys are like none of ours."""
_OF_STACK_FILES = ("config", "environment", "secretsprovider", "encryptedkey", "encryptionsalt")
"""Pulumi's own keys at the top of a stack's file. Those of a project's file are like none of ours."""
_ENCRYPTED = "secure"
"""The only key of a value that is encrypted in the file."""
_OUTSIDE = "is outside of `config`"
_MOST_PLACES = 5


@dataclass(frozen=True, kw_only=True, slots=True)
class Sorted:
    """A stack's configuration with each key in its place, and the faults of the keys that were not."""

    values: dict[str, Any]
    """By key without prefix. All keys are known ones."""
    stack_faults: list[Fault]
    project_faults: list[Fault]


def sort(
    name: str,
    stack_name: str,
    project: Mapping[str, Any],
    stack: Mapping[str, Any],
    config: Mapping[str, object],
) -> Sorted:
    """Check the keys of a stack.

    Args:
        name: The project's name, which is the prefix of its keys.
        stack_name: The stack that advised commands must change, whichever is selected.
        project: The content of Pulumi.yaml.
        stack: The content of the stack's file.
        config: The values that both files give the stack, by keys with prefix.
    """
    prefix = f"{name}:"
    own = {key.removeprefix(prefix): value for key, value in config.items() if key.startswith(prefix)}
    defaults = entries(project, name).keys() - entries(stack, name).keys()
    sorter = _Sorter(own, name, stack_name, {*defaults, *(map(str, project.keys() - stack.keys()))})
    sorter.other_prefixes({key: value for key, value in config.items() if not key.startswith(prefix)})
    sorter.beside_config({key: value for key, value in stack.items() if key not in _OF_STACK_FILES})
    before = len(sorter.faults)
    sorter.beside_config({key: value for key, value in project.items() if key != "config"})
    of_project = sorter.faults[before:]
    sorter.finish()
    of_project += [
        fault for fault in sorter.faults if (fault.written_as or prefix + fault.path[0]) in defaults
    ]
    of_stack = [fault for fault in sorter.faults if fault not in of_project]
    return Sorted(values=sorter.values, stack_faults=of_stack, project_faults=of_project)


def _places(tree: Sequence[Key], above: _Path = ()) -> Iterator[tuple[_Path, ValueRule]]:
    for key in tree:
        path = (*above, key.path)
        yield path, key.rule
        yield from _places(key.rule.keys, (*path, _NAME) if key.rule.is_named else path)


_RULES = dict(_places(keys.TREE))
_LETTERS = {path: [squashed(name) for name in path] for path in _RULES}


def _parts(name: str) -> list[str]:
    """The names in a key such as ``messaging:security.profile``, without our prefix."""
    first, *rest = re.split("[.:]", name)
    if is_typo(first, PREFIX):
        return rest
    return [re.sub(f"(?i)^{PREFIX}[_-]?", "", first), *rest]


def _spelled(parts: Sequence[str]) -> list[_Path]:
    """The key that these names spell from the top, whatever their case and separators."""
    letters = squashed("".join(parts))
    for path, names in _LETTERS.items():
        if _NAME not in path:
            if "".join(names) == letters:
                return [path]
        elif len(path) == len(parts):
            pairs = [*zip(path, parts, strict=True)]
            if all(right == _NAME or squashed(right) == squashed(given) for right, given in pairs):
                return [tuple(given if right == _NAME else right for right, given in pairs)]
    # A name that the user chooses comes last: that of a host, or one of Kafka's settings with its dots.
    for count in range(len(parts) - 1, 0, -1):
        for path, rule in _RULES.items():
            is_free = rule.schema.get("type") == "object" and not rule.keys
            is_open = is_free or (rule.is_named and count == len(parts) - 1)
            if is_open and _LETTERS[path] == [*map(squashed, parts[:count])]:
                return [(*path, ".".join(parts[count:]))]
    return []


def _under_any_prefix(prefix: str, key: str, value: object) -> list[_Path]:
    """The place of a key that is ours whatever its prefix. A plain word may be the user's own."""
    places = _spelled(key.split("."))
    if not places or prefix in _WITHOUT_OUR_KEYS:
        return places
    (place,) = places
    is_section = isinstance(value, Mapping) and value and all((*place, name) in _RULES for name in value)
    return places if is_section or place[1:] or not place[0].islower() else []


def _below(values: object, path: _Path) -> object:
    for name in path:
        values = values.get(name) if isinstance(values, Mapping) else None
    return values


def _with_texts_as_keys(value: Any) -> Any:
    if not isinstance(value, Mapping):
        return value
    return {str(name): _with_texts_as_keys(member) for name, member in value.items()}


class _Sorter:
    """Collects a stack's values, and a fault for each key that is not in its place.

    If only one place fits such a key, its value moves there. So it is checked in the same run, and no second
    fault calls it missing.
    """

    def __init__(
        self, values: Mapping[str, object], project: str, stack: str, of_project: Container[str]
    ) -> None:
        """``values`` have the project's prefix, by keys without it. ``of_project`` are Pulumi.yaml's keys."""
        self.values: dict[str, Any] = _with_texts_as_keys(values)
        self.values.pop(recovered.KEY, None)
        self.faults: list[Fault] = []
        self._project = project
        self._stack = stack
        self._of_project = of_project

    def other_prefixes(self, config: Mapping[str, object]) -> None:
        """Look at the keys in ``config`` that have another prefix than the project's."""
        for name, value in config.items():
            prefix, _, key = name.partition(":")
            if is_typo(prefix, PREFIX) or squashed(prefix) == squashed(self._project):
                # Any project may have these two with our prefix.
                if name == f"{PREFIX}:{recovered.KEY}" or (
                    name == f"{PREFIX}:environment" and value == self.values.get("environment")
                ):
                    continue
                places = self._find((), key, value) or [(key,)]
            elif name not in _OF_PROVIDERS:
                places = _spelled([prefix, *key.split(".")]) or [
                    path for path in _RULES if path[:-1] == (prefix,) and is_typo(key, path[-1])
                ]
                places = places or _under_any_prefix(prefix, key, value)
            else:
                continue
            self._refuse((name,), value, places, "has the wrong prefix", written_as=name)

    def beside_config(self, document: Mapping[Any, object]) -> None:
        """Look at keys at the top of a file that are not Pulumi's own."""
        for name, value in _with_texts_as_keys(document).items():
            if is_typo(name, "config") or squashed(name) == "configuration":
                problem = "is not known, and Pulumi ignores all that is in it. Did you mean config? "
                self.faults.append(Fault((name,), f"{problem}Rename it", written_as=name))
                for key, member in entries({"config": value}, self._project).items():
                    if key.startswith(f"{self._project}:"):
                        _put(self.values, (key.partition(":")[2],), member)
                continue
            key = name.removeprefix(f"{self._project}:")
            prefix, _, rest = name.partition(":")
            is_ours = rest and (prefix == self._project or is_typo(prefix, PREFIX))
            places = self._find((), key, value) or ([(rest,)] if is_ours else [])
            self._refuse((name,), value, places, _OUTSIDE, written_as=name)

    def finish(self) -> None:
        """Look at the values' own keys, at each level. Afterwards, only known keys are left."""
        self._section(self.values, keys.TREE, ())

    def _section(self, values: dict[str, Any], tree: Sequence[Key], at: _Path) -> None:
        if values.keys() == {_ENCRYPTED}:
            return
        known = {key.path: key.rule for key in tree}
        for name in [name for name in values if name not in known]:
            self._take_out(values, at, name)
        fields = Fields(values, self.faults, at)
        for name in known:
            fields.has(name)
        fields.done()
        for name in [*values]:
            if name not in known:
                del values[name]
            elif isinstance(values[name], dict):
                self._mapping(values[name], known[name], (*at, name))

    def _mapping(self, values: dict[str, Any], rule: ValueRule, at: _Path) -> None:
        if rule.keys and not rule.is_named:
            self._section(values, rule.keys, at)
            return
        for name, entry in [*values.items()]:
            if (
                name.startswith(f"{PREFIX}:")
                or (rule.keys and not isinstance(entry, dict | None))
                or (at == ("cluster", "settings") and "." not in name)
            ):
                self._take_out(values, at, name)
            elif rule.keys and entry:
                self._section(entry, rule.keys, (*at, name))

    def _take_out(self, values: dict[str, Any], at: _Path, name: str) -> None:
        if advice := keys.RETIRED.get((*at, name)):
            del values[name]
            self.faults.append(Fault((*at, name), advice))
        elif places := self._find(at, name, values[name]):
            self._refuse((*at, name), values.pop(name), places, "is not known")

    def _find(self, at: _Path, name: str, value: object) -> list[_Path]:
        """The places where a key below ``at`` may belong."""
        parts = _parts(name)
        if not squashed("".join(parts)):
            return [()] if isinstance(value, dict) and name != "".join(parts) else []
        starts = [()] if name.startswith(f"{PREFIX}:") else [at]
        if len(parts) > 1:
            starts.append(())
        for start in starts:
            if places := [path for path in _spelled([*start, *parts]) if path != (*at, name)]:
                return places
        letters = [*map(squashed, parts)]
        ranked: dict[tuple[bool, bool, bool], list[_Path]] = {}
        for path, rule in _RULES.items():
            if _LETTERS[path][-len(letters) :] == letters:
                place = self._named(path)
                parent = place[:-1]
                # An indent was lost, and the key's section is there; or an indent was gained.
                is_below = parent[: len(at)] == at and self._has(parent)
                is_near = is_below or at[: len(parent)] == parent
                rank = (is_valid(rule, value), is_near, not self._has(place))
                ranked.setdefault(rank, []).append(place)
        if not ranked and "." in name and at == ("cluster",):
            return [("cluster", "settings", name)]
        return ranked[max(ranked)] if ranked else []

    def _has(self, path: _Path) -> bool:
        above = _below(self.values, path[:-1])
        return not path or (isinstance(above, Mapping) and path[-1] in above)

    def _named(self, path: _Path) -> _Path:
        """The path with the name of its entry, if there is only one."""
        if _NAME not in path:
            return path
        level = path.index(_NAME)
        named = _below(self.values, path[:level])
        pairs = named.items() if isinstance(named, Mapping) else ()
        names = [name for name, entry in pairs if isinstance(entry, dict | None)]
        return (*path[:level], names[0], *path[level + 1 :]) if len(names) == 1 else path

    def _refuse(
        self, path: _Path, value: object, places: list[_Path], why: str, written_as: str = ""
    ) -> None:
        """Add a fault if the key has a place. It never shows the value, which may be a secret."""
        if not places:
            return
        if places == [()]:
            advice = f"Move each key in it up to `config`, with the prefix `{self._project}:`"
        elif len(places) == 1 and places[0][:-1] == path[:-1] and not written_as:
            advice = f"Did you mean {places[0][-1]}? Rename it"
        else:
            ways = " or as ".join(f"`{self._as_yaml(place)}`" for place in places[:_MOST_PLACES])
            old = written_as or f"{self._project}:{path[0]}"
            is_of_project = old in self._of_project  # where a mapping would need another form
            where = (
                "Move it to the `config` of the stack's file," if is_of_project else "Write it in `config`"
            )
            advice = f"{where} as {ways}"
            is_removable = not is_of_project and why != _OUTSIDE and old.count(":") == 1
            if len(path) == len(places) == 1 and places[0][1:] and is_removable:
                dotted = "".join(f'["{name}"]' if "." in name else f".{name}" for name in places[0])[1:]
                stack = f"--stack {shell_word(self._stack, 'STACK')}"
                advice += (
                    f". Or run `pulumi config rm {shell_word(old, 'KEY')} {stack}` and "
                    f"`pulumi config set --path '{self._project}:{dotted}' VALUE {stack}`"
                )
        self.faults.append(Fault(path, f"{why}. {advice}", written_as=written_as))
        if len(places) == 1 and _NAME not in places[0]:
            _put(self.values, places[0], _with_texts_as_keys(value))

    def _as_yaml(self, place: _Path) -> str:
        return f"{self._project}:{': {'.join(place)}: …{'}' * (len(place) - 1)}"


def _put(values: Any, path: _Path, value: object) -> None:
    """Add a value, unless there is one."""
    if not isinstance(values, dict):
        return
    if not path:
        for name, member in value.items() if isinstance(value, dict) else ():
            _put(values, (name,), member)
    elif not path[1:] and values.get(path[0]) is None:
        values[path[0]] = value
    else:
        if values.get(path[0]) is None:
            values[path[0]] = {}
        _put(values[path[0]], path[1:], value)
