"""Topics of one test on a real Kafka, and their continuous backup to a folder."""

import uuid
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.log.reader import watermarks
from messaging.backup.rounds.rounds import Rounds
from messaging.backup.store import Location, Store, verify
from messaging.kafka import batches
from tests.support import harness


class Site:
    """Its rounds see only its own topics and the internal ones, so other tests may use the cluster, too."""

    def __init__(self, bootstrap, folder):
        self.bootstrap = bootstrap
        self.prefix = f"rounds-{uuid.uuid4().hex[:8]}"
        self.servers = {"bootstrap.servers": bootstrap}
        self.cluster = KafkaReader(bootstrap, None, call_seconds=20)
        self.admin = AdminClient(self.servers)
        self.store = Store.open(Location(str(folder)))
        self._started = []
        self._topics = set()

    def close(self):
        for rounds in self._started:
            rounds.close()
        for topic in [*self._topics]:
            self.delete(topic)

    def start(self, registry=None, *, bootstrap=None, every=60, keep=3600, sees_internal=True):
        """Returns rounds that know nothing but the store, as after a kill."""
        cluster = KafkaReader(bootstrap, None, call_seconds=20) if bootstrap else self.cluster
        rounds = Rounds(cluster, registry, self.store, every=every, keep=keep)
        prefixes = (self.prefix, "_") if sees_internal else (self.prefix,)
        rounds._brokers.layout = partial(_only, prefixes, rounds._brokers.layout)
        self._started.append(rounds)
        return rounds

    def topic(self, suffix="", settings=None, partitions=1):
        name = f"{self.prefix}{suffix}"
        self.admin.create_topics([NewTopic(name, partitions, 1, config=settings or {})])[name].result()
        self._topics.add(name)
        harness.wait_for(lambda: name in self._names(), name, pause=0.05)
        watermarks(self.cluster, [(name, number) for number in range(partitions)])
        return name

    def delete(self, topic):
        self.admin.delete_topics([topic])[topic].result()
        self._topics.discard(topic)
        harness.wait_for(lambda: topic not in self._names(), f"the deletion of {topic}", pause=0.05)

    def write(self, topic, values, settings=None):
        """Writes values, or pairs of key and value, and returns them."""
        producer = Producer(self.servers | (settings or {}))
        errors = []
        for value in values:
            record = {"key": value[0], "value": value[1]} if isinstance(value, tuple) else {"value": value}
            producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error))
        assert not producer.flush(60)
        assert not any(errors)
        return values

    def trim(self, topic, offset):
        (future,) = self.admin.delete_records([TopicPartition(topic, 0, offset)]).values()
        future.result()

    @contextmanager
    def transaction(self, topic, *values):
        producer = Producer(self.servers | {"transactional.id": f"{self.prefix}-{uuid.uuid4().hex[:4]}"})
        producer.init_transactions(60)
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value)
        assert not producer.flush(60)
        yield producer

    def records(self, point, topic, partition=0):
        """Returns the records that a restore of the point would write."""
        span = span_of(point, topic, partition)
        records = []
        for piece in self.store.pieces(span):
            read = [record for batch in batches.split(self.store.read(piece)) for record in batch.records()]
            within = [record for record in read if piece.first <= record.offset < piece.next]
            assert len(within) == piece.records
            records += within
        return records

    def values(self, point, topic, partition=0):
        return [record.value for record in self.records(point, topic, partition)]

    def damage(self):
        return verify(self.store, deep=True).damage

    def _names(self):
        return self.cluster.metadata(Deadline(20), fresh=True).topics


def span_of(point, topic, partition=0):
    (span,) = (span for span in point.spans if (span.topic, span.partition) == (topic, partition))
    return span


def numbered(first, following, size=0):
    return [str(number).encode().ljust(size, b".") for number in range(first, following)]


def _only(prefixes, read):
    layout = read()
    topics = {name: topic for name, topic in layout.topics.items() if name.startswith(prefixes)}
    return replace(layout, topics=topics, ids={name: layout.ids[name] for name in topics})
