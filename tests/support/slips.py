"""Makes the slips that people make in a YAML file, and follows the advice that a refusal prints.

A test builds a document with one key at a value that is not its default, lets `of_value` and `of_key` spoil
it, and asks `corrected` for the result: that must be what the unspoiled document gives.
"""

import copy
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import yaml

from messaging.config import rules
from messaging.config.rules import ValueRule
from messaging.texts import spellings
from messaging.texts.phrases import snake_case

Keys = tuple[str, ...]
_ROUNDS = 3


def of_key(name: str) -> list[str]:
    """Other spellings of a key: its case, snake and kebab case, a lost, a doubled and two swapped letters."""
    middle = len(name) // 2
    spelled = [name.lower(), name.upper(), name[0].upper() + name[1:]]
    spelled += [snake_case(name).replace(".", "_"), snake_case(name).replace("_", "-")]
    spelled += [name[:middle] + name[middle + 1 :], name + name[-1], _swapped(name)] if len(name) > 3 else []
    return [other for other in dict.fromkeys(spelled) if other != name]


def of_value(rule: ValueRule, value: Any) -> list[Any]:
    """Other spellings of a valid value, which all mean the same."""
    return [other for other in _of_value(rule, value) if repr(other) != repr(value)]


def _of_value(rule: ValueRule, value: Any) -> Iterator[Any]:
    if isinstance(value, bool):
        yield from ("yes", "On", "TRUE", 1) if value else ("no", "Off", "FALSE", 0)
    elif isinstance(value, int):
        yield from (str(value), float(value), f"{value:,}")
    elif isinstance(value, list):
        yield from (", ".join(value), [*value, value[0]], *value[: len(value) == 1])
    elif rule.words:
        yield from (value.upper(), value.lower(), value.title(), [value], re.sub("[-_+,]", " ", value))
        yield from [_swapped(value)] if len(value) > 3 else []
    elif value == "forever":
        yield from ("Forever", "FOREVER", -1, "infinite")
    elif rule in (rules.DURATION, rules.RETENTION):
        seconds = spellings.seconds(value) or 0
        yield from (value.upper(), f"{seconds} Seconds", f"{seconds} SEC", f"{seconds}000ms", f"PT{seconds}S")
        yield from [seconds * 1000] if seconds % 60 == 0 else []
    elif rule.kind.startswith("a size"):
        mib = spellings.mebibytes(value) or 0
        yield from (value.upper(), f"{mib} MiB", f"{mib}MB", f"{mib}Mi", f"{mib * 1024}k", mib * 2**20)
    elif rule is not rules.SECRET and isinstance(value, str):  # no advice quotes a secret
        yield [value]


def _swapped(text: str) -> str:
    return text[0] + text[2] + text[1] + text[3:]


def put(document: dict[str, Any], path: Sequence[str], value: Any) -> dict[str, Any]:
    """A copy of the document with a value at a path. Mappings are merged."""
    key, *rest = path
    present = document.get(key)
    if rest:
        return document | {key: put(present if isinstance(present, dict) else {}, rest, value)}
    if not (isinstance(present, dict) and isinstance(value, dict)):
        return document | {key: value}
    for name, member in value.items():
        document = put(document, (key, name), member)
    return document


def moved(document: dict[str, Any], old: Sequence[str], new: Sequence[str]) -> dict[str, Any]:
    """A copy of the document with a key under another name or at another level."""
    document = section = copy.deepcopy(document)
    for key in old[:-1]:
        section = section[key]
    value = section.pop(old[-1])
    return put(document, new, value)


def paths(document: Any, above: Keys = ()) -> Iterator[Keys]:
    """The path of each key of a document."""
    for key, value in document.items() if isinstance(document, dict) else ():
        yield (*above, key)
        yield from paths(value, (*above, key))


def follow(document: dict[str, Any], path: Keys, problem: str) -> list[dict[str, Any]]:
    """The document after each way that a fault of the key at `path` offers; none if it has no advice."""
    if match := re.search(r"Did you mean (\S+)\?", problem):
        return [moved(document, path, (*path[:-1], match[1]))]
    if match := re.search(r"Write it in `config` as (.*)", problem):
        places = ([*paths(yaml.safe_load(way))][-1] for way in re.findall("`([^`]*…}*)`", match[1]))
        return [moved(document, path, ("config", *place)) for place in places]
    if match := re.search(r"Write it as (.*?)\.?$", problem):
        ways = (re.sub(" (if it counts|for) [a-z]+$", "", way) for way in match[1].split(", or as "))
        return [put(document, path, yaml.safe_load(way)) for way in ways]
    return []


def corrected(
    document: dict[str, Any],
    read: Callable[[dict[str, Any]], tuple[Any, Sequence[tuple[Keys, str]]]],
    rounds: int = _ROUNDS,
) -> list[Any]:
    """What a document gives once its advice is followed: one result for each way that the advice offers.

    `read` returns a document's result, and its faults as the path of a key with the problem. A result is
    missing if a refusal has no advice, or if the advice leads to further refusals without end.
    """
    result, faults = read(document)
    if not faults:
        return [result]
    ways = next(filter(None, (follow(document, path, problem) for path, problem in faults)), [])
    return [result for way in ways if rounds for result in corrected(way, read, rounds - 1)]
