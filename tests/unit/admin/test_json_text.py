"""Lines of JSON have the values of the decoded messages."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from messaging.admin.json_text import indented, json_line, payload_json

TEXTS = st.text(st.characters() | st.sampled_from("\ud800\x1b\x7f\x85"))
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | TEXTS | st.binary() | st.text().map(str.encode),
    lambda inner: st.lists(inner) | st.dictionaries(TEXTS, inner),
    max_leaves=8,
)


@given(VALUES)
def test_line_has_the_values_that_pythons_encoder_writes(value):
    line = json_line(value).encode()

    assert repr(json.loads(line)) == repr(json.loads(payload_json(value)))
    assert min(line) >= ord(" ")


@pytest.mark.parametrize(
    ("value", "line"),
    [
        (["é".encode(), "é"], '["Ã©","é"]'),
        ([b"\xff", float("nan"), float("-inf")], '["ÿ","NaN","-Infinity"]'),
        (["\ud800", 2**80], '["\\ud800",1208925819614629174706176]'),
        (json.loads("[" * 300 + "]" * 300), "[" * 300 + "]" * 300),
    ],
    ids=["bytes", "not finite", "surrogate", "deep"],
)
def test_line_keeps_what_json_lacks(value, line):
    assert json_line(value) == line


def test_page_spells_numbers_as_its_search_does():
    value = {"a": [1e-7, -1.5e-5, 1e22, float("inf"), "1e-07"], "b": 2e-5}

    assert "".join(indented(value, 1000).split()) == json_line(value)
