"""A node's start script keeps Kafka from deleting messages. A file plays the disk."""

import os
import signal
import socket
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from messaging.cluster import data_folder
from messaging.components.plan import broker_properties
from messaging.docker.data_folders import LOG_LEVEL_FILE
from tests.support import harness
from tests.unit.cluster.test_data_folder import batch

KAFKA = 'trap "echo stopped; exit" TERM; echo "started $0"; while :; do sleep 0.05; done'
WITHOUT_CONTROLLER = """
trap 'echo asked; is_asked=1' TERM; echo $$ >"$NODE_SCRATCH/pid"; echo started
until [[ $is_asked && -e $NODE_SCRATCH/controller ]]; do sleep 0.05; done; echo stopped; exit 7
"""
"""A broker whose stop waits until the file `controller` exists."""


class Node:
    """The script in front of a program that only says when it starts and stops."""

    def __init__(self, folder):
        self.folder = folder
        self.data = folder / "data"
        self.data.mkdir()
        stat = folder / "stat"
        stat.write_text(f'#!/bin/sh\ncat "{folder}/disk"\n')
        stat.chmod(0o755)
        self.log = folder / "log"
        self.listeners = ""
        self.process = None

    def set_disk(self, *, size_mib=10_000, free_mib=5000, inodes=100_000, free_inodes=50_000):
        staged = self.folder / "staged"
        staged.write_text(f"{size_mib * 256} {free_mib * 256} 4096 {inodes} {free_inodes}\n")
        staged.replace(self.folder / "disk")

    def start(self, limit="", kafka=KAFKA, roles="broker", **more):
        variables = more | {
            "PATH": f"{self.folder}:{os.environ['PATH']}",
            "KAFKA_LOG_DIRS": str(self.data),
            "KAFKA_PROCESS_ROLES": roles,
            "KAFKA_LISTENERS": self.listeners,
            "NODE_SCRATCH": str(self.folder),
        }
        command = ["bash", "-c", limit + broker_properties.start_script(), "{}", "bash", "-c", kafka]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                command, env=variables, stdout=log, stderr=log, start_new_session=True
            )

    def wait_for(self, word, times=1):
        harness.wait_for(
            lambda: self.log.read_text().count(word) >= times, f"the log has {word!r}", 20, pause=0.02
        )

    @property
    def is_frozen(self):
        process = Path("/proc", (self.folder / "pid").read_text().strip())
        return "T (stopped)" in (process / "status").read_text()

    def freeze(self):
        """Fills the disk further while a broker cannot finish its stop."""
        self.set_disk()
        self.start(kafka=WITHOUT_CONTROLLER)
        self.wait_for("started")
        self.set_disk(free_mib=190)
        self.wait_for("asked")
        assert not self.is_frozen
        self.set_disk(free_mib=95)
        self.wait_for("waits")
        harness.wait_for(lambda: self.is_frozen, "Kafka is frozen", 20, pause=0.02)


@pytest.fixture
def node(tmp_path):
    node = Node(tmp_path)
    yield node
    with suppress(ProcessLookupError):
        os.killpg(node.process.pid, signal.SIGKILL)
    node.process.wait()


@pytest.mark.parametrize(
    ("disk", "shortage"), [({"free_mib": 247}, "247 MiB"), ({"free_inodes": 1999}, "1999 inodes")]
)
def test_kafka_starts_only_once_the_disk_has_room(node, disk, shortage):
    node.set_disk(**disk)
    node.start()
    node.wait_for("waits")
    assert shortage in (node.folder / "waits-for-disk").read_text()
    assert "started" not in node.log.read_text()

    node.set_disk(free_mib=248, free_inodes=2000)

    node.wait_for("started")
    assert (node.folder / "waits-for-disk").read_text() == ""


def test_each_partition_needs_more_room(node):
    for number in range(160):
        (node.data / f"orders-{number}").mkdir()
    node.set_disk(free_mib=248)
    node.start()
    node.wait_for("it needs 258")


@pytest.mark.parametrize("disk", [{"free_mib": 199}, {"free_inodes": 999}])
def test_kafka_is_asked_to_stop_before_the_disk_is_full(node, disk):
    node.set_disk()
    node.start()
    node.wait_for("started")

    node.set_disk(**disk)

    node.wait_for("stopped")


def test_a_dedicated_controller_runs_on_while_brokers_stop(node):
    node.set_disk(free_mib=100)
    node.start(roles="controller")
    node.wait_for("started")

    node.set_disk(free_mib=49)

    node.wait_for("49 MiB are free, and it needs 50.")


def test_a_broker_that_cannot_stop_is_frozen_whenever_the_disk_fills_further(node):
    node.freeze()
    assert "95 MiB" in (node.folder / "waits-for-disk").read_text()

    node.set_disk()
    harness.wait_for(lambda: not node.is_frozen, "Kafka goes on", 20, pause=0.02)
    node.set_disk(free_mib=0)

    harness.wait_for(lambda: node.is_frozen, "Kafka is frozen again", 20, pause=0.02)


def test_a_node_keeps_its_reserve_in_use_after_a_start_has_failed(node):
    node.set_disk(free_mib=100)
    (node.folder / "use-reserve").touch()
    node.start(kafka="exit 1")
    assert node.process.wait(60) == 1
    with suppress(ProcessLookupError):
        os.killpg(node.process.pid, signal.SIGKILL)
    (node.folder / "use-reserve").unlink()  # as a restart of the container does

    node.start()

    node.wait_for("started")
    assert not (node.data / "messaging-use-reserve").exists()


def test_a_frozen_broker_finishes_its_stop_and_starts_on_its_reserve_on_request(node):
    node.freeze()

    (node.folder / "controller").touch()
    (node.folder / "use-reserve").touch()

    node.wait_for("started", times=2)
    assert "stopped" in node.log.read_text()


def test_a_frozen_broker_stops_cleanly_with_its_container(node):
    node.freeze()
    (node.folder / "controller").touch()

    node.process.terminate()

    assert node.process.wait(20) == 7


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as listener:
        yield listener


def stop_without_consent(node, listener, *, each_second=":", name="CLIENT"):
    """Stops a broker that goes on waiting. The script's seconds pass at once, and each one is logged."""
    node.listeners = f"INTERNAL://0.0.0.0:1,{name}://0.0.0.0:{listener.getsockname()[1]}"
    (node.data / "__cluster_metadata-0").mkdir()
    (node.data / "__cluster_metadata-0" / "0.log").touch()
    clock = f"sleep() {{ if [[ $1 == 1 ]]; then echo second; {each_second}; fi; command sleep 0.01; }}\n"
    node.set_disk()
    node.start(limit=clock, kafka=WITHOUT_CONTROLLER)
    node.wait_for("started")
    node.process.terminate()


@pytest.mark.parametrize("name", ["CLIENT", "HEALTH"])
def test_a_broker_that_waits_for_a_quorum_that_is_gone_is_killed(node, listener, name):
    stop_without_consent(node, listener, name=name)

    assert node.process.wait(20) == 137
    assert "quorum" in node.log.read_text().splitlines()[-1]


def test_a_broker_may_wait_for_consent_as_long_as_there_is_a_quorum(node, listener):
    stop_without_consent(node, listener, each_second='echo >>"$data/__cluster_metadata-0/0.log"')
    node.wait_for("second", times=30)

    (node.folder / "controller").touch()

    assert node.process.wait(20) == 7


def test_a_broker_that_closes_its_logs_after_the_quorum_has_gone_is_not_killed(node, listener):
    hold = 'until [[ -e $scratch/closed ]]; do command sleep 0.01; done; trap "echo watch-over" EXIT'
    stop_without_consent(node, listener, each_second=hold)
    listener.close()
    (node.folder / "closed").touch()
    node.wait_for("watch-over")

    (node.folder / "controller").touch()

    assert node.process.wait(20) == 7


def test_the_container_ends_with_the_code_of_a_kafka_that_crashes(node):
    node.set_disk()
    node.start(kafka="kill -KILL $$")

    assert node.process.wait(20) == 137


def test_a_file_system_that_counts_no_inodes_has_enough(node):
    node.set_disk(inodes=0, free_inodes=0)
    node.start()
    node.wait_for("started")


def test_a_node_that_waits_can_be_stopped(node):
    node.set_disk(free_mib=0)
    node.start()
    node.wait_for("waits")

    node.process.terminate()

    assert node.process.wait(20) == 143
    assert "started" not in node.log.read_text()


def test_a_node_uses_its_reserve_on_request_until_the_disk_has_room(node):
    node.set_disk(free_mib=150)
    node.start()
    node.wait_for("waits")
    request = node.folder / "use-reserve"

    request.touch()

    node.wait_for("started")
    node.set_disk(free_mib=400)
    harness.wait_for(lambda: not request.exists(), "the reserve is back", 20, pause=0.02)
    assert "stopped" not in node.log.read_text()
    node.set_disk(free_mib=150)
    node.wait_for("stopped")


def test_kafka_does_not_start_with_more_segments_than_it_may_open(node):
    (node.data / "orders-0").mkdir()
    for number in range(10):
        (node.data / "orders-0" / f"{number}.log").touch()
    node.set_disk()

    node.start(limit="ulimit -n 265\n")

    assert node.process.wait(20) == 1
    assert "Too many open files" in node.log.read_text()


def test_the_agent_listens_where_prometheus_asks():
    assert f"={broker_properties.METRICS_PORT}:" in broker_properties.start_script()


def logger_levels(node):
    lines = (node.folder / "log4j2.properties").read_text().splitlines()
    levels = {name: level for name, _, level in (line.partition(".level=") for line in lines) if level}
    # The loggers of the script's pipes print only from their own level for the output.
    return {name: level for name, level in levels.items() if f"{name}.appenderRef.out" not in levels}


def test_log_level_follows_its_file_while_kafka_runs_and_requests_are_never_logged(node):
    node.set_disk()
    (node.data / LOG_LEVEL_FILE).write_text("ERROR\n")
    node.start()
    node.wait_for("started")
    assert set(logger_levels(node).values()) == {"ERROR"}

    (node.data / LOG_LEVEL_FILE).write_text("DEBUG\n")

    harness.wait_for(lambda: logger_levels(node)["rootLogger"] == "DEBUG", "the new level", 20, pause=0.02)
    assert logger_levels(node)["logger.kafkarequestlogger"] == "WARN"
    assert node.log.read_text().count("started") == 1


@pytest.mark.parametrize("content", [None, b"", bytes(6), b"TRACE\n"])
def test_kafka_starts_at_info_if_the_log_levels_file_is_missing_or_damaged(node, content):
    node.set_disk()
    if content is not None:
        (node.data / LOG_LEVEL_FILE).write_bytes(content)
    node.start()
    node.wait_for("started")

    assert logger_levels(node)["rootLogger"] == "INFO"


LOGS = """
logs() { printf '%s\\n%1099999s\\n' "$2" '' >&"$1"; }
exec 4>"$NODE_SCRATCH/recovery" 5>"$NODE_SCRATCH/retention"; trap '' PIPE; echo started
"""
"""The start of a Kafka that logs into the script's pipes, as Log4j does."""
LOG = b"".join(batch(base) for base in (0, 2, 4))
SIZE = len(LOG) // 3
SEGMENT = f"orders-0/{0:020}.log"


def recover(node, tail):
    """Starts a Kafka that is about to cut a tail from a segment."""
    segment = node.data / SEGMENT
    segment.parent.mkdir(exist_ok=True)
    segment.write_bytes(batch(0) + tail)
    line = f"Truncated {len(tail)} invalid bytes at the end of segment {segment} during recovery"
    node.set_disk()
    node.start(kafka=f'{LOGS} logs 4 "{line}" && echo "has cut"; sleep 600')


def held(node):
    return data_folder.held_segment((node.data / data_folder.HELD_FILE).read_bytes())


def changed(content, position):
    return content[:position] + bytes([content[position] ^ 1]) + content[position + 1 :]


@pytest.mark.parametrize(
    "tail",
    [
        pytest.param(LOG[:9], id="half a header"),
        pytest.param(LOG[: SIZE - 1], id="half a batch"),
        pytest.param(bytes(5000), id="zeros"),
        pytest.param(LOG[:65] + bytes(SIZE - 65), id="zeros in place of its end"),
        pytest.param(LOG[:17] + bytes(5000), id="zeros behind its magic byte"),
    ],
)
def test_kafka_may_cut_a_torn_write(node, tail):
    recover(node, tail)

    node.wait_for("has cut")
    assert not (node.data / data_folder.HELD_FILE).exists()


@pytest.mark.parametrize(
    "tail",
    [
        pytest.param(changed(LOG, 70), id="a record"),
        pytest.param(changed(LOG, 9), id="a length beyond the end"),
        pytest.param(bytes(4096) + LOG[SIZE:], id="a block of zeros"),
        pytest.param(bytes(17 << 20) + LOG[SIZE:], id="many zeros"),
        pytest.param(changed(LOG[:SIZE], 70), id="the whole last batch"),
        pytest.param(changed(LOG[:SIZE], 10), id="the last batch's length"),
    ],
)
def test_kafka_is_stopped_before_it_cuts_behind_damage(node, tail):
    recover(node, tail)

    node.wait_for("waits for 'messaging repair'")
    assert "has cut" not in node.log.read_text()
    assert held(node) == data_folder.HeldSegment(partition="orders-0", base=0, cut_bytes=len(tail))


@pytest.mark.parametrize(("synced", "outcome"), [(2, "has cut"), (4, "waits for 'messaging repair'")])
def test_a_batch_that_was_on_disk_is_no_torn_write(node, synced, outcome):
    (node.data / "recovery-point-offset-checkpoint").write_text(f"0\n2\nothers 0 9\norders 0 {synced}\n")
    recover(node, batch(2)[:70])

    node.wait_for(outcome)


def test_kafka_may_not_cut_a_torn_write_with_the_segments_behind_it(node):
    (node.data / "orders-0").mkdir()
    (node.data / "orders-0" / f"{4:020}.log").write_bytes(batch(4))
    recover(node, LOG[:9])

    node.wait_for("waits for 'messaging repair'")


def test_recovery_that_fails_is_tried_twice_and_empties_no_segment(node):
    line = (
        "[LogLoader partition=orders-0, dir=/data] Found invalid offset during recovery. "
        "Deleting the corrupt segment and creating an empty one with starting offset 70"
    )
    node.set_disk()
    node.start(kafka=f'{LOGS} logs 4 "{line}" && echo "has emptied"; sleep 600')

    node.wait_for("waits for 'messaging repair'")
    assert node.log.read_text().count("started") == 2
    assert "has emptied" not in node.log.read_text()
    assert held(node) == data_folder.HeldSegment(partition="orders-0", base=70, cut_bytes=0)


def test_retention_deletes_nothing_while_the_clock_is_ahead_of_the_boots_time(node):
    asks = f"""{LOGS} while :; do
        if logs 5 "retentionMs breached: true" 2>/dev/null; then echo deletes; else echo keeps; fi; sleep 0.05
    done"""
    noted = node.data / data_folder.CLOCK_FILE
    jump = node.data / f"{data_folder.CLOCK_FILE}-jump"
    (node.data / "meta.properties").touch()
    node.set_disk()
    node.start(kafka=asks)
    node.wait_for("deletes\n")
    boot, booted_at = noted.read_text().split()

    (node.folder / "staged").write_text(f"{boot} {int(booted_at) - 7200}\n")
    (node.folder / "staged").replace(noted)

    node.wait_for("keeps", times=3)
    log = node.log.read_text()
    assert "deletes\n" not in log.partition("keeps")[2]
    assert int(jump.read_text()) == pytest.approx(7200, abs=5)

    noted.unlink()

    node.wait_for("deletes\n", times=log.count("deletes\n") + 3)
    assert not jump.exists()


def test_a_folder_that_is_not_formatted_stays_empty(node):
    node.set_disk()
    node.start(kafka=f'{LOGS} logs 5 "retentionMs breached: true" && echo deletes; sleep 600')
    node.wait_for("deletes")

    assert [*node.data.iterdir()] == []


def test_jmx_gets_a_private_password_with_logins(node):
    (key := node.folder / "own.pem").write_text("a key")
    node.set_disk()
    node.start(KAFKA_AUTHORIZER_CLASS_NAME="Authorizer", KAFKA_SSL_KEYSTORE_LOCATION=str(key))
    node.wait_for("started")

    file = node.folder / "jmx.password"
    assert len(file.read_text().split()[1]) == 64
    assert file.stat().st_mode & 0o777 == 0o600


def test_the_data_folder_is_closed_to_other_users_before_kafka_starts(node):
    node.data.chmod(0o775)
    node.set_disk()

    node.start()

    node.wait_for("started")
    assert node.data.stat().st_mode & 0o777 == 0o700
