"""Completes a catalogue's entries: with its defaults, and with a size for each stack that has them. Pure.

What an entry says always wins over the defaults. Within each of the two, a stack's value wins over its
environment's. Anything malformed is passed on as it is, so that the rules of the keys refuse it.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.config.fields import Fault, Fields
from messaging.config.rules import tidied
from messaging.streams.catalogue.keys import (
    CATALOGUE,
    DEFAULTS,
    ENVIRONMENTS,
    NO_QUEUE,
    ONLY_STACKS,
    STREAM_DEFAULTS,
    is_unset,
)

Keys = tuple[str, ...]
_Layer = tuple[Keys, Any]
"""A value, and where it is written."""
_SIZES = ("environments",)
_QUEUES = ("deadLetters", "queues")
_QUEUE_RETENTION = ("deadLetters", "retention")
_RETENTION_MS = "retention.ms"
_DECLARE = "To add a stack, name it with its environment under `stacks` at the top of streams.yaml"


@dataclass(slots=True)
class Completed:
    """A document whose entries state everything themselves."""

    document: Any
    faults: list[Fault] = field(default_factory=list)
    origins: dict[Keys, Keys] = field(default_factory=dict)
    """Where each value is written that an entry has from elsewhere."""
    fallbacks: dict[Keys, Keys] = field(default_factory=dict)
    """For each size of a stack that is simply its environment's, the path of that."""
    unused: set[Keys] = field(default_factory=set)
    """The sizes for stacks that do not have the entry. They may be incomplete."""


def complete(document: Any) -> Completed:
    """Returns the document with complete entries; it does not change the given one."""
    if not isinstance(document, Mapping):
        return Completed(document)
    return _Completer(tidied(document, CATALOGUE)).run()


class _Completer:
    def __init__(self, document: Mapping[str, Any]) -> None:
        self._result = Completed({**document})
        declared = _mapping(document.get("stacks")).items()
        self._environments = {name: name for name in ENVIRONMENTS} | {
            name: environment if environment in ENVIRONMENTS else ENVIRONMENTS[0]
            for name, environment in declared
            if name not in ENVIRONMENTS
        }
        known = {key.path for key in DEFAULTS.rule.keys}
        given = _mapping(document.get(DEFAULTS.path))
        self._defaults = {key: value for key, value in given.items() if key in known}

    def run(self) -> Completed:
        document = self._result.document
        self._refuse_unknown_stacks((DEFAULTS.path,), self._defaults)
        for key in ("streams", "topics"):
            if isinstance(document.get(key), Mapping):
                entries = _mapping(document[key]).items()
                document[key] = {name: self._entry((key, name), entry) for name, entry in entries}
        return self._result

    def _entry(self, at: Keys, given: object) -> object:
        if given is not None and not isinstance(given, Mapping):
            return given
        own = _mapping(given)
        self._refuse_unknown_stacks(at, own)
        layers: list[_Layer] = [((DEFAULTS.path,), self._defaults_of(at, own)), (at, own)]
        entry: dict[str, Any] = self._merged(at, layers)
        reached = self._reached(at, own)
        if isinstance(entry.get("environments") or {}, Mapping):
            sizes = self._by_stack(at, _SIZES, layers)
            entry["environments"] = {name: sizes.get(name) for name in self._environments}
            self._result.unused |= {(*at, *_SIZES, name) for name in self._environments.keys() - reached}
        if isinstance(_below(entry, _QUEUE_RETENTION), Mapping):
            entry["deadLetters"]["retention"] = self._by_stack(at, _QUEUE_RETENTION, layers)
        return entry

    def _defaults_of(self, at: Keys, own: Mapping[str, Any]) -> dict[str, Any]:
        if str(own.get(DEFAULTS.path)).lower() == "false":
            return {}
        defaults = {
            key: value
            for key, value in self._defaults.items()
            if at[0] == "streams" or key not in STREAM_DEFAULTS
        }
        inherited = own["inherit"] if isinstance(own.get("inherit"), list) else []
        has_retention = any("retention" in _mapping(size) for size in _mapping(_below(own, _SIZES)).values())
        if "settings" in defaults:
            unwanted = [*inherited, _RETENTION_MS] if has_retention else inherited
            defaults["settings"] = _without(defaults["settings"], unwanted)
        if (_below(own, _QUEUES) or _below(defaults, _QUEUES)) == NO_QUEUE and "deadLetters" in defaults:
            defaults["deadLetters"] = _without(defaults["deadLetters"], ["retention"])
        # The entry has chosen its retention in another way, or leaves a value to the cluster.
        overruled = ["minInsyncReplicas"] if "min.insync.replicas" in inherited else []
        if _RETENTION_MS in inherited or _has_retention_setting(own):
            overruled.append("retention")
        if isinstance(defaults.get("environments"), Mapping):
            chosen = [*inherited, *_mapping(own.get("settings"))]
            defaults["environments"] = {
                name: _without(size, overruled) | {"settings": _without(_below(size, ("settings",)), chosen)}
                for name, size in _mapping(defaults["environments"]).items()
            }
        return defaults

    def _reached(self, at: Keys, own: Mapping[str, Any]) -> set[str]:
        """The stacks that have an entry."""
        if ONLY_STACKS.path not in own:
            return {*self._environments}
        at = (*at, ONLY_STACKS.path)
        names = ONLY_STACKS.rule.read(Fields(own, []), ONLY_STACKS.path, ONLY_STACKS.default)
        if not own[ONLY_STACKS.path]:
            problem = "is empty. Name at least one stack; without this key, all stacks have the entry"
            self._result.faults.append(Fault(at, problem))
        for fault in self._unknown(at, names):
            self._result.faults.append(Fault(at, f"has {fault.path[-1]}, which {fault.problem}"))
        return {*names}

    def _by_stack(self, at: Keys, keys: Keys, layers: list[_Layer]) -> dict[str, Any]:
        """The value below `keys` for each stack that has one."""
        values = {}
        for stack, environment in self._environments.items():
            written = [
                ((*origin, *keys, name), by_name[name])
                for origin, layer in layers
                for by_name in [_mapping(_below(layer, keys))]
                for name in dict.fromkeys((environment, stack))
                if name in by_name
            ]
            if written:
                values[stack] = self._merged((*at, *keys, stack), _with_one_retention(written))
            if stack != environment and all(origin[-1] != stack for origin, _ in written):
                self._result.fallbacks[*at, *keys, stack] = (*at, *keys, environment)
        return values

    def _merged(self, at: Keys, layers: list[_Layer]) -> Any:
        """Merges mappings key by key. Of other values, the last one counts."""
        origin, last = layers[-1]
        self._result.origins[at] = origin
        if last is None and any(isinstance(value, Mapping) for _, value in layers):
            last = {}  # a key with nothing below it
        if not isinstance(last, Mapping):
            return last
        by_key: dict[str, list[_Layer]] = {}
        for origin, layer in layers:
            for key, value in _mapping(layer).items():
                by_key.setdefault(key, []).append(((*origin, key), value))
        return {
            # A payload's constants are JSON, whose keys must stay as they are.
            key: values[-1][1] if key == "mqtt" else self._merged((*at, key), values)
            for key, values in by_key.items()
        }

    def _refuse_unknown_stacks(self, at: Keys, entry: Mapping[str, Any]) -> None:
        for keys in (_SIZES, _QUEUE_RETENTION):
            self._result.faults += self._unknown((*at, *keys), _mapping(_below(entry, keys)))

    def _unknown(self, at: Keys, names: Iterable[str]) -> list[Fault]:
        faults: list[Fault] = []
        fields = Fields(dict.fromkeys(names), faults, at)
        for name in self._environments:
            fields.has(name)
        fields.done()
        return [Fault(fault.path, f"{fault.problem}. {_DECLARE}") for fault in faults]


def _with_one_retention(layers: list[_Layer]) -> list[_Layer]:
    """Of the key `retention` and the setting retention.ms, keeps what the last size with either has."""
    kept: list[_Layer] = []
    has_retention = False
    for origin, size in reversed(layers):
        rest = size
        if has_retention and isinstance(size, Mapping):
            rest = _without(size, ["retention"])
            if _has_retention_setting(size):
                rest["settings"] = _without(size["settings"], [_RETENTION_MS])
        has_retention |= "retention" in _mapping(size) or _has_retention_setting(size)
        kept.insert(0, (origin, rest))
    return kept


def _has_retention_setting(entry_or_size: object) -> bool:
    settings = _mapping(_below(entry_or_size, ("settings",)))
    return _RETENTION_MS in settings and not is_unset(settings[_RETENTION_MS])


def _without(value: object, keys: Collection[str]) -> dict[str, Any]:
    return {key: member for key, member in _mapping(value).items() if key not in keys}


def _mapping(value: object) -> dict[str, Any]:
    return {str(key): member for key, member in value.items()} if isinstance(value, Mapping) else {}


def _below(value: object, keys: Keys) -> object:
    for key in keys:
        value = value.get(key) if isinstance(value, Mapping) else None
    return value
