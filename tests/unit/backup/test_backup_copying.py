"""A log that loses records, played by a model of Kafka's leader epochs. The shard `backup` has a broker."""

import struct

import pytest
from kafka.protocol.consumer import FetchRequest, FetchResponse
from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.admin.model import PartitionMetadata, TopicMetadata
from messaging.backup.log import batches
from messaging.backup.log.brokers import Brokers, Ends, Layout
from messaging.backup.rounds.records import Records
from messaging.backup.store import Location, Point, Store, verify
from messaging.kafka.protocol import Address

OUT_OF_RANGE = 1
LAYOUT = Layout(
    cluster_id="c",
    brokers={1: Address(host="127.0.0.1", port=1)},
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

    def view(self, broker):
        return LAYOUT

    def ends(self, layout, partitions):
        return {("t", 0): Ends(0, len(self.log), len(self.log))}

    def ask(self, broker, request, response):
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
