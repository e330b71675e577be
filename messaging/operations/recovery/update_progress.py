"""Sums up what a running `pulumi up` has printed. It repeats only names of resources, never their values."""

import re
import time

from messaging.texts.spellings import rounded_duration
from messaging.texts.text import counted, short_list

_STEP = re.compile(r"\W*(?P<type>\w\S*:\S+) (?P<name>\S+) (?:creat|updat|delet|replac)(?P<tense>ing|ed)\b")
_COMPONENTS = ("pulumi:pulumi:Stack", "messaging:")
"""Pulumi reports their end only with that of the whole update."""


class UpdateProgress:
    """One thread gives it Pulumi's lines, and another one asks for reports."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._is_done: dict[tuple[str, str], bool] = {}

    def read(self, line: str) -> None:
        """Take a line of Pulumi's output."""
        if (step := _STEP.match(line)) and not step["type"].startswith(_COMPONENTS):
            self._is_done[step["type"], step["name"]] = step["tense"] == "ed"

    def report(self) -> str:
        """Return how long the update has run, what it has done, and what it waits for."""
        steps = self._is_done.copy()
        waiting = [name for (_, name), is_done in steps.items() if not is_done]
        done = counted(sum(steps.values()), "resource")
        text = f"after {rounded_duration(time.monotonic() - self._began)}: {done} done"
        return f"{text}, waiting for {short_list(waiting, shown=3)}" if waiting else text
