"""A table's lookup of a key that has a value, none, or one that cannot be read."""

import pytest

from messaging.client import Unprocessable
from messaging.client.codec import Codec
from messaging.client.table.rows import Rows
from messaging.kafka.newest_values import NewestValues
from tests.unit.admin.known import Registry


def test_a_lookup_gives_the_value_or_says_where_an_unreadable_one_is():
    registry = Registry()
    header = registry.add("names-value", '"string"')
    rows = Rows(Codec(registry), "names", plain=False)
    values = NewestValues()
    values.put(b"whole", header + b"\x02a", 0, 6, 0)
    values.put(b"cut", header + b"\x08a", 2, 7, 0)

    assert rows.look_up(values, "whole") == "a"
    with pytest.raises(Unprocessable, match=r"at names 2:7, cannot be read.*ends too early"):
        rows.look_up(values, "cut")
    with pytest.raises(KeyError, match="other"):
        rows.look_up(values, "other")
