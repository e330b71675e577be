"""The text that Prometheus scrapes."""

import re
from types import SimpleNamespace

from messaging.admin.groups import MAX_GROUPS, GroupLag, PartitionLag
from messaging.admin.model import Watermarks
from messaging.console.metrics import _of_cluster, _of_group, render, scrape
from messaging.kafka.model import Group, Member, Metadata, PartitionMetadata, TopicMetadata

MARKS = Watermarks(low=2, high=10)
PARTITIONS = (
    PartitionMetadata(id=0, leader=1, replicas=(1, 2), isr=(1,)),
    PartitionMetadata(id=1, leader=None, replicas=(2, 1), isr=()),
)
BROKERS = (SimpleNamespace(id=1, host="k", port=9092),)
TOPICS = {"t": TopicMetadata(name="t", partitions=PARTITIONS)}
METADATA = Metadata(cluster_id="c", brokers=BROKERS, topics=TOPICS)


def group(name):
    member = Member(id="m", client_id="c", host="h", assigned=())
    lag = PartitionLag(topic="t", partition=0, committed=4, offsets=MARKS)
    unknown = PartitionLag(topic="t", partition=1, committed=None, offsets=None)
    return GroupLag(group=Group(id=name, state="stable", members=(member,)), partitions=(lag, unknown))


def test_offsets_and_lag_have_the_usual_names():
    samples = [*_of_cluster(METADATA, {("t", 0): MARKS}), *_of_group(group("g"))]
    lines = render([("dev", samples)]).splitlines()
    expected = {
        'console_cluster_up{cluster="dev"} 1',
        'kafka_brokers{cluster="dev"} 1',
        'kafka_broker_info{cluster="dev",id="1",address="k:9092"} 1',
        'kafka_topic_partitions{cluster="dev",topic="t"} 2',
        'kafka_topic_partition_current_offset{cluster="dev",topic="t",partition="0"} 10',
        'kafka_topic_partition_oldest_offset{cluster="dev",topic="t",partition="0"} 2',
        'kafka_topic_partition_in_sync_replica{cluster="dev",topic="t",partition="0"} 1',
        'kafka_topic_partition_replicas{cluster="dev",topic="t",partition="0"} 2',
        'kafka_topic_partition_leader_is_preferred{cluster="dev",topic="t",partition="0"} 1',
        'kafka_topic_partition_under_replicated_partition{cluster="dev",topic="t",partition="0"} 1',
        'kafka_topic_partition_leader{cluster="dev",topic="t",partition="1"} -1',
        'kafka_consumergroup_members{cluster="dev",consumergroup="g"} 1',
        'kafka_consumergroup_current_offset{cluster="dev",consumergroup="g",topic="t",partition="0"} 4',
        'kafka_consumergroup_current_offset_sum{cluster="dev",consumergroup="g",topic="t"} 4',
        'kafka_consumergroup_lag{cluster="dev",consumergroup="g",topic="t",partition="0"} 6',
        'kafka_consumergroup_lag_sum{cluster="dev",consumergroup="g",topic="t"} 6',
    }
    assert expected - set(lines) == set()
    assert not [line for line in lines if 'group="g",topic="t",partition="1"' in line]


def test_each_name_has_one_block_with_its_type_and_labels_are_escaped():
    samples = [*_of_cluster(METADATA, {}), *_of_group(group('a"b\\c\nd'))]
    lines = render([(name, samples) for name in "ab"]).splitlines()
    names = [line.split()[2] for line in lines if line.startswith("# TYPE")]
    assert len(names) == len(set(names))
    block = ""
    for line in lines:
        block = line.split()[2] if line.startswith("# TYPE") else block
        assert line.startswith("#") or re.split(r"[{ ]", line)[0] == block
    assert any('consumergroup="a\\"b\\\\c\\nd"' in line for line in lines)


def test_scrape_exports_all_groups_and_counts_the_problems_of_reading_them(monkeypatch):
    rows = [group(f"g{number}") for number in range(MAX_GROUPS + 1)]
    monkeypatch.setattr("messaging.admin.groups._lags", lambda *_: (rows, []))
    cluster = SimpleNamespace(
        metadata=lambda _: METADATA, watermarks=lambda *_: {}, groups=lambda _: ([], ["broker 2 is silent"])
    )

    text = scrape({"dev": cluster})

    assert text.count("kafka_consumergroup_lag_sum{") == len(rows)
    assert 'console_group_read_problems{cluster="dev"} 1' in text
