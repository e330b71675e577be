"""The base class of this package's errors."""


class MessagingError(Exception):
    """An error that a person can fix; the message says what is wrong, and what to do."""


class CommandError(MessagingError):
    """A command cannot do what it was asked to."""
