"""Usual slips in each key of a stack's file: the meant value is taken, or the advice leads to it."""

import functools
from typing import TYPE_CHECKING, Any

import pytest

from messaging.config import keys, misplaced, rules
from messaging.config.fields import Fault, Fields, describe
from messaging.workspace import stack_files
from tests.support import slips

if TYPE_CHECKING:
    from collections.abc import Iterator

    from messaging.config.rules import Key
    from tests.support.slips import Keys

PROJECT = {"name": "messaging"}
TEXTS = ("word", "a.b", "10.0.0.9")
NAME = "first"
LOOK_ALIKES = {
    ("cluster", "controllerNodes", "heap"),
    ("cluster", "controllerNodes", "memory"),
    ("images", "kafka"),
    ("images", "schemaRegistry"),
    ("images", "loadBalancer"),
}
"""With one indent less, these are other keys of ours."""


def is_valid(key: Key, value: Any) -> bool:
    faults: list[Fault] = []
    key.rule.read(Fields({"key": value}, faults), "key", None)
    return not faults


def meant(key: Key) -> Any:
    """A valid value that is neither the key's default nor, where there is a choice, its example."""
    rule = key.rule
    default = key.default_in("prod")
    candidates: list[Any] = [*reversed(rule.words), not default, "3h", "768m", *TEXTS, rule.example]
    if "maximum" in rule.schema:
        candidates = [rule.schema["maximum"]]
    elif "items" in rule.schema:
        candidates = [[text] for text in TEXTS]
    elif rule is rules.SECRET:
        return "hunter2"
    elif rule.schema.get("type") == "object":
        return {"log.retention.ms": "5"}
    elif rule.kind.startswith("a size"):
        candidates = ["768m"]
    return next(
        value for value in candidates if is_valid(key, value) and (value != default or not key.rule.words[1:])
    )


def path_of(key: Key) -> Keys:
    first, *rest = key.path.replace(".N", f".{NAME}").split(".")
    return ("config", f"messaging:{first}", *rest)


def stack_with(key: Key) -> dict[str, Any]:
    """A stack's file with this key, and with those that are required beside it."""
    document: dict[str, Any] = {"config": {"messaging:environment": "prod"}}
    for other in keys.KEYS:
        if other is key or (other.default is None and path_of(other)[:-1] == path_of(key)[:-1]):
            document = slips.put(document, path_of(other), meant(other))
    return document


def plain(value: Any) -> Any:
    if isinstance(value, Fields):
        return {name: value.plain(name) for name in value.names()}
    return {name: plain(member) for name, member in value.items()} if isinstance(value, dict) else value


def read(document: dict[str, Any], *, of: tuple[Key, ...]) -> tuple[Any, list[tuple[Keys, str]]]:
    """The values of some sections, and the faults as they are printed."""
    in_place = misplaced.sort(
        "messaging", "dev", PROJECT, document, stack_files.with_prefixes(PROJECT, document)
    )
    faults = in_place.stack_faults
    given = {key.path: in_place.values[key.path] for key in of if key.path in in_place.values}
    values = plain(rules.read(Fields(given, faults, environment="prod"), of))
    names = {}
    for path in slips.paths(document):
        name = ".".join(path[1:] if path[0] == "config" else path)
        names[name] = names[f"messaging:{name}"] = path
    lines = [line.removeprefix("  - ") for line in describe("", faults, "messaging:").splitlines()[1:]]
    return values, [(names.get(line.partition(" ")[0], ()), line) for line in lines[: len(faults)]]


def misplacements(path: Keys) -> Iterator[Keys]:
    """Where a key may end up: misspelled, with another prefix, or at another level."""
    first = path[1].removeprefix("messaging:")
    if path[2:]:
        yield from ((*path[:-1], name) for name in slips.of_key(path[-1]) if path[-1] != NAME)
        yield ("config", ".".join(path[1:]))
        yield ("config", ".".join((first, *path[2:])))
        if (first, *path[2:]) != ("docker", "host"):  # the provider's key
            yield ("config", f"{first}:{'.'.join(path[2:])}")
        if path[-1] != NAME and (first, *path[2:]) not in LOOK_ALIKES:
            yield (*path[:-2], path[-1]) if path[3:] else ("config", f"messaging:{path[-1]}")
    else:
        yield from (("config", f"messaging:{name}") for name in slips.of_key(first))
        yield from (("config", prefix + first) for prefix in ("", "Messaging:", "mesaging:", "messaging."))
        yield (path[1],)
        yield from [(first,)] if first != "environment" else []  # Pulumi's own key
        yield ("config", "messaging:canary" if first != "canary" else "messaging:ui", path[1])


@pytest.mark.parametrize("section", keys.TREE, ids=lambda key: key.path)
def test_each_slip_is_taken_as_meant_or_its_advice_leads_there(section: Key) -> None:
    reader = functools.partial(read, of=(section,))
    missed = []
    tried: set[Keys] = set()
    for key in (key for key in keys.KEYS if key.path.partition(".")[0] == section.path):
        document = stack_with(key)
        path = path_of(key)
        wanted, faults = reader(document)
        assert not faults
        for value in slips.of_value(key.rule, meant(key)):
            results = slips.corrected(slips.put(document, path, value), reader)
            missed += [] if results[:1] == [wanted] else [(key.path, value)]
        for part in {path[:length] for length in range(2, len(path) + 1)} - tried:
            tried.add(part)
            for place in misplacements(part):
                results = slips.corrected(slips.moved(document, part, place), reader)
                missed += [] if wanted in results else [(key.path, place)]

    assert not missed, "\n".join(map(str, missed))
