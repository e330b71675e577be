"""``python -m messaging.plugins.cli [begin]``: provides the Pulumi CLI; ``begin`` only prepares it."""

import os
import signal
import sys

from messaging.plugins.cli import find, provide

signal.signal(signal.SIGTERM, signal.default_int_handler)
signal.signal(signal.SIGINT, signal.default_int_handler)  # shells make background commands ignore it
try:
    (provide.ready if sys.argv[1:] == ["begin"] else provide.provide)(os.environ)
except find.NoCliError as error:
    sys.exit(f"error: {error}")
except KeyboardInterrupt:
    sys.exit("interrupted: the next run resumes from here")
