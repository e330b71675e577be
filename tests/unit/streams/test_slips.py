"""Each usual slip in each key of the catalogue is taken as meant, or refused with advice that leads there."""

import re
from pathlib import Path

import pytest

from messaging.config import rules
from messaging.streams.catalogue.keys import CATALOGUE, SETTINGS
from messaging.streams.catalogue.loading import CatalogueReader, plain_topic
from tests.support import slips
from tests.unit.streams.catalogues import ENTRY, TOPIC

ENTRIES = {"streams": ENTRY, "topics": TOPIC, "types": {"owner": "a", "compatibility": "FULL"}}
NAMES = {"types": "a.avsc", "environments": "dev", "retention": "dev", "stacks": "staging"}
"""A name in each mapping whose names are not free."""
CANDIDATES = (
    *(["a-*"], ["retention.ms"], ["prod"], ["teams/*.yaml"], "90d", "20m", True, "other", "b.avsc"),
    *(2_000_000, 3, 0.5, "Asia/Tokyo"),
)
"""Each key gets the first that its rule takes."""


def keys_below(keys, above=()):
    """Yields the path and the key of each single value. Kafka's settings are all tried only once."""
    for key in keys:
        path = (*above, key.path)
        inner = (*path, NAMES.get(key.path, "a")) if key.rule.is_named else path
        if key.rule is SETTINGS and above != ("topics", "a"):
            yield from keys_below(key.rule.keys[2:3], inner)
        elif key.rule.keys:
            yield from keys_below(key.rule.keys, inner)
        elif key.path == "stacks" and not above:
            yield inner, rules.Key("", rules.choice("dev", "prod"), "")
        elif key.path == "retention" and key.rule.is_named:
            yield inner, rules.Key("", rules.RETENTION, "")
        elif not key.rule.is_named:  # the constants of a payload are any JSON
            yield path, key


def read(document):
    reader = CatalogueReader(Path())
    values = reader.values(document)
    return values, [(reader.paths[fault], fault[2]) for fault in sorted(reader.faults)]


def valid_document(path, key):
    """The smallest catalogue with the key at a value that is not its default; and that value."""
    base = {path[0]: {path[1]: ENTRIES[path[0]]}} if path[0] in ENTRIES else {}
    if path[0] in ("defaults", "stacks"):
        base = {"topics": {"a": TOPIC}}
    for value in (*reversed(key.rule.words), *CANDIDATES):
        document = slips.put(base, path, value)
        is_single = isinstance(value, list) == ("items" in key.rule.schema)
        if is_single and not read(document)[1]:
            return document, value
    pytest.fail(f"add a value for {'.'.join(path)} to CANDIDATES")


def places_offered(document, path):
    """The places that the refusal of a key at this path names, as patterns."""
    problems = [problem for at, problem in read(document)[1] if at == path]
    offered = re.search(r"It belongs at (.*)", problems[0]) if problems else None
    return [re.sub("STACK|NAME", ".*", place) for place in offered[1].split(" or ")] if offered else []


def test_every_slip_in_every_key_leads_to_what_was_meant():
    failed = []
    tried = set()
    for path, key in keys_below(CATALOGUE):
        document, value = valid_document(path, key)
        meant = read(document)[0]
        # The same key in a stream, a topic and the defaults has the same rule: one slip will do there.
        count = 1 if (path[-1], id(key.rule)) in tried else None
        tried.add((path[-1], id(key.rule)))
        spoiled = {
            repr(other): slips.put(document, path, other) for other in slips.of_value(key.rule, value)[:count]
        }
        for end in range(1, len(path) + 1):
            is_free_name = path[end - 1] in ("a", "a.avsc", "staging")
            if not is_free_name and (path[:end] not in tried):
                tried.add(path[:end])
                is_setting = "." in path[end - 1]  # these are many, and all alike
                for name in slips.of_key(path[end - 1])[: 2 if is_setting else count]:
                    spoiled[name] = slips.moved(document, path[:end], (*path[: end - 1], name))
        for slip, wrong in spoiled.items():
            results = slips.corrected(wrong, read)
            if not results or any(result != meant for result in results):
                failed.append(f"{'.'.join(path)}: {slip}: {read(wrong)[1][:1]}")

    assert failed == []


def test_every_key_directly_in_its_entry_is_told_its_place():
    failed = []
    for path, key in keys_below(CATALOGUE):
        entry = path[:1] if path[0] == "defaults" else path[:2]
        if key.path and len(path) > len(entry) + 1:
            wrong = slips.moved(valid_document(path, key)[0], path, (*entry, key.path))
            places = places_offered(wrong, (*entry, key.path))
            if not any(re.fullmatch(place, ".".join(path)) for place in places):
                failed.append(f"{'.'.join(path)}: {read(wrong)[1]}")

    assert failed == []


@pytest.mark.parametrize("given", ["String", "STRING", "strnig"])
def test_key_that_is_nearly_the_word_string_leads_to_it(given):
    meant = read({"streams": {"a": ENTRY}})[0]

    assert slips.corrected({"streams": {"a": ENTRY | {"key": given}}}, read) == [meant]


@pytest.mark.parametrize(
    ("settings", "place"),
    [
        ({"dev": {"retention.bytes": 5000}}, "environments.dev.settings"),
        ({"retention.bytes": {"dev": 5000}}, "environments.STACK.settings.retention.bytes"),
    ],
)
def test_settings_by_stack_at_another_level_are_told_their_place(settings, place):
    sizes = {name: {"partitions": 1, "retention": "7d"} for name in ("dev", "prod")}
    entry = {"owner": "lab", "purpose": "Bytes.", "environments": sizes, "settings": settings}

    (problem,) = plain_topic("t", entry)[1]

    assert f"belongs at topics.t.{place}" in problem
