"""`repair` keeps each intact batch of a log at which a node waits. Its scripts run in folders."""

import struct
import sys
from unittest.mock import Mock

import pytest

from messaging.cluster.data_folder import HELD_FILE
from messaging.cluster.stored_files import METADATA_FOLDER
from messaging.errors import CommandError
from messaging.kafka import segments
from messaging.operations.repair import held_logs, replica_order
from messaging.operations.repair.changes import describe
from tests.unit.cluster.test_data_folder import batch
from tests.unit.operations.repair.test_batch_copies import LOG, SIZE, Folder, changed

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need GNU's tools")


class Node(Folder):
    def __init__(self, path, content, partition):
        super().__init__(path, content)
        self.node = path.name
        self.client = Mock()
        self.segment = self.segment.parent.rename(path / partition) / self.segment.name
        self.segment.with_name("partition.metadata").write_text("an id")
        self.segment.with_suffix(".index").write_text("outdated")

    def read(self, name):
        return (self.path / name).read_bytes() if (self.path / name).exists() else b""


class Cluster:
    """Nodes with these segments, of which the first one waits."""

    def __init__(self, tmp_path, monkeypatch):
        self._path = tmp_path
        self.nodes = {}
        self.containers = Mock(stack="dev", silent={})
        self.containers.kafka_nodes = lambda: [*self.nodes]
        self.containers.unhealthy = lambda names: [name for name in names if self.nodes[name].read(HELD_FILE)]
        monkeypatch.setattr(replica_order, "files_of", lambda _, name: self.nodes[name])

    def hold(self, *contents, partition="orders-0", cut_bytes=1):
        for name, content in zip("abc", contents, strict=False):
            self.nodes[name] = Node(self._path / name, content, partition)
        self.held = self.nodes["a"]
        self.held.write(HELD_FILE, f"{partition}/{0:020}.log {cut_bytes}\n".encode())

    def prepare(self, *, accept_loss=False):
        return held_logs.prepare(["a"], self.containers, accept_loss=accept_loss)

    def repair(self, **options):
        held_logs.mend_and_start(self.prepare(**options), self.containers)
        return self.held.segment.read_bytes()


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    return Cluster(tmp_path, monkeypatch)


def of_epoch(base, epoch):
    return batch(base)[:12] + struct.pack(">i", epoch) + batch(base)[16:]


@pytest.mark.parametrize(
    "damaged",
    [
        pytest.param(changed(70), id="the first batch"),
        pytest.param(changed(SIZE + 70, 2 * SIZE + 18), id="two neighbours"),
        pytest.param(changed(70, 2 * SIZE + 70), id="two places"),
        pytest.param(changed(3 * SIZE + 70), id="the last batch"),
        pytest.param(LOG[:100] + bytes(SIZE) + LOG[100 + SIZE :], id="zeros across two"),
    ],
)
def test_damaged_batches_get_the_copies_of_another_node(cluster, damaged):
    cluster.hold(damaged, damaged, LOG)

    assert cluster.repair() == LOG
    assert [*cluster.held.path.iterdir()] == [cluster.held.segment.parent]
    assert not cluster.held.segment.with_suffix(".index").exists()


@pytest.mark.parametrize("distance", [0, 5, 7, 9, 11, 16])
def test_a_changed_header_needs_no_other_replica(cluster, distance):
    cluster.hold(changed(SIZE + distance))

    assert cluster.repair() == LOG


def test_a_replica_that_was_compacted_further_gives_what_is_left(cluster):
    cluster.hold(changed(SIZE + 70, 2 * SIZE + 70), batch(0) + batch(4) + batch(6))

    assert cluster.repair() == batch(0) + batch(4) + batch(6)


@pytest.mark.parametrize(
    "others",
    [
        pytest.param([], id="no other"),
        pytest.param([changed(SIZE + 71)], id="damaged there, too"),
        pytest.param([batch(0)], id="behind"),
        pytest.param([batch(0) + of_epoch(2, 7) + of_epoch(4, 7)], id="another history"),
    ],
)
def test_a_batch_without_a_copy_is_given_up_only_on_request(cluster, others):
    damaged = changed(SIZE + 70)
    cluster.hold(damaged, *others)

    with pytest.raises(CommandError, match="--replica orders-0 --accept-loss"):
        cluster.repair()
    assert cluster.held.segment.read_bytes() == damaged

    mended = cluster.repair(accept_loss=True)

    assert mended.startswith(LOG[:SIZE])
    assert mended.endswith(LOG[2 * SIZE :])
    assert segments.scan([mended], 0, committed=8) == segments.Scan(end=8)
    assert cluster.held.read("orders-0.2.damaged") == damaged[SIZE : 2 * SIZE]


def test_a_topic_of_the_same_name_gives_no_copy(cluster):
    cluster.hold(changed(SIZE + 70), LOG)
    cluster.nodes["b"].segment.with_name("partition.metadata").write_text("another id")

    with pytest.raises(CommandError, match="--accept-loss"):
        cluster.prepare()


def test_offsets_of_a_last_batch_that_is_given_up_stay_taken(cluster):
    cluster.hold(changed(3 * SIZE + 70))

    assert segments.scan([cluster.repair(accept_loss=True)], 0) == segments.Scan(end=8)


@pytest.mark.parametrize(("content", "cut_bytes"), [(changed(SIZE + 9), 1), (LOG, 0)])
def test_a_torn_write_is_left_to_kafka(cluster, content, cut_bytes):
    cluster.hold(content + batch(8)[:30], cut_bytes=cut_bytes)

    assert cluster.repair() == LOG + batch(8)[:30]


def test_metadata_of_one_among_several_nodes_is_never_given_up(cluster):
    cluster.hold(changed(SIZE + 70), batch(0), partition=METADATA_FOLDER)

    with pytest.raises(CommandError, match="rebuilt"):
        cluster.prepare(accept_loss=True)


def test_metadata_that_a_snapshot_has_is_no_loss(cluster):
    cluster.hold(changed(SIZE + 70), partition=METADATA_FOLDER)
    cluster.held.segment.with_name(f"{4:020}-0000000001.checkpoint").touch()

    assert cluster.repair() == LOG[:SIZE] + LOG[2 * SIZE :]


def test_a_segment_that_has_changed_since_the_plan_stays(cluster):
    cluster.hold(changed(SIZE + 70), LOG)
    step = cluster.prepare()
    cluster.held.segment.write_bytes(other := batch(0) + batch(4))

    with pytest.raises(Exception, match="exit status 1"):
        held_logs.mend_and_start(step, cluster.containers)

    assert cluster.held.segment.read_bytes() == other


def test_a_recovery_that_keeps_failing_without_damage_ends_the_repair(cluster):
    cluster.hold(LOG, cut_bytes=0)
    marker = cluster.held.read(HELD_FILE)
    cluster.containers.start = lambda *_, **__: cluster.held.write(HELD_FILE, marker)

    with pytest.raises(CommandError, match="dmesg"):
        cluster.repair()


def test_a_dry_run_names_the_source_of_each_batch(cluster):
    cluster.hold(changed(SIZE + 70), changed(SIZE + 70), LOG)

    first, _ = describe(cluster.prepare())

    assert "2 to 3 of orders-0 on a" in first
    assert first.endswith(" c")
