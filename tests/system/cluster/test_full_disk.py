"""A node on a small ext4 disk that something else fills. The tests share the node, and need root."""

import os
import uuid
from contextlib import ExitStack
from dataclasses import replace

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.components.plan import broker_properties, kafka_cluster, topology
from messaging.kafka import cluster
from messaging.kafka.protocol import Address
from tests.support import default_settings, disks, harness, site_images
from tests.support.faults.disk import BLOCK, fill_bytes, fill_inodes, free, free_bytes

pytestmark = harness.needs("mount", "mkfs.ext4", root=True)
MIB = 1024 * 1024
PARTITIONS = 4
START_SECONDS = 180


class Node:
    """A development broker with the platform's own command, and the messages that it has acknowledged."""

    def __init__(self, disk, *, network=None, is_controller=False):
        """With a network, the broker has a dedicated controller, which is a second node."""
        self.disk = disk.mount
        self.network = network
        self.data = disk.mount / ("controller" if is_controller else "data")
        self.data.mkdir()
        os.chown(self.data, 1000, 1000)
        settings = default_settings.dev()
        settings = replace(settings, cluster=replace(settings.cluster, dedicated=bool(network)))
        planned = topology.plan(settings)
        node = replace(planned.brokers[0], external_port=9092 + harness.free_offset())
        if is_controller:
            node = planned.controllers[0]
        self.blueprint = kafka_cluster.blueprint(node, planned, settings)
        self.port = node.external_port
        self.client = {"bootstrap.servers": f"127.0.0.1:{self.port}", "log_level": 0}
        self.container = None
        self.written = []

    def run(self, command=None):
        self.remove()
        self.container = harness.client().containers.run(
            site_images.images_in_use()["kafka"],
            list(command or self.blueprint.command),
            name=f"full-disk-{uuid.uuid4().hex[:8]}",
            hostname=self.blueprint.name,
            environment=dict(self.blueprint.environment),
            ports={"19092/tcp": ("127.0.0.1", self.port)} if self.port else {},
            network=self.network,
            volumes={str(self.data): {"bind": broker_properties.DATA_FOLDER}},
            restart_policy={"Name": "unless-stopped"},
            detach=True,
        )

    def remove(self):
        if self.container:
            self.container.remove(force=True, v=True)
            self.container = None

    def has_failed_or_started(self):
        self.container.reload()
        return self.container.attrs["RestartCount"] or b"Kafka Server started" in self.container.logs()

    @property
    def shortage(self):
        answer = self.container.exec_run(["cat", "/dev/shm/waits-for-disk"])
        return "" if answer.exit_code else answer.output.decode()

    @property
    def segments(self):
        return {file: file.stat().st_size for file in self.data.glob("*/*.log")}

    def wait_until_it_serves(self):
        address = Address(host="127.0.0.1", port=self.port)
        harness.wait_for(lambda: cluster.read_view(address).brokers, "the broker serves", START_SECONDS)

    def write(self):
        producer = Producer(self.client | {"enable.idempotence": True})
        for number in range(len(self.written), len(self.written) + 200):
            producer.produce(
                "orders", f"order {number}", partition=number % PARTITIONS, on_delivery=self._keep
            )
        assert producer.flush(60) == 0

    def _keep(self, error, message):
        assert error is None
        self.written.append(message.value())

    def assert_has_all_messages(self):
        self.wait_until_it_serves()
        consumer = Consumer(self.client | {"group.id": "unused", "enable.auto.commit": False})
        consumer.assign([TopicPartition("orders", number, 0) for number in range(PARTITIONS)])
        messages = consumer.consume(len(self.written), 60)
        consumer.close()
        assert sorted(message.value() for message in messages) == sorted(self.written)


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory):
    with disks.new(tmp_path_factory.mktemp("disk"), 600 * disks.MEGABYTE) as disk:
        node = Node(disk)
        try:
            node.run()
            node.wait_until_it_serves()
            admin = AdminClient(node.client)
            admin.create_topics([NewTopic("orders", PARTITIONS, 1)])["orders"].result(60)
            yield node
        finally:
            node.remove()


@pytest.fixture
def node(shared_node):
    if not shared_node.container:
        shared_node.run()
    shared_node.wait_until_it_serves()
    shared_node.write()
    yield shared_node
    free(shared_node.disk)


@pytest.fixture
def pair(tmp_path):
    """A broker and its dedicated controller on one disk."""
    with ExitStack() as stack:
        disk = stack.enter_context(disks.new(tmp_path, 600 * disks.MEGABYTE))
        network = harness.client().networks.create(f"full-disk-{uuid.uuid4().hex[:8]}")
        stack.callback(network.remove)
        controller = Node(disk, network=network.name, is_controller=True)
        broker = Node(disk, network=network.name)
        for node in (controller, broker):
            stack.callback(node.remove)
            node.run()
        broker.wait_until_it_serves()
        admin = AdminClient(broker.client)
        topics = [NewTopic("orders", PARTITIONS, 1), NewTopic("flood", 1, 1)]
        for creation in admin.create_topics(topics).values():
            creation.result(60)
        broker.write()
        yield broker, controller


def test_a_broker_stops_before_the_controller_on_its_disk(pair):
    broker, controller = pair

    fill_bytes(broker.disk, leave=50 * MIB)

    harness.wait_for(lambda: broker.shortage, "the broker waits", START_SECONDS)
    assert (broker.data / ".kafka_cleanshutdown").exists()
    assert b"Kafka stops" not in controller.container.logs()


def test_a_broker_without_a_controller_does_not_fill_its_disk_while_it_waits_to_stop(pair):
    broker, controller = pair
    producer = Producer(broker.client | {"enable.idempotence": True, "delivery.timeout.ms": 5000})
    errors = []

    def flood():
        producer.produce("flood", bytes(MIB // 2), on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        return errors[-1]

    assert not flood()
    controller.container.stop()
    fill_bytes(broker.disk, leave=70 * MIB)

    harness.wait_for(flood, "a write is not acknowledged", START_SECONDS, pause=0.02)
    assert free_bytes(broker.disk) > 16 * MIB
    assert "MiB are free" in broker.shortage

    free(broker.disk)
    controller.container.start()
    harness.wait_for(
        lambda: broker.container.logs().count(b"Kafka Server started") == 2, "a new start", START_SECONDS
    )
    assert b"Skipping recovery" in broker.container.logs().rpartition(b"Kafka stops")[2]
    broker.assert_has_all_messages()
    reader = Consumer(broker.client | {"group.id": "unused"})
    assert reader.get_watermark_offsets(TopicPartition("flood", 0), 60)[1] >= len(errors) - 1
    reader.close()


def test_a_node_stops_cleanly_before_its_disk_is_full_and_comes_back_by_itself(node):
    fill_bytes(node.disk, leave=40 * MIB)

    harness.wait_for(lambda: "MiB are free" in node.shortage, "the node waits", START_SECONDS)
    assert (node.data / ".kafka_cleanshutdown").exists()
    free(node.disk)
    node.assert_has_all_messages()


def test_a_node_starts_on_its_reserve_if_nothing_else_can_be_freed(node):
    fill_bytes(node.disk, leave=60 * MIB)
    harness.wait_for(lambda: node.shortage, "the node waits", START_SECONDS)

    node.container.exec_run(["touch", "/dev/shm/use-reserve"])

    node.assert_has_all_messages()


@pytest.mark.parametrize(("fill", "word"), [(fill_bytes, "MiB"), (fill_inodes, "inodes")])
def test_a_node_that_has_crashed_waits_for_room(node, fill, word):
    node.remove()
    fill(node.disk)
    before = node.segments

    node.run()

    harness.wait_for(lambda: word in node.shortage, "the node waits")
    assert node.segments == before
    free(node.disk)
    node.assert_has_all_messages()


@pytest.mark.parametrize(("fill", "unit"), [(fill_bytes, BLOCK), (fill_inodes, 1)])
def test_recovery_empties_no_segment_if_another_writer_takes_the_room_after_the_check(node, fill, unit):
    """The script is told that the disk has room, as if it had looked a moment too early.

    Which of Kafka's writes fails depends on what is left, and only some of them make it empty a segment.
    """
    shell, option, script, *arguments = node.blueprint.command
    deceived = f"stat() {{ echo 1000000 1000000 4096 100000 100000; }}\n{script}"
    node.remove()
    for left in (6, 4, 3, 2, 1, 0):
        fill(node.disk, leave=left * unit)
        before = node.segments
        node.run([shell, option, deceived, *arguments])
        harness.wait_for(node.has_failed_or_started, "the start's end", START_SECONDS)
        node.remove()
        shortened = [file for file, size in before.items() if node.segments.get(file, 0) < size]
        assert shortened == [], f"with {left} left"
        free(node.disk)

    node.run()
    node.assert_has_all_messages()
