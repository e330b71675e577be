"""Calls the handler with the records of one partition, in order, until each is finished.

The calls are made by generators, which yield each future that they wait for. So the partition's thread can
run them, and for an `async` handler the event loop, without a change of threads for each message.
The consumer and `messaging.client.testing` both run this code, each in its own `Surroundings`.
"""

import sys
import time
from collections import deque
from collections.abc import Iterable, Iterator
from itertools import repeat
from typing import Any, Protocol

from messaging.client import letters, outages
from messaging.client.errors import Abandoned
from messaging.client.forwarding import Call, Lead
from messaging.client.message import Message
from messaging.client.results import Deliveries
from messaging.client.steps import Failure, Records, Revocable, Steps, Tries, Work

BREAKER_POLL_SECONDS = 0.1
"""How often a partition asks whether the circuit breaker lets it continue."""
_DECODING_SECONDS = 0.002
"""How long the thread decodes messages for the event loop, in which nobody may wait for the registry."""
_NO_FUTURES: Iterator[Any] = iter(())
type _Decoded = list[Message] | Failure


class Surroundings(Revocable, Protocol):
    """What a processor needs of its partition."""

    def pause(self, seconds: float) -> None:
        """Waits, but no longer than until the partition is revoked."""

    def finish(self, records: Records) -> None:
        """Notes that these records, and all before them, need no more work."""


class Processor:
    """Processes the records of one partition in order. Raises Abandoned when the partition is revoked."""

    def __init__(self, work: Work, partition: Surroundings) -> None:
        self._work = work
        self._rules = work.rules
        self._partition = partition
        self._steps = Steps(work, partition)
        self._lead = Lead(has_dead_letters=work.rules.dead_letters)

    def process(self, records: Records, *, has_more: bool = False) -> None:
        """Finishes a batch; without `batch_size`, one record after another.

        With `has_more`, deliveries that the handler has returned may be left to the next call.
        """
        group = self._rules.group
        own = [
            record for record in records if not (record.headers() and letters.is_for_another(record, group))
        ]
        parts = deque([own] if own and self._rules.batch_size else [[record] for record in own])
        try:
            while failed := self._try(parts, 1, has_more=has_more):
                self._repeat(*failed, parts)
        except BaseException:
            self._take_back_calls()  # or they could land behind those of the partition's next consumer
            raise
        if records and not self._lead.calls:
            self._partition.finish(records)

    def _repeat(self, records: Records, first: Failure, parts: deque[Records]) -> None:
        """Finishes the records, or puts the parts of a failed batch before `parts`, to isolate bad ones."""
        tries = Tries()
        failure = first
        while not isinstance(outcome := self._steps.after_failure(records, failure, tries), tuple):
            self._partition.pause(outcome)
            if tries.final is None:
                # Calls that have run ahead are made again, so that each key ends with its newest message.
                parts.extendleft(reversed(self._take_back_calls()))
                if not (failed := self._try(deque([records]), tries.attempt)):
                    return
                _, failure = failed
        if outcome:
            parts.extendleft(part for part in reversed(outcome) if part)
        else:
            self._partition.finish(records)

    def _take_back_calls(self) -> list[Records]:
        """Waits for the deliveries of the unfinished calls, and returns the calls' records."""
        taken = []
        while self._lead.calls:
            for _ in self._advance(self._lead.calls[0]):
                pass
            call = self._lead.take_oldest()
            self._work.breaker.leave(call.ticket, None)
            taken.append(call.records)
        return taken

    def _try(
        self, parts: deque[Records], attempt: int, *, has_more: bool = False
    ) -> tuple[Records, Failure] | None:
        """Takes one part after another and finishes it, up to the first that fails. Returns that one."""
        calls = self._lead.calls
        while not (calls and calls[0].failure):
            left = len(parts)
            if parts and not (self._partition.is_revoked or self._lead.is_broken):
                self._follow(self._call_each(parts, self._decode(parts, attempt)))
            if len(parts) < left:
                continue
            if calls and (parts or not has_more or self._partition.is_revoked):
                self._follow(self._finish_calls(all_of_them=True))
            elif not parts:
                return None
            elif self._partition.is_revoked:
                raise Abandoned
            else:
                self._partition.pause(BREAKER_POLL_SECONDS)
        call = self._lead.take_oldest()
        failure = call.failure
        assert failure  # noqa: S101 - the loop has ended for it
        self._work.breaker.leave(call.ticket, False if failure.is_outage else None)
        return call.records, failure

    def _decode(self, parts: deque[Records], attempt: int) -> Iterable[_Decoded]:
        """The messages of the first parts. Each is decoded when it is needed, unless a loop needs it."""
        decoded = map(self._steps.decode, [*parts], repeat(attempt))
        if not self._work.follow_in_loop:
            return decoded
        deadline = time.monotonic() + _DECODING_SECONDS
        ready = []
        for messages in decoded:
            ready.append(messages)
            if type(messages) is Failure or time.monotonic() > deadline:
                break
        return ready

    def _follow(self, futures: Iterator[Any]) -> None:
        if self._work.follow_in_loop:
            self._work.follow_in_loop(futures)
        for _ in futures:
            pass

    def _call_each(self, parts: deque[Records], decoded: Iterable[_Decoded]) -> Iterator[Any]:
        """Ends early at a failure, a revocation or an open circuit breaker."""
        partition, breaker, begin, lead = self._partition, self._work.breaker, self._work.begin, self._lead
        is_batch = self._rules.batch_size is not None
        older = sys.exception()
        for messages in decoded:
            if partition.is_revoked or (ticket := breaker.enter()) is None:
                return
            records = parts.popleft()
            try:
                if isinstance(messages, list):
                    futures = begin(messages if is_batch else messages[0])
                    if futures is None and not lead.calls:
                        breaker.leave(ticket, True)
                        partition.finish(records)
                        continue
                    call = Call(records, ticket, futures or _NO_FUTURES)
                else:
                    call = Call(records, ticket, _NO_FUTURES, messages)
            except (Exception, SystemExit) as raised:  # noqa: BLE001 - it is about the message
                call = Call(records, ticket, _NO_FUTURES, self._failure_of(raised, older))
            yield from self._advance(call)
            may_go_on = lead.add(call, may_go_on=not (is_batch or breaker.is_open))
            if not may_go_on or lead.is_oldest_due:
                yield from self._finish_calls(all_of_them=not may_go_on)
                if lead.calls and lead.calls[0].failure:
                    return
            lead.note_going_on()

    def _advance(self, call: Call) -> Iterator[Any]:
        """Goes through a call's work until only deliveries are left; the next time, to its end."""
        older = sys.exception()
        try:
            for future in call.futures:
                if type(future) is Deliveries:
                    call.deliveries = future
                    return
                yield future
        except (Exception, SystemExit) as raised:  # noqa: BLE001 - it is about the message
            call.failure = self._failure_of(raised, older)

    def _finish_calls(self, *, all_of_them: bool) -> Iterator[Any]:
        """Finishes the oldest calls in their order, up to the first that has failed."""
        lead = self._lead
        while lead.calls and (all_of_them or lead.is_oldest_due):
            yield from self._advance(lead.calls[0])
            if lead.calls[0].failure:
                return
            call = lead.take_oldest()
            self._work.breaker.leave(call.ticket, True)
            self._partition.finish(call.records)

    def _failure_of(self, raised: BaseException, older: BaseException | None) -> Failure:
        outages.detach(raised, older)
        return self._steps.failure_of(raised)
