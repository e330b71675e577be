"""The definition of a stream handle has what the stack registers, and what brokers check."""

import json

import pytest

from messaging.errors import MessagingError
from messaging.streams import definitions
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, TOPIC, evolve, save


def test_a_definition_has_the_recorded_version_and_the_limits_of_the_largest_stack(tmp_path):
    evolve(tmp_path, ["int", "long"], "long")
    catalogue = loading.load(tmp_path)
    readings = definitions.recorded_definitions(tmp_path, catalogue.entries)["readings"]
    assert (readings["version"], readings["key"], readings["partitions"]) == (2, None, 6)
    assert readings["value"]["schema"] == catalogue.subjects[0].schema.text
    assert readings["settings"]["message.timestamp.before.max.ms"] == str(30 * 86_400_000)
    assert readings["queues"] == list(catalogue.streams[0].topic_names[1:])


def test_a_schema_that_is_not_recorded_is_refused(tmp_path):
    evolve(tmp_path, ["int"], "long")
    with pytest.raises(MessagingError, match=r"readings-value .*`messaging schema record`"):
        definitions.recorded_definitions(tmp_path, loading.load(tmp_path).entries)


def test_the_references_are_all_shared_types_in_the_order_of_their_use(tmp_path):
    def record(name, field_type):
        return json.dumps({"type": "record", "name": name, "fields": [{"name": "a", "type": field_type}]})

    shared = {"owner": "telemetry", "compatibility": "BACKWARD"}
    document = {
        "types": {"outer.avsc": shared, "inner.avsc": shared | {"subject": "theirs", "version": 4}},
        "streams": {"readings": ENTRY},
        "topics": {"raw": TOPIC},
    }
    schemas = {
        "readings.avsc": record("Reading", "Outer"),
        "outer.avsc": record("Outer", "Inner"),
        "inner.avsc": record("Inner", "int"),
    }
    save(tmp_path, {loading.FILE: document, **schemas})
    readings, raw = (definitions.definition(entry, 1) for entry in loading.load(tmp_path).entries)
    references = [(type_["name"], type_["subject"]) for type_ in readings["value"]["references"]]
    assert references == [("Inner", "theirs"), ("Outer", "Outer")]
    assert (raw["value"], raw["queues"]) == (None, [])
