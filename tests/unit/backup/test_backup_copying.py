"""A log that loses records, played by a model of Kafka's leader epochs. The shard `backup` has a broker."""

import struct

import pytest
from kafka.protocol.consumer import FetchRequest, FetchResponse
from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.backup.log.brokers import Brokers, Ends
from messaging.backup.rounds.records import Records
from messaging.backup.store import Location, Point, Store, verify
from messaging.kafka import batches
from messaging.kafka.model import Broker, Metadata, PartitionMetadata, TopicMetadata
from messaging.kafka.protocol import Node

OUT_OF_RANGE = 1
LAYOUT = Metadata(
    cluster_id="c",
    brokers=(Broker(id=1, host="127.0.0.1", port=1),),
    topics={
        "t": TopicMetadata(name="t", partitions=(PartitionMetadata(id=0, leader=1, replicas=(1,), isr=(1,)),))
    },
    ids={"t": None},
)


class Leader(Brokers):
    """Has one record in each batch. Requests and responses go through Kafka's encoding."""

    def __init__(self, log):
        super().__init__(None)
        self.log = log
        """The epoch and the value at each offset."""

    def layout(self):
        return LAYOUT

    def node(self, broker):
        return Node(broker, self.ask)

    def view(self, broker):
        return LAYOUT

    def ends(self, layout, partitions):
        return {("t", 0): Ends(0, len(self.log), len(self.log))}

    def ask(self, request, response):
        (asked,) = FetchRequest.decode(request.encode(), version=request.version).topics[0].partitions
        epoch = asked.last_fetched_epoch
        offset = asked.fetch_offset
        topic = FetchResponse.FetchableTopicResponse
        answer = topic.PartitionData(partition_index=0, last_stable_offset=len(self.log), records=b"")
        if epoch >= 0 and (end := sum(batch_epoch <= epoch for batch_epoch, _ in self.log)) < offset:
            answer.diverging_epoch = topic.PartitionData.EpochEndOffset(epoch=epoch, end_offset=end)
        elif offset > len(self.log):
            answer.error_code = OUT_OF_RANGE
        else:
            answer.records = b"".join(batch(at, *self.log[at]) for at in range(offset, len(self.log)))
        fetch_response = FetchResponse(
            responses=[topic(topic="t", partitions=[answer])], version=request.version
        )
        return FetchResponse.decode(fetch_response.encode(), version=request.version)


def batch(offset, epoch, value):
    builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1000)
    builder.append(0, 1, None, value.encode(), [])
    data = builder.build()
    struct.pack_into(">qii", data, 0, offset, len(data) - 12, epoch)
    return bytes(data)


def back_up(store, *epochs, is_killed=False):
    """Takes a round of a log that has one letter for each record, and one text for each epoch."""
    leader = Leader([(epoch, value) for epoch, text in enumerate(epochs) for value in text])
    previous = store.newest()
    last = previous or Point(0, 0)
    records = Records(leader, store, every=60, keep=3600)
    now = last.time + 1
    copied = records.copy(LAYOUT, last, records.ends(LAYOUT, ["t"]), {}, ["t"], now=now, damage=())
    assert not copied.unfinished
    return None if is_killed else store.add_point(Point(last.number + 1, now, copied.spans), previous)


def text(store, point):
    data = b"".join(map(store.read, store.pieces(point.spans[0])))
    return "".join(record.value.decode() for stored in batches.split(data) for record in stored.records())


@pytest.mark.parametrize("has_point", [False, True])
@pytest.mark.parametrize("is_killed", [False, True])
@pytest.mark.parametrize(
    "later",
    [("a",), ("abc",), ("ab", "XYZ"), ("abc", "X"), ("", "VWXYZ"), ("abcd", "e"), ("abXY",), ("abXYZ",)],
)
def test_new_point_matches_the_log_after_any_truncation(tmp_path, later, is_killed, has_point):
    store = Store.open(Location(str(tmp_path)))
    if has_point:
        back_up(store, "ab")
    before = back_up(store, "abcd", is_killed=is_killed)
    after = back_up(store, *later)

    assert text(store, after) == "".join(later)
    assert not verify(store, deep=True).damage
    if before:
        assert text(store, before) == "abcd"
        assert (after.spans[0].folder == before.spans[0].folder) == (later[0] == "abcd")


class DamagedLeader(Leader):
    """Changes a bit of the value at offset 2. With an `error`, it refuses to read from there."""

    error = 0

    def ask(self, request, response):
        answered = super().ask(request, response)
        answer = answered.responses[0].partitions[0]
        intact = batch(2, 0, "c")
        answer.records = bytes(answer.records).replace(intact, intact[:-2] + b"b\0")
        if request.topics[0].partitions[0].fetch_offset == 2:
            answer.error_code = self.error
        return answered


@pytest.mark.parametrize("error", [0, -1])
def test_a_damaged_batch_is_not_saved_and_the_copy_continues_once_it_is_intact(tmp_path, error):
    store = Store.open(Location(str(tmp_path)))
    before = back_up(store, "ab")
    leader = DamagedLeader([(0, value) for value in "abcd"])
    leader.error = error
    records = Records(leader, store, every=60, keep=3600)

    copied = records.copy(LAYOUT, before, records.ends(LAYOUT, ["t"]), {}, ["t"], now=9, damage=())

    assert (copied.damaged["t", 0].broker, copied.damaged["t", 0].damaged.first) == (1, 2)
    assert (copied.spans[0].end, copied.spans[0].complete_at) == (2, before.time)
    assert text(store, back_up(store, "abcd")) == "abcd"


def test_an_unconfirmed_leader_is_copied_but_does_not_complete_the_partition(tmp_path):
    store = Store.open(Location(str(tmp_path)))
    before = back_up(store, "ab")
    records = Records(Leader([(0, value) for value in "abc"]), store, every=60, keep=3600)
    ends = {("t", 0): Ends(0, 3, 3, is_confirmed=False)}

    copied = records.copy(LAYOUT, before, ends, {}, ["t"], now=9, damage=())

    assert (copied.spans[0].end, copied.spans[0].complete_at) == (3, before.time)
    assert ("t", 0) in copied.unfinished
