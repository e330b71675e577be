"""What the test gives to each kind of client, and what it knows of that client's work."""

import re

from tests.support.request_faults.cluster import GROUP, QUEUE, TOPIC, key_of

REQUEST_SECONDS = 2
DELIVERY_SECONDS = 10
"""The shortest delivery timeout with which a producer still paces."""
PRODUCER = {"socket.timeout.ms": REQUEST_SECONDS * 1000, "delivery.timeout.ms": DELIVERY_SECONDS * 1000}
CONSUMER = PRODUCER | {
    "session.timeout.ms": 3000,
    "max.poll.interval.ms": 6000,
    "heartbeat.interval.ms": 300,
    "auto.commit.interval.ms": 300,
}
"""Only times are shorter than by default."""
_INVALID_EVERY = 7
_BLAME = re.compile(r"damaged|stopp(ed|ing)|login|password")
"""Causes that no fault here has."""


class Broken(AssertionError):
    """A client has broken a promise."""


class Client:
    """Messages are numbers, counted from 0."""

    request_seconds = REQUEST_SECONDS
    is_member = False

    def __init__(self, host, cluster, fault):
        self.sent = 0
        self.events = 0
        """Grows with any sign of work."""
        self.complaint = ""
        """Why the client says at present that it cannot go on."""
        self.has_ended = False
        self.errors = []
        """The class and the text of each error of a delivery or of `run`."""
        self.true_error = fault.true_error if fault else ""
        self._host = host
        self._cluster = cluster
        self._id = None

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        pass

    def stop(self):
        if not self.has_ended:
            self._host.order(self._id, "stop")

    async def send(self, count):
        numbers = range(self.sent, self.sent + count)
        self.sent += count
        await self._send(numbers)

    def has_refused(self, first):
        """Whether it has refused a message from this one on."""
        return False

    async def is_settled(self):
        """Whether all is as without a fault, once the last messages are finished."""
        return not self.complaint

    def on_health(self, complaint):
        self.complaint = complaint

    def on_ended(self, *error):
        self.has_ended = True
        if error:
            self.errors.append(error)

    def check_reasons(self):
        if _BLAME.search(self.complaint):
            raise Broken(f"it gives a false reason: {self.complaint}")
        for kind, text in self.errors:
            if not text or (kind in ("SettingsError", "InvalidMessage") and kind != self.true_error):
                raise Broken(f"it gives a false reason: {kind}: {text}")

    def _start(self, role, settings):
        self.has_ended = False
        self._id = self._host.start(self, role, settings)

    def _kafka(self, settings):
        return settings | {"bootstrap.servers": self._cluster.address}


class Producer(Client):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self._acknowledged = set()
        self._refused = set()
        self.is_flood_sent = self.is_flood_answered = False

    def start(self, settings=None):
        self._start("producer", {"kafka": self._kafka(PRODUCER | (settings or {})), "topic": TOPIC})

    async def _send(self, numbers):
        self._host.order(self._id, "send", [(number, key_of(number)) for number in numbers])

    def flood(self, messages, size, rate):
        """Sends at most `rate` messages a second, until all are sent or the producer has blocked."""
        self._host.order(self._id, "flood", messages, size, rate)

    def on_flood_sent(self):
        self.is_flood_sent = True

    def on_flood_answered(self):
        self.is_flood_answered = True

    def on_acknowledged(self, number):
        self.events += 1
        self._acknowledged.add(number)

    def on_refused(self, number, *error):
        self.events += 1
        self._refused.add(number)
        self.errors.append(error)

    @property
    def unfinished(self):
        return set(range(self.sent)) - self._acknowledged - self._refused

    def has_refused(self, first):
        return any(number >= first for number in self._refused)

    async def check(self):
        if self.unfinished:
            raise Broken(f"it has closed without an answer for {_some(self.unfinished)}")
        check_written(self._acknowledged, self._cluster.stored[TOPIC])


class Consumer(Client):
    """Its handler finds every seventh message invalid."""

    is_member = True
    concurrency = None

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self._handled = []

    def start(self, **more):
        settings = {"kafka": self._kafka(CONSUMER), "topic": TOPIC, "group": GROUP}
        self._start(
            "consumer", settings | {"concurrency": self.concurrency, "invalid": _INVALID_EVERY} | more
        )

    async def _send(self, numbers):
        await self._cluster.write(numbers)

    def on_handled(self, number):
        self.events += number not in self._handled
        self._handled.append(number)

    @property
    def unfinished(self):
        valid = (number for number in self._handled if number % _INVALID_EVERY)
        return set(range(self.sent)).difference(valid, self._cluster.stored[QUEUE])

    async def is_settled(self):
        return not self.complaint and len(await self._cluster.committed()) == self.sent

    async def check(self):
        if skipped := await self._cluster.committed() & self.unfinished:
            raise Broken(f"it has committed {_some(skipped)} without finishing them")
        if valid := {number for number in self._cluster.stored[QUEUE] if number % _INVALID_EVERY}:
            raise Broken(f"it has made dead letters of the valid {_some(valid)}")
        _check_order(self._handled, "handled")


class ConcurrentConsumer(Consumer):
    concurrency = 4


def check_written(acknowledged, stored):
    if lost := acknowledged.difference(stored):
        raise Broken(f"it has lost the acknowledged {_some(lost)}")
    _check_order([number for number in stored if number in acknowledged], "wrote")
    last = {key_of(number): number for number in stored}
    if overwritten := {number for number in acknowledged if number > last[key_of(number)]}:
        raise Broken(f"keys end with an older value than the acknowledged {_some(overwritten)}")


def _check_order(numbers, verb):
    """Copies may follow, but the first ones of each key must be in order."""
    newest = {}
    for number in dict.fromkeys(numbers):
        if number < (before := newest.get(key_of(number), -1)):
            raise Broken(f"it {verb} message {number} after {before}, which has the same key")
        newest[key_of(number)] = number


def _some(numbers):
    return f"messages {', '.join(map(str, sorted(numbers)[:8]))}{', ...' if len(numbers) > 8 else ''}"
