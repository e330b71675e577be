"""Errors that handlers raise to say what happens to their message, and errors of the clients themselves.

After any other error of a handler, the message is tried again.
"""

import sys
from types import TracebackType

from messaging.errors import MessagingError


class InvalidMessage(MessagingError):
    """The content breaks a rule: the message goes to ``validation_error`` without retries."""


class Unprocessable(MessagingError):
    """The message is valid, but can never be processed: it goes to ``processing_error`` without retries."""


class Unavailable(MessagingError):
    """A service that the handler needs is unavailable: the message waits, without using up its attempts.

    If the handler succeeds for other messages meanwhile, the attempts do count, unless `always_wait` is set.
    """


class StaleTable(Unavailable):
    """A table has not caught up, or has fallen behind. A handler's message waits for it without a limit."""


class Unreadable(MessagingError):
    """The bytes do not match any schema: the message goes to ``poison`` without retries."""


class Undelivered(MessagingError):
    """Messages were refused, and nobody read their results. The text gives count, topics and reasons."""


class Abandoned(BaseException):
    """Leaves the message unprocessed and stops its partition. If it has a cause, the consumer raises that."""


class SettingsError(MessagingError):
    """An operator must act: a setting or login is wrong, a topic does not exist, or an ACL is missing.

    If the program does not catch this error, Python prints only the message, without a traceback.
    """

    def __init__(self, *args: object) -> None:
        super().__init__(*args)
        if sys.excepthook is sys.__excepthook__:
            sys.excepthook = _print_without_traceback


class BrokenTable(SettingsError):
    """A table reads no more. If a handler raises this, its consumer ends, and the message is read again."""


def _print_without_traceback(
    kind: type[BaseException], error: BaseException, trace: TracebackType | None
) -> None:
    if isinstance(error, SettingsError):
        sys.stderr.write(f"error: {error}\n")
    else:
        sys.__excepthook__(kind, error, trace)
