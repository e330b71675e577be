"""``python -m plugins.cli [begin]``: provides the Pulumi CLI; ``begin`` only prepares it."""

import os
import signal
import sys
from typing import NoReturn

from plugins.cli import find, provide


def _interrupt(*_: object) -> NoReturn:
    raise KeyboardInterrupt


signal.signal(signal.SIGTERM, _interrupt)
signal.signal(signal.SIGINT, _interrupt)  # shells make background commands ignore interrupts
try:
    (provide.ready if sys.argv[1:] == ["begin"] else provide.provide)(os.environ)
except find.NoCliError as error:
    sys.exit(f"error: {error}")
except KeyboardInterrupt:
    sys.exit("interrupted: the next run resumes from here")
