"""Dates and times as text, as people and devices write them into JSON."""

import json

import pytest

from messaging import languages
from messaging.languages.interface import AVRO, WireError


def stored(logical_type, value):
    kind = "int" if logical_type in ("date", "time-millis") else "long"
    field = {"name": "at", "type": {"type": kind, "logicalType": logical_type}}
    avro = languages.of_kind(AVRO)
    coder = avro.coder(1, avro.read(json.dumps({"type": "record", "name": "R", "fields": [field]})))
    return coder.read(coder.write_json({"at": value}), logical=False)["at"]


@pytest.mark.parametrize(
    ("logical_type", "text"),
    [
        ("timestamp-millis", "1801011012345"),
        ("timestamp-millis", "1801011012345Z"),
        ("timestamp-millis", "18010110.12"),
        ("timestamp-millis", "2026-01-31+02:00"),
        ("timestamp-micros", "180101101234512"),
        ("local-timestamp-millis", "1767110112345"),
        ("date", "1767110112"),
        ("time-millis", "120000"),
        ("time-micros", "12.5"),
    ],
)
def test_writing_text_that_only_resembles_a_time_is_refused(logical_type, text):
    with pytest.raises(WireError, match=f"at is .*{logical_type}"):
        stored(logical_type, text)


@pytest.mark.parametrize(
    ("logical_type", "text", "number"),
    [
        ("timestamp-millis", "1970-01-01T01:00:01+01:00", 1000),
        ("timestamp-millis", "1970-01-01 00:00:01.5", 1500),
        ("timestamp-millis", "19700101T000001Z", 1000),
        ("timestamp-millis", "1970-01-02", 86_400_000),
        ("date", "1970-01-02", 1),
        ("date", "19700102", 1),
        ("time-millis", "00:01", 60_000),
        ("time-millis", "T0001", 60_000),
    ],
)
def test_writing_iso_text_stores_its_time(logical_type, text, number):
    assert stored(logical_type, text) == number
