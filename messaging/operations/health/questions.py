"""Asks many questions at once, and stops waiting at one deadline."""

import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import docker
import requests

from messaging.errors import MessagingError

_EXPECTED = (MessagingError, docker.errors.DockerException, requests.RequestException, OSError)


class NotShownError(MessagingError):
    """This login can never get the answer, however well the platform is."""


@dataclass(frozen=True, slots=True)
class NoAnswer:
    """Why a question has no answer."""

    reason: str
    error: Exception | None = None
    """None if the time ran out."""

    @property
    def is_late(self) -> bool:
        """Whether the time ran out, which proves no fault."""
        return self.error is None


class DiagnosisDeadline:
    """The time that all questions of a diagnosis share."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.late = NoAnswer(f"no answer within {math.ceil(seconds)} s")
        self._start = time.monotonic()

    def left(self, share: float = 1.0) -> float:
        """Returns the seconds until a share of the time has passed."""
        return max(0.0, self._start + share * self.seconds - time.monotonic())

    def ask[Answer](self, function: Callable[..., Answer], *arguments: Any) -> "Question[Answer]":
        """Starts a question, and returns at once."""
        return Question(self, lambda: function(*arguments))


class Question[Answer]:
    """A call in the background."""

    def __init__(self, deadline: DiagnosisDeadline, call: Callable[[], Answer]) -> None:
        self._deadline = deadline
        self._answer: Answer | NoAnswer = deadline.late
        # A daemon: unlike with a thread pool, the process ends without waiting for what hangs.
        self._thread = threading.Thread(target=self._run, args=[call], daemon=True)
        self._thread.start()

    def _run(self, call: Callable[[], Answer]) -> None:
        try:
            self._answer = call()
        except Exception as error:  # noqa: BLE001 - `answer` raises the unexpected ones
            self._answer = NoAnswer(str(error), error)

    def answer(self, share: float = 1.0) -> Answer | NoAnswer:
        """Waits for the answer, at most until a share of the deadline's time has passed."""
        self._thread.join(self._deadline.left(share))
        answer = self._answer
        if isinstance(answer, NoAnswer) and answer.error and not isinstance(answer.error, _EXPECTED):
            raise answer.error
        return answer

    def answer_or[Default](self, default: Default, share: float = 1.0) -> Answer | Default:
        """Returns the answer, or else the default."""
        answer = self.answer(share)
        return default if isinstance(answer, NoAnswer) else answer


@dataclass(frozen=True, slots=True)
class Gaps:
    """The checks that a diagnosis lacks, each with its reason. No check is left out without an entry."""

    unknown: dict[str, str] = field(default_factory=dict)
    """Those that should have had an answer."""
    skipped: dict[str, str] = field(default_factory=dict)
    """Those that another fault, the login or a limit rules out."""

    def note(self, what: str, reason: str, *, is_expected: bool = False) -> None:
        """Records that something was not checked."""
        (self.skipped if is_expected else self.unknown)[what] = reason

    def known[Answer, Default](
        self, what: str, answer: Answer | NoAnswer, default: Default, *, is_expected: bool = False
    ) -> Answer | Default:
        """Returns the answer; without one, records the gap and returns the default."""
        if isinstance(answer, NoAnswer):
            self.note(what, answer.reason, is_expected=is_expected or isinstance(answer.error, NotShownError))
            return default
        return answer
