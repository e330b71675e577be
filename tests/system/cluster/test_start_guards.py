"""Kafka still logs each line by which the start script keeps it from deleting messages. Needs no root."""

import pytest

from messaging.cluster.data_folder import CLOCK_FILE
from messaging.docker.node_files import NodeFiles
from tests.support import harness
from tests.support.findings import cure, wait_for_finding, wait_until_healthy
from tests.support.ledger import Ledger

OVERWRITE = 'printf "$3" | dd of="$1/00000000000000000000.log" bs=1 seek="$2" conv=notrunc status=none'


@pytest.fixture
def files(platform):
    return NodeFiles(harness.client().api, platform.name("kafka-dev"))


@pytest.mark.parametrize(
    ("position", "byte"),
    [pytest.param(9, "\\1", id="a cut"), pytest.param(7, "\\77", id="an emptied segment")],
)
def test_kafka_waits_at_a_changed_header_and_repair_loses_nothing(platform, files, position, byte):
    with Ledger(platform, [1]) as ledger:
        intact = files.run('cat "$1"/*.log', ledger.partition)
        # Kafka indexes the fifth batch, and checks the order of offsets only there and at later entries.
        start = intact.index(ledger.values[4]) - intact.index(ledger.values[0])
        node = platform.container("kafka-dev")
        node.kill()
        node.wait()
        files.run(OVERWRITE, ledger.partition, str(start + position), byte)
        node.start()

        cure(platform, wait_for_finding(platform, "held-log", "kafka-dev"))
        wait_until_healthy(platform)

        assert files.run('cat "$1"/*.log', ledger.partition) == intact


def test_retention_deletes_nothing_after_a_jump_of_the_clock(platform, files):
    with Ledger(platform, [1], {"retention.ms": "1000"}) as ledger:
        files.remove(CLOCK_FILE)  # another test may have confirmed another time
        harness.wait_for(lambda: files.read(CLOCK_FILE), "the time of this boot")
        boot, booted_at = files.read(CLOCK_FILE).split()
        files.write(CLOCK_FILE, b"%b %d\n" % (boot, int(booted_at) - 7200))
        try:
            platform.container("kafka-dev").restart()  # Kafka applies retention 30 s after its start
            wait_for_finding(platform, "clock-jump", "kafka-dev")

            assert ledger.read() == ledger.values
        finally:
            files.remove(CLOCK_FILE)
    wait_until_healthy(platform)
