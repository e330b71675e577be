"""The entry point of ``messaging``: it completes topic names in a shell without loading much else."""

import atexit
import gc
import os
import sys
from itertools import pairwise

import messaging.machine  # noqa: F401 - refuses an old Python, which cannot parse the next imports
from messaging.errors import MessagingError
from messaging.stack import platforms, state_file

_STACK = ("-s", "--stack", "-e", "--env")


def main() -> None:
    """Completes a topic's name, or runs the command line."""
    if sys.getfilesystemencoding() == "ascii":  # arguments, paths and output may have any character
        os.execv(sys.executable, [sys.executable, "-X", "utf8", *sys.orig_argv[1:]])  # noqa: S606 - itself
    # up to the word to complete, which may be empty
    words = [*os.environ.get("COMP_WORDS", "").split(), ""][: int(os.environ.get("COMP_CWORD") or 0) + 1]
    if os.environ.get("_MESSAGING_COMPLETE") == "complete_bash" and (names := _topics(words)):
        sys.stdout.write("\n".join(names))
        return
    gc.set_threshold(50_000)  # imports create many objects and no garbage
    atexit.register(gc.freeze)  # spares the last garbage collection: a tenth of a short command's time
    from messaging.cli.main import main as run

    run()


def _topics(words: list[str]) -> list[str]:
    """The matching topics if a topic's name is expected: after a verb, and not after an option."""
    *_, before, prefix = ["", "", *words]
    if (
        words[1:2] != ["topic"]
        or before in {"topic", "create"}
        or before.startswith("-")
        or prefix[:1] == "-"
    ):
        return []
    stacks = [after for word, after in pairwise(words) if word in _STACK]
    stack = stacks[-1] if stacks else os.environ.get("PULUMI_STACK") or "dev"
    try:
        resources = state_file.read_file(state_file.find_project(), stack) or ()
        chosen = [after for word, after in pairwise(words) if word == "--platform"]
        name = chosen[-1] if chosen else os.environ.get("MESSAGING_PLATFORM", "")
        resources = platforms.part(resources, platforms.choose(resources, name, stack))
    except MessagingError:
        return []
    topics = state_file.outputs_in(resources).get("topics", ())
    return [name for name in topics if name.startswith(prefix)]
