"""The differences between a resource's state and its new inputs, for each type of property."""

import pytest

from messaging.plugins.provider.schema import Property, diff
from messaging.plugins.provider.values import UNKNOWN

TEXT = Property(type="string")
KINDS = {
    "text": TEXT,
    "filled": Property(type="list", items=TEXT, computed=True),
    "list": Property(type="list", items=TEXT),
    "set": Property(type="set", items=TEXT),
    "map": Property(type="map", replace=True),
    "object": Property(type="object", properties={"text": TEXT, "map": Property(type="map")}),
}


@pytest.mark.parametrize(
    ("name", "old", "new", "differs"),
    [
        ("text", "a", "b", True),
        ("text", "a", None, True),
        ("text", "a", UNKNOWN, True),
        ("text", None, "", False),
        ("list", ["a", "b"], ["a"], True),
        ("list", ["a", "b"], ["b", "a"], True),
        ("set", ["a", "b", "c"], ["c", "a"], True),
        ("set", ["a", "a"], ["a", "b"], True),
        ("set", ["a", "b"], ["b", "a"], False),
        ("map", None, {"/run": ""}, True),
        ("map", {"a": "1", "/run": ""}, {"a": "1"}, True),
        ("map", {}, None, False),
        ("object", None, {"map": {"a": ""}}, True),
        ("object", {"text": "a"}, {"text": "b"}, True),
        ("object", None, {"text": "", "map": {}}, False),
        ("filled", ["what the system chose"], None, False),
        ("filled", ["what the system chose"], [], False),
    ],
)
def test_diff_reports_a_property_only_if_its_meaning_changes(name, old, new, differs):
    olds, news = ({} if value is None else {name: value} for value in (old, new))

    assert diff(KINDS, olds, news) == ({name: name == "map"} if differs else {})


def test_diff_leaves_out_ignored_properties():
    assert diff(KINDS, {"map": {"a": "1"}, "text": "a"}, {"map": {"a": "2"}, "text": "b"}, ["map"]) == {
        "text": False
    }
