"""Says how to go on after Ctrl-C or SIGTERM."""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from messaging.cli import output


@contextmanager
def advice_if_interrupted(advice: str) -> Iterator[None]:
    """Print the advice after either signal. SIGTERM runs the block's clean-up, too, as Ctrl-C does."""

    def terminate(number: int, _frame: object) -> NoReturn:
        raise SystemExit(128 + number)

    before = signal.signal(signal.SIGTERM, terminate)
    try:
        yield
    except (KeyboardInterrupt, SystemExit):
        output.say(advice, err=True)
        raise
    finally:
        signal.signal(signal.SIGTERM, before)
