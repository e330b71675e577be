"""A pool of daemon threads. Python waits for those of ThreadPoolExecutor at exit, even for a hung handler.

Threads that compete for the interpreter cost more than a quick task does. So a thread takes one task after
another, and only one more is called at a time, which gets the interpreter as soon as a task blocks.
"""

import queue
import threading
from collections import deque
from collections.abc import Callable


class Workers[Task]:
    """Passes tasks to `run` in up to `most` threads, which start when they are needed. It must not raise."""

    def __init__(self, most: int, run: Callable[[Task], None]) -> None:
        self._most = most
        self._run = run
        self._tasks: deque[Task] = deque()
        self._lock = threading.Lock()
        self._threads = 0
        self._idle = 0
        self._calls: queue.SimpleQueue[bool] = queue.SimpleQueue()
        """True wakes an idle thread, and False ends it."""
        self._is_one_called = False
        self._last_taker = 0

    def submit(self, task: Task) -> None:
        """Queues a task, and returns at once."""
        self._tasks.append(task)
        if not self._is_one_called:
            self._call_one()

    def close(self) -> None:
        """Lets the threads end after the queued tasks."""
        self._calls.put(False)

    def _call_one(self) -> None:
        with self._lock:
            if self._is_one_called:
                return
            if self._idle:
                self._idle -= 1
                self._is_one_called = True
                self._calls.put(True)
            elif self._threads < self._most:
                self._is_one_called = self._add_thread()

    def _add_thread(self) -> bool:
        try:
            threading.Thread(target=self._work, name="messaging-handler", daemon=True).start()
        except RuntimeError:
            if not self._threads:
                raise
            self._most = self._threads  # the process may have no more, as under a container's limit
            return False
        self._threads += 1
        return True

    def _work(self) -> None:
        while True:
            with self._lock:
                self._is_one_called = False
            while self._run_tasks():
                pass
            if not self._calls.get():
                self._calls.put(False)
                return

    def _run_tasks(self) -> bool:
        """Runs tasks until there are none, or others have taken over. Returns False if it is idle now."""
        this_thread, tasks = threading.get_ident(), self._tasks
        while True:
            try:
                task = tasks.popleft()
            except IndexError:
                break
            self._last_taker = this_thread
            if tasks and not self._is_one_called:
                self._call_one()
            self._run(task)
            if self._last_taker != this_thread and self._is_one_called:
                break
        with self._lock:
            is_needed = bool(tasks) and not self._is_one_called
            self._idle += not is_needed
        return is_needed
