"""A handler gets a table with given contents, and a table's failure is never its message's fault."""

import json

import pytest

from messaging.client import BrokenTable, InvalidMessage, SettingsError, StreamHandle, Table
from messaging.client.testing import FakeTable, deliver, message

FIELDS = [{"name": "most", "type": "int"}, {"name": "unit", "type": "string", "default": "celsius"}]
VALUE = {"type": "AVRO", "schema": json.dumps({"type": "record", "name": "Limit", "fields": FIELDS})}
LIMITS = StreamHandle(
    {"name": "limits", "version": 1, "value": VALUE, "key": None, "queues": [], "settings": {}}
)


def test_a_fake_table_is_a_mapping_with_the_schemas_defaults():
    with FakeTable(LIMITS, {"a": {"most": 1}, "gone": None}) as table:
        table["a"]["most"] = 2

        assert table == {"a": {"most": 1, "unit": "celsius"}}
        assert ("a" in table, table.get("gone"), [*table.values()]) == (True, None, [table["a"]])
    with pytest.raises(InvalidMessage, match="least"):
        FakeTable(LIMITS, {"a": {"least": 1}})


def test_a_fake_table_takes_a_name_and_record_keys():
    reading = {"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"}

    table = FakeTable("sensor-data", [({"sensor_id": "s1"}, reading)], schemas="schemas")

    assert ([*table], table["s1"]["value"]) == ([{"sensor_id": "s1"}], 21.5)


def test_a_broken_table_ends_the_consumer_and_makes_no_dead_letter():
    table = FakeTable(LIMITS)
    table.close()

    with pytest.raises(BrokenTable, match="closed"):
        deliver(lambda received: table.get(received.key), [message(1, key="a")])


def test_a_table_names_all_wrong_arguments():
    with pytest.raises(SettingsError, match=r"no topic.*max_bytes.*max_staleness"):
        Table("", max_bytes=0, max_staleness=0)
    with pytest.raises(TypeError, match="one handle or name"):
        Table(["a", "b"])
