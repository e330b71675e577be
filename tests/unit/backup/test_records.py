"""How far a partition is read while compaction and writers change it."""

from contextlib import closing
from types import SimpleNamespace

import pytest

from messaging.backup.archive import records
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.log import reader
from messaging.backup.log.brokers import Fetched
from messaging.kafka import batches
from messaging.kafka.protocol import NodeError
from tests.unit.backup.log_batches import stored

CLUSTER = SimpleNamespace(metadata=lambda *_, **__: SimpleNamespace(topics={"t": None}))


def copied(file, monkeypatch, states, end):
    """The keys in a backup; the log has the next of these states (keys by offset) at each fetch."""

    def fetch(_, __, offset):
        state = states.pop(0) if len(states) > 1 else states[0]
        if state is None:
            raise KeyboardInterrupt
        first = min(at for at in state if at >= offset)
        return Fetched(stored=(stored(first, [(state[first], b"")]),), stable=max(state) + 1)

    monkeypatch.setattr(reader.LogReader, "_fetch", fetch)
    monkeypatch.setattr(records, "MEMBER_BYTES", 1)
    with closing(ArchiveWriter(file)) as writer:
        records.copy(CLUSTER, writer, [["t", 0, 0, end]])
        assert not records.lost(writer.names)
        writer.complete()
    with closing(ArchiveReader(file)) as archive:
        saved_batches = (
            batch for name in archive.names(records.RECORDS) for batch in batches.split(archive.read(name))
        )
        return [record.key for batch in saved_batches for record in batch.records()]


@pytest.mark.parametrize(
    ("states", "keys"),
    [
        ([{0: b"a", 1: b"b", 2: b"later"}], [b"a", b"b"]),
        ([{1: b"b", 2: b"a"}], [b"b", b"a"]),
        ([{1: b"b", 2: b"a"}, {1: b"b", 3: b"c", 4: b"a"}], [b"b", b"c", b"a"]),
    ],
)
def test_backup_reads_past_its_end_offset_if_compaction_removed_a_record(tmp_path, monkeypatch, states, keys):
    assert copied(tmp_path / "t", monkeypatch, states, 2) == keys


def test_a_continued_backup_remembers_that_it_must_read_further(tmp_path, monkeypatch):
    state = {1: b"b", 2: b"a"}
    with pytest.raises(KeyboardInterrupt):
        copied(tmp_path / "t", monkeypatch, [state, None], 2)

    assert copied(tmp_path / "t", monkeypatch, [state], 2) == [b"b", b"a"]


def test_reading_watermarks_fails_if_a_partition_does_not_answer(monkeypatch):
    monkeypatch.setattr(reader, "RETRY_SECONDS", 0)
    topics = {"t": SimpleNamespace(online_partitions=[("t", 0), ("t", 1)])}
    metadata = SimpleNamespace(topics=topics)
    cluster = SimpleNamespace(watermarks=lambda *_: {("t", 0): None}, metadata=lambda *_, **__: metadata)

    with pytest.raises(NodeError, match="t-1"):
        reader.watermarks(cluster, [("t", 0), ("t", 1)])
