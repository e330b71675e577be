"""The operators' command line."""

import time

STARTED = time.monotonic()
"""When the command began to load."""
