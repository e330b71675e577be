"""Validation of single values: defaults, accepted spellings, and the faults of invalid ones."""

from typing import TYPE_CHECKING, Any

import jsonschema
import pytest

from messaging.config.fields import Fault, Fields
from messaging.config.rules import (
    DURATION,
    RETENTION,
    TRUTH,
    Key,
    choice,
    integer,
    section,
    size,
    text,
    texts,
)

if TYPE_CHECKING:
    from messaging.config.rules import ValueRule

PROFILE = choice("none", "tls", "tls+scram", "mtls")
NAMES = texts("names", "[a-z]+", example="ada")


def read(rule: ValueRule, values: dict[str, Any], default: Any = None) -> tuple[Any, list[str]]:
    faults: list[Fault] = []
    return rule.read(Fields(values, faults), "key", default), [fault.problem for fault in faults]


@pytest.mark.parametrize(
    ("rule", "default", "value"),
    [(text("a name"), "kafka", "kafka"), (integer(1, 9), 3, 3), (DURATION, "2m", 120), (size(), "1g", 1024)],
)
def test_a_missing_key_has_its_default(rule: ValueRule, default: Any, value: Any) -> None:
    assert read(rule, {}, default) == (value, [])


def test_a_missing_key_without_a_default_is_a_fault() -> None:
    _, (problem,) = read(DURATION, {})

    assert problem == "is missing. It must be a duration, such as 30s or 7d"


@pytest.mark.parametrize(("given", "seconds"), [("30s", 30), ("1h", 3600), ("7d", 604_800)])
def test_duration_is_read_as_seconds(given: str, seconds: int) -> None:
    assert read(DURATION, {"key": given}) == (seconds, [])


@pytest.mark.parametrize("value", ["", "7", "d", "-1d", "0d", "6M", "1.5d", "1y", 7, True, None, ["7d"]])
def test_invalid_duration_is_quoted_in_its_fault(value: object) -> None:
    _, (problem,) = read(DURATION, {"key": value}, "7d")

    assert ("empty" if value is None else repr(value)) in problem


@pytest.mark.parametrize("value", [5, "5", 5.0])
def test_a_whole_number_may_come_as_text_or_float(value: object) -> None:
    assert read(integer(1, 9), {"key": value}) == (5, [])


@pytest.mark.parametrize("value", [0, 10, "ten", "1e3", 1.5, float("inf"), float("nan"), True, [], None])
def test_invalid_integer_is_refused_with_the_allowed_range(value: object) -> None:
    _, (problem,) = read(integer(1, 9), {"key": value}, 3)

    assert "from 1 to 9" in problem


@pytest.mark.parametrize(
    ("rule", "default", "given", "right"),
    [
        (DURATION, "14d", "1.5h", "90m"),
        (DURATION, "14d", "6M", None),
        (DURATION, "14d", "1H30M", "90m"),
        (DURATION, "14d", 604800000, "7d"),
        (DURATION, "14d", "604800000ms", "7d"),
        (DURATION, "14d", 2592000, "30d"),
        (DURATION, "14d", "1500ms", None),
        (DURATION, "14d", "PT30M", "30m"),
        (RETENTION, "14d", -1, "forever"),
        (size(), "1g", 536870912, "512m"),
        (PROFILE, "none", "tsl", "tls"),
        (PROFILE, "none", "scram+tls", "tls+scram"),
        (PROFILE, "none", "tls+sasl", None),
        (PROFILE, "none", "ntls", None),
        (integer(1, 9), 3, 10, None),
        (text("a word", "[a-z]+", example="ada"), "", "a b", None),
        (NAMES, "", "bo, Cy", ["bo", "cy"]),
        (NAMES, "", ["bo", "c y"], None),
        (DURATION, "14d", "6 months", "186d"),
        (DURATION, "14d", 30, None),
        (DURATION, "14d", "forever", None),
        (size(), "512m", "1.5G", "1536m"),
        (size(128), "512m", "64m", None),
        (TRUTH, False, "yes", True),
        (TRUTH, True, "off", False),
    ],
)
def test_fault_suggests_a_valid_spelling_of_the_same_value_or_nothing(rule, default, given, right):
    faults = []

    rule.read(Fields({"key": given}, faults), "key", default)

    assert [fault.example for fault in faults] == [right]


def test_a_capital_m_is_offered_as_minutes_and_as_months() -> None:
    _, (problem,) = read(DURATION, {"key": "7M"})

    assert problem.endswith("Write it as 7m for minutes, or as 217d for months")


@pytest.mark.parametrize(
    ("rule", "given", "value"),
    [
        (PROFILE, "TLS+Scram", "tls+scram"),
        (RETENTION, "Forever", -1),
        (RETENTION, "7 DAYS", 604_800),
        (size(), "2GIB", 2048),
        (NAMES, "bo", ("bo",)),
    ],
)
def test_reader_and_editor_take_another_case_and_one_item_for_a_list(rule, given, value):
    assert read(rule, {"key": given}) == (value, [])
    assert jsonschema.Draft7Validator(rule.schema).is_valid(given)
    assert not jsonschema.Draft7Validator(rule.schema).is_valid(f"{given}?")


def test_the_example_of_a_list_is_written_as_a_list() -> None:
    assert texts("files", ".+", example="**/*.yaml").allowed.endswith("such as ['**/*.yaml']")


def test_tidy_respells_what_is_taken_and_keeps_the_rest() -> None:
    rule = section(Key("a", PROFILE, ""), Key("b", NAMES, ""), Key("c", PROFILE, ""))

    assert rule.tidy({"a": "TLS", "b": "x", "c": "X", "d": 1}) == {"a": "tls", "b": ["x"], "c": "X", "d": 1}
