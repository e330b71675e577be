"""Options take durations and sizes as a stack's file does, and plain numbers as ever."""

import pytest
import typer

from messaging.cli import amounts


@pytest.mark.parametrize(("text", "seconds"), [("0.5", 0.5), (8.0, 8), ("30s", 30), ("1h30m", 5400)])
def test_a_duration_or_a_number_of_seconds(text, seconds):
    assert amounts.seconds(0.2)(text) == seconds


@pytest.mark.parametrize(("text", "size"), [(50, 50_000_000), ("50M", 50 * 2**20), ("1 GiB", 2**30)])
def test_a_size_or_a_number_of_megabytes(text, size):
    assert amounts.size(text) == size


@pytest.mark.parametrize(
    ("parse", "text", "advice"),
    [
        (amounts.seconds(1), "1.5h", "90m"),
        (amounts.seconds(1), "0", "from 1"),
        (amounts.size, "1.5g", "1536m"),
    ],
)
def test_a_refusal_has_the_right_spelling(parse, text, advice):
    with pytest.raises(typer.BadParameter, match=advice):
        parse(text)
