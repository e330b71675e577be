"""A key ends with its newest value, also if Kafka refuses one of its records and takes the next."""

import time
from concurrent.futures import Future

from messaging.client import Unavailable
from messaging.services.bridge.packets import MqttMessage
from messaging.services.bridge.writing import LATE_SECONDS, OrderedWriter, Waiting
from messaging.streams.devices.route import OutgoingRecord


class Kafka:
    """Refuses the value a1 once, and answers for the value slow only when the test does."""

    def __init__(self):
        self.written = []
        self.slow = Future()
        self._has_refused = False

    def send_bytes(self, topic, value, key, headers):
        if value == b"slow":
            return self.slow
        delivery = Future()
        if value == b"a1" and not self._has_refused:
            self._has_refused = True
            delivery.set_exception(Unavailable("send it again"))
        else:
            self.written.append(value.decode())
            delivery.set_result(0)
        return delivery


def writing(kafka, *messages):
    """A writer with late messages. Each word of a message is a record, and its first letter the key."""
    writer = OrderedWriter(kafka)
    for text in messages:
        records = [OutgoingRecord("s", word, word[:1]) for word in text.encode().split()]
        since = time.monotonic() - 2 * LATE_SECONDS
        writer.write(Waiting(MqttMessage(text, b""), None, 1, since, 0, records=records))
    return writer


def finished(writer):
    return [waiting.message.topic for _ in range(10) for waiting, _ in writer.finished()]


def test_a_retry_repeats_the_later_records_of_its_key_and_no_others():
    kafka = Kafka()
    writer = writing(kafka, "a0 a1 b1 a2", "b2", "a3 b3")

    assert sorted(finished(writer)) == ["a0 a1 b1 a2", "a3 b3", "b2"]
    assert kafka.written == ["a0", "b1", "a2", "b2", "a3", "b3", "a1", "a2", "a3"]
    assert writer.is_idle


def test_a_message_behind_a_late_one_is_not_finished_before_a_refused_one_with_its_key():
    kafka = Kafka()
    writer = writing(kafka, "slow", "a1", "a2", "b1")

    assert finished(writer) == ["b1"]
    kafka.slow.set_result(0)
    assert finished(writer) == ["slow", "a1", "a2"]
    assert kafka.written == ["a2", "b1", "a1", "a2"]
