"""The trace of a device's message, and the key of its dead letter."""

import json

import pytest

from messaging.admin.codec import readable
from messaging.admin.matching import Match
from messaging.services.bridge import packets
from messaging.streams.model import HEADERS_BYTES
from tests.support.device_payloads import avro, proto, record, routed

PARENT = b"00-%s-%s-01" % (b"a" * 32, b"b" * 16)


def trace_of(*pairs):
    strings = [b"".join(len(text).to_bytes(2) + text for text in pair) for pair in pairs]
    properties = b"".join(b"\x26" + pair for pair in strings)
    length = bytes((len(properties) & 0x7F | 0x80, len(properties) >> 7))
    message = packets.read(0x30, memoryview(b"\x00\x01t" + length + properties + b"1"))
    assert message.payload == b"1"
    return message.trace


def test_the_trace_is_read_from_user_properties_in_any_letter_case():
    trace = trace_of((b"tracestate", b"a=1"), (b"x", b"y"), (b"TraceParent", PARENT), (b"tracestate", b"b=2"))

    assert trace == (("traceparent", PARENT), ("tracestate", b"a=1,b=2"))


@pytest.mark.parametrize(
    "parent",
    [b"", b"\xff", PARENT + b"-x", PARENT * 200, PARENT.replace(b"a", b"0"), b"ff" + PARENT[2:], PARENT[:-1]],
    ids=range(7),
)
def test_an_invalid_parent_is_left_out_with_its_state(parent):
    assert trace_of((b"traceparent", parent), (b"tracestate", b"a=1")) == ()


@pytest.mark.parametrize("state", [b"a=" + b"1" * 511, b"a=\n"], ids=["long", "control"])
def test_an_invalid_state_is_left_out_alone(state):
    assert trace_of((b"traceparent", PARENT), (b"tracestate", state)) == (("traceparent", PARENT),)


def test_each_element_gets_the_trace_unless_kafka_would_refuse_it_for_that():
    stream = routed(avro(text="string"), field="text", split=True)
    trace = trace_of((b"traceparent", PARENT), (b"tracestate", b"a=" + b"1" * 500))
    records = stream.convert(json.dumps(["a", "b", "c" * (stream.route.limit - 1400)])).records

    traced = stream.route.traced(records, trace)

    assert ["traceparent" in dict(each.headers) for each in traced] == [True, True, False]


def letter_key(stream, payload, topic="d/t5"):
    coders = {"of_value": stream.of_value, "of_key": stream.of_key}
    return stream.route.dead_letter(topic, payload.encode(), "", 0, **coders).key


def keyed(value=None, topic="d/{id}", **fields):
    return routed(
        value or avro(n="int", unit="string"), {"key": json.dumps(record("K", **fields))}, topic=topic
    )


GOOD = '{"id": "t5", "n": 1, "unit": "c"}'


@pytest.mark.parametrize(
    ("stream", "topic"),
    [
        (routed(avro(n="int", unit="string")), "d/t5"),
        (routed(avro(n="int", unit="string"), topic="d/{unit}/{id}/#"), "d/c/t5/x"),
        (keyed(id="string"), "d/t5"),
        (keyed(id="string", unit="string"), "d/t5"),
        (keyed(id="string", topic="d/all"), "d/all"),
        (keyed(json.dumps(record("R", id="string", n="int", unit="string")), "d/{n}", n="int"), "d/5"),
    ],
)
def test_a_dead_letter_has_the_key_of_the_devices_good_messages(stream, topic):
    (good,) = stream.convert(GOOD, topic).records

    assert letter_key(stream, '{"id": "t5", "n": "?", "unit": "c"}', topic) == good.key


@pytest.mark.parametrize("payload", ["broken", '[{"unit": "c"}, {"unit": "f"}]', '{"unit": 7}'])
def test_a_key_that_its_schema_refuses_is_still_found_by_the_device(payload):
    key = readable(letter_key(keyed(id="string", unit="string"), payload), None)

    assert Match(keys=["t5"])({"key": key})


def test_a_level_with_a_leading_zero_does_not_get_another_devices_key():
    stream = routed(proto("int32 n = 2;"), topic="d/{n}")
    stream = stream._replace(of_key=stream.of_value)

    assert stream.of_key.read(letter_key(stream, "?", "d/7"))["n"] == 7
    assert letter_key(stream, "?", "d/07") != letter_key(stream, "?", "d/7")


def test_a_long_key_in_the_payload_leaves_room_in_the_queue():
    key = letter_key(keyed(id="string", unit="string"), json.dumps({"unit": "c" * HEADERS_BYTES}))

    assert key == b"t5"


def test_the_letters_of_a_gateway_that_sends_arrays_share_one_key():
    stream = routed(avro(n="int"), {"key": json.dumps(record("K", id="string"))}, topic="d/+", split=True)
    payloads = ['{"id": "a"}', '[{"id": "a"}]', '[{"id": "a"}, {"id": "b"}]']

    assert {letter_key(stream, payload) for payload in payloads} == {b"d/t5"}
