"""What every consumer group must see after a history of writes, replays and compactions. Pure."""

from copy import deepcopy
from dataclasses import dataclass, field, replace

from kafka.partitioner.default import murmur2

EVENTS, STATES = "events", "states"
"""The streams; the second one is compacted."""
STREAMS = (EVENTS, STATES)
PARTITIONS = 2
OPEN = "open"
COMMITTED = "committed"
ABORTED = "aborted"


def key_bytes(key, schema_id):
    return b"\0" + schema_id.to_bytes(4) + bytes([2 * len(key)]) + key.encode()


@dataclass(kw_only=True, eq=False)
class Entry:
    """A record of a stream. Its replays have the same number."""

    number: int
    key: str
    value: str | None
    state: str = COMMITTED
    only_for: str = ""
    replays: int = 0
    read_by: set = field(default_factory=set)


@dataclass(eq=False)
class Letter:
    entry: Entry
    group: str
    went: bool = False


@dataclass
class Model:
    logs: dict = field(default_factory=lambda: {stream: [] for stream in STREAMS})
    letters: dict = field(default_factory=lambda: {stream: [] for stream in STREAMS})
    key_id: int = 0
    """The id of the keys' schema."""
    in_store: list = field(default_factory=list)
    """The entries of the compacted stream that the continuous backup has read from its current topic."""

    def partition_of(self, key):
        return (murmur2(key_bytes(key, self.key_id)) & 0x7FFFFFFF) % PARTITIONS

    def entries(self, state):
        """Stream and entry of all records in this state."""
        return [(stream, entry) for stream, log in self.logs.items() for entry in log if entry.state == state]

    def end_transaction(self, state):
        for _, entry in self.entries(OPEN):
            entry.state = state

    def hidden(self, stream):
        """The entries in and behind the open transaction."""
        blocked = set()
        hidden = []
        for entry in self.logs[stream]:
            if entry.state == OPEN:
                blocked.add(self.partition_of(entry.key))
            if self.partition_of(entry.key) in blocked:
                hidden.append(entry)
        return hidden

    def read(self, group, bugs):
        """What a group's handler gets until it has no lag, by stream and key.

        `bugs` has group and number of the messages that become dead letters.
        """
        for entry in self._only_in_store():
            entry.read_by.add(group)  # the group's offset passes them
        seen = {}
        for stream, log in self.logs.items():
            hidden = self.hidden(stream)
            for entry in log:
                if entry in hidden or entry.state != COMMITTED or group in entry.read_by:
                    continue
                entry.read_by.add(group)
                if entry.only_for in ("", group):
                    seen.setdefault((stream, entry.key), []).append((entry.number, entry.value))
                    if (group, entry.number) in bugs:
                        self.letters[stream].append(Letter(entry, group))
        return seen

    def newest(self, key):
        """A key's last record in the compacted stream, unless it is aborted."""
        return [entry for entry in self.logs[STATES] if entry.key == key and entry.state != ABORTED][-1]

    def replayable(self, stream):
        """The letters that a replay takes."""
        waiting = [letter for letter in self.letters[stream] if not letter.went]
        if stream == EVENTS:
            return waiting
        hidden = {entry.key for entry in self.hidden(stream)}
        return [
            letter
            for letter in waiting
            if letter.entry.key not in hidden and self.newest(letter.entry.key).number == letter.entry.number
        ]

    def replay(self, stream):
        """Replays letters; returns how many stay."""
        for letter in self.replayable(stream):
            letter.went = True
            entry = letter.entry
            if stream == EVENTS or self.newest(entry.key).replays == entry.replays:
                group = letter.group if stream == EVENTS else ""
                self.logs[stream].append(
                    replace(entry, only_for=group, replays=entry.replays + 1, read_by=set())
                )
        return sum(not letter.went for letter in self.letters[stream])

    def continue_at(self, group, stream, coming, *, may_repeat):
        """Checks what a restored group is going to get, given as the number and replays of each record."""
        for entry in self.logs[stream]:
            if entry.state == COMMITTED:
                is_coming = (entry.number, entry.replays) in coming
                was_read = group in entry.read_by
                assert is_coming or was_read, f"{group} skips {entry}"
                assert may_repeat or not (is_coming and was_read), f"{group} gets {entry} again"
                entry.read_by -= {group} if is_coming else set()

    def compact(self):
        self.logs[STATES] = [entry for entry in self.logs[STATES] if entry is self._kept(entry)]

    def archive(self):
        """The model after a restore of an archive that is made now."""
        return deepcopy(replace(self, in_store=[]))

    def take_a_point(self):
        """The model after a restore of a new point. It keeps what Kafka compacted after an earlier point."""
        self.in_store = self._only_in_store() + self.logs[STATES]
        return replace(self, logs=self.logs | {STATES: self.in_store}).archive()

    def _only_in_store(self):
        return [entry for entry in self.in_store if entry not in self.logs[STATES]]

    def _kept(self, entry):
        return self.newest(entry.key) if entry.state == COMMITTED else None
