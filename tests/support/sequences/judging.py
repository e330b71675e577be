"""Judges the record of a sequence. Pure."""

import itertools
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from tests.support.sequences.messages import Name
from tests.support.sequences.record import Reads, Record, Report, Stored, Writes

STILL_SECONDS = 30
"""How long a client may wait while `health` says healthy. Consumers may take that long to leave a broker."""


class Wait(NamedTuple):
    """A time in which a client got no further with a key or a partition."""

    client: str
    began: float
    ended: float

    @property
    def seconds(self) -> float:
        return self.ended - self.began


def losses(record: Record) -> Iterator[str]:
    """Yields each way in which Kafka, a group or the backup has lost, changed or reordered messages."""
    own = record.writes.acknowledged.keys()
    if not own:
        yield "no message was acknowledged, so the sequence shows nothing"
    acknowledged = record.earlier | own
    yield from _compare("Kafka", record.kafka, acknowledged)
    for group, reads in record.groups.items():
        yield from _compare(f"the group {group}", [message for message, _ in reads.messages], own)
    yield from _compare("the backup", record.backup, acknowledged)
    in_kafka = {(message.partition, message.offset): message.name for message in record.kafka}
    if others := [saved for saved in record.backup if in_kafka.get(saved[:2]) != saved.name]:
        yield f"the backup differs from Kafka at {_some(map(_place, others))}"
    yield from _false_claims(record)


def false_health(record: Record) -> Iterator[str]:
    """Yields each client that stood still while `health` said healthy, again and again."""
    worst: dict[str, float] = {}
    stretches = list(_healthy_stretches(record.reports))
    for wait in waits(record.writes, record.groups, record.ended):
        for began, ended in stretches:
            seconds = min(ended, wait.ended) - max(began, wait.began)
            worst[wait.client] = max(seconds, worst.get(wait.client, 0))
    for client, seconds in worst.items():
        if seconds > STILL_SECONDS:
            yield f"health said healthy for {seconds:.0f} s while {client} stood still"


def waits(writes: Writes, groups: Mapping[str, Reads], now: float) -> Iterator[Wait]:
    """Yields the waits of all clients. Those that go on end `now`."""
    yield from write_waits(writes, now)
    for group, reads in groups.items():
        yield from read_waits(group, reads, writes, now)


def write_waits(writes: Writes, now: float) -> Iterator[Wait]:
    """Yields how long each message waited. A refused one waits until its key takes a message again."""
    next_success: dict[int, float] = {}
    for name in sorted(writes.sent, reverse=True):
        if name in writes.acknowledged:
            next_success[name.key] = writes.acknowledged[name]
        yield Wait("the writer", writes.sent[name], next_success.get(name.key, now))


def read_waits(group: str, reads: Reads, writes: Writes, now: float) -> Iterator[Wait]:
    """Yields how long each acknowledged message waited for a group that got no further with its key."""
    first_read = {message.name: at for message, at in reversed(reads.messages)}
    progress: dict[int, float] = {}
    for name in sorted(writes.acknowledged):
        read_at = first_read.get(name, now)
        began = max(reads.since, writes.acknowledged[name], progress.get(name.key, 0))
        progress[name.key] = read_at
        if read_at > began:
            yield Wait(f"the group {group}", began, read_at)


def _compare(holder: str, messages: Sequence[Stored], acknowledged: Collection[Name]) -> Iterator[str]:
    """Yields what is wrong with messages. A repeated one counts where it came first."""
    if changed := [message for message in messages if message.name is None]:
        yield f"{holder} has changed messages: {_some(map(_place, changed))}"
    names = dict.fromkeys(message.name for message in messages if message.name in acknowledged)
    if missing := sorted(name for name in acknowledged if name not in names):
        yield f"{holder} lacks acknowledged messages: {_some(missing)}"
    newest: dict[tuple[str, int], int] = {}
    late = []
    for name in filter(None, names):
        if name.number < newest.get((name.run, name.key), -1):
            late.append(name)
        else:
            newest[name.run, name.key] = name.number
    if late:
        yield f"{holder} has messages behind later ones of their key: {_some(late)}"


def _false_claims(record: Record) -> Iterator[str]:
    places = {message.name: message for message in reversed(record.kafka)}
    written = [(at, places[name]) for name, at in record.writes.acknowledged.items() if name in places]
    false = [
        f"point {claim.point} lacks {count} of partition {claim.partition}"
        for claim in record.claims
        if (
            count := sum(
                at < claim.complete_at
                and message.partition == claim.partition
                and message.offset >= claim.end
                for at, message in written
            )
        )
    ]
    if false:
        yield f"restore points call partitions complete that lack acknowledged messages: {_some(false)}"


def _healthy_stretches(reports: Sequence[Report]) -> Iterator[tuple[float, float]]:
    """Yields the times between the first and the last of several healthy answers in a row."""
    for is_healthy, in_a_row in itertools.groupby(reports, key=lambda report: report.is_healthy):
        if is_healthy:
            stretch = list(in_a_row)
            yield stretch[0].ended, stretch[-1].began


def _place(message: Stored) -> str:
    return f"partition {message.partition} offset {message.offset}"


def _some(examples: Iterable[object]) -> str:
    texts = list(map(str, examples))
    return ", ".join(texts[:3]) + (f" and {len(texts) - 3} more" if len(texts) > 3 else "")
