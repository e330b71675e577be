"""`health` names damaged files, and `repair` mends them without losing a message."""

import re
import shutil
import time
import uuid

import pytest

from messaging.cluster.stored_files import METADATA_FOLDER, OFFSET_FILES
from messaging.kafka import cluster as kafka
from tests.support import cluster, harness
from tests.support.faults import clock, files
from tests.support.findings import cure, findings, wait_for_finding, wait_until_healthy
from tests.support.ledger import COUNT, MIDDLE, Ledger

IS_LEAN = True
pytestmark = harness.needs(root=True)
NO_OP_BYTES = 72
"""The size of the batch that an idle controller writes twice a second."""


@pytest.fixture
def single(platform):
    with Ledger(platform, [1]) as ledger:
        yield ledger


@pytest.fixture
def replicated(production):
    with Ledger(production, [1, 2, 3]) as ledger:
        yield ledger


@pytest.mark.parametrize(
    "names",
    [
        pytest.param(["{}/leader-epoch-checkpoint"], id="one"),
        pytest.param(
            [
                *OFFSET_FILES,
                "meta.properties",
                "{}/partition.metadata",
                "__cluster_metadata-0/quorum-state",
                "__cluster_metadata-0/partition.metadata",
                "__cluster_metadata-0/leader-epoch-checkpoint",
            ],
            id="all others",
        ),
    ],
)
def test_only_broker_comes_back_with_all_messages_after_files_were_zeroed(platform, single, names):
    node = platform.container("kafka-dev")
    paths = [name.format(single.partition) for name in names]
    node.kill()
    for path in paths:
        files.damage_checkpoint(node, path)
    node.start()
    harness.wait_for(lambda: platform.container("kafka-dev").attrs["RestartCount"], "a crash", 180)

    finding = wait_for_finding(platform, "damaged-file", "kafka-dev")
    cure(platform, finding)
    wait_until_healthy(platform)

    assert min(paths) in finding["cause"]
    assert single.read() == single.values


def test_only_broker_serves_the_middle_of_a_partition_again_after_its_index_is_mended(platform, single):
    files.damage_index(platform.container("kafka-dev"), single.partition)

    finding = wait_for_finding(platform, "damaged-index", "kafka-dev")
    cure(platform, finding)
    wait_until_healthy(platform)

    assert single.partition in finding["cause"]
    assert single.read(MIDDLE) == single.values[MIDDLE:]


def test_only_replica_with_a_damaged_batch_is_neither_rebuilt_nor_cut_for_a_new_index(platform, single):
    files.damage_index(platform.container("kafka-dev"), single.partition)
    single.damage_batch("kafka-dev")
    before = single.stored("kafka-dev")

    rebuild = single.repair("--broker", "1", check=False)
    mend = cure(platform, wait_for_finding(platform, "damaged-index", "kafka-dev"), check=False)

    assert (rebuild.code, mend.code) == (1, 1), rebuild.text + mend.text
    assert f"offset {MIDDLE}" in rebuild.err
    assert single.stored("kafka-dev") == before


@pytest.mark.parametrize("distance", [6, 16], ids=["base offset", "magic byte"])
def test_only_replica_gets_a_changed_header_corrected(platform, single, distance):
    batch = list(files.batches(platform.container("kafka-dev"), single.partition))[MIDDLE]
    files.change_bit(batch.segment, batch.position + distance)

    single.repair()

    assert single.read() == single.values


def crash(platform, change):
    """Kills the only broker, changes its files, and starts it."""
    node = platform.container("kafka-dev")
    node.kill()
    node.wait()
    change(node)
    node.start()


def test_only_broker_waits_at_a_damaged_batch_after_a_crash_and_gives_up_only_that(platform, single):
    intact = single.stored("kafka-dev")
    crash(platform, lambda _: single.damage_batch("kafka-dev"))

    finding = wait_for_finding(platform, "held-log", "kafka-dev")
    assert finding["cure"] in platform.pulumi("preview").text
    platform.container("kafka-dev").stop()
    assert finding["cure"] in platform.command("messaging", "start", check=False, timeout=170).err
    refused = cure(platform, finding, check=False)
    assert refused.code == 1
    assert len(single.stored("kafka-dev")) == len(intact)

    platform.shell(re.search(r"`(messaging repair [^`]+)`", refused.err)[1] + " --yes", timeout=600)
    wait_until_healthy(platform)

    assert single.read(count=COUNT - 1) == single.values[:MIDDLE] + single.values[MIDDLE + 1 :]
    assert single.read(MIDDLE + 1) == single.values[MIDDLE + 1 :]
    kept = files.data_folder(platform.container("kafka-dev")) / f"{single.partition}.{MIDDLE}.damaged"
    assert single.values[MIDDLE][1:] in kept.read_bytes()


def test_only_broker_goes_on_without_a_damaged_batch_of_its_metadata(platform, single):
    def change(node):
        batches = list(files.batches(node, METADATA_FOLDER))
        files.change_bit_of_batch([batch for batch in batches[:-1] if batch.size == NO_OP_BYTES][-1])

    crash(platform, change)
    wait_for_finding(platform, "held-log", "kafka-dev")

    platform.command("messaging", "repair", "--replica", METADATA_FOLDER, "--accept-loss", "--yes")
    wait_until_healthy(platform)

    assert single.read() == single.values


def test_torn_write_and_one_failed_write_in_a_recovery_need_nobody(platform, single):
    """A folder in the place of a producer snapshot fails the recovery as a disk's error does."""
    folder = files.data_folder(platform.container("kafka-dev")) / single.partition
    obstacle = folder / f"{COUNT:020}.snapshot"
    intact = single.stored("kafka-dev")

    def change(_):
        obstacle.mkdir()
        with max(folder.glob("*.log")).open("ab") as segment:
            segment.write(intact[:500])

    began = int(time.time())
    crash(platform, change)
    node = platform.container("kafka-dev")
    error = rf"ERROR .*(loading log dir|{single.partition})".encode()
    harness.wait_for(lambda: re.search(error, node.logs(since=began)), "a failed recovery", 180, pause=0.1)
    shutil.rmtree(obstacle, ignore_errors=True)
    wait_until_healthy(platform)

    assert single.stored("kafka-dev") == intact


def test_clock_that_jumps_ahead_deletes_nothing_until_it_is_confirmed(platform, single):
    node = platform.container("kafka-dev")
    clock.prepare(node)
    clock.move(node, 8 * 24 * 3600)
    try:
        node.restart()  # Kafka applies retention 30 s after its start, and then only every 5 minutes
        finding = wait_for_finding(platform, "clock-jump", "kafka-dev")
        assert single.read() == single.values

        platform.shell(re.search(r"`(docker exec [^`]+)`", finding["advice"])[1])
        node.restart()
        harness.wait_for(lambda: not single.stored("kafka-dev"), "retention", 180)
    finally:
        clock.move(node, 0)
    wait_until_healthy(platform)


def test_health_says_that_stray_folders_hold_messages(platform, single):
    folder = files.data_folder(platform.container("kafka-dev"))
    stray = shutil.copytree(folder / single.partition, folder / f"gone-0.{uuid.uuid4().hex}-stray")
    try:
        assert "gone-0" in wait_for_finding(platform, "stray", "kafka-dev")["cause"]
    finally:
        shutil.rmtree(stray)


def test_replicas_are_rebuilt_from_the_only_good_one_when_a_group_stops_at_a_batch(production, replicated):
    good = replicated.stored("kafka-3")
    replicated.damage_batch("kafka-1")
    replicated.damage_batch("kafka-2")
    replicated.commit(MIDDLE)

    cure(production, wait_for_finding(production, "damaged-batch", "kafka-1"))
    wait_until_healthy(production)

    assert [replicated.stored(node) == good for node in cluster.BROKERS] == [True] * 3
    assert replicated.replicas() == (1, 2, 3)
    assert replicated.read() == replicated.values
    assert replicated.repair("--output=json").json()["steps"] == []


def test_last_good_replica_is_not_rebuilt_from_damaged_ones(replicated):
    replicated.damage_batch("kafka-1")
    replicated.damage_batch("kafka-2")
    before = [replicated.stored(node) for node in cluster.BROKERS]

    run = replicated.repair("--broker", "3", check=False)

    assert run.code == 1, run.text
    assert [replicated.stored(node) for node in cluster.BROKERS] == before


def test_replicas_that_are_damaged_at_different_offsets_get_each_others_batches(production, replicated):
    def are_equal():
        return len({replicated.stored(node) for node in cluster.BROKERS}) == 1

    harness.wait_for(are_equal, "all replicas have all batches")
    intact = replicated.stored("kafka-1")
    # A bit of the records, of the base offset, and of the length.
    for node, number, distance in (("kafka-1", 10, 500), ("kafka-2", 20, 5), ("kafka-3", 40, 9)):
        batch = list(files.batches(production.container(node), replicated.partition))[number]
        files.change_bit(batch.segment, batch.position + distance)

    replicated.repair("--broker", "1")

    assert [replicated.stored(node) == intact for node in cluster.BROKERS] == [True] * 3
    assert replicated.read() == replicated.values


def test_repair_finishes_a_rebuild_that_was_killed_without_the_replica(production, replicated):
    replicated.damage_batch("kafka-1")
    run = production.start("messaging", "repair", "--stack", "prod", "--replica", replicated.partition)
    try:
        next(line for line in run.stderr if "removing the replica" in line)
    finally:
        harness.kill(run)
    kafka.move(replicated.address, {(replicated.topic, 0): (2, 3)})  # its request may not have gone out

    cure(production, wait_for_finding(production, "rebuild-unfinished", "kafka-1"))
    wait_until_healthy(production)

    assert replicated.stored("kafka-1") == replicated.stored("kafka-2")
    assert replicated.replicas() == (1, 2, 3)


def test_serving_broker_gets_a_damaged_file_replaced_before_it_would_fail_to_start(production, replicated):
    files.damage_checkpoint(production.container("kafka-2"), f"{replicated.partition}/partition.metadata")

    cure(production, wait_for_finding(production, "damaged-file", "kafka-2"))
    wait_until_healthy(production)

    assert findings(production) == [], "nothing was set aside"
    assert replicated.stored("kafka-2") == replicated.stored("kafka-1")
