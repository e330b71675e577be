"""Passes messages to librdkafka, which batches, retries and orders them, and receives its delivery reports.

Reports are received in a separate thread: the application's thread may be interrupted, and an event loop must
not block.

librdkafka's producer cannot go on after a refused batch, a fatal error, the loss of all brokers, a long
throttle, or a gap in a consumer's `Chain`. Each has the same cure: it gets no more messages, returns what it
has not written, and a successor gets those first. The successor begins only after the last answer, so that no
old request lands behind it.
"""

import logging
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

from messaging.client import refusals, settings
from messaging.client.delivery import Delivery
from messaging.client.known_brokers import BrokerWatcher
from messaging.client.letters import Headers
from messaging.client.login import LoginWatcher
from messaging.client.refusals import RefusedClient
from messaging.client.sending import refused_batches
from messaging.client.sending.allowance import Credit
from messaging.client.sending.message import Outgoing, size_of
from messaging.client.sending.refused_batches import Report
from messaging.client.sending.screen import MOST_PARKED, Screen
from messaging.client.sending.throttles import ThrottleWatcher
from messaging.client.sending.turns import ReportingThread, Turns, in_reporting_thread
from messaging.client.sending.waiting import Waiting

log = logging.getLogger("messaging.client")

POLL_SECONDS = 0.1
REST_SECONDS = 1.0
"""Pause between failures of librdkafka."""
_FATAL = KafkaError._FATAL  # noqa: SLF001 - librdkafka's own codes begin like this
_REFUSED_BATCH = KafkaError._GAPLESS_GUARANTEE  # noqa: SLF001
_TIMED_OUT = KafkaError._MSG_TIMED_OUT  # noqa: SLF001
_PURGED = (KafkaError._PURGE_QUEUE, KafkaError._PURGE_INFLIGHT)  # noqa: SLF001
_GAPLESS = "enable.gapless.guarantee"
_ONE_BY_ONE = {"batch.num.messages": 1, _GAPLESS: False}
_BATCH_SIZE = 1_000_000
"""librdkafka's default."""
_BRIEF_SECONDS = 0.005
_METADATA_SECONDS = 2.0
_GAP_SECONDS = 0.5
"""How long a successor waits after a gap in a `Chain`, so that a running handler's message can join that."""
_EXPIRY_SECONDS = 1.0
"""How often librdkafka looks for messages whose time is over. It gets that long to report them itself."""


class Poller:
    """A producer of librdkafka with its thread. Thread-safe."""

    def __init__(self, kafka: Mapping[str, Any], turns: Turns) -> None:
        """Connects in the background. Raises a SettingsError if librdkafka rejects the settings."""
        self._turns = turns
        self._kafka = {_GAPLESS: settings.is_idempotent(kafka), **kafka}
        self._login = LoginWatcher(self._kafka)
        self._brokers = BrokerWatcher(self._kafka)
        self._throttles = ThrottleWatcher(self._kafka)
        self._producer = self._create_producer()
        self._began = time.monotonic()
        self._most_messages, most_bytes = settings.queue_limits(kafka)
        self._delivery_seconds = settings.delivery_seconds(kafka)
        self._expire_at = 0.0
        self._gap_at = -_GAP_SECONDS
        self._unanswered: dict[Delivery, Headers | None] = {}
        """In the order in which they were sent, with their headers, which a report lacks."""
        self._offering: list[None] = []
        """One for each sender within `offer`. With a lock, a signal handler there could stop this thread."""
        self._waiting = Waiting(most_bytes)
        self._returned: list[Report] | None = None
        """What the producer has given back; None unless it is being replaced."""
        self._unsent_count: int | None = None
        """How many of them it had not sent. Any more were in a request that got no answer."""
        self._failure: Any = None
        """The error that replaces the producer, if its messages may not be sent again."""
        self._credit: Credit | None = Credit()
        self._screens: dict[str, Screen] = {}
        self._single: Poller | None = None
        """Sends each message in its own batch."""
        self._closing = threading.Event()
        self._thread = ReportingThread(target=self._run, name="messaging-deliveries", daemon=True)
        self._thread.start()

    def offer(
        self,
        delivery: Delivery,
        value: bytes | None,
        key: bytes | None = None,
        headers: Headers | None = None,
    ) -> bool:
        """Writes a message unless too many are unanswered."""
        if len(self._unanswered) >= self._most_messages:
            return False
        is_taken = False
        self._offering.append(None)
        try:
            self._unanswered[delivery] = headers or None
            if self._waiting or self._throttles.allowance or self._returned is not None:
                is_taken = self._waiting.keep(Outgoing(delivery, value, key, headers))
            elif self._credit or self._screens:
                message = Outgoing(delivery, value, key, headers)
                is_taken = (self._join_batch if self._may_leave(message) else self._waiting.keep)(message)
            else:
                is_taken = self._produce(delivery, value, key, headers)
        finally:
            self._offering.pop()
            if not is_taken:
                self._unanswered.pop(delivery, None)
        return is_taken

    @property
    def is_throttled(self) -> bool:
        """Whether Kafka has lately throttled it."""
        return self._throttles.allowance is not None

    def in_flight(self) -> tuple[Delivery, ...]:
        """The deliveries without a report."""
        own = tuple(self._unanswered)  # first: they move from here to the other producer
        return own + (self._single.in_flight() if self._single else ())

    def leaders(self, topic: str) -> list[int]:
        """Refreshes a topic's metadata, and returns each partition's leader; none if Kafka does not say."""
        try:
            partitions = self._producer.list_topics(topic, timeout=_METADATA_SECONDS).topics[topic].partitions
            return [partitions[number].leader for number in range(len(partitions))]
        except (KafkaException, KeyError):
            return []

    def waiting(self) -> AbstractContextManager[None]:
        """Has no lock to give up while the caller waits for deliveries; a `Pacer` has."""
        return nullcontext()

    def close(self) -> None:
        """Waits until each message is delivered or refused, at most for `delivery.timeout.ms`."""
        for delivery in tuple(self._unanswered):
            if delivery.is_interrupted:
                self._unanswered.pop(delivery, None)
        self._closing.set()
        self._thread.join()
        if self._single:
            self._single.close()

    def _run(self) -> None:
        """Receives reports until none are left."""
        while not self._closing.is_set() or not all(each.is_expired for each in tuple(self._unanswered)):
            try:
                self._expire()
                self._take_reports()
                if self._returned is None:
                    self._hand_over()
                else:
                    self._replace_producer(self._returned)
            except Exception:  # from a callback of the application, or a certificate's file is gone
                log.exception("the producer's thread has met an error, and goes on")
                time.sleep(POLL_SECONDS)
        self._producer = None

    def _create_producer(self) -> Any:
        kafka = self._login.settings() | self._brokers.settings() | self._throttles.settings()
        return settings.create_client(confluent_kafka.Producer, kafka)

    def _may_leave(self, message: Outgoing) -> bool:
        message.check_headers()
        screen, credit = self._screens.get(message.delivery.topic), self._credit
        return (not screen or screen.lets_pass(message)) and (not credit or credit.take(message.size))

    def _join_batch(self, message: Outgoing) -> bool:
        is_taken = self._produce(message.delivery, message.value, message.key, message.headers)
        if is_taken and (screen := self._screens.get(message.delivery.topic)):
            screen.note_sent(message)
        return is_taken

    def _produce(
        self, delivery: Delivery, value: bytes | None, key: bytes | None, headers: Headers | None
    ) -> bool:
        """Whether librdkafka has taken or refused the message; False if it is full or has stopped."""
        if delivery.is_expired or (delivery.chain and delivery.is_behind_gap):
            code = _TIMED_OUT if delivery.is_expired else _PURGED[0]
            self._refuse(Outgoing(delivery, value, key, headers), KafkaError(code))
            return True
        place = delivery.placement
        delivery.receiver = self
        try:
            self._producer.produce(  # without keywords, which would make the call half as costly again
                delivery.topic,
                value,
                key,
                delivery.chosen_partition if place.partition is None else place.partition,
                delivery,  # as `callback`
                delivery,  # as `on_delivery`, its other name
                place.timestamp or delivery.created_ms,
                headers or None,
            )
        except BufferError:
            if len(self._producer):
                return False
            self._refuse(Outgoing(delivery, value, key, headers), KafkaError(KafkaError.MSG_SIZE_TOO_LARGE))
        except KafkaException as refusal:
            if refusal.args[0].code() == _FATAL:
                return False
            self._refuse(Outgoing(delivery, value, key, headers), refusal.args[0])
        return True

    def _hand_over(self) -> None:
        now = time.monotonic()
        if self._throttles.allowance and self._throttles.allowance.is_over(now):
            self._throttles.allowance = None
        if self._credit:
            self._credit.renew(now)
            self._credit = None if self._credit.is_over or self.is_throttled else self._credit
        while self._waiting and self._waiting[0].delivery.is_expired:  # they must not count as a round
            self._refuse(self._waiting[0], KafkaError(_TIMED_OUT))
            self._waiting.drop_first()
        for screen in self._screens.values():
            for message, is_alone in screen.due():
                if not (self._send_alone(message) if is_alone else self._join_batch(message)):
                    break
        if not (allowance := self._throttles.allowance):
            self._send_waiting(self._waiting.most_bytes)
        elif self._waiting and not len(self._producer):
            allowance.note_round(self._send_waiting(allowance.begin_round(self._waiting[0].size, now)))

    def _send_waiting(self, most_bytes: int) -> int:
        """Hands waiting messages to librdkafka or to their topic's screen; returns their bytes."""
        sent_bytes = 0
        for _ in range(len(self._waiting)):
            if sent_bytes >= most_bytes or not self._pass_on(self._waiting[0]):
                break
            sent_bytes += self._waiting.drop_first()
        return sent_bytes

    def _pass_on(self, message: Outgoing) -> bool:
        if self._may_leave(message):
            return self._join_batch(message)
        screen = self._screens.get(message.delivery.topic)
        if not screen or screen.lets_pass(message) or len(screen.parked) >= MOST_PARKED:
            return False
        screen.park(message)
        return True

    def _send_alone(self, message: Outgoing) -> bool:
        self._single = self._single or Poller(self._kafka | _ONE_BY_ONE, self._turns)
        is_taken = self._single.offer(message.delivery, message.value, message.key, message.headers)
        if is_taken:
            self._unanswered.pop(message.delivery, None)
        return is_taken

    def _take_reports(self) -> None:
        is_parking = any(screen.parked for screen in self._screens.values())
        is_holding = self._waiting or is_parking or self.is_throttled or self._returned is not None
        try:
            if self._closing.is_set() and not is_holding and len(self._producer):
                self._producer.flush(POLL_SECONDS)  # sends lingering messages at once
            else:
                self._producer.poll(_BRIEF_SECONDS if is_holding else POLL_SECONDS)
        except KafkaException as error:
            if not error.args[0].fatal():
                raise
            self._give_up_producer()
            if error.args[0].code() != _REFUSED_BATCH:
                self._failure = error.args[0]
                log.error("librdkafka gave up, and another producer takes over: %s", self._failure.str())  # noqa: TRY400
        finally:
            self._turns.end(self)
        if self._throttles.needs_successor:
            self._give_up_producer()
        if self._brokers.take_loss():
            log.warning("librdkafka has forgotten all brokers, and another producer takes over")
            self._give_up_producer()
        refusal, self._login.refusal = self._login.refusal, None
        if refusal and self._unanswered:
            self._failure = refusal
            self._give_up_producer()

    def _give_up_producer(self) -> list[Report]:
        if self._returned is None:
            self._returned = []
        return self._returned

    def _replace_producer(self, returned: list[Report]) -> None:
        """Does so once the producer has reported on all of its messages."""
        if self._offering:  # a sender may not know yet
            return
        is_first_purge = self._unsent_count is None
        self._producer.purge(in_flight=False, blocking=is_first_purge and self._throttles.is_muted)
        if is_first_purge:
            self._take_reports()
            self._unsent_count = len(returned)
        may_land_later = self._throttles.is_muted and len(returned) != self._unsent_count
        if time.monotonic() < self._gap_at + _GAP_SECONDS:
            return
        if len(self._producer) or may_land_later or any(each.is_asking for each in self._screens.values()):
            return
        if self._failure:
            for report in returned:
                self._refuse(report.message, self._failure)
            self._failure = None
            time.sleep(max(0, self._began + REST_SECONDS - time.monotonic()))
        parked = [message for screen in self._screens.values() for message in screen.take_parked()]
        for batch in refused_batches.batches_of(returned):
            self._learn_from(batch)
        left = {message.delivery: message for message in (*(report.message for report in returned), *parked)}
        self._waiting.put_back([left[delivery] for delivery in tuple(self._unanswered) if delivery in left])
        returned.clear()
        self._producer = self._create_producer()
        self._began = time.monotonic()
        self._returned = self._unsent_count = None

    def _learn_from(self, batch: Sequence[Report]) -> None:
        """Refuses what is surely invalid in a refused batch, and keeps the next batch from the same fate."""
        topic = batch[0].message.delivery.topic
        accepted = self._screens.setdefault(topic, Screen()).accepted
        for report in refused_batches.guilty(batch):
            self._refuse(report.message, report.error)
            accepted.note_answer(report.message)
        if refused_batches.note_doubts(accepted, batch):
            size = refused_batches.smaller_batch_size(int(self._kafka.get("batch.size", _BATCH_SIZE)), batch)
            log.warning("a batch was too large for %s: batch.size is now %d", topic, size)
            self._kafka["batch.size"] = size

    def _expire(self) -> None:
        """Refuses the messages whose time is over. librdkafka counts it only from their hand-over."""
        now = time.monotonic()
        if now < self._expire_at:
            return
        self._expire_at = now + _EXPIRY_SECONDS
        latest = now - self._delivery_seconds - _EXPIRY_SECONDS
        for delivery in tuple(self._unanswered):
            if delivery.sent_at < latest and not delivery.is_expired:
                reason = refusals.of_message(KafkaError(_TIMED_OUT), delivery, None, None, self._kafka)
                self._fail(delivery, Delivery.expire, reason)

    def take_report(self, delivery: Delivery, error: Any, record: Any) -> None:
        """Takes librdkafka's report. Must not raise, because an exception ends librdkafka's poll."""
        if self._turns.holder is not self:
            self._turns.begin(self)
        if self._credit and (error is None or error.code() > 0):  # Kafka has answered
            self._credit.earn(size_of(record.value(), record.key(), self._unanswered.get(delivery)))
        if error is not None:
            message = Outgoing(delivery, record.value(), record.key(), self._unanswered.get(delivery))
            if self._is_returned(error.code()):
                self._give_up_producer().append(Report(message, error, record.partition()))
            else:
                self._refuse(message, error)
            return
        offset = record.offset()
        if offset is None and settings.is_idempotent(self._kafka):
            # librdkafka has only concluded it from a later batch, which is wrong for a partition's first.
            self._refuse(Outgoing(delivery, None, None, None), KafkaError(_TIMED_OUT))
            return
        delivery.set_result(offset)
        self._unanswered.pop(delivery, None)

    def _is_returned(self, code: int) -> bool:
        """Whether a message with this error may yet be written by the next producer."""
        if code in refusals.OF_BATCH:
            return not self._kafka.items() >= _ONE_BY_ONE.items()
        # A producer that has stopped says of what it has not sent that its time is over.
        return code in _PURGED or (code == _TIMED_OUT and self._returned is not None)

    def _refuse(self, message: Outgoing, error: Any) -> None:
        delivery = message.delivery
        if isinstance(error, RefusedClient):
            reason: Exception = RefusedClient(error.args[0], str(error))
        else:
            delivery.error_code = error.code()
            reason = refusals.of_message(error, delivery, message.value, message.key, self._kafka)
        self._fail(delivery, Delivery.refuse, reason)

    def _fail(
        self, delivery: Delivery, method: Callable[[Delivery, Exception], None], reason: Exception
    ) -> None:
        # A sender must not wait for the lock: its holder may be a callback that waits to send.
        with self._turns.lock if in_reporting_thread() else nullcontext():
            method(delivery, reason)
            if delivery.is_gap:  # librdkafka must give back those behind it
                self._gap_at = time.monotonic()
                self._give_up_producer()
        if delivery.is_answered:
            self._unanswered.pop(delivery, None)
