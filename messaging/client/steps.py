"""Decides what becomes of records that fail: tried again, waiting, or a dead letter.

The consumer and `messaging.client.testing` both run this code, with or without `concurrency`.
"""

import logging
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from messaging.client import outages, tracebacks
from messaging.client.breaker import Breaker
from messaging.client.codec import UncompilableError
from messaging.client.errors import Abandoned, BrokenTable, InvalidMessage, SettingsError
from messaging.client.message import Message
from messaging.client.rules import Event, Rules, backoff
from messaging.registry.client import RegistryError

log = logging.getLogger("messaging.client")

_BATCH_REPEATS = 2
"""How often a batch that times out is repeated before it is halved."""
Records = list[Any]


@dataclass(frozen=True, kw_only=True, slots=True)
class Work:
    """The settings and services that all partitions of a consumer share."""

    rules: Rules
    breaker: Breaker
    read: Callable[[Any, int], Message]
    """Decodes a record for an attempt."""
    begin: Callable[[Any], Iterator[Any] | None]
    """Calls the handler, and returns the futures of its unfinished work, as `Caller.begin` does."""
    follow_in_loop: Callable[[Iterator[Any]], None] | None = None
    """For an `async` handler: goes through futures in its event loop, as `Caller.follow_in_loop` does."""
    watch: Callable[[Event], None]
    write_dead_letter: Callable[[Any, BaseException, int], str]
    """Takes record, error and attempts; returns why the queue refused the dead letter, or an empty string."""


class Revocable(Protocol):
    """What the steps need of their partition."""

    @property
    def is_revoked(self) -> bool:
        """Whether no further message may be begun."""


@dataclass(frozen=True, slots=True)
class Failure:
    """How an attempt has failed."""

    error: BaseException
    is_outage: bool = False
    unread: int | None = None
    """The index of the record that could not be decoded; None if the handler failed."""


@dataclass(slots=True)
class Tries:
    """What has happened to a message or a batch so far."""

    attempt: int = 1
    failures: int = 0
    worked: int | None = None
    """The breaker's count of successes at the last outage."""
    final: Failure | None = None
    """The failure that makes it a dead letter, while no queue has accepted that."""


class Steps:
    """What comes before and after a call of the handler, with or without `concurrency`."""

    def __init__(self, work: Work, partition: Revocable) -> None:
        self._work = work
        self._rules = work.rules
        self._partition = partition

    def decode(self, records: Records, attempt: int) -> list[Message] | Failure:
        """Decodes for each attempt anew, as a failed handler may have changed the values."""
        messages: list[Message] = []
        try:
            for record in records:
                message = self._work.read(record, attempt)
                if message.value is None and record.value() is None and not self._rules.tombstones:
                    raise InvalidMessage("it has no value, and this consumer takes no tombstones")  # noqa: TRY301
                messages.append(message)
        except (Exception, SystemExit, Abandoned) as raised:  # noqa: BLE001 - it is about this record
            return Failure(raised, unread=len(messages))
        return messages

    def failure_of(self, raised: BaseException) -> Failure:
        """Judges an error of the handler."""
        classes = tuple(self._rules.outages)
        error = outages.decisive(raised, classes)
        return Failure(error, outages.is_outage(error, classes))

    def after_failure(self, records: Records, failure: Failure, tries: Tries) -> float | tuple[Records, ...]:
        """Returns the seconds until the next try, or the parts that are left: none after a dead letter."""
        error = failure.error
        if tries.final:
            return self._give_up(records[0], error, tries)
        if isinstance(broken := outages.of_table(error), BrokenTable):
            raise Abandoned from broken
        if failure.unread and isinstance(error, UncompilableError | Abandoned):
            return self._split(records, failure)  # the messages before it are finished first
        if isinstance(error, Abandoned):
            raise error
        if isinstance(error, UncompilableError):
            position = f"{records[0].topic()} {records[0].partition()}:{records[0].offset()}"
            raise Abandoned from SettingsError(f"stopped at {position}: {error}")
        may_be_too_large = len(records) > 1 and tries.failures >= _BATCH_REPEATS and outages.is_timeout(error)
        if self._must_wait(failure, tries.worked) and not may_be_too_large:
            kind = "waiting"
            delay = backoff(tries.failures)
        elif len(records) > 1:
            return self._split(records, failure)
        elif tries.attempt >= self._rules.attempts or isinstance(error, outages.PERMANENT):
            tries.final, tries.failures = failure, 0
            return self._give_up(records[0], error, tries)
        else:
            kind = "retry"
            delay = self._rules.delay_after(tries.attempt, tries.failures)
            tries.attempt += 1
        # successes of other messages count only between two outages in quick succession
        is_quick = kind == "waiting" or self._rules.retry_delay is None
        tries.worked = self._work.breaker.worked if failure.is_outage and is_quick else None
        tries.failures += 1
        self._report(kind, records[0], error, self._reason_to_repeat(failure))
        return delay

    def _reason_to_repeat(self, failure: Failure) -> str:
        """Names the error, and the outage if that is hidden inside it."""
        outage = outages.outage_in(failure.error, tuple(self._rules.outages)) if failure.is_outage else None
        if outage is None or outage is failure.error:
            return reason_of(failure.error)
        return f"{reason_of(failure.error)} (the outage: {reason_of(outage)})"

    def _must_wait(self, failure: Failure, worked_before: int | None) -> bool:
        if isinstance(failure.error, RegistryError) or outages.of_table(failure.error):
            return True
        # if the service works for other messages, the fault is in these
        works_for_others = worked_before not in (None, self._work.breaker.worked)
        is_at_fault = works_for_others and not self._rules.waits_for_any_outage
        return failure.is_outage and (not is_at_fault or outages.is_rate_limit(failure.error))

    def _split(self, records: Records, failure: Failure) -> tuple[Records, ...]:
        if (index := failure.unread) is not None:
            return records[:index], [records[index]], records[index + 1 :]
        reason = f"a batch of {len(records)} is halved: {reason_of(failure.error)}"
        self._report("retry", records[0], failure.error, reason)
        half = len(records) // 2
        return records[:half], records[half:]

    def _give_up(self, record: Any, error: BaseException, tries: Tries) -> float | tuple[()]:
        """Writes a dead letter, which is tried until a queue accepts it: the message would be lost."""
        if not self._rules.dead_letters:
            raise error
        if self._partition.is_revoked:
            raise Abandoned
        if refusal := self._work.write_dead_letter(record, error, tries.attempt):
            self._report("stuck", record, error, refusal)
            tries.failures += 1
            return backoff(tries.failures - 1)
        self._report("dead letter", record, error, reason_of(error))
        return ()

    def _report(self, kind: str, record: Any, error: BaseException, reason: str) -> None:
        position = (record.topic(), record.partition(), record.offset())
        level = {"retry": logging.INFO, "stuck": logging.ERROR}.get(kind, logging.WARNING)
        has_traceback = kind == "dead letter" and tracebacks.is_useful(error)
        log.log(level, "%s: %s %d:%d: %s", kind, *position, reason, exc_info=error if has_traceback else None)
        try:
            self._work.watch(Event(kind, *position, reason, error))
        except Exception:
            log.exception("watch failed on the event %r", kind)


def reason_of(error: BaseException) -> str:
    """An error as events and the log show it."""
    return f"{type(error).__name__}: {error}"
