"""Notices a fork, also one that skips Python's hooks, as uWSGI's does by default."""

import mmap
import os
import sys
from contextlib import suppress

_WIPE_ON_FORK = 18
"""Linux's MADV_WIPEONFORK."""
_NO_ADVICE = -1


class Origin:
    """The process that has made an object."""

    def __init__(self) -> None:
        self._process = os.getpid()
        self.mark = _mark_that_a_fork_wipes()
        """While it begins with 1, the process is the same, and no system call need tell."""

    def is_forked(self) -> bool:
        """Whether the caller runs in another process."""
        return not self.mark[0] and self._process != os.getpid()


def _mark_that_a_fork_wipes() -> mmap.mmap | bytes:
    """Returns memory that begins with 1 in this process only, or else with 0 in all."""
    if sys.platform == "linux":
        with suppress(OSError):
            page = mmap.mmap(-1, 1, mmap.MAP_PRIVATE)
            page.madvise(_WIPE_ON_FORK)
            try:
                page.madvise(_NO_ADVICE)  # some emulators accept all advice, and follow none
            except OSError:
                page[0] = 1
                return page
    return b"\0"
