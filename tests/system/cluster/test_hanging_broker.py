"""No message waits longer than 15 s for a broker that hangs, with our clients or with `client-config`.

With `-s`, the tests print the figures of docs/internals/performance.md.
"""

import io
import json
import time
from collections import defaultdict
from contextlib import ExitStack, contextmanager

import fastavro
import pytest

from messaging.kafka import cluster as kafka
from messaging.kafka.protocol import Node
from messaging.kafka.raw import call
from tests.support import cluster, hanging, harness
from tests.support.course import Stream, build_node_client

pytestmark = [harness.needs("node", "npm", "javac"), pytest.mark.timeout(900)]

LONGEST_WAIT = 15
SCHEMA = fastavro.schema.load_schema(harness.ROOT / "schemas" / "sensor-data.avsc")
WIRE_HEADER = 5


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    with hanging.three_brokers(tmp_path_factory.mktemp("hanging")) as workspace:
        workspace.up(timeout=cluster.UP_SECONDS)
        build_node_client()
        hanging.prepare(workspace, workspace.root.parent)
        yield workspace


def number_of(record):
    value = record.value()
    if value.startswith(b"\0"):
        return fastavro.schemaless_reader(io.BytesIO(value[WIRE_HEADER:]), SCHEMA)["timestamp"]
    return int(value) if value.isdigit() else json.loads(value)["timestamp"]


@contextmanager
def streams_of(platform):
    """A stream for each library, on a cluster whose replicas are all in sync."""

    def is_in_sync():
        return all(
            len(partition.in_sync) == 3
            for partition in kafka.read_view(cluster.broker(platform, 1)).partitions
        )

    harness.wait_for(is_in_sync, "replicas in sync", 120, pause=1)
    where = cluster.bootstrap(platform), f"http://localhost:{platform.port(8081)}"
    with ExitStack() as stack:
        yield {library: stack.enter_context(Stream(*where)) for library in hanging.LIBRARIES}


def start(platform, streams, stack):
    folder = platform.root.parent
    return {name: stack.enter_context(hanging.Application(name, streams[name], folder)) for name in streams}


def wait_until_read(applications, moment):
    harness.wait_for(
        lambda: all(
            application.has_read_what_was_sent_after(moment) for application in applications.values()
        ),
        "messages that are acknowledged and read",
        120,
        pause=0.5,
    )


def assert_whole(applications, streams):
    """Each message is in its topic once, and in order with the others of its key."""
    for application in applications.values():
        application.stop_writing()
    for library, application in applications.items():
        times = application.times
        harness.wait_for(lambda times=times: len(times["read"]) == len(times["sent"]), "all messages", 60)
        by_key = defaultdict(list)
        for record in streams[library].records(streams[library].name):
            by_key[record.key()].append(number_of(record))
        assert not times["refused"], library
        assert all(numbers == sorted(numbers) for numbers in by_key.values()), library
        assert sorted(number for numbers in by_key.values() for number in numbers) == [*times["sent"]], (
            library
        )


def waits(applications, event, since=0.0):
    seconds = {
        name: round(application.longest_wait(event, since), 1) for name, application in applications.items()
    }
    print(f"longest wait until {event}: {seconds}")  # noqa: T201 - the figures of the manual
    return max(seconds.values())


@pytest.mark.parametrize("is_controller", [False, True], ids=["a leader", "the active controller"])
def test_running_applications_wait_at_most_15_seconds_if_a_broker_hangs(platform, is_controller):
    with streams_of(platform) as streams, ExitStack() as stack:
        applications = start(platform, streams, stack)
        wait_until_read(applications, 0)
        wait_until_read(applications, time.time())
        address = cluster.broker(platform, 1)
        controller = kafka.quorum(address).leader_id
        groups = [application.key for application in applications.values()]
        response = call(Node.at(address), "FindCoordinator", key_type=0, coordinator_keys=groups, version=4)
        coordinators = [coordinator.node_id for coordinator in response.coordinators]
        broker = controller if is_controller else max({1, 2, 3} - {controller}, key=coordinators.count)
        print(f"broker {broker} hangs; the groups' coordinators are {coordinators}")  # noqa: T201
        began = time.time()
        with hanging.paused(platform.container(hanging.BROKERS[broker])):
            wait_until_read(applications, began + LONGEST_WAIT)
        acknowledged, read = (waits(applications, event, began - 1) for event in ("acknowledged", "read"))
        assert_whole(applications, streams)
    assert max(acknowledged, read) <= LONGEST_WAIT


def test_applications_start_while_one_of_their_bootstrap_servers_hangs(platform):
    with streams_of(platform) as streams, ExitStack() as stack:
        with hanging.paused(platform.container(hanging.BROKERS[1])):
            applications = start(platform, streams, stack)
            wait_until_read(applications, time.time() + LONGEST_WAIT)
        acknowledged, _ = (waits(applications, event) for event in ("acknowledged", "read"))
        assert_whole(applications, streams)
    assert acknowledged <= LONGEST_WAIT


def test_brokers_that_answer_later_than_the_timeout_get_each_message_once(platform):
    brokers = [platform.container(name) for name in hanging.BROKERS.values()]
    with streams_of(platform) as streams, ExitStack() as stack:
        applications = start(platform, streams, stack)
        wait_until_read(applications, 0)
        began = time.time()
        for _ in range(3):
            with ExitStack() as stalled:
                for broker in brokers:
                    stalled.enter_context(hanging.paused(broker))
                end = time.time() + 7
                harness.wait_for(lambda end=end: time.time() > end, "requests that time out", 30)
            wait_until_read(applications, end)
        waits(applications, "acknowledged", began)
        assert_whole(applications, streams)
