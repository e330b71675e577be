"""What the bridge acknowledges and unsubscribes, for brokers that behave unlike those of the proofs."""

import re
from collections import deque

import pytest

from messaging.services.bridge import forwarding, packets, session
from messaging.services.bridge.forwarding import Forwarder
from messaging.services.bridge.packets import Answer, ConnAck, MqttMessage
from messaging.services.bridge.session import Session
from messaging.services.bridge.state import StateFile
from messaging.services.bridge.subscriptions import identifier
from messaging.streams.devices.route import Route

ROUTE = Route.of_plain({"stream": "s", "pattern": "slow/+", "queue": "s.dlq", "limit": 1000})
PUBACK = 0x40
SUBSCRIBE = 0x82
UNSUBSCRIBE = 0xA2


class Line:
    """A connection whose broker grants every subscription, with a clock."""

    grant = ConnAck(has_session=True)
    round_trip = 0.0
    answered_at = -1.0
    is_stalled = False

    def __init__(self):
        self.now = 0.0
        self.incoming = deque()
        self.sent = {PUBACK: [], SUBSCRIBE: [], UNSUBSCRIBE: []}

    def monotonic(self):
        return self.now

    def time_ns(self):
        return 0

    def ping_soon(self):
        if not self.is_stalled:
            self.answered_at = self.now

    def receive(self, _seconds):
        return self.incoming.popleft() if self.incoming else None

    def send(self, data):
        rest = bytearray(data)
        while rest:
            start, end = packets.bounds(rest)
            packet_id = int.from_bytes(rest[start : start + 2])
            self.sent[rest[0]].append(packet_id)
            if rest[0] == SUBSCRIBE:
                self.incoming.append(Answer(packet_id, 1, ""))
            del rest[:end]


class Bridge:
    """Messages on slow/+ wait until `write`; all others are finished at once."""

    def __init__(self, line):
        self.line = line
        self.forwarder = Forwarder([ROUTE], None, None)
        self.state = StateFile(None, [ROUTE])
        self.state.filters = ["earlier/+"]
        self.finished = []
        self.connect()

    def connect(self):
        self.forwarder.expect_repeats()
        self.session = Session(self.line, [ROUTE], self.forwarder, self.state, lambda: None)

    def turn(self, *messages, seconds=2):
        self.line.incoming += messages
        self.session.read(0)
        self.line.now += seconds
        done = self.forwarder.release() if self.session.may_acknowledge else []
        self.finished += done
        self.session.acknowledge(done)

    def write(self):
        for waiting in self.forwarder.waiting:
            waiting.is_done = True
        self.turn()


@pytest.fixture
def bridge(monkeypatch):
    line = Line()
    for module in (forwarding, session):
        monkeypatch.setattr(module, "time", line)
    return Bridge(line)


def message(topic, packet_id, **more):
    return MqttMessage(topic, b"%d" % packet_id, packet_id, **more)


def test_no_acknowledgement_passes_a_late_message_but_qos_0_does(bridge):
    bridge.turn(message("fast", 1), message("slow/a", 2), message("fast", 3), message("fast", 0))

    assert bridge.line.sent[PUBACK] == [1]
    assert [done.message.packet_id for done in bridge.finished] == [1, 0]
    bridge.write()
    assert bridge.line.sent[PUBACK] == [1, 2, 3]


def test_repeats_on_a_new_connection_are_acknowledged_in_their_new_order(bridge):
    bridge.turn(message("slow/a", 2))
    bridge.connect()

    # The acknowledgement of the first was lost with the connection.
    bridge.turn(message("fast", 1, is_repeat=True), message("slow/a", 2, is_repeat=True))
    bridge.write()

    assert bridge.line.sent[PUBACK] == [1, 2]


def test_a_waiting_message_that_comes_again_is_taken_and_acknowledged_once(bridge):
    bridge.turn(message("slow/a", 1), message("slow/a", 1, is_repeat=True))
    bridge.write()

    assert bridge.line.sent[PUBACK] == [1]
    assert len(bridge.finished) == 1


def test_a_packet_id_that_was_acknowledged_names_a_new_message(bridge):
    bridge.turn(message("fast", 1))
    bridge.turn(message("fast", 1, is_repeat=True))

    assert bridge.line.sent[PUBACK] == [1, 1]


def test_the_earlier_filter_stays_through_a_long_backlog_and_a_stall_of_the_broker(bridge):
    for _ in range(2000):
        if not bridge.forwarder.waiting:
            bridge.line.incoming += (message("earlier/a", number) for number in range(1, 6))
        bridge.turn(seconds=0.1)
    bridge.line.is_stalled = True
    for _ in range(300):
        bridge.turn(seconds=0.1)
    assert bridge.line.sent[UNSUBSCRIBE] == []

    bridge.line.is_stalled = False
    for _ in range(50):
        bridge.turn(seconds=0.1)
    assert len(bridge.line.sent[UNSUBSCRIBE]) == 1


@pytest.mark.parametrize(("came_for", "unsubscribed"), [((identifier("earlier/+"),), 0), ((), 1)])
def test_a_trickle_ends_the_earlier_filter_unless_it_was_queued_before_the_change(
    bridge, came_for, unsubscribed
):
    for number in range(1, 1000):
        bridge.turn(message("earlier/a", number, subscriptions=came_for), seconds=0.1)

    assert len(bridge.line.sent[UNSUBSCRIBE]) == unsubscribed


@pytest.mark.parametrize(
    ("is_stack_broker", "delivered", "topic"),
    [
        (False, "v1/0/a/up", "v1.0/a/up"),
        (False, "v1/0/a+b/up", "v1.0/a*b/up"),
        (False, "v1/1/a/up", "v1/1/a/up"),
        (True, "v1/0/a/up", "v1/0/a/up"),
    ],
)
def test_what_another_rabbitmq_has_changed_in_a_topic_is_restored(is_stack_broker, delivered, topic):
    routes = [Route.of_plain({"stream": "s", "pattern": "v1.0/{id}/up", "queue": "s.dlq", "limit": 1000})]
    line = Line()
    forwarder = Forwarder(routes, None, None)
    reading = Session(line, routes, forwarder, StateFile(None, routes), None, is_stack_broker=is_stack_broker)

    line.incoming.append(message(delivered, 1))
    reading.read(0)

    assert [(each.message.topic, bool(each.route)) for each in forwarder.waiting] == [(topic, "." in topic)]


class StackBroker(Line):
    """Always reports a session, and answers only so many requests."""

    def __init__(self, filters, answers):
        super().__init__()
        self.filters = filters
        self.answers = answers

    def send(self, data):
        rest = bytearray(data)
        while rest and self.answers >= 0:
            start, end = packets.bounds(rest)
            name = re.search(rb"[$s][a-z]+/[\w/+]+", rest[start:end])[0]
            code = 1 if rest[0] == SUBSCRIBE else 0 if name in self.filters else 0x11
            (self.filters.add if rest[0] == SUBSCRIBE else self.filters.discard)(name)
            if self.answers:
                self.incoming.append(Answer(int.from_bytes(rest[start : start + 2]), code, ""))
            self.answers -= 1
            del rest[:end]


def losses_after_connecting(folder, filters, answers=100):
    state = StateFile(folder, [ROUTE])
    forwarder = Forwarder([ROUTE], None, None)
    Session(StackBroker(filters, answers), [ROUTE], forwarder, state, None, is_stack_broker=True).read(0)
    return list(state.losses)


@pytest.mark.parametrize("answers", range(5))
def test_only_a_new_queue_at_the_stacks_broker_is_a_loss_wherever_a_connection_ends(tmp_path, answers):
    filters = set()
    assert losses_after_connecting(tmp_path, filters) == []
    losses_after_connecting(tmp_path, filters, answers)
    assert losses_after_connecting(tmp_path, filters) == []

    filters.clear()
    losses_after_connecting(tmp_path, filters, answers)

    assert losses_after_connecting(tmp_path, filters) == ["session_lost"]
