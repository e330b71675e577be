"""A cluster in memory that a restore can fill, and that a test can disturb at an exact moment.

The shard `restore` runs restores on a real Kafka.
"""

from collections import defaultdict
from concurrent.futures import Future
from types import SimpleNamespace

from confluent_kafka import KafkaError, KafkaException

from messaging.admin.alter import groups, topics
from messaging.admin.model import ConfigEntry, Watermarks
from messaging.backup import contents
from messaging.backup.restore import target
from messaging.kafka import batches, cluster
from messaging.kafka.model import Group
from tests.fakes.kafka_reader import FakeKafka
from tests.support.stores import batch

_DEFAULTS = {
    "cleanup.policy": "delete",
    "retention.ms": "-1",
    "retention.bytes": "-1",
    "message.timestamp.type": "CreateTime",
}


class WritableKafka(FakeKafka):
    """Serves as the reader, the admin client, and the reader and writer of logs."""

    login = None

    def __init__(self, monkeypatch):
        super().__init__()
        self.settings = defaultdict(dict)
        self.first_offsets = defaultdict(int)
        self.refused_settings = set()
        self.silent_groups = set()
        self.leader_of_new_topics = 1
        self.most_replicas = 1
        self.created_replicas = {}
        self.before_write = lambda _sequence: None
        self._batches = defaultdict(list)
        self._notes = defaultdict(dict)
        monkeypatch.setattr(target, "LogReader", lambda _: self)
        monkeypatch.setattr(target, "LogWriter", lambda _: self)
        monkeypatch.setattr(contents, "topic_ids", lambda _: {})
        monkeypatch.setattr(groups, "commit", WritableKafka.commit)
        monkeypatch.setattr(groups, "delete_if_exists", WritableKafka.forget)
        monkeypatch.setattr(groups, "delete_offsets", WritableKafka.forget)
        monkeypatch.setattr(topics, "configure", lambda _, name, new, *__: self._configure({name: new}))
        monkeypatch.setattr(cluster, "configure", lambda _, __, changes: self._configure(changes))
        monkeypatch.setattr(cluster, "configuration", lambda *_, **__: self.settings)

    def produce(self, topic, *values):
        """Appends messages to the first partition, as an application does."""
        if topic not in self.topics:
            self.add_topic(topic)
        self._append((topic, 0), batch(0, values))

    def values(self, topic):
        """Returns the messages of the first partition."""
        return [record.value for record in self.log[topic, 0]]

    def addresses(self, _deadline):
        return self.brokers

    def topic_config(self, topic, deadline):
        own = self.settings[topic]
        return [
            ConfigEntry(
                name=name,
                value=value,
                source="dynamic topic config" if name in own else "default config",
                default=name not in own,
                read_only=False,
            )
            for name, value in (_DEFAULTS | own).items()
        ]

    def watermarks(self, places, deadline):
        return {
            place: Watermarks(low=self.first_offsets[place], high=len(self.log[place])) for place in places
        }

    def groups(self, deadline):
        others = [group for group in self.found_groups if group.kind != "consumer"]
        return [*(Group(id=name, state="empty") for name in self.offsets), *others], []

    def committed(self, groups, deadline):
        return super().committed({*groups} - self.silent_groups, deadline)

    def notes(self, group, _deadline):
        return dict(self._notes[group])

    def commit(self, group, offsets, note=""):
        self.offsets.setdefault(group, {}).update(offsets)
        self._notes[group].update(dict.fromkeys(offsets, note))

    def forget(self, group, partitions=()):
        for partition in [*(partitions or self.offsets[group])]:
            del self.offsets[group][partition]
            del self._notes[group][partition]

    def create_topics(self, new_topics, *, validate_only, **_):
        (new,) = new_topics
        answer = Future()
        if self.refused_settings & (new.config or {}).keys():
            answer.set_exception(KafkaException(KafkaError(KafkaError.POLICY_VIOLATION)))
        elif new.replication_factor > self.most_replicas:
            answer.set_exception(KafkaException(KafkaError(KafkaError.INVALID_REPLICATION_FACTOR)))
        else:
            answer.set_result(None)
            if not validate_only:
                self.add_topic(new.topic, new.num_partitions, self.leader_of_new_topics)
                self.created_replicas[new.topic] = new.replication_factor
                self.settings[new.topic] = dict(new.config)
        return {new.topic: answer}

    def new_producer(self):
        return 7

    def write(self, partition, data, producer, sequence):
        self.before_write(sequence)
        return self._append(partition, batches.signed(data, producer, sequence))

    def read(self, partition, offset):
        later = [stored for stored in self._batches[partition] if stored.head.next_offset > offset]
        return SimpleNamespace(stored=later)

    def close(self):
        pass

    def _append(self, partition, data):
        offset = len(self.log[partition])
        (stored,) = batches.split(offset.to_bytes(8) + data[8:])
        self._batches[partition].append(stored)
        self.log[partition] += stored.records()
        return offset

    def _configure(self, changes):
        for topic, values in changes.items():
            changed = self.settings[topic] | values
            self.settings[topic] = {name: value for name, value in changed.items() if value is not None}
