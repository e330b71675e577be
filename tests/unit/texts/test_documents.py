"""Reading YAML and JSON that people write: an unusable value raises a DocumentError with the reason."""

import pytest

from messaging.texts.documents import DocumentError, read_json, read_yaml_with_lines


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("a: 1\nb: 2026-02-30", "range"),
        ("a:\n\tb: 1", "tabs with spaces"),
        ("a:\r\n  b: x\r\n  \tc: 2", "tabs with spaces"),
        ("a:\tb\nc: @x", "quotes"),
        ("a: !!timestamp soon", "cannot be read"),
        (f"a: {'1' * 5000}", "limit of 1000 characters"),
        (f"a: {'[' * 5000}{']' * 5000}", "nested too deeply"),
    ],
)
def test_unreadable_yaml_value_is_refused_with_the_reason(text: str, reason: str) -> None:
    with pytest.raises(DocumentError) as refused:
        read_yaml_with_lines(text)

    assert reason in str(refused.value)


@pytest.mark.parametrize(
    "value", ["NaN", "-Infinity", "1e999", "9" * 5000, r'"\ud83d"', r'{"\ude00\ud83d": 1}'], ids=str.__len__
)
def test_json_value_that_cannot_be_serialized_again_is_refused(value: str) -> None:
    for text in (value, f'{{"a": [{value}]}}'):
        with pytest.raises(DocumentError, match="not usable"):
            read_json(text)


@pytest.mark.parametrize("text", [r'"\ud83d\ude00"', '"\U0001f600"'])
def test_emoji_is_read_from_json_as_a_literal_or_a_surrogate_pair(text: str) -> None:
    assert read_json(f'{{"a": {text}}}') == {"a": "\U0001f600"}


@pytest.mark.parametrize("text", ["010", "007", "24:00:00", "-1:30"])
def test_digits_are_not_read_as_octal_or_as_base_sixty(text):
    assert read_yaml_with_lines(f"a: {text}\nb: 0\nc: 10")[0] == {"a": text, "b": 0, "c": 10}
