"""The real side of a history: two streams with their queues, the platform's clients and its commands."""

import json
import threading
import time
from contextlib import ExitStack, closing, contextmanager, suppress

import confluent_kafka
from confluent_kafka import IsolationLevel, KafkaException
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from typer.testing import CliRunner

from messaging import client
from messaging.admin import ledger
from messaging.admin.alter.groups import IDLE
from messaging.admin.cluster import KafkaReader
from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline
from messaging.backup import quotas
from messaging.cli.main import app
from messaging.cli.output import options
from messaging.errors import MessagingError
from messaging.kafka.protocol import CLIENT_ID
from messaging.messages.replay import messages
from messaging.registry.client import RegistryClient
from tests.support.backups import empty_registry
from tests.support.rounds import Site
from tests.system.backup.history_model import EVENTS, PARTITIONS, STATES, STREAMS, key_bytes

SECONDS = 60
LAG = "min.compaction.lag.ms"
NEVER = "86400000"
KEY = '{"type": "record", "name": "Key", "fields": [{"name": "name", "type": "string"}]}'
SETTINGS = {
    EVENTS: {},
    STATES: {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0", LAG: NEVER},
}


def until(condition, what):
    deadline = time.monotonic() + SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.02)


def number_of(record):
    """The number that a history gave to a message."""
    return int(dict(record.headers)["number"])


class Member(threading.Thread):
    """A running consumer of both streams; its handler fails on the messages in `bugs`."""

    def __init__(self, kafka, group, bugs):
        super().__init__(daemon=True)
        self.group = group
        self._bugs = bugs
        self._seen = {}
        self._streams = {topic: stream for stream, topic in kafka.topics.items()}
        quick = {"auto.commit.interval.ms": 50, "fetch.wait.max.ms": 50}
        connection = {"kafka": kafka.settings | quick, "registry": {"url": kafka.registry}}
        self._consumer = client.Consumer(
            [*self._streams], kafka.name(group), self._handle, tombstones=True, **connection
        )
        self.start()

    def run(self):
        self._consumer.run()

    def stop(self):
        self._consumer.stop()

    def take_seen(self):
        """What the handler got since the last call, by stream and key."""
        seen = self._seen
        self._seen = {}
        return seen

    def _handle(self, message):
        place = (self._streams[message.topic], message.key["name"])
        self._seen.setdefault(place, []).append((number_of(message), message.value))
        if (self.group, number_of(message)) in self._bugs:
            raise client.Unprocessable("a bug")


class Kafka:
    """Topics, subjects and groups under a prefix of their own."""

    def __init__(self, platform, folder):
        brokers = f"localhost:{platform.port(9092)}"
        self.settings = {"bootstrap.servers": brokers}
        self._platform = platform
        self._registries = ExitStack()
        self.site = Site(brokers, folder)
        """Takes points of these topics."""
        self._prefix = self.site.prefix
        self.topics = {stream: self.name(stream) for stream in STREAMS}
        self.with_queues = [topic + suffix for topic in self.topics.values() for suffix in ("", ".dlq")]
        self._admin = AdminClient(self.settings | {"log_level": 0})
        self._cluster = KafkaReader(brokers)
        self._producer = self._transactions = None

    def new_registry(self, others=0):
        """Replaces the Schema Registry with a new one that has only `others` unrelated schemas."""
        self._registries.close()
        self.registry = self._registries.enter_context(empty_registry(self._platform))
        self.subjects = self._registries.enter_context(closing(RegistryClient(self.registry)))
        for number in range(others):
            self.subjects.register(
                f"other-{number}", json.dumps({"type": "fixed", "name": f"O{number}", "size": 1})
            )

    def schema_id(self, side):
        return self.subjects.latest(f"{self.topics[STATES]}-{side}").id

    def name(self, name):
        return f"{self._prefix}-{name}"

    def create(self):
        new = []
        self.new_registry()
        for stream, topic in self.topics.items():
            self.subjects.register(f"{topic}-value", '"string"')
            self.subjects.register(f"{topic}-key", KEY)
            new.append(NewTopic(topic, PARTITIONS, config=SETTINGS[stream]))
            new.append(NewTopic(f"{topic}.dlq", 1, config={"message.timestamp.type": "LogAppendTime"}))
        for answer in self._admin.create_topics(new).values():
            answer.result()
        until(lambda: set(self.with_queues) <= self._present(), "the topics exist")
        self.restart_producers()

    def remove(self):
        if self._producer:
            self._producer.close()
        self._transactions = None
        self.delete()
        self.site.close()
        self._registries.close()

    def delete(self):
        """Deletes topics and groups; the next writes come from new producers."""
        topics = sorted(name for name in self._present() if name.startswith(self._prefix))
        # A consumer that is stopped just as it joins can stay a member until its session ends.
        until(lambda: all(state in IDLE for state in self._group_states().values()), "the groups are empty")
        groups = [*self._group_states()]
        if topics:
            self.command("topic", "delete", *topics, "--yes")
        for answer in self._admin.delete_consumer_groups(groups).values() if groups else ():
            with suppress(KafkaException):  # Kafka deletes a group with its last topic
                answer.result()
        until(lambda: self._present().isdisjoint(topics), "the topics are gone")

    def restart_producers(self):
        if self._producer:
            self._producer.close()
        self._producer = client.Producer(self.settings, {"url": self.registry})
        self._transactions = None

    def command(self, *words, may_fail=False):
        """Runs `messaging` in this process; returns its exit code and JSON."""
        before = dict(vars(options))
        where = ["--brokers", self.settings["bootstrap.servers"], "--registry", self.registry]
        try:
            done = CliRunner().invoke(app, [*where, "-o", "json", *map(str, words)], catch_exceptions=False)
        except MessagingError as error:
            if not may_fail:
                raise
            return 1, str(error)
        finally:
            vars(options).update(before)
        assert may_fail or not done.exit_code, done.output
        return done.exit_code, json.loads(done.stdout or "null")

    def write(self, stream, entry, padding=b""):
        headers = [("number", b"%d" % entry.number), ("padding", padding)]
        self._producer.send(self.topics[stream], entry.value, key=entry.key, headers=headers).result(SECONDS)

    def begin(self, entries):
        """Writes messages in a transaction that stays open."""
        if self._transactions is None:
            own = {"transactional.id": self._prefix, "transaction.timeout.ms": 600_000}
            self._transactions = confluent_kafka.Producer(self.settings | client.settings.PRODUCER | own)
            self._transactions.init_transactions(SECONDS)
        self._transactions.begin_transaction()
        for stream, entry in entries:
            text = (entry.value or "").encode()
            value = (
                b"\0" + self.schema_id("value").to_bytes(4) + bytes([2 * len(text)]) + text if text else None
            )
            headers = [("number", b"%d" % entry.number)]
            self._transactions.produce(
                self.topics[stream], value, key_bytes(entry.key, self.schema_id("key")), headers=headers
            )
        assert not self._transactions.flush(SECONDS)

    def end(self, *, commit):
        (self._transactions.commit_transaction if commit else self._transactions.abort_transaction)(SECONDS)

    def stable_ends(self, blocked):
        """The offsets up to which consumers read, once only the `blocked` partitions have a transaction."""
        places = [(topic, number) for topic in self.topics.values() for number in range(PARTITIONS)]
        ends = ledger.ends(self._admin, places, IsolationLevel.READ_UNCOMMITTED)
        stable = {}

        def is_settled():
            stable.update(ledger.ends(self._admin, places, IsolationLevel.READ_COMMITTED))
            return {place for place in places if stable[place] < ends[place]} == blocked

        until(is_settled, "transactions have ended")
        return stable

    def coming(self, group, stream):
        """Number and replays of the records that a group has yet to read."""
        name = self.name(group)
        topic = self.topics[stream]
        committed = self._cluster.committed([name], Deadline(SECONDS))[name]
        unread = [
            record
            for record in self.records(topic)
            if record.offset >= committed.get((topic, record.partition), 0)
        ]
        return {(number_of(record), messages.replays(record)) for record in unread}

    def write_raw(self, topic, partition):
        producer = confluent_kafka.Producer(self.settings)
        producer.produce(topic, b"foreign", b"foreign", partition)
        assert not producer.flush(SECONDS)

    def has_read(self, group, ends):
        name = self.name(group)
        committed = self._cluster.committed([name], Deadline(SECONDS)).get(name, {})
        return all(committed.get(place, 0) >= end for place, end in ends.items())

    def records(self, topic, isolation="read_committed"):
        places = self._cluster.metadata(Deadline(SECONDS), fresh=True).topics[topic].online_partitions
        ends = ledger.ends(self._admin, places, IsolationLevel.READ_UNCOMMITTED)
        return list(scan(self.settings | {"isolation.level": isolation}, dict.fromkeys(places, 0), ends))

    def compacting(self):
        """Lets the log cleaner work on the compacted stream."""
        return self._setting(ConfigResource("topic", self.topics[STATES]), LAG, "0", NEVER)

    def quick_cleaner(self):
        """Lets the log cleaner look for work all the time, not every 15 seconds."""
        (broker,) = self._admin.list_topics(timeout=SECONDS).brokers
        return self._setting(ConfigResource("broker", str(broker)), "log.cleaner.backoff.ms", "100", None)

    @contextmanager
    def throttled(self, rate):
        """Limits the bytes a second that the commands fetch."""
        entity = {"client-id": CLIENT_ID}
        quotas.write(self._cluster, [{"entity": entity, "limits": {"consumer_byte_rate": float(rate)}}])
        try:
            yield
        finally:
            quotas.write(self._cluster, [{"entity": entity, "limits": {"consumer_byte_rate": None}}])

    @contextmanager
    def _setting(self, resource, name, value, afterwards):
        def change(to):
            operation = AlterConfigOpType.DELETE if to is None else AlterConfigOpType.SET
            entry = ConfigEntry(name, to, incremental_operation=operation)
            wanted = ConfigResource(resource.restype, resource.name, incremental_configs=[entry])
            self._admin.incremental_alter_configs([wanted])[wanted].result()
            until(
                lambda: to in (None, self._admin.describe_configs([resource])[resource].result()[name].value),
                name,
            )

        change(value)
        try:
            yield
        finally:
            change(afterwards)

    def _group_states(self):
        groups, _ = self._cluster.groups(Deadline(SECONDS))
        return {group.id: group.state for group in groups if self._prefix in group.id}

    def _present(self):
        return set(self._admin.list_topics(timeout=SECONDS).topics)
