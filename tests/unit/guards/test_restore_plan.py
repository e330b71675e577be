"""What a restore refuses before it writes a message."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
from confluent_kafka import KafkaError, KafkaException

from messaging.backup import checkpoints
from messaging.backup.log import writer
from messaging.backup.restore import points
from messaging.backup.restore.job import RestoreJob
from messaging.backup.restore.restoring import Restore
from messaging.backup.store import Gap
from messaging.conventions.naming import OFFSETS_TOPIC
from messaging.docker.docker_engine import DockerEngineError
from messaging.errors import MessagingError
from messaging.kafka.connections import Connections
from messaging.kafka.model import Group, PartitionMetadata, TopicMetadata
from tests.support.stores import batch
from tests.unit.guards.saved import MESSAGES, save

BILLING = {"billing": [["orders", 0, 2]]}


def test_restore_changes_the_cluster_only_with_execute(restore, store, kafka):
    save(store, groups=BILLING)

    restore()
    restore("--execute", "--dry-run")
    assert (kafka.topics, kafka.offsets) == ({}, {})

    assert restore("--execute").exit_code == 0
    assert kafka.values("orders") == MESSAGES
    assert kafka.offsets["billing"] == {("orders", 0): 2}


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--only topics,record", "there is no part record"),
        ("--exclude order", "the backup has no topic order"),
        ("-t _schemas", "internal topics are not restored"),
        ("--only quotas", "the backup has no quotas"),
        ("--exclude orders", "the backup has no topics"),
        ("--only records", "there is no topic orders"),
        ("--only offsets -t orders:copy", "copy gets no offsets"),
    ],
)
def test_restore_with_an_impossible_choice_is_refused(restore, store, kafka, options, reason):
    save(store)

    with pytest.raises(MessagingError, match=reason):
        restore(*options.split(), "--execute")

    assert kafka.topics == {}


@pytest.mark.parametrize(("location", "reason"), [("", "is empty"), ("Pulumi.yaml", "only one point")])
def test_point_in_time_restore_without_a_store_is_refused(restore, location, reason):
    with pytest.raises(MessagingError, match=reason):
        restore("--at", "@-1h", location=location)


@pytest.mark.parametrize(
    ("arrange", "reason"),
    [
        (lambda kafka: kafka.produce("orders", b"live"), "orders-0 has 1 messages already"),
        (lambda kafka: kafka.add_topic("orders", 2), "orders has 2 partitions, its backup 1"),
        (lambda kafka: kafka.found_groups.append(Group(id="billing", state="stable")), "billing is reading"),
        (
            lambda kafka: kafka.found_groups.append(Group(id="billing", state="stable", kind="streams")),
            "billing is reading",
        ),
        (lambda kafka: kafka.refused_settings.add("retention.ms"), "the cluster refuses orders"),
    ],
)
def test_plan_for_a_cluster_that_does_not_fit_is_refused(restore, store, kafka, arrange, reason):
    save(store, config={"retention.ms": "-1"}, groups=BILLING)
    arrange(kafka)

    with pytest.raises(MessagingError, match=reason):
        restore()


def test_restore_into_a_topic_that_compacts_needs_accept_loss(restore, store, kafka):
    save(store)
    kafka.add_topic("orders")
    kafka.settings["orders"] = {"cleanup.policy": "compact"}

    with pytest.raises(MessagingError, match=r"cleanup\.policy=compact"):
        restore()

    restore("--accept-loss", "--execute")
    assert kafka.values("orders") == MESSAGES


def compact(kafka):
    kafka.add_topic("orders")
    kafka.settings["orders"] = {"cleanup.policy": "compact"}


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda kafka: kafka.produce("orders", b"live"), "messages already"),
        (lambda kafka: kafka.refused_settings.add("retention.ms"), "the cluster refuses orders"),
        (lambda kafka: setattr(kafka, "leader_of_new_topics", None), "no leaders yet"),
        (compact, "would delete restored messages"),
    ],
)
def test_restore_writes_nothing_if_the_cluster_changed_since_the_plan(store, kafka, change, reason):
    source = points.source(store, save(store, config={"retention.ms": "-1"}))
    work = Restore(RestoreJob(source, kafka, kafka, None, parts=(), chosen=()))
    work.plan()
    change(kafka)

    with pytest.raises(MessagingError, match=reason):
        work.execute()

    assert MESSAGES[0] not in kafka.values("orders")


@pytest.mark.parametrize("code", [KafkaError._TRANSPORT, KafkaError.TOPIC_ALREADY_EXISTS])
def test_a_restore_that_loses_the_answer_to_a_new_topic_advises_a_second_run_that_works(
    store, kafka, monkeypatch, code
):
    source = points.source(store, save(store, config={"retention.ms": "-1"}))
    create_topics = kafka.create_topics

    def unanswered(topics, *, validate_only, **_):
        answers = create_topics(topics, validate_only=validate_only)
        if not validate_only:
            answers["orders"] = Mock(result=Mock(side_effect=KafkaException(KafkaError(code))))
        return answers

    def run():
        work = Restore(RestoreJob(source, kafka, kafka, None, parts=(), chosen=()))
        work.plan()
        work.execute()

    monkeypatch.setattr(kafka, "create_topics", unanswered)
    with pytest.raises(MessagingError, match="same command again"):
        run()
    run()

    assert kafka.values("orders") == MESSAGES


def test_restore_of_records_from_a_backup_without_any_is_refused(store, kafka):
    source = replace(points.source(store, save(store, {("orders", 0): b""})), has_records=False)

    with pytest.raises(MessagingError, match="the backup has no records"):
        Restore(RestoreJob(source, kafka, kafka, None, parts=("topics", "records"), chosen=())).plan()


def test_messages_past_their_retention_are_announced_and_kept_with_keep_old(restore, store, kafka):
    save(store, config={"retention.ms": "1000", "message.timestamp.before.max.ms": "1000"})

    assert "lose from orders" in restore().stdout

    restore("--keep-old", "--execute")
    assert kafka.settings["orders"]["retention.ms"] == "-1"
    assert "message.timestamp.before.max.ms" not in kafka.settings["orders"]


def test_plan_with_keep_old_does_not_also_promise_to_leave_the_retention(restore, store, kafka):
    save(store, config={"retention.ms": "9000"})
    kafka.add_topic("orders")
    kafka.settings["orders"] = {"retention.ms": "1000", "message.timestamp.before.max.ms": "1000", "a.b": "1"}

    plan = restore("--keep-old").stdout.splitlines()

    assert any("set retention.ms=-1" in line for line in plan)
    left = "\n".join(line for line in plan if "leave orders" in line)
    assert "a.b=1" in left
    assert ".ms=" not in left


def test_old_messages_of_a_topic_that_is_only_compacted_are_not_announced_as_lost(restore, store, kafka):
    save(store, config={"cleanup.policy": "compact", "retention.ms": "1000"})

    assert "lose from orders" not in restore().stdout

    restore("--keep-old", "--execute")
    assert kafka.settings["orders"]["retention.ms"] == "1000"


def test_newest_point_is_refused_if_an_earlier_one_has_messages_that_kafka_lost(restore, store):
    save(store)
    save(store, {("orders", 0): b""}, gaps=[Gap("orders", 0, 0, 3)])

    with pytest.raises(MessagingError, match="orders-0 lacks offsets 0 to 2"):
        restore()


def test_restore_of_a_deleted_topic_names_the_last_point_that_has_it(restore, store):
    save(store)
    save(store, {("other", 0): batch(0, MESSAGES)})

    with pytest.raises(MessagingError, match=r"orders was deleted.*--at @1970-01-01T00:01"):
        restore("-t", "orders")


def test_restore_is_refused_if_the_bridge_cannot_be_held(restore, store, kafka, bridge):
    save(store)
    bridge.hold = Mock(side_effect=DockerEngineError("no answer"))

    with pytest.raises(MessagingError, match="cannot be held"):
        restore("--execute")

    assert kafka.topics == {}


def test_restore_is_refused_if_a_group_coordinator_is_unreachable(restore, store, kafka):
    save(store, groups=BILLING)
    kafka.add_topic("orders")
    kafka.silent_groups.add("billing")

    with pytest.raises(MessagingError, match="no coordinator answers for billing"):
        restore()


def test_restore_of_offsets_into_a_topic_with_other_messages_is_refused(restore, store, kafka):
    save(store, groups=BILLING)
    kafka.produce("orders", b"x", b"y", b"z")

    with pytest.raises(MessagingError, match="could skip some"):
        restore("--only", "offsets", "--execute")

    assert kafka.offsets == {}


@pytest.mark.parametrize(("registered", "least"), [(3, "2"), (2, "2"), (1, "1")])
def test_restore_lowers_replicas_only_to_the_registered_brokers_and_says_so(
    restore, store, kafka, registered, least
):
    save(store, replicas=3, config={"min.insync.replicas": "2"})
    kafka.most_replicas = registered

    assert ("instead of 3" in restore().stdout) == (registered < 3)

    restore("--execute")
    assert kafka.created_replicas == {"orders": registered}
    assert kafka.settings["orders"]["min.insync.replicas"] == least


def test_restore_is_refused_if_the_cluster_gives_no_replica_to_brokers_that_are_down(restore, store, kafka):
    save(store, replicas=3)
    partition = PartitionMetadata(id=0, leader=1, replicas=(1, 2, 3), isr=(1,))
    kafka.topics["other"] = TopicMetadata(name="other", partitions=(partition,))

    with pytest.raises(MessagingError, match=r"orders needs 3 replicas.*down \(2, 3\)"):
        restore("--execute")

    assert kafka.created_replicas == {}


def test_write_with_too_few_replicas_in_sync_says_how_to_continue(kafka, monkeypatch):
    answer = Mock(responses=[Mock(partition_responses=[Mock(error_code=19)])])
    monkeypatch.setattr(Connections, "_ask", lambda *_: answer)
    kafka.add_topic("orders")

    with pytest.raises(MessagingError, match=r"NotEnoughReplicas.*min\.insync.*same command again"):
        writer.LogWriter(kafka).write(("orders", 0), batch(0, MESSAGES), 7, 0)


def test_topic_counts_as_partly_filled_until_its_restore_has_written_all_messages(restore, store, kafka):
    save(store, groups=BILLING)
    kafka.add_topic(OFFSETS_TOPIC)
    kafka.before_write = Mock(side_effect=[None, MessagingError("stopped"), None, None])

    with pytest.raises(MessagingError, match="stopped"):
        restore("--execute")
    assert checkpoints.partly_filled(kafka) == ["orders"]

    restore("--only", "records", "--execute")
    assert checkpoints.partly_filled(kafka) == []


@pytest.mark.parametrize(
    ("values", "warns"),
    [(MESSAGES, False), ([*MESSAGES, b"new"], False), (MESSAGES[:2], True), ([b"new"] * 4, True)],
)
def test_plan_names_an_older_point_only_if_a_recreated_topic_lacks_its_messages(store, values, warns):
    save(store, topic_id="a" * 32)
    save(store, {("orders", 0): b""}, topic_id="c" * 32)
    point = save(store, {("orders", 0): batch(0, values)}, count=len(values), topic_id="b" * 32)

    warnings = points.source(store, point, ["orders"]).warnings

    assert any("created again" in text for _, text in warnings) == warns


def test_plan_explains_a_time_only_if_it_lies_between_points(restore, store):
    save(store)
    save(store)

    between = restore("--at", "@1970-01-01T00:01:40").stderr
    assert "0:00:40 before the time" in between
    assert "next restore point is --at @1970-01-01T00:02" in between
    exact = restore("--at", "@1970-01-01T00:01:00.000Z").stderr
    assert "Z is 1970" not in exact
    assert "before the time" not in exact
