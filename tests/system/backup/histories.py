"""A seeded state machine on a real broker. After each step, every group has seen what the model says.

The steps of a history are shuffled, and each chooses its own details. A failure names the seed and the steps.
"""

import random
import threading
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from copy import deepcopy
from itertools import count
from pathlib import Path
from unittest.mock import patch

from messaging.backup.archive import snapshot
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.rounds import schema_reader
from messaging.kafka import batches
from messaging.messages.replay import messages
from messaging.registry.transport import ANSWER_SECONDS
from tests.support.backups import killed_after
from tests.system.backup.history_kafka import SECONDS, Kafka, Member, number_of, until
from tests.system.backup.history_model import (
    ABORTED,
    COMMITTED,
    EVENTS,
    OPEN,
    PARTITIONS,
    STATES,
    STREAMS,
    Entry,
    Model,
    key_bytes,
)

GROUPS = ("billing", "dashboard")
KEYS = ("a", "b", "c", "d", "e")
STEPS = {
    "write": 4,
    "fail": 5,
    "transact": 4,
    "pause": 2,
    "replay": 4,
    "replay_in_a_race": 1,
    "compact": 1,
    "back_up_behind_a_transaction": 1,
    "back_up_while_compacting": 1,
    "delete_and_restore": 1,
    "lose_the_platform": 1,
    "take_a_point": 1,
    "purge": 1,
    "back_up": 1,
    "back_up_throttled": 1,
    "back_up_too_early": 1,
}
"""How often each step occurs in one round."""
PADDING = 10_000
KILLED = 130
ALL = "topics,schemas,records,offsets"


def run(platform, folder, *, seed, steps, rounds=1):
    """Runs one history."""
    chance = random.Random(seed)  # noqa: S311 - the same each time
    names = [name for name, times in steps.items() for _ in range(times * rounds)]
    chance.shuffle(names)
    names.insert(0, "fail")
    (folder / "store").mkdir()
    kafka = Kafka(platform, folder / "store")
    history = History(kafka, folder, chance)
    with ExitStack() as afterwards:
        afterwards.callback(kafka.remove)
        afterwards.callback(history.stop, *GROUPS, "newcomer")
        afterwards.enter_context(kafka.quick_cleaner())
        kafka.create()
        history.begin()
        for done, name in enumerate([*names, "end"], 1):
            try:
                getattr(history, name)()
                history.check()
            except Exception as error:
                error.add_note(f"seed {seed}, steps: {', '.join([*names, 'end'][:done])}")
                raise


class History:
    """Each step changes both Kafka and the model."""

    def __init__(self, kafka, folder, chance):
        self._kafka = kafka
        self._folder = folder
        self._chance = chance
        self._model = Model()
        self._numbers = count(1)
        self._members = {}
        self._bugs = set()
        self._backups = []
        """Complete backups, each as the arguments that name it and the model of its time."""

    def begin(self):
        self._model.key_id = self._kafka.schema_id("key")
        self.start(*GROUPS)

    def check(self):
        """Waits until the running groups have no lag, and compares what their handlers got."""
        blocked = {
            (self._kafka.topics[stream], self._model.partition_of(entry.key))
            for stream, entry in self._open()
        }
        ends = self._kafka.stable_ends(blocked)
        for group, member in self._members.items():
            until(lambda: self._kafka.has_read(group, ends) or not member.is_alive(), f"{group} has no lag")  # noqa: B023
            seen = member.take_seen()
            expected = self._model.read(group, self._bugs)
            assert seen == expected, f"{group} got {seen}, and must get {expected}"

    def start(self, *groups):
        self._members |= {group: Member(self._kafka, group, self._bugs) for group in groups}

    def stop(self, *groups):
        members = [self._members.pop(group) for group in groups if group in self._members]
        for member in members:
            member.stop()
        for member in members:
            member.join(SECONDS)

    def write(self):
        for _ in range(self._chance.randint(1, 4)):
            self._write(self._chance.choice(STREAMS))

    def fail(self):
        """Handlers fail on new messages; a key may be written again afterwards."""
        for stream in (EVENTS, STATES, STATES):
            entry = self._write(stream, failing=self._chance.sample(GROUPS, self._chance.randint(1, 2)))
            if self._chance.random() < 0.3:
                self._write(stream, entry.key)

    def transact(self):
        """Begins a transaction, or ends the open one."""
        if self._open():
            self._end_transaction()
            return
        entries = [(stream, self._entry(stream, state=OPEN)) for stream in self._chance.choices(STREAMS, k=3)]
        self._kafka.begin(entries)

    def pause(self):
        """Stops a group, so that it lags, or starts it again."""
        group = self._chance.choice(GROUPS)
        (self.stop if group in self._members else self.start)(group)

    def replay(self):
        """Replays both streams; most bugs are fixed before."""
        self._bugs -= {bug for bug in sorted(self._bugs) if self._chance.random() < 0.7}
        for stream in STREAMS:
            self._replay(stream)

    def replay_in_a_race(self):
        """A key is written after the replay has read the stream, and before it writes."""
        self._end_transaction()
        self._resume()
        for key in self._chance.sample(KEYS, 2):
            self._write(STATES, key, failing=GROUPS[:1])
        self.check()
        racing = [key]
        needed_limit = messages.needed_limit

        def write_first(*arguments):
            while racing:
                self._write(STATES, racing.pop())
            return needed_limit(*arguments)

        with patch.object(messages, "needed_limit", write_first):
            self._replay(STATES)
        assert not racing

    def purge(self):
        stream = self._chance.choice(STREAMS)
        self._kafka.command("dlq", "purge", self._kafka.topics[stream], "--yes")
        self._model.letters[stream].clear()

    def compact(self):
        """Waits until the compacted stream has only the newest record of each key."""
        self._end_transaction()
        self.check()
        with self._kafka.compacting():
            for partition in range(PARTITIONS):  # closes the segment that is written to
                keys = (f"last-{number}" for number in self._numbers)
                self._write(STATES, next(key for key in keys if self._model.partition_of(key) == partition))
            self._model.compact()
            kept = sorted(entry.number for entry in self._model.logs[STATES])
            topic = self._kafka.topics[STATES]
            until(lambda: len(self._kafka.records(topic)) <= len(kept), "the stream is compacted")
        assert sorted(map(number_of, self._kafka.records(topic))) == kept

    def back_up(self):
        self._end_transaction()
        self._back_up()

    def back_up_throttled(self):
        """The stream has more bytes than the quota allows in the ten seconds over which Kafka measures."""
        self._end_transaction()
        for _ in range(20):
            self._write(EVENTS, padding=self._chance.randbytes(PADDING))
        size = sum(
            len(dict(record.headers).get("padding") or b"")
            for record in self._kafka.records(self._kafka.topics[EVENTS])
        )
        with self._kafka.throttled(size // 12):
            self._back_up()

    def back_up_behind_a_transaction(self):
        """The transaction ends while the backup runs."""
        self._write_behind_a_transaction()
        ending = threading.Timer(1, self._end_transaction)
        self._back_up(meanwhile=ending.start, afterwards=ending.join)

    def back_up_too_early(self):
        """The transaction stays open for longer than the backup waits."""
        self._write_behind_a_transaction()
        self._back_up("--wait", 0, is_complete=False)

    def back_up_while_compacting(self):
        """Compaction removes records that the backup has not read yet."""

        def overwrite():
            for key in KEYS:
                self._write(STATES, key)
            self.compact()

        self._end_transaction()
        self._write(STATES)
        self._back_up(meanwhile=overwrite)
        self._backups.pop()  # the model cannot know how many of the newer records it has

    def take_a_point(self):
        """Runs one round of the continuous backup, with a newly started service."""
        self._end_transaction()
        self.check()
        running = [*self._members]
        self.stop(*running)
        site = self._kafka.site
        # Apicurio drops a request now and then. The service leaves the schemas to its next round then, but
        # the model needs them in this point: wait until the client has sent the request again.
        with patch.object(schema_reader, "LONG_SECONDS", 2 * ANSWER_SECONDS):
            outcome = site.start(self._kafka.subjects).take()
        assert not outcome.problems, outcome.problems
        self._backups.append(
            ((site.store.location.to, "--at", f"@{outcome.point.time}"), self._model.take_a_point())
        )
        self.start(*running)

    def delete_and_restore(self, others=None):
        """All topics and groups are lost, and come back from one of the backups, in one of several ways."""
        self._end_transaction()
        if not self._backups:
            self._chance.choice((self._back_up, self.take_a_point))()
        backup, model = self._chance.choice(self._backups)
        self.check()
        self.stop(*GROUPS)
        self._kafka.delete()
        if others is not None:
            self._kafka.new_registry(others)
        ways = (
            self._restore_in_pieces,
            self._restore_with_a_writer,
            self._restore_offsets_last,
            self._restore_damaged,
        )
        self._chance.choice(ways)(backup)
        self._kafka.restart_producers()
        self._model = deepcopy(model)
        self._model.key_id = self._kafka.schema_id("key")
        assert others != 0 or self._model.key_id == model.key_id, "an empty registry gives the old ids"
        self._check_restored(is_sorted=self._model.key_id != model.key_id)
        self.start(*GROUPS)
        self.check()
        self.fail()

    def lose_the_platform(self):
        """The Schema Registry is lost, too. The new one may have given the saved ids to other schemas."""
        self.delete_and_restore(others=self._chance.randrange(4))

    def _restore(self, backup, *words, only=ALL, exit_code=0):
        code, answer = self._kafka.command(
            "restore", *backup, "--only", only, "--execute", *words, may_fail=True
        )
        assert code == exit_code, f"the restore ended with {code} instead of {exit_code}: {answer}"

    def _restore_in_pieces(self, backup):
        """Kills the restore repeatedly, until one run finishes."""
        code = KILLED
        while code == KILLED:
            with killed_after(self._chance.randint(2, 4)):
                code, *output = self._kafka.command(
                    "restore", *backup, "--only", ALL, "--execute", may_fail=True
                )
        assert code == 0, output

    def _restore_with_a_writer(self, backup):
        """After a kill, an application writes to an unrestored stream. The restore has to start over."""
        with killed_after(1):
            self._restore(backup, exit_code=KILLED)
        for partition in range(PARTITIONS):
            self._kafka.write_raw(self._kafka.topics[STATES], partition)
        self._restore(backup, exit_code=1)
        self._kafka.delete()
        self._restore(backup)

    def _restore_offsets_last(self, backup):
        self._restore(backup, only="topics,schemas,records")
        self._restore(backup, only="offsets")

    def _restore_damaged(self, backup):
        """Restores of damaged records must not exit with 0. Then the intact backup is restored."""
        place = Path(backup[0])
        files = (
            [place]
            if place.is_file()
            else [file for file in place.glob("records/*-events/**/*") if file.is_file()]
        )
        intact = {file: file.read_bytes() for file in files}
        for file, content in intact.items():
            at = content.index(b"records/") + 512 if file == place else 0  # behind the header of its member
            file.write_bytes(content[:at] + b"\xff" + content[at + 1 :])
        self._restore(backup, exit_code=1)
        self._restore(backup, "--skip-damaged", exit_code=3)
        for file, content in intact.items():
            file.write_bytes(content)
        self._kafka.delete()
        self._restore(backup)

    def _check_restored(self, *, is_sorted):
        """Checks that each message is stored once, in its key's partition, and that no group skips one."""
        for stream, topic in self._kafka.topics.items():
            stored = Counter(
                (number_of(record), record.key, record.partition) for record in self._kafka.records(topic)
            )
            expected = Counter(
                (entry.number, key_bytes(entry.key, self._model.key_id), self._model.partition_of(entry.key))
                for of, entry in self._model.entries(COMMITTED)
                if of == stream
            )
            assert stored == expected, f"{stream} lacks {expected - stored} and has {stored - expected} extra"
            for group in GROUPS:
                self._model.continue_at(
                    group, stream, self._kafka.coming(group, stream), may_repeat=is_sorted
                )

    def end(self):
        """All bugs are fixed, the last letters are replayed, and a new group reads the compacted result."""
        self._end_transaction()
        self._resume()
        self._bugs.clear()
        self.replay()
        self.compact()
        self.start("newcomer")

    def _open(self):
        return self._model.entries(OPEN)

    def _resume(self):
        self.start(*(group for group in GROUPS if group not in self._members))
        self.check()

    def _entry(self, stream, key=None, state=COMMITTED):
        number = next(self._numbers)
        value = None if stream == STATES and self._chance.random() < 0.2 else f"value {number}"
        entry = Entry(number=number, key=key or self._chance.choice(KEYS), value=value, state=state)
        self._model.logs[stream].append(entry)
        return entry

    def _write(self, stream, key=None, failing=(), padding=b""):
        entry = self._entry(stream, key)
        self._bugs |= {(group, entry.number) for group in failing}
        self._kafka.write(stream, entry, padding)
        return entry

    def _end_transaction(self):
        if self._open():
            state = self._chance.choice((COMMITTED, ABORTED))
            self._kafka.end(commit=state == COMMITTED)
            self._model.end_transaction(state)

    def _write_behind_a_transaction(self):
        if not self._open():
            self.transact()
        stream, entry = self._chance.choice(self._open())
        self._write(stream, entry.key)

    def _replay(self, stream):
        _, rows = self._kafka.command(
            "dlq", "replay", self._kafka.topics[stream], "--max-replays", 99, "--execute"
        )
        staying = self._model.replay(stream)
        self.check()
        assert sum(row["messages"] for row in rows if row["what"].startswith("stays")) == staying, rows

    def _back_up(self, *words, meanwhile=lambda: None, afterwards=lambda: None, is_complete=True):
        """A backup has every message acknowledged before it began, or names what it lacks and fails."""
        self.check()
        running = [*self._members]
        self.stop(*running)  # or the model could not know the offsets in the backup
        file = self._folder / f"{self._kafka.name(next(self._numbers))}.backup"
        acknowledged = self._model.entries(COMMITTED)
        topics = (word for topic in self._kafka.with_queues for word in ("-t", topic))
        with _before_records(meanwhile):
            code, answer = self._kafka.command(
                "backup", "create", file, "--records", *topics, *words, may_fail=True
            )
        afterwards()
        assert file.exists(), answer
        lost = self._kafka.command("backup", "inspect", file, may_fail=True)[1]["lost"]
        for stream in STREAMS:
            self._check_backup(file, stream, [entry for of, entry in acknowledged if of == stream], lost)
        assert (not code, not lost) == (is_complete, is_complete), f"exit code {code}, and it lacks {lost}"
        if is_complete:
            self._backups.append(((file,), self._model.archive()))
        self.start(*running)

    def _check_backup(self, file, stream, acknowledged, lost):
        topic = self._kafka.topics[stream]
        with closing(ArchiveReader(file)) as archive:
            members = [archive.read(name) for name in archive.names(f"records/{topic}")]
        records = [record for data in members for batch in batches.split(data) for record in batch.records()]
        saved = Counter(map(number_of, records))
        named = Counter(
            number_of(record)
            for gap in lost
            if gap["topic"] == topic
            for record in self._kafka.records(topic, "read_uncommitted")
            if record.partition == gap["partition"] and gap["from"] <= record.offset <= gap["to"]
        )
        if stream == STATES:  # a later value of its key may stand for a message
            later = {record.key[6:].decode(): number_of(record) for record in records}
            acknowledged = [entry for entry in acknowledged if later.get(entry.key, 0) <= entry.number]
        missing = Counter(entry.number for entry in acknowledged) - saved - named
        assert not missing, (
            f"the backup of {stream} lacks the messages {sorted(missing)}, and does not say so"
        )
        uncommitted = {entry.number for state in (OPEN, ABORTED) for _, entry in self._model.entries(state)}
        assert uncommitted.isdisjoint(saved), f"the backup of {stream} has messages that were not committed"


@contextmanager
def _before_records(action):
    """Calls an action after a backup has noted where partitions end, and before it reads their records."""
    add = ArchiveWriter.add

    def add_and_act(writer, name, content):
        add(writer, name, content)
        if name == snapshot.SCHEMAS:
            action()

    with patch.object(ArchiveWriter, "add", add_and_act):
        yield
