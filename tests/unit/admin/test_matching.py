"""A selection gives the messages that were asked for, and no others."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from messaging.admin.matching import Field, Match, is_whole
from messaging.errors import CommandError
from messaging.languages.avro.logical import DecimalText
from messaging.messages.near_misses import NearMisses

READING = {
    "key": {"sensor_id": "s1", "site": 7},
    "value": {
        "unit": "celsius",
        "value": 21.0,
        "on": True,
        "note": None,
        "place": {"room": "hall-2"},
        "parts": [{"id": "a"}, {"id": "b"}],
        "tags": {"k8s.name": "x"},
    },
    "headers": [{"name": "tenant", "value": "acme-2"}],
}


@pytest.mark.parametrize(
    ("key", "pattern", "matches"),
    [
        ("user-1", "user-1", True),
        ("user-10", "user-1", False),
        ("user-10", "user-1*", True),
        ("a[0]?", "a[0]?*", True),
        ("a0b", "a[0]?*", False),
        (None, "null", True),
        (READING["key"], "s1", True),
        (READING["key"], "s*", True),
        (READING["key"], "7", True),
        (READING["key"], "s", False),
        (READING["key"], "*sensor*", False),
        (READING["key"], '{"sensor_id":*', True),
    ],
)
def test_a_key_matches_as_a_whole_or_by_a_whole_field(key, pattern, matches):
    assert Match(keys=[pattern])({"key": key}) == matches


@pytest.mark.parametrize(
    ("header", "matches"),
    [
        ("tenant=acme-2", True),
        ("tenant=acme", False),
        ("tenant=acme*", True),
        ("tenant", True),
        ("ten", False),
    ],
)
def test_a_header_matches_as_a_whole(header, matches):
    assert Match(headers=[header])(READING) == matches


@pytest.mark.parametrize(
    "field",
    [
        "unit=celsius",
        "value=21",
        "on=true",
        "note=null",
        "place.room=hall-*",
        "parts.id=b",
        "tags.k8s.name=x",
    ],
)
def test_a_field_is_found_by_its_path(field):
    assert Field.parse(field).is_in(READING)


@pytest.mark.parametrize(
    "field", ["unit=cel", "unit=", "value=2", "on=1", "room=hall-2", "other=null", "unit.x=*"]
)
def test_another_value_or_path_does_not_match(field):
    assert not Field.parse(field).is_in(READING)


@pytest.mark.parametrize("field", ["unit", "=1", "value>=1", "unit!=C", "unit == C"])
def test_other_comparisons_are_refused(field):
    with pytest.raises(CommandError):
        Field.parse(field)


@given(st.text("ab\n", max_size=6), st.text("ab*", max_size=6))
def test_a_star_stands_for_any_characters(text, pattern):
    assert is_whole(text, pattern) == bool(re.fullmatch(pattern.replace("*", ".*"), text, re.DOTALL))


def hints(match, *messages):
    watched = NearMisses(match)
    list(filter(watched, messages))
    return " ".join(watched.hints())


@pytest.mark.parametrize(
    ("value", "pattern", "matches"),
    [
        (21.299999237060547, "21.3", True),
        (21.299999237060547, "21.3*", True),
        (21.299999237060547, "21.29", False),
        (21.30001, "21.3", False),
        (DecimalText("21.00"), "21", True),
        ("1.10", "1.1", False),
        (1e300, "1e300", True),
        (1772359200250, "2026-03-01T10:00:00.250Z", True),
        (1772359200250000, "2026-03-01T11:00:00.250+01:00", True),
        (1772359200250000000, "2026-03-01 10:00:00.25", True),
        (1772359200250, "2026-03-01T10:00", False),
        ("2026-03-01T10:00:00Z", "2026-03-01T10:00", True),
        (20513, "2026-03-01", True),
        (20513, "2026-13-01", False),
        (36_000_000, "10:00", True),
        (True, "1970-01-02", False),
    ],
)
def test_a_field_matches_the_spelling_that_produce_takes(value, pattern, matches):
    assert Field("f", pattern).is_in({"value": {"f": value}}) == matches


def test_a_star_in_a_headers_name_stands_for_any_name():
    assert Match(headers=["*=acme-2"])(READING)


def test_a_field_without_a_match_is_explained_by_one_of_its_values():
    search = NearMisses(Match(fields=[Field("unit", "kelvin"), Field("value", "21")]))
    search(READING)

    (hint,) = search.hints()

    assert "celsius" in hint


def test_hints_come_only_if_nothing_matched():
    assert "--key '*user*'" in hints(Match(keys=["user"]), {"key": "user-1"})
    assert "tenant:acme" in hints(Match(headers=["tenant:acme"]), READING)
    assert "unit, value" in hints(Match(fields=[Field("uint", "C")]), READING)
    assert not hints(Match(keys=["user"]), {"key": "user-1"}, {"key": "user"})
    assert not hints(Match(fields=[Field("unit", "kelvin")]))


def test_one_of_several_keys_and_values_is_enough():
    match = Match(keys=["a", "b", "c"], values=["b", "c", "d"])

    assert [text for text in "abcd" if match({"key": text, "value": text})] == ["b", "c"]


@pytest.mark.parametrize(("pattern", "matches"), [("*", False), ("*u*", False), ("null", True)])
def test_no_wildcard_matches_null(pattern, matches):
    assert Field("error", pattern).is_in({"value": {"error": None}}) == matches


@pytest.mark.parametrize(
    ("value", "pattern"),
    [(float("nan"), "NaN"), (float("-inf"), "-Inf*"), (b"\xff", "ÿ"), (b'a"b', 'a"b'), (b"", "")],
)
def test_what_is_shown_in_quotes_matches_without_them(value, pattern):
    assert Field("a", pattern).is_in({"value": {"a": value}})
    assert Match(keys=[pattern])({"key": {"a": value}})
    assert not Field("a", f"x{pattern}").is_in({"value": {"a": value}})
