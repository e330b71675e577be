"""Parsing positions and ranges in partitions."""

import time

import pytest

from messaging.admin.model import Watermarks
from messaging.admin.positions import (
    END,
    START,
    Position,
    PositionError,
    explain_time,
    moment,
    parse_range,
    position,
)
from messaging.errors import MessagingError

MARKS = Watermarks(low=100, high=200)


@pytest.mark.parametrize(
    ("text", "offset"),
    [
        ("start", 100),
        ("end", 200),
        ("150", 150),
        ("+5", 105),
        ("-5", 195),
        ("7", 100),
        ("-900", 100),
        ("999", 200),
    ],
)
def test_position_resolves_to_an_offset_within_the_watermarks(text, offset):
    assert position(text).offset(MARKS) == offset


def test_a_time_is_the_first_record_from_then_on_or_the_end():
    wanted = position("@2026-01-31T12:00")

    assert wanted == Position(base="time", number=1_769_860_800_000)
    assert (wanted.offset(MARKS, 120), wanted.offset(MARKS)) == (120, 200)


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("", (START, END)),
        ("start", (START, END)),
        (":end", (START, END)),
        ("47:50", (position("47"), position("50"))),
        ("@2026-01-31T12:00:30", (position("@2026-01-31T12:00:30"), END)),
        (
            "@2026-01-31T12:00:@2026-01-31T13:00",
            (position("@2026-01-31T12:00"), position("@2026-01-31T13:00")),
        ),
    ],
)
def test_range_is_split_at_the_colon_that_is_not_part_of_a_time(text, found):
    assert parse_range(text) == found


@pytest.mark.parametrize("text", ["9:3", "-3:-9", "@-1m:@-1h"])
def test_range_that_ends_before_it_begins_is_refused(text):
    with pytest.raises(MessagingError, match="ends before"):
        parse_range(text)


def test_relative_time_is_counted_from_now():
    assert moment("-2h") == pytest.approx((time.time() - 7200) * 1000, abs=5000)


@pytest.mark.parametrize("text", ["begin", "@yesterday", "1.5", "--5", "a:b", "@2026-01-31T12:75"])
def test_invalid_position_is_refused_with_the_valid_forms(text):
    with pytest.raises(PositionError, match="There are"):
        parse_range(text)


def test_explain_time_shows_the_parsed_time_and_refuses_the_future():
    assert "2020-01-01T00:00:00" in explain_time("@20200101000000")
    assert explain_time("end") == ""
    with pytest.raises(PositionError, match="future"):
        explain_time(f"@{int(time.time()) + 3000}")
