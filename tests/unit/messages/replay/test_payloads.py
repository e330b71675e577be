"""What a replay decides about rejected MQTT payloads."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from messaging.admin.model import Record
from messaging.messages.replay.compacted import NewestRecords
from messaging.messages.replay.messages import Fate
from messaging.messages.replay.payloads import Payloads
from tests.support.device_payloads import avro, routed
from tests.unit.admin.known import Registry

STREAM = routed(avro(n="int", t="long"), field="n", arrival_time="t", split=True)


def letter(payload=b"1", topic="d/a", arrived=50, offset=0, **options):
    written = STREAM.route.dead_letter(topic, payload, "x" * 2000, arrived, **options)
    return Record(**written._asdict(), partition=0, offset=offset, timestamp=60)


def decide(dead_letter):
    codec = SimpleNamespace(newest={"s-value": STREAM.of_value}.get, registry=Registry())
    return Payloads("s", lambda: STREAM.route, codec, 10_000).decide(dead_letter)


def test_replayed_payload_gets_its_arrival_time_or_else_the_dead_letters_timestamp():
    earlier = replace(letter(), headers=(("dlq.mqtt.topic", b"d/a"),))

    assert [
        STREAM.of_value.read(decide(record).messages[0]["value"])["t"] for record in (letter(), earlier)
    ] == [
        50,
        60,
    ]


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(
    ("dead_letter", "fate"),
    [
        (letter(b"1" + b" " * 5000, is_cut=True), Fate.CUT),
        (letter(is_cut=True), Fate.REPLAYED),
        (letter(topic="d/" + "a" * 600), Fate.CUT),
        (letter(topic="other/a"), Fate.MISFIT),
        (letter(b"[1, 1.5]"), Fate.MISFIT),
    ],
)
def test_only_a_whole_payload_that_fits_is_replayed(dead_letter, fate):
    assert decide(dead_letter).fate is fate


def test_each_replayed_element_continues_the_devices_trace():
    trace = (("traceparent", b"00-%s-%s-01" % (b"a" * 32, b"b" * 16)), ("tracestate", b"a=1"))

    messages = decide(letter(b"[1, 2]", trace=trace)).messages

    assert [set(trace) <= set(message["headers"]) for message in messages] == [True, True]


def test_a_compacted_stream_takes_payloads_only_in_the_order_of_their_arrival():
    newest = NewestRecords({b"a"}, [Record(topic="s", partition=0, offset=0, timestamp=50, key=b"a")])
    arrivals = [(50, 1), (51, 3), (51, 2), (51, 4)]

    messages = [decide(letter(arrived=arrived, offset=offset)).messages[0] for arrived, offset in arrivals]

    assert [newest.takes_payload(message) for message in messages] == [False, True, False, True]


def test_payloads_of_one_millisecond_keep_their_order_across_partitions():
    newest = NewestRecords({b"a"}, [])
    later, earlier = letter(offset=0, sequence=8), letter(offset=5, sequence=7)

    assert [newest.takes_payload(decide(each).messages[0]) for each in (later, earlier)] == [True, False]
