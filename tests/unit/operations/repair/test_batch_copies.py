"""Damaged batches get their intact copies, and nothing else is overwritten. The scripts run in a folder."""

import subprocess
import sys
from unittest.mock import Mock

import pytest

from messaging.errors import CommandError
from messaging.kafka import replica_reads, segments
from messaging.kafka.model import Partition
from messaging.operations.repair import batch_copies, replica_order, replicas
from messaging.operations.repair.replica_choice import ReplicaCheck, intact_copies
from tests.unit.cluster.test_data_folder import batch

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need GNU's tools")
BATCHES = {base: batch(base) for base in (0, 2, 4, 6)}
LOG = b"".join(BATCHES.values())
SIZE = len(BATCHES[0])
SEGMENT = f"orders-0/{0:020}.log"


class Folder:
    """A data folder with one segment."""

    def __init__(self, path, content):
        self.path = path
        self.segment = path / SEGMENT
        self.segment.parent.mkdir(parents=True)
        self.segment.write_bytes(content)

    def run(self, script, *arguments):
        command = ["bash", "-c", script, "bash", *arguments]
        return subprocess.run(command, cwd=self.path, check=True, capture_output=True).stdout

    def stream(self, script, *arguments):
        return [self.run(script, *arguments)]

    def write(self, name, content):
        (self.path / name).write_bytes(content)

    def remove(self, name):
        (self.path / name).unlink()

    def mend(self, copies=lambda offset: [BATCHES[offset]] if offset in BATCHES else []):
        batch_copies.mend_segment(
            self, SEGMENT, lambda: segments.scan([self.segment.read_bytes()], 0, committed=8), copies
        )


def changed(*positions):
    return bytes(byte ^ (position in positions) for position, byte in enumerate(LOG))


@pytest.mark.parametrize(
    "distance", [5, 9, 11, 16, 18, 70], ids=["offset", "far length", "length", "magic", "checksum", "record"]
)
def test_changed_bits_in_two_batches_are_undone(tmp_path, distance):
    folder = Folder(tmp_path, changed(SIZE + distance, 3 * SIZE + distance))

    folder.mend()

    assert folder.segment.read_bytes() == LOG
    assert [*tmp_path.iterdir()] == [folder.segment.parent]


def test_another_batch_with_the_same_offset_is_no_copy(tmp_path):
    damaged = changed(SIZE + 70)
    folder = Folder(tmp_path, damaged)

    folder.mend(lambda _: [BATCHES[2][:17] + bytes(SIZE - 17)])

    assert folder.segment.read_bytes() == damaged


def test_segment_that_compaction_replaces_meanwhile_is_not_written(tmp_path):
    class Compacting(Folder):
        def write(self, name, content):
            super().write(name, content)
            self.segment.write_bytes(LOG[SIZE:])

    folder = Compacting(tmp_path, changed(SIZE + 70))

    with pytest.raises(subprocess.CalledProcessError):
        folder.mend()
    assert folder.segment.read_bytes() == LOG[SIZE:]


def test_only_an_intact_batch_is_taken_from_another_replica():
    assert segments.intact_batch(LOG) == BATCHES[0]
    assert {segments.intact_batch(part) for part in (changed(70), changed(9), LOG[:70], b"")} == {b""}


def test_each_damaged_batch_is_listed_with_the_replicas_that_have_it_intact():
    checks = {
        1: ReplicaCheck(node="a", first=0, damaged=(range(10, 20),)),
        2: ReplicaCheck(node="b", first=0, damaged=(range(10, 11), range(40, 50))),
        3: ReplicaCheck(node="c", first=30),
    }

    assert [holders for _, _, holders in intact_copies(checks)] == [[], [], ["a", "c"]]


@pytest.fixture
def repair(tmp_path, monkeypatch):
    """Repairs three replicas, given the number of each one's damaged batch."""

    def run(*damaged):
        for node, number in zip(ids, damaged, strict=True):
            folders[node] = Folder(tmp_path / node, changed(number * SIZE + 70))
        containers = Mock(**{"unhealthy.return_value": {}})
        (step,) = replicas.prepare("orders-0", 1, Mock(), containers, accept_loss=False)
        replicas.copy_batches(step, Mock())
        return [folder.segment.read_bytes() for folder in folders.values()]

    def fetch(node, _, offset):
        return segments.intact_batch(folders[node].segment.read_bytes()[offset // 2 * SIZE :])

    folders = {}
    ids = {"a": 1, "b": 2, "c": 3}
    nodes = Mock(brokers=ids, ids=ids, addresses={node: node for node in ids})
    orders = Partition(
        topic="orders", number=0, leader=1, replicas=(1, 2, 3), in_sync=(1, 2, 3), min_in_sync=2
    )
    monkeypatch.setattr(replicas, "_served", lambda *_: orders)
    monkeypatch.setattr(replica_order, "nodes_of", lambda _: nodes)
    monkeypatch.setattr(replica_order, "files_of", lambda _, node: folders[node])
    monkeypatch.setattr(replica_reads, "ends", lambda *_: range(8))
    monkeypatch.setattr(replica_reads, "intact_batch", fetch)
    return run


def test_replicas_that_are_damaged_at_different_offsets_are_all_mended(repair):
    assert repair(0, 1, 1) == [LOG] * 3


def test_repair_is_refused_if_no_replica_has_the_batch_intact(repair):
    with pytest.raises(CommandError, match="nothing was rebuilt"):
        repair(1, 1, 1)
