"""The lag of share groups, and their way through backups and restores."""

import uuid
from contextlib import closing

import pytest
from confluent_kafka import ShareConsumer, TopicPartition

from messaging.admin.alter import groups, share_groups
from messaging.admin.groups import detail
from messaging.admin.timed_reads import Deadline
from messaging.backup.restore import points
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.recent import History
from messaging.backup.restore.restoring import Restore
from messaging.backup.rounds.rounds import Rounds
from messaging.backup.store import Location, Store
from messaging.console import metrics
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from tests.support import backups, harness

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's

SETTINGS = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "7"}
BACKLOG = [b"3", b"4", b"5", b"6", b"7"]


class Workers:
    """A share group that has acknowledged three messages of its topic, and has five more to read."""

    def __init__(self, kafka):
        self.kafka = kafka
        self.name = kafka.topic({"retention.ms": "86400000"})
        share_groups.configure(kafka.cluster, self.name, SETTINGS)
        kafka.write(self.name, [{"value": b"%d" % number} for number in range(3)])
        self.read(b"2")
        kafka.write(self.name, [{"value": value} for value in BACKLOG])
        # So that a restore gives the messages other offsets.
        (trimmed,) = kafka.admin.delete_records([TopicPartition(self.name, 0, 1)]).values()
        trimmed.result(30)

    def read(self, last=BACKLOG[-1]):
        """Returns the messages that the group gets, up to the `last` one."""
        values = []
        with ShareConsumer(self.kafka.servers | {"group.id": self.name, "log_level": 0}) as consumer:
            consumer.subscribe([self.name])

            def has_all():
                values.extend(message.value() for message in consumer.poll(0.5) if not message.error())
                return last in values

            harness.wait_for(has_all, f"the message {last}", 90, pause=0)
            consumer.commit_sync()
        return values

    def settle(self):
        """Moves the start offset to the backlog: the one that Kafka stores trails by an acknowledgement."""
        self.wait_until_empty()
        share_groups.set_offsets(self.kafka.cluster, self.name, {(self.name, 0): 3})

    def settings(self):
        return self.kafka.cluster.group_settings([self.name], Deadline(20))[self.name]

    def wait_until_empty(self):
        cluster = self.kafka.cluster
        harness.wait_for(
            lambda: all(g.state == "empty" for g in cluster.groups(Deadline(20))[0] if g.id == self.name),
            "a group without members",
            60,
        )

    def delete(self):
        cluster = self.kafka.cluster
        self.wait_until_empty()
        groups.delete_if_exists(cluster, self.name)
        nodes.configure(
            cluster.addresses(Deadline(20))[0], configs.GROUP, {self.name: dict.fromkeys(SETTINGS)}
        )
        harness.wait_for(lambda: not self.settings(), "the removal of its settings", 30)

    def lose(self):
        self.delete()
        self.kafka.delete(self.name)


@pytest.fixture
def workers(kafka):
    group = Workers(kafka)
    yield group
    group.delete()


def restore(platform, file, *words):
    return platform.command(
        "messaging", "restore", str(file), "--only", "topics,records,offsets", *words, check=False
    )


def test_commands_and_metrics_show_the_lag_of_a_share_group(platform, workers):
    name = workers.name

    lags = platform.command("messaging", "group", "lag", name, "-o", "json").json()
    (group,) = platform.command("messaging", "group", "describe", name, "-o", "json").json()
    (topic,) = platform.command("messaging", "topic", "describe", name, "-o", "json").json()
    samples = metrics.scrape({"dev": workers.kafka.cluster}).splitlines()

    assert lags == [{"group": name, "topic": each, "lag": 5} for each in ("all", name)]
    assert [(row["end"], row["lag"]) for row in group["partitions"]] == [(8, 5)]
    assert topic["groups"] == [{"group": name, "state": "empty", "lag": 5}]
    labels = f'cluster="dev",consumergroup="{name}",topic="{name}",partition="0"'
    assert f"kafka_consumergroup_lag{{{labels}}} 5" in samples
    assert f"kafka_consumergroup_current_offset{{{labels}}} {group['partitions'][0]['committed']}" in samples
    assert detail(workers.kafka.cluster, name, Deadline(20)).lost == 0


def test_an_archive_brings_back_the_backlog_and_the_settings_of_a_share_group(platform, workers):
    file = workers.kafka.back_up(workers.name)
    workers.lose()

    done = restore(platform, file, "--execute")

    assert done.code == 0, done.text
    assert workers.settings() == SETTINGS
    assert workers.read()[-5:] == BACKLOG


def test_a_restore_sets_back_a_share_group_that_has_outlived_its_topic(platform, workers):
    workers.settle()
    file = workers.kafka.back_up(workers.name)
    workers.read()
    workers.kafka.delete(workers.name)

    done = restore(platform, file, "--execute")

    assert done.code == 0, done.text
    assert workers.read() == BACKLOG


def test_the_recent_messages_of_a_point_include_the_backlog_of_a_share_group(kafka, workers, tmp_path):
    workers.settle()
    store = Store.open(Location(str(tmp_path)))
    with closing(Rounds(kafka.cluster, None, store, every=60, keep=3600)) as rounds:
        point = rounds.take().point
        workers.lose()
        assert workers.name not in rounds.take().point.share_groups
    cut = History(store, point, [workers.name]).cut(0)
    source = points.source(store, point, starts=cut.starts)
    work = Restore(RestoreJob(source, kafka.cluster, kafka.admin, None, parts=(), chosen=[workers.name]))

    work.plan()

    assert work.execute() == []
    assert workers.name not in point.groups, "an earlier release would make it a consumer group"
    assert [value for _, _, value, _ in kafka.stored(workers.name)] == BACKLOG
    assert workers.settings() == SETTINGS
    assert workers.read() == BACKLOG


def test_plan_and_result_name_a_share_group_whose_name_a_consumer_group_has_taken(platform, kafka, workers):
    workers.settle()
    file = kafka.back_up(workers.name)
    workers.lose()
    groups.commit(kafka.cluster, workers.name, {(kafka.topic(), 0): 0})

    plan = restore(platform, file)
    done = restore(platform, file, "--execute")

    warning = f"the share group {workers.name} may skip its unread messages"
    assert warning in plan.err
    assert (done.code, f"incomplete: {warning}" in done.err) == (3, True), done.text
    assert f"{workers.name}-0 at 2" in done.err
    assert len(kafka.stored(workers.name)) == 7


def test_a_setting_that_kafka_refuses_is_named_and_costs_nothing_else(platform, kafka, workers):
    def with_unknown_setting(saved):
        saved[workers.name]["settings"]["share.of.the.future"] = "1"
        return saved

    workers.settle()
    file = backups.rewritten(kafka.back_up(workers.name), "share-groups.json", with_unknown_setting)
    workers.lose()

    done = restore(platform, file, "--execute")

    assert (done.code, "lacks its setting share.of.the.future=1" in done.err) == (3, True), done.text
    assert workers.settings() == SETTINGS
    assert workers.read() == BACKLOG


@pytest.mark.timeout(300)
def test_a_share_group_is_listed_and_holds_up_no_backup(platform, tmp_path):
    name = f"shared-{uuid.uuid4().hex[:8]}"
    server = ("--bootstrap-server", "localhost:29092")
    platform.command("messaging", "topic", "create", name)
    platform.command("messaging", "topic", "produce", name, text="job\n")
    group = ("--entity-type", "groups", "--entity-name", name)
    earliest = ("--add-config", "share.auto.offset.reset=earliest")
    platform.execute("kafka-dev", "kafka-configs", *server, "--alter", *group, *earliest)
    consume = ("kafka-console-share-consumer", *server, "--topic", name, "--group", name)
    try:
        assert "job" in platform.execute("kafka-dev", *consume, "--max-messages", "1")

        listed = platform.command("messaging", "group", "list", "-o", "json").json()
        (described,) = platform.command("messaging", "group", "describe", name, "-o", "json").json()
        reset = platform.command("messaging", "group", "reset-offsets", name, "--to", "end", check=False)
        platform.command("messaging", "backup", "create", str(tmp_path / "a.backup"), "-t", name)

        assert [row["kind"] for row in listed if row["group"] == name] == ["share"]
        assert (described["kind"], described["members"], described["lag"]) == ("share", None, 0)
        assert (reset.code, "kafka-share-groups" in reset.err) == (1, True)
        platform.command("messaging", "group", "delete", name, "--yes")
    finally:
        platform.command("messaging", "topic", "delete", name, "--yes")
