"""Sends a signal to a process so that its main thread does not notice. The kernel may do that by itself."""

import os
import sys
import threading
from pathlib import Path

import pytest

from tests.support.harness import wait_for

needs_threads_of_others = pytest.mark.skipif(
    not Path("/proc/self/task").exists(), reason="only Linux lists the threads of another process"
)


def send_to_another_thread(pid, number):
    """Waits until the main thread sleeps, and then signals another thread that does not block the signal."""
    threads = Path(f"/proc/{pid}/task")

    def status(thread, name):
        return (threads / str(thread) / "status").read_text().partition(f"\n{name}:")[2].split()[0]

    def receivers():
        others = {int(thread.name) for thread in threads.iterdir()} - {pid}
        return [thread for thread in others if not int(status(thread, "SigBlk"), 16) >> (number - 1) & 1]

    wait_for(lambda: status(pid, "State") == "S" and receivers(), "a main thread that waits", pause=0.01)
    # Linux prefers the thread whose id `kill` names.
    os.kill(min(receivers()), number)


def main_thread_is_in(*functions):
    """Whether this process's main thread is in a function with one of these names."""
    return sys._current_frames()[threading.main_thread().ident].f_code.co_name in functions
