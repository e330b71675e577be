"""How much a producer sends while Kafka throttles it, as under the disk guard's hold. Pure.

Kafka stores a request first, and then ignores the connection for the request's size divided by the quota:
four minutes for a full batch under a hold, even if the hold ends meanwhile. So a throttled producer sends in
rounds that begin with one message, and grow until Kafka throttles again.
"""

from messaging.conventions.disk_guard import HELD_RATE

BRIEF_SECONDS = 1.0
"""Rounds grow in spite of such throttles. Those of a quota of requests are no longer."""
PAUSE_SECONDS = 5.0
"""The longest wait for a throttle's end. The next message then shows whether the quota is still there."""
CALM_SECONDS = 30.0
"""The rounds end after so long without a throttle. Kafka measures a rate over 11 seconds."""
FIRST_BYTES = 1000
_GROWTH = 1.5
FIRST_CREDIT = 32_000
"""What a new producer may send before an answer. A hold takes that much without a throttle."""
TRUSTED_BYTES = 2_000_000


class Credit:
    """What a new producer may send. It grows only with Kafka's answers, in case a hold is on."""

    def __init__(self) -> None:
        self.bytes = FIRST_CREDIT
        self._answered = 0
        self._renewed_at = 0.0

    @property
    def is_over(self) -> bool:
        """Whether the producer may send freely."""
        return self._answered > TRUSTED_BYTES

    def take(self, size: int) -> bool:
        """Spends some of it, unless none is left."""
        if self.bytes <= 0:
            return False
        self.bytes -= size
        return True

    def earn(self, size: int) -> None:
        """Notes a message that Kafka has taken or refused."""
        self.bytes += 3 * size
        self._answered += size

    def renew(self, now: float) -> None:
        """Gives the first credit again each second, so that a partition without answers stops no other."""
        if now - self._renewed_at >= 1:
            self.bytes, self._renewed_at = max(self.bytes, FIRST_CREDIT), now


class Allowance:
    """The rounds of one producer that Kafka has throttled."""

    def __init__(self, throttle_seconds: float, now: float) -> None:
        self._throttle_seconds = throttle_seconds
        self._throttled_at = now
        self._calm_since: float | None = None
        """None until the first round: only a write shows whether Kafka still throttles."""
        self._bytes = FIRST_BYTES

    def note_throttle(self, seconds: float, now: float) -> None:
        """Notes one more throttle."""
        if seconds > BRIEF_SECONDS:
            self._throttle_seconds, self._throttled_at = seconds, now
            self._calm_since, self._bytes = None, FIRST_BYTES
        elif self._calm_since is not None:
            self._calm_since = now

    def is_over(self, now: float) -> bool:
        """Whether the producer may send freely again."""
        return self._calm_since is not None and now - self._calm_since > CALM_SECONDS

    def begin_round(self, first_size: int, now: float) -> int:
        """Returns the bytes that may be sent now, of which the last message may take more; 0 in the pause.

        A large message waits for as long as a hold would charge for it.
        """
        if self._calm_since is None:
            pause = min(self._throttle_seconds, max(PAUSE_SECONDS, first_size / HELD_RATE))
            if now < self._throttled_at + pause:
                return 0
            self._calm_since = now
        return self._bytes

    def note_round(self, sent_bytes: int) -> None:
        """Lets the next round be larger if this one was full."""
        if sent_bytes >= self._bytes:
            self._bytes = int(sent_bytes * _GROWTH)
