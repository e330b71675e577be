"""A device's time in another unit than its field's is converted or rejected, and never becomes 1970."""

import json

import pytest

from messaging.languages.interface import WireError
from tests.support.device_payloads import ARRIVED, avro, declared, json_schema, proto, record, routed

SECONDS = 1_798_680_000


def timestamp(kind):
    return {"type": "long", "logicalType": kind}


MILLIS = timestamp("timestamp-millis")
FILLED = {"arrival_time": "seen_at"}
each_field = pytest.mark.parametrize(
    ("schema", "mqtt", "ticks_a_second"),
    [
        (avro(seen_at=MILLIS), {}, 10**3),
        (avro(seen_at=MILLIS), FILLED, 10**3),
        (avro(seen_at=["null", timestamp("timestamp-micros")]), {}, 10**6),
        (avro(seen_at=timestamp("local-timestamp-nanos")), {}, 10**9),
        (avro(seen_at="long"), FILLED, 10**3),
        (proto("int64 seen_at = 2;"), FILLED, 10**3),
        (json_schema(seen_at="integer"), FILLED, 10**3),
    ],
)


def stored(stream, **payload):
    (written,) = stream.convert(json.dumps(payload)).records
    return stream.of_value.read(written.value, logical=False)


@each_field
def test_seconds_are_rejected_with_the_setting_that_converts_them(schema, mqtt, ticks_a_second):
    with pytest.raises(WireError, match=r"seen_at .* mqtt.timeUnit: seconds"):
        stored(routed(schema, **mqtt), seen_at=SECONDS)

    converting = routed(schema, time_unit="seconds", **mqtt)
    assert (
        int(stored(converting, seen_at=SECONDS + 0.25)["seen_at"]) == (4 * SECONDS + 1) * ticks_a_second // 4
    )


@each_field
def test_a_time_in_the_unit_of_its_field_and_an_unset_clock_stay(schema, mqtt, ticks_a_second):
    for value in (SECONDS * ticks_a_second, 5000, 2**63 - 1):
        assert int(stored(routed(schema, **mqtt), seen_at=value)["seen_at"]) == value


@pytest.mark.parametrize(("unit", "value"), [("seconds", SECONDS * 1000), ("milliseconds", SECONDS)])
def test_a_device_with_another_unit_than_the_streams_is_rejected(unit, value):
    with pytest.raises(WireError, match="timeUnit"):
        stored(routed(avro(t=timestamp("timestamp-micros")), time_unit=unit), t=value)


def test_nested_timestamps_are_converted_and_other_numbers_are_not():
    inner = record("Sample", at=MILLIS, count="long")
    stream = routed(avro(samples={"type": "array", "items": ["null", inner]}), time_unit="seconds")

    value = stored(stream, samples=[{"at": SECONDS, "count": SECONDS}, None])

    assert value["samples"] == [{"at": SECONDS * 1000, "count": SECONDS}, None]


def test_the_time_of_arrival_is_not_converted():
    assert stored(routed(avro(seen_at=MILLIS), time_unit="seconds", **FILLED))["seen_at"] == ARRIVED


def test_seconds_become_text_in_a_field_that_gets_the_time_of_arrival_as_text():
    stream = routed(json_schema(seen_at="string"), time_unit="seconds", **FILLED)

    assert stored(stream, seen_at=SECONDS)["seen_at"] == "2026-12-31T01:20:00.000Z"


def test_seconds_in_protobufs_own_spelling_are_rejected():
    with pytest.raises(WireError, match="timeUnit"):
        stored(routed(proto("int64 seen_at = 2;"), **FILLED), seenAt=str(SECONDS))


def test_a_unit_without_a_field_for_a_time_is_refused():
    (fault,) = declared(avro(t="long"), time_unit="seconds")[1]

    assert "mqtt.arrival_time" in fault


@each_field
@pytest.mark.parametrize(("unit", "a_second"), [("microseconds", 10**6), ("nanoseconds", 10**9)])
def test_a_fine_unit_is_rejected_until_the_stream_names_it(schema, mqtt, ticks_a_second, unit, a_second):
    sent = SECONDS * a_second + 1
    if a_second != ticks_a_second:
        with pytest.raises(WireError, match=f"mqtt.timeUnit: {unit}"):
            stored(routed(schema, **mqtt), seen_at=sent)

    value = stored(routed(schema, time_unit=unit, **mqtt), seen_at=sent)

    assert int(value["seen_at"]) == sent * ticks_a_second // a_second


def test_a_time_after_9999_in_no_known_unit_is_rejected():
    with pytest.raises(WireError, match="9999"):
        stored(routed(avro(t=MILLIS)), t=SECONDS * 10**7)


@each_field
def test_digits_in_text_count_as_their_number(schema, mqtt, ticks_a_second):
    with pytest.raises(WireError, match="timeUnit: seconds"):
        stored(routed(schema, **mqtt), seen_at=str(SECONDS))

    converting = routed(schema, time_unit="seconds", **mqtt)
    for text in (str(SECONDS), f"{SECONDS}.0"):
        assert int(stored(converting, seen_at=text)["seen_at"]) == SECONDS * ticks_a_second


def test_digits_stay_in_a_union_that_takes_text():
    assert stored(routed(avro(t=[MILLIS, "string"]), time_unit="seconds"), t="12")["t"] == "12"


TIMESTAMP = proto("google.protobuf.Timestamp seen_at = 2;")


@pytest.mark.parametrize(
    "schema", [TIMESTAMP, json_schema(seen_at={"type": "string", "format": "date-time"})]
)
@pytest.mark.parametrize("sent", [1497479774194733, "1497479774194733"])
def test_a_time_as_text_keeps_its_microseconds(schema, sent):
    stream = routed(schema, time_unit="microseconds", **FILLED)

    assert stored(stream, seen_at=sent) == stored(stream, seen_at="2017-06-14T22:36:14.194733Z")


@pytest.mark.parametrize("mqtt", [{}, FILLED])
def test_a_number_for_protobufs_timestamp_is_rejected_with_the_settings_that_convert_it(mqtt):
    with pytest.raises(WireError, match=r"timeUnit: milliseconds with mqtt.arrivalTime: seen_at"):
        stored(routed(TIMESTAMP, **mqtt), seenAt=1451649600512)


@pytest.mark.parametrize(
    ("kind", "sent", "expected"),
    [
        ("timestamp-millis", "1971-01-01T01:00:00.25", 365 * 86_400_000 + 250),
        ("timestamp-millis", "2026-07-01 02:00", 1_782_864_000_000),
        ("timestamp-millis", "2026-07-01T00:00:00Z", 1_782_864_000_000),
        ("local-timestamp-millis", "2026-07-01T00:00:00", 1_782_864_000_000),
    ],
)
def test_time_without_a_zone_is_read_in_the_zone_of_the_stream(kind, sent, expected):
    schema = avro(at={"type": "array", "items": ["null", timestamp(kind)]}, other=["null", MILLIS])
    stream = routed(schema, time_zone="europe/berlin")

    assert stored(stream, at=[sent], other=None)["at"] == [expected]


def test_time_zone_that_is_unknown_or_without_effect_is_refused():
    assert "Write it as Europe/Berlin" in declared(avro(t=MILLIS), time_zone="Berlin")[1][0]
    assert "no effect" in declared(avro(t="string"), time_zone="Europe/Berlin")[1][0]
