"""The errors of a store. Each message is one sentence that names the store."""

from collections.abc import Sequence

from messaging.errors import MessagingError
from messaging.kafka.damage import DamagedRange


class StoreError(MessagingError):
    """The store is down, is full, refuses the login, or cannot be used for another reason."""


class AwayError(StoreError):
    """The store does not answer, so its login cannot be checked."""


class ConflictError(StoreError):
    """The store's newest point is not the one that the writer knows."""


class DamagedError(StoreError):
    """An object has changed since it was written, or is missing."""

    batches: Sequence[DamagedRange] = ()
    """For a piece that is as it was written: the batches that were damaged before."""


class MissingError(DamagedError):
    """An object is missing."""
