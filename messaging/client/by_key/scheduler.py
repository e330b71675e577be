"""Makes the calls that the schedule allows. A message that waits for a delay or a future holds no thread."""

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from messaging.client import letters
from messaging.client.by_key.backlog import Backlog
from messaging.client.by_key.schedule import Job, Schedule
from messaging.client.by_key.throttle import Throttle
from messaging.client.by_key.workers import Workers
from messaging.client.damage import DamageGate
from messaging.client.errors import Abandoned
from messaging.client.partition import MOST_HELD, Partition, Position
from messaging.client.results import Deliveries, is_async
from messaging.client.steps import Failure, Steps, Work
from messaging.kafka.progress_note import Progress, keys_per_note
from messaging.registry.client import RegistryError

TICK_SECONDS = 0.1
"""How often the scheduler asks whether the throttle allows a call again, and whether the loop is closed."""


class KeyedPartition(Partition):
    """An assigned partition whose records the scheduler processes. The scheduler's lock guards it."""

    def __init__(
        self, scheduler: "Scheduler", stopping: threading.Event, gate: DamageGate, inherited: Progress | None
    ) -> None:
        super().__init__(stopping, gate)
        self._scheduler = scheduler
        group = scheduler.work.rules.group
        self.backlog = Backlog(inherited, lambda record: not letters.is_for_another(record, group))
        self.steps = Steps(scheduler.work, self)
        self.calls = 0
        """The number of its messages that are in the handler, or whose failure is being dealt with."""
        self.finished = 0
        scheduler.add(self)

    @property
    def has_room(self) -> bool:
        """Waiting keys keep their records, so fetching must go on long before all is done."""
        return not self.holds(0.75)

    @property
    def stands_at(self) -> int | None:
        """A key that waits while the others go on is no standstill."""
        waits_for_all = self.backlog and (self.paused or self._scheduler.throttle.is_failing)
        return self.finished if self.calls or self.backlog.holds_others_back or waits_for_all else None

    def position(self) -> Position | None:
        """The oldest unfinished message, and the note of what is finished behind it."""
        with self._scheduler.lock:
            progress = self.backlog.progress()
        return Position(progress.offset, progress.note()) if progress else None

    def put(self, records: list[Any]) -> None:
        """Takes fetched records and end-of-partition events."""
        with self._scheduler.lock:
            self.backlog.add(records)
            self._scheduler.offer(self)

    def holds(self, share: float = 1.0) -> bool:
        """Whether the unfinished records exceed this share of `MOST_HELD`."""
        return self.backlog.held_bytes > MOST_HELD * share

    def leave(self) -> None:
        """Begins no further call."""
        super().leave()
        self._scheduler.forget(self)

    def join(self, seconds: float) -> bool:
        """Waits for the running calls; False if they take longer than `seconds`."""
        with self._scheduler.lock:
            return self._scheduler.call_ended.wait_for(lambda: not self.calls, max(0.0, seconds))


_Job = Job[KeyedPartition]


class Scheduler:
    """Processes the records of all partitions of a consumer that has `concurrency`."""

    def __init__(self, work: Work, freed: threading.Event, is_loop_closed: Callable[[], bool]) -> None:
        """Starts a thread for the delays. `freed` is set whenever a full partition has made room."""
        most = work.rules.concurrency or 1
        self.work = work
        self.lock = threading.RLock()
        self.call_ended = threading.Condition(self.lock)
        self._delay_added = threading.Condition(self.lock)
        self._freed = freed
        self._is_loop_closed = is_loop_closed
        self.throttle = Throttle(most, work.rules.breaker)
        self._schedule = Schedule[KeyedPartition](self.throttle)
        self._blocking = Workers(most, self._run)
        self._calling = Workers(1, self._run) if is_async(work.rules.handle) else self._blocking
        self._awaited: dict[_Job, Iterator[Any]] = {}
        self._ended: deque[tuple[_Job, bool | None]] = deque()
        """The jobs that are finished, until a thread that has the lock tells the schedule."""
        self._is_one_waiting = False
        self._is_closed = False
        self._partitions: set[KeyedPartition] = set()
        threading.Thread(target=self._keep_time, name="messaging-delays", daemon=True).start()

    def add(self, partition: KeyedPartition) -> None:
        """Counts an assigned partition."""
        with self.lock:
            self._partitions.add(partition)
            self._share_notes()

    def offer(self, partition: KeyedPartition) -> None:
        """Looks at a partition that has new records."""
        with self.lock:
            self._schedule.offer(partition)
            self._start_calls()

    def forget(self, partition: KeyedPartition) -> None:
        """Drops the delayed messages of a revoked partition."""
        with self.lock:
            self._schedule.forget(partition)
            self._partitions.discard(partition)
            self._share_notes()

    def close(self) -> None:
        """Ends the threads, each after its current call."""
        with self.lock:
            self._is_closed = True
            self._delay_added.notify()
        self._calling.close()
        self._blocking.close()

    def _share_notes(self) -> None:
        most_keys = max(1, keys_per_note(len(self._partitions)))
        for partition in self._partitions:
            partition.backlog.most_keys = most_keys

    def _keep_time(self) -> None:
        with self.lock:
            while not self._is_closed:
                self._start_calls()
                if self._is_loop_closed():  # its futures never end: the caller abandons them
                    for job in [*self._awaited]:
                        self._wake(job)
                due = self._schedule.next_due
                self._delay_added.wait(min(TICK_SECONDS, due - time.monotonic()) if due else TICK_SECONDS)

    def _start_calls(self) -> None:
        while job := self._schedule.take():
            job.partition.calls += 1
            # a repeat may wait for the registry or a queue, which must not hold up the other async calls
            (self._blocking if job.tries.failures else self._calling).submit((self._attempt, job))

    def _run(self, task: tuple[Callable[[_Job], None], _Job]) -> None:
        step, job = task
        try:
            step(job)
        except BaseException as error:  # noqa: BLE001 - the consumer's loop raises it
            partition = job.partition
            partition.crash = partition.crash or (error.__cause__ if isinstance(error, Abandoned) else error)
            with self.lock:
                partition.leave()
                self._schedule.drop(job)
                self._end_call(job)

    def _attempt(self, job: _Job) -> None:
        if job.partition.is_revoked:
            raise Abandoned
        steps = job.partition.steps
        messages = job.tries.final or steps.decode([job.record], job.tries.attempt)
        if isinstance(messages, Failure):
            self._fail(job, messages)
            return
        try:
            futures = self.work.begin(messages[0])
        except (Exception, SystemExit) as raised:  # noqa: BLE001 - whatever a handler raises is about its message
            self._fail(job, steps.failure_of(raised))
        else:
            if futures is None:
                self._finish(job, worked=True)
            else:
                self._go_on(futures, job)

    def _go_on(self, futures: Iterator[Any], job: _Job) -> None:
        """Takes the next future of the handler's work, and comes back when that is done."""
        try:
            if type(future := next(futures, None)) is Deliveries:
                future = next(futures)
        except (Exception, SystemExit) as raised:  # noqa: BLE001 - as above
            self._fail(job, job.partition.steps.failure_of(raised))
            return
        if future is None:
            self._finish(job, worked=True)
        elif hasattr(future, "add_done_callback"):
            self._awaited[job] = futures
            future.add_done_callback(lambda _: self._wake(job))
        else:
            self._blocking.submit((partial(self._go_on, futures), job))

    def _wake(self, job: _Job) -> None:
        if futures := self._awaited.pop(job, None):
            self._calling.submit((partial(self._go_on, futures), job))

    def _fail(self, job: _Job, failure: Failure) -> None:
        self._blocking.submit((partial(self._deal_with, failure), job))

    def _deal_with(self, failure: Failure, job: _Job) -> None:
        """Reports the failure, or writes the dead letter. Both may block."""
        is_outage = (failure.is_outage or isinstance(failure.error, RegistryError)) and not job.tries.final
        worked = False if is_outage else None
        delay = job.partition.steps.after_failure([job.record], failure, job.tries)
        if isinstance(delay, tuple):
            self._finish(job, worked=worked)
            return
        with self.lock:
            self._schedule.delay(job, worked, delay)
            self._delay_added.notify()
            self._end_call(job)

    def _finish(self, job: _Job, *, worked: bool | None) -> None:
        """Only one thread waits for the lock, for all: a queue of them costs a thread switch a message."""
        self._ended.append((job, worked))
        if self._is_one_waiting:
            return
        self._is_one_waiting = True
        with self.lock:
            self._is_one_waiting = False
            while self._ended:
                job, worked = self._ended.popleft()
                held_bytes = job.partition.backlog.held_bytes
                self._schedule.finish(job, worked)
                if held_bytes > MOST_HELD >= job.partition.backlog.held_bytes:
                    self._freed.set()
                job.partition.finished += 1
                if worked:  # the breaker never opens here, but the steps ask it whether others succeed
                    self.work.breaker.worked += 1
                self._end_call(job)

    def _end_call(self, job: _Job) -> None:
        job.partition.calls -= 1
        if not job.partition.calls and job.partition.is_revoked:
            self.call_ended.notify_all()
        self._start_calls()
