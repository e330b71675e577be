"""A cluster that answers from plain values."""

from collections import defaultdict
from dataclasses import dataclass, field
from types import SimpleNamespace

from messaging.admin.model import Record, Watermarks
from messaging.admin.scan import LateError
from messaging.admin.timed_reads import ReadError
from messaging.kafka import progress_note
from messaging.kafka.model import Group, Metadata, PartitionMetadata, TopicMetadata


@dataclass
class FakeKafka:
    """Answers as a running cluster would; `down` makes every read fail with that sentence."""

    brokers: tuple = (SimpleNamespace(id=1, host="kafka-1", port=9092),)
    topics: dict = field(default_factory=dict)
    log: dict = field(default_factory=lambda: defaultdict(list))
    """Each partition's records, indexed by offset; None stands for a transaction marker."""
    aborted: set = field(default_factory=set)
    """The partitions and offsets of aborted records."""
    open_from: dict = field(default_factory=dict)
    """The first offset of a partition's open transaction."""
    found_groups: list = field(default_factory=list)
    offsets: dict = field(default_factory=dict)
    commit_notes: dict = field(default_factory=dict)
    share_starts: dict = field(default_factory=dict)
    settings_of_groups: dict = field(default_factory=dict)
    config: tuple = ()
    answers: dict = field(default_factory=dict)
    """The answers of the brokers that respond, by the function that `ask_brokers` gets."""
    down: str | None = None
    no_offsets: str | None = None
    patience: int = 1_000_000
    """The number of records that can be read before a scan times out."""

    def add_topic(self, name, partitions=1, leader=1):
        numbers = range(partitions)
        self.topics[name] = TopicMetadata(
            name=name,
            partitions=tuple(
                PartitionMetadata(id=number, leader=leader, replicas=(1,), isr=(1,)) for number in numbers
            ),
        )

    def add_record(self, topic, value, *, partition=0, markers=0, **more):
        if topic not in self.topics:
            self.add_topic(topic)
        log = self.log[topic, partition]
        more = {"timestamp": 1_700_000_000_000 + len(log)} | more
        log.append(Record(topic=topic, partition=partition, offset=len(log), value=value, **more))
        log.extend([None] * markers)

    def metadata(self, deadline, *, fresh=False):
        self._answer()
        return Metadata(cluster_id="cluster", brokers=self.brokers, topics=self.topics)

    def topic_config(self, topic, deadline):
        self._answer()
        return self.config

    def broker_configs(self, brokers, deadline):
        return dict.fromkeys(brokers, self.config)

    def ask_brokers(self, ask, deadline, enough=None, **_):
        self._answer()
        return self.answers.get(ask, {})

    def watermarks(self, places, deadline):
        self._answer()
        if self.no_offsets is not None:
            raise ReadError(self.no_offsets)
        return {place: Watermarks(low=0, high=len(self.log[place])) for place in places}

    def stable_ends(self, places, deadline):
        return {place: self.open_from.get(place, len(self.log[place])) for place in places}

    def newest(self, places, deadline):
        return {place: self.log[place][-1].timestamp for place in places if self.log[place]}

    def offsets_at(self, places, timestamp, deadline):
        later = {
            place: [record.offset for record in self.log[place] if record.timestamp >= timestamp]
            for place in places
        }
        return {place: offsets[0] for place, offsets in later.items() if offsets}

    def groups(self, deadline):
        self._answer()
        return self.found_groups, []

    def describe(self, groups, deadline):
        known = {group.id: group for group in self.found_groups if group.kind == "consumer"}
        return [known.get(group, Group(id=group, state="dead")) for group in groups], []

    def committed(self, groups, deadline):
        self._answer()
        return {group: self.offsets.get(group, {}) for group in groups}

    def progress(self, groups, deadline):
        return {
            group: {
                place: progress_note.read(offset, self.commit_notes.get(group, {}).get(place))
                for place, offset in offsets.items()
            }
            for group, offsets in self.committed(groups, deadline).items()
        }

    def share_offsets(self, groups, deadline):
        return {group: self.share_starts.get(group, {}) for group in groups}

    def group_settings(self, groups, deadline):
        return {group: self.settings_of_groups[group] for group in groups if group in self.settings_of_groups}

    def scan(self, begin, end, deadline, most, *, committed=False):
        self._answer()
        for place, first in begin.items():
            records = [record for record in self.log[place][first : end[place]] if record]
            if committed:
                stable = self.stable_ends([place], deadline)[place]
                if first > stable:
                    raise LateError("the consumer waits for the transaction")
                records = [
                    record
                    for record in records
                    if record.offset < stable and (place, record.offset) not in self.aborted
                ]
            for record in records[: min(most, len(records))]:
                if not self.patience:
                    raise LateError("no time")
                self.patience -= 1
                yield record

    def _answer(self):
        if self.down is not None:
            raise ReadError(self.down)
