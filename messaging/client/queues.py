"""Writes a consumer's dead letters."""

from dataclasses import dataclass
from typing import Any

from messaging.client import letters, refusals
from messaging.client.producer import Producer
from messaging.client.rules import Rules


@dataclass(frozen=True, slots=True)
class Queues:
    """The dead letter queues of a consumer's streams."""

    producer: Producer
    rules: Rules
    absent: set[str]
    """Queues that do not exist."""

    def write(self, record: Any, error: BaseException, attempt: int) -> str:
        """Waits until the dead letter is acknowledged; returns the reason if it is refused."""
        if letters.is_queue(record.topic()):
            return ""  # it is a dead letter already, and a copy would come back to the queue's consumers
        dead_letter = letters.dead_letter(record, error, attempt, self.rules.group, self.rules.service)
        queue = letters.queue_of(dead_letter.pop("topic"), self.absent)
        try:
            self.producer.send_bytes(queue, **dead_letter).result()
        except Exception as refusal:  # noqa: BLE001 - the record must not be skipped, whatever the error
            if refusals.is_missing(refusal):
                # Kafka was unavailable when the consumer looked for queues
                self.absent.add(queue)
            blocked = "its key" if self.rules.concurrency else "the partition"
            return f"{queue} refuses the dead letter, which blocks {blocked}: {refusal}"
        return ""
