"""Documents that people write: whatever is wrong in them is told as such, with its place where it has one."""

from __future__ import annotations

import pytest

from messaging.documents import DocumentError, read_json, read_yaml_with_lines


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("a: 1\nb: 2026-02-30", "range"),
        ("a: !!timestamp soon", "cannot be read"),
        (f"a: {'1' * 5000}", "limit of 1000 characters"),
        (f"a: {'[' * 5000}{']' * 5000}", "nested too deeply"),
    ],
)
def test_a_value_that_yaml_cannot_make_is_told(text: str, told: str) -> None:
    with pytest.raises(DocumentError) as refused:
        read_yaml_with_lines(text)

    assert told in str(refused.value)


@pytest.mark.parametrize(
    "value", ["NaN", "-Infinity", "1e999", "9" * 5000, r'"\ud83d"', r'{"\ude00\ud83d": 1}'], ids=str.__len__
)
def test_what_could_not_be_written_again_is_refused(value: str) -> None:
    for text in (value, f'{{"a": [{value}]}}'):
        with pytest.raises(DocumentError, match="not usable"):
            read_json(text)


@pytest.mark.parametrize("text", [r'"\ud83d\ude00"', '"\U0001f600"'])
def test_a_whole_character_is_read_however_it_is_written(text: str) -> None:
    assert read_json(f'{{"a": {text}}}') == {"a": "\U0001f600"}


@pytest.mark.parametrize("text", ["010", "007", "24:00:00", "-1:30"])
def test_digits_are_not_read_as_octal_or_as_base_sixty(text):
    assert read_yaml_with_lines(f"a: {text}\nb: 0\nc: 10")[0] == {"a": text, "b": 0, "c": 10}
