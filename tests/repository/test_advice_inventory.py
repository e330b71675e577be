"""tests/advice.toml has each message that advises a command which changes or deletes something."""

import re
import tomllib
from pathlib import Path

import pytest

from tests.support import advice_places

ROOT = Path(__file__).parents[2]
INVENTORY = tomllib.loads((ROOT / "tests" / "advice.toml").read_text())
GROUPS = [*INVENTORY["no_advice"], *INVENTORY["not_followed"]]


def test_the_inventory_has_exactly_the_places_that_the_source_has():
    listed = {*INVENTORY["followed"], *(place for group in GROUPS for place in group["places"])}
    places = advice_places.in_source(ROOT)

    unlisted = {place: texts for place, texts in places.items() if place not in listed}
    assert not unlisted, "follow this advice in a test, and add it to tests/advice.toml"
    assert not listed - places.keys(), "these places advise nothing any more"


def test_each_place_has_a_test_or_a_reason():
    assert all(INVENTORY["followed"].values())
    assert all(group["reason"] for group in GROUPS)


def test_each_named_test_exists():
    def exists(test):
        file, name, case = re.fullmatch(r"(.+)::(\w+)(?:\[(.+)\])?", test).groups("")
        path = ROOT / "tests" / "system" / file
        source = path.read_text() if path.exists() else ""
        row = re.sub("-(plain|refreshing)$", "", case)
        return f"\ndef {name}(" in source and (not case or f"    {row},\n" in source or f'"{row}":' in source)

    assert [test for tests in INVENTORY["followed"].values() for test in tests if not exists(test)] == []


@pytest.mark.parametrize(
    ("statement", "is_advice"),
    [
        ('raise Error(f"it is {state}. Run `messaging topic delete {name}`")', True),
        ('return f"pulumi up --stack {stack}"', True),
        ('return answers.command("repair --accept-loss")', True),
        ('return f"If nobody needs it: `docker{host} rm -f {name}`"', True),
        ('return "it would expire: --keep-old keeps it"', True),
        ('return "`messaging topic list` has them all"', False),
        ('"""Does what `pulumi up` does."""', False),
    ],
)
def test_the_search_finds_commands_that_change_something_and_no_others(statement, is_advice):
    names = {name for name, _ in advice_places.in_python(f"def check():\n    {statement}")}

    assert names == ({"check"} if is_advice else set())
