"""Runs the consumer's processor on given messages, without Kafka and without delays."""

import asyncio
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pprint import pformat
from typing import Any, Unpack

from messaging.client import letters
from messaging.client.batches import Collector
from messaging.client.breaker import Breaker
from messaging.client.errors import Abandoned, SettingsError
from messaging.client.handlers import begin_of
from messaging.client.message import Message
from messaging.client.options import HandlingOptions
from messaging.client.processor import Processor
from messaging.client.results import Caller
from messaging.client.rules import Event, Rules
from messaging.client.steps import Work
from messaging.client.testing.messages import FakeRecord, for_attempt
from messaging.client.threads import in_event_loop, in_thread

_CALL = "deliver(handle, [message(value), ...], ...)"


class Options(HandlingOptions, total=False):
    """The arguments of `Consumer` that need no cluster, with the same meanings and defaults."""

    group: str
    batch_size: int | None
    tombstones: bool


type _Begin = Callable[[Any], Iterator[Any] | None]
type _Handle[Value, Key] = Callable[[Message[Value, Key]], Any] | Callable[[list[Message[Value, Key]]], Any]


@dataclass(frozen=True, slots=True)
class DeadLetter[Value = Any, Key = Any]:
    """A message that a consumer would send to a dead letter queue."""

    message: Message[Value, Key]
    error: BaseException
    """What the handler raised last."""
    error_class: str
    """`validation_error`, `processing_error` or `poison`."""
    attempts: int


@dataclass(frozen=True, slots=True)
class Outcome[Value = Any, Key = Any]:
    """What became of the given messages. A replay for another group is in none of the lists."""

    processed: list[Message[Value, Key]] = field(default_factory=list)
    dead_letters: list[DeadLetter[Value, Key]] = field(default_factory=list)
    waiting: list[Message[Value, Key]] = field(default_factory=list)
    """Messages that wait for an outage to end, and all later ones of their partitions or keys."""


def deliver[Value, Key](
    handle: _Handle[Value, Key], messages: Iterable[Message[Value, Key]], **options: Unpack[Options]
) -> Outcome[Value, Key]:
    """Passes messages to a handler as `Consumer.run` would, with the same options, but skips all delays.

    After `breaker` outages in a row (5 by default), the rest of the partition counts as `waiting`. With
    `concurrency`, that many keys are processed at once, and only the rest of the key waits.

    Raises:
        SettingsError, TypeError: a consumer would refuse the handler or the options.
        Exception: the handler's error, with `dead_letters=False`.
    """
    run = partial(_deliver, _rules(handle, options), messages, None, threading.Event())
    if in_event_loop():
        raise SettingsError("deliver would block this event loop: use `await deliver_async(...)`")
    return run()


async def deliver_async[Value, Key](
    handle: _Handle[Value, Key], messages: Iterable[Message[Value, Key]], **options: Unpack[Options]
) -> Outcome[Value, Key]:
    """Like `deliver`, but as `Consumer.run_async` would: it awaits the handler in the caller's event loop."""
    rules = _rules(handle, options)
    ended = threading.Event()
    try:
        return await in_thread(partial(_deliver, rules, messages, asyncio.get_running_loop(), ended))
    finally:
        ended.set()


def _rules(handle: Callable[[Any], Any], options: Options) -> Rules:
    if unknown := sorted(options.keys() - Options.__optional_keys__):
        raise TypeError(
            f"deliver has no option {', '.join(unknown)}. It has {', '.join(Options.__annotations__)}"
        )
    arguments: dict[str, Any] = {"group": "test", **options}
    rules = Rules(handle=handle, **arguments)
    rules.check_types(_CALL)
    if faults := list(rules.faults()):
        raise SettingsError("; ".join(faults))
    return rules


def _deliver(
    rules: Rules, messages: Iterable[object], loop: asyncio.AbstractEventLoop | None, ended: threading.Event
) -> Outcome:
    begin = begin_of(rules, Caller("handle", rules.handle, loop, ended.is_set, "deliver_async(...)"))
    watch = Caller("watch", rules.watch, loop, ended.is_set, "deliver_async(...)")
    given = _with_records(messages)
    in_order: dict[object, dict[FakeRecord, Message]] = {}
    for record, message in given.items():
        key = _key_of(message, record) if rules.concurrency else None
        in_order.setdefault((message.topic, message.partition, key), {})[record] = message
    calls = _Calls()
    sequences = [_Sequence(rules, begin, watch, each, calls) for each in in_order.values()]
    if not rules.concurrency:
        for sequence in sequences:
            sequence.run()
        return _outcome(sequences, [record for sequence in sequences for record in sequence.messages])
    with ThreadPoolExecutor(rules.concurrency) as threads:
        list(threads.map(_Sequence.run, sequences))
    return _outcome(sequences, given)


def _with_records(messages: Iterable[object]) -> dict[FakeRecord, Message]:
    """Gives each message a record whose offset is above the previous one of its partition."""
    given = {}
    last_offsets: dict[tuple[str, int], int] = {}
    for message in messages:
        if not isinstance(message, Message):
            raise TypeError(f"messages must be Messages, but one is a {type(message).__name__}. Call {_CALL}")
        place = (message.topic, message.partition)
        last_offsets[place] = offset = max(last_offsets.get(place, -1) + 1, message.offset)
        given[FakeRecord(message.value, None, message.headers, (*place, offset))] = message
    return given


def _key_of(message: Message, record: FakeRecord) -> object:
    """Equal for equal keys, which may be records. A message without a key has no order."""
    if message.raw_key is not None:
        return message.raw_key
    return record if message.key is None else pformat(message.key)


def _outcome(sequences: list["_Sequence"], order: Iterable[FakeRecord]) -> Outcome:
    of_record = {record: sequence for sequence in sequences for record in sequence.messages}
    outcome = Outcome()
    for record in order:
        sequence = of_record[record]
        if record in sequence.dead_letters:
            outcome.dead_letters.append(sequence.dead_letters[record])
        elif not letters.is_for_another(record, sequence.rules.group):
            (outcome.processed if record in sequence.finished else outcome.waiting).append(
                sequence.messages[record]
            )
    return outcome


class _Calls:
    """The running calls. One that follows an outage runs alone, as when a consumer has slowed down."""

    def __init__(self) -> None:
        self._ended = threading.Condition()
        self._running = 0

    @contextmanager
    def together(self) -> Iterator[None]:
        with self._ended:
            self._running += 1
        try:
            yield
        finally:
            with self._ended:
                self._running -= 1
                self._ended.notify_all()

    @contextmanager
    def alone(self) -> Iterator[None]:
        with self._ended:
            self._ended.wait_for(lambda: not self._running)
            yield


class _Sequence:
    """The messages of one partition or key, and a processor's `Surroundings` that never sleep."""

    def __init__(
        self, rules: Rules, begin: _Begin, watch: Caller, messages: dict[FakeRecord, Message], calls: _Calls
    ) -> None:
        self.rules = rules
        self.messages = messages
        self.finished: set[FakeRecord] = set()
        self.dead_letters: dict[FakeRecord, DeadLetter] = {}
        self._begin = begin
        self._watch = watch
        self._calls = calls
        self._outages = 0
        self.is_revoked = False

    def run(self) -> None:
        work = Work(
            rules=self.rules,
            breaker=Breaker(sys.maxsize),  # `_report` stops the sequence where a real breaker would open
            read=self._read,
            begin=self._call,
            watch=self._report,
            write_dead_letter=self._note_dead_letter,
        )
        processor = Processor(work, self)
        collector = Collector(self.rules)
        collector.add([*self.messages], 0)
        try:
            while batch := collector.take():
                processor.process(batch)
        except Abandoned as end:
            if end.__cause__:
                raise end.__cause__ from None

    def pause(self, seconds: float) -> None:
        del seconds

    def finish(self, records: list[FakeRecord]) -> None:
        self._outages = 0
        self.finished.update(records)

    def _call(self, given: Any) -> None:
        with self._calls.alone() if self._outages else self._calls.together():
            for _ in self._begin(given) or ():
                pass

    def _read(self, record: FakeRecord, attempt: int) -> Message:
        message = for_attempt(self.messages[record], attempt)
        message.offset = record.offset()
        return message

    def _report(self, event: Event) -> None:
        self._outages = self._outages + 1 if event.kind == "waiting" else 0
        self.is_revoked = self._outages >= self.rules.breaker
        self._watch.call(event)

    def _note_dead_letter(self, record: FakeRecord, error: BaseException, attempts: int) -> str:
        error_class = letters.class_of(error).value
        self.dead_letters[record] = DeadLetter(self.messages[record], error, error_class, attempts)
        return ""
