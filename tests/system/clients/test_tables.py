"""The tables of both clients, and `topic consume --latest`, show the same newest values, or say why not."""

import json
import re
import subprocess
import sys
import time
import uuid
from contextlib import ExitStack, closing

import confluent_kafka
import pytest
from confluent_kafka import KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from messaging.client import Producer
from messaging.registry.client import RegistryClient
from messaging.registry.wire import Schema
from tests.support import course, harness
from tests.support.course import build_node_client
from tests.support.kafka_relay import KafkaRelay
from tests.support.registry_gate import gate

pytestmark = harness.needs("node", "npm")
PROGRAMS = harness.ROOT / "tests" / "applications"
COMMANDS = {"python": [sys.executable, PROGRAMS / "table.py"], "node": ["node", PROGRAMS / "table.js"]}
FIND_COORDINATOR = b"\0\x0a\0\2"
"""The API key and version with which that request begins."""


def record(name, **fields):
    members = [{"name": field, **kind} for field, kind in fields.items()]
    return json.dumps({"type": "record", "name": name, "fields": members})


LIMIT = record("Limit", most={"type": "int"})
KEY = record("Key", id={"type": "string"})
REGIONAL_KEY = record("Key", id={"type": "string"}, region={"type": "string", "default": "eu"})


class Refusal(Exception):
    """A table's error, as `Class: message`."""


class Program:
    """A table in another process. Each method is a command of the program."""

    def __init__(self, language, stream, log):
        self.log = log
        variables = {"KAFKA_BOOTSTRAP_SERVERS": stream.brokers, "SCHEMA_REGISTRY_URL": stream.url}
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                ["env", *map("=".join, variables.items()), *COMMANDS[language]],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
            )

    def __getattr__(self, command):
        def call(*arguments):
            print(json.dumps([command, *arguments]), file=self.process.stdin, flush=True)
            line = self.process.stdout.readline()
            assert line, self.log.read_text()
            answer = json.loads(line)
            if "error" in answer:
                raise Refusal(f"{answer['error']}: {answer['message']}")
            return answer["result"]

        return call

    def contents(self):
        """The limit of each key, or else the error."""
        try:
            return {key: value["most"] for key, value in self.items()}
        except Refusal as refusal:
            return str(refusal)

    def shows(self, contents):
        harness.wait_for(lambda: self.contents() == contents, f"{contents}: see {self.log}", pause=0.05)

    def refuses(self, text):
        harness.wait_for(lambda: text in str(self.contents()), f"{text}: see {self.log}", pause=0.05)


class Stream:
    """A topic of two partitions whose values are limits."""

    def __init__(self, platform, registry):
        self.name = f"t-{uuid.uuid4().hex[:8]}"
        self.platform = platform
        self.brokers = f"localhost:{platform.port(9092)}"
        self.url = f"http://localhost:{platform.port(8081)}"
        self.kafka = {"bootstrap.servers": self.brokers}
        self.admin = AdminClient(self.kafka)
        self.registry = registry
        self.subjects = set()
        self.limit = self.register("value", LIMIT)
        self.create()

    def create(self):
        topic = NewTopic(self.name, 2, config={"compression.type": "uncompressed"})
        self.admin.create_topics([topic])[self.name].result(30)
        self.producer = confluent_kafka.Producer(self.kafka)
        harness.wait_for(
            lambda: self.producer.list_topics(self.name).topics[self.name].partitions, "the topic"
        )

    def delete(self):
        self.admin.delete_topics([self.name])[self.name].result(30)

    def register(self, part, text):
        self.subjects.add(f"{self.name}-{part}")
        return Schema(self.registry.register(f"{self.name}-{part}", text).id, text)

    def write(self, key, most, partition=0, producer=None, **options):
        """Writes a number as a limit, and anything else as it is."""
        producer = self.producer if producer is None else producer
        value = self.limit.write({"most": most}) if isinstance(most, int) else most
        producer.produce(self.name, value, key, partition, **options)
        assert producer.flush(30) == 0

    def transactional(self):
        producer = confluent_kafka.Producer(self.kafka | {"transactional.id": self.name})
        producer.init_transactions(60)
        return producer

    def handle(self, key=None):
        value = record("Limit", most={"type": "int"}, unit={"type": "string", "default": "celsius"})
        schemas = {"value": {"type": "AVRO", "schema": value}, "key": key and {"type": "AVRO", "schema": key}}
        return {"name": self.name, "version": 2, "queues": [], "settings": {}, **schemas}

    def latest(self, *options):
        shown = self.platform.command("messaging", "topic", "consume", self.name, "--latest", *options)
        return shown.out.splitlines()


class Network(KafkaRelay):
    """Changes a byte of the key `fragile` until it is mended, and refuses every consumer group."""

    is_mended = False

    def _respond(self, request, broker):
        response = super()._respond(request, broker)
        if request.startswith(FIND_COORDINATOR):
            return response[:8] + KafkaError.GROUP_AUTHORIZATION_FAILED.to_bytes(2) + response[10:]
        return response if self.is_mended else response.replace(b"fragile", b"fragilE")


@pytest.fixture
def stream(platform):
    with closing(RegistryClient(f"http://localhost:{platform.port(8081)}")) as registry:
        stream = Stream(platform, registry)
        yield stream
        stream.delete()
        for subject in stream.subjects:
            registry.delete(subject)


@pytest.fixture
def open_tables(stream, tmp_path):
    """Opens a table in each client."""

    def open_tables(name=None, **options):
        programs = [Program(language, stream, tmp_path / uuid.uuid4().hex) for language in COMMANDS]
        for program in programs:
            cleanup.enter_context(program.process)
            cleanup.callback(program.process.kill)
        for program in programs:
            program.open(name or stream.name, options)
        return programs

    build_node_client()
    with ExitStack() as cleanup:
        yield open_tables


def assert_current(tables, contents):
    for table in tables:
        table.wait()
        assert table.contents() == contents


def test_a_table_follows_values_tombstones_and_added_partitions_without_a_group(stream, open_tables):
    tables = open_tables()
    assert_current(tables, {})
    for key, most in (("a", 1), ("b", 2), ("a", 3), ("c", 4), ("b", None), (None, 5)):
        stream.write(key, most)
    assert_current(tables, {"a": 3, "c": 4})
    stream.admin.create_partitions([NewPartitions(stream.name, 3)])[stream.name].result(30)
    stream.write("d", 6, 2, confluent_kafka.Producer(stream.kafka))

    for table in tables:
        table.shows({"a": 3, "c": 4, "d": 6})
        table.change("a")
        assert (table.get("a"), table.get("b"), table.size()) == ({"most": 3}, None, 3)
        assert (table.has("a"), table.has("b"), sorted(table.keys())) == (True, False, ["a", "c", "d"])
        table.close()
        assert table.contents().startswith("BrokenTable")
        table.process.stdin.close()
        assert table.process.wait(30) == 0
    groups = stream.admin.list_consumer_groups().result(30).valid
    assert not [group.group_id for group in groups if group.group_id.endswith("-table")]


def test_a_table_has_only_committed_transactions_and_waits_for_an_open_one(stream, open_tables):
    producer = stream.transactional()
    for most, end in ((1, producer.commit_transaction), (2, producer.abort_transaction)):
        producer.begin_transaction()
        stream.write("a", most, 0, producer)
        end(30)
    tables = open_tables()
    assert_current(tables, {"a": 1})

    producer.begin_transaction()
    stream.write("a", 3, 0, producer)
    stream.write("b", 4)
    for table in tables:
        with pytest.raises(Refusal, match=r"StaleTable.*partition 0 .* 4 of 6.*open transaction"):
            table.wait(2)
    producer.abort_transaction(30)

    assert_current(tables, {"a": 1, "b": 4})
    assert [line.split()[0] for line in stream.latest()] == ["0:0", "0:5"]


def test_a_key_in_two_partitions_has_the_value_with_the_later_timestamp(stream, open_tables):
    then = time.time_ns() // 1_000_000 - 1000
    for key, older, newer in (("moved", 1, 2), ("deleted", 3, None), ("revived", None, 4)):
        for first in (0, 1):
            stream.write(f"{key} {first}", newer, 1 - first, timestamp=then + 1)
            stream.write(f"{key} {first}", older, first, timestamp=then)
    expected = {"moved 0": 2, "moved 1": 2, "revived 0": 4, "revived 1": 4}

    assert_current(open_tables(), expected)
    shown = map(json.loads, stream.latest("-o", "json"))
    assert {message["key"]: message["value"]["most"] for message in shown} == expected
    assert stream.latest("--field", "most=1") == []
    refused = stream.platform.command(
        "messaging", "topic", "consume", stream.name, "--latest", "-f", check=False
    )
    assert (refused.code, "--follow" in refused.err) == (1, True)
    assert stream.latest("--key", "moved*", "--partition", "1", "-o", "name") == ["1:0"]


def test_a_record_key_is_the_same_under_each_version_of_its_schema(stream, open_tables):
    old = stream.register("key", KEY)
    new = stream.register("key", REGIONAL_KEY)
    for schema, key, most in (
        (old, {"id": "a"}, 1),
        (new, {"id": "a"}, 2),
        (new, {"id": "a", "region": "us"}, 3),
        (new, {"id": "b"}, 4),
        (old, {"id": "b"}, None),
    ):
        stream.write(schema.write(key), most)
    stream.write("text", 5)

    for table in open_tables():
        table.wait()
        assert table.keys() == [{"id": "a", "region": "eu"}, {"id": "a", "region": "us"}, "bytes text"]
        assert (table.get({"id": "a"}), table.has({"id": "b"})) == ({"most": 2}, False)
        with pytest.raises(Refusal, match="InvalidMessage"):
            table.get({"di": "a"})
    for table in open_tables(stream.handle(KEY)):
        table.wait()
        assert (table.get("a"), table.has("b"), table.size()) == ({"most": 2, "unit": "celsius"}, False, 3)
        assert table.keys()[0] == {"id": "a"}
    assert stream.latest("-o", "name") == ["0:1", "0:2", "0:5"]


def test_an_unreadable_value_fails_its_own_key_and_never_shows_the_older_one(stream, open_tables):
    for key, most in (("a", 1), ("b", 2), ("a", b"junk"), ("c", b"\0\x7f\0\0\0 of no schema"), ("d", b"")):
        stream.write(key, most)

    for table in open_tables():
        table.wait()
        assert (table.get("b"), table.has("a")) == ({"most": 2}, True)
        for key, offset in (("a", 2), ("c", 3), ("d", 4)):
            with pytest.raises(Refusal, match=f"Unprocessable.* 0:{offset}"):
                table.get(key)
    for table in open_tables(plain=True):
        table.wait()
        assert (table.get("a"), table.get("d")) == ("bytes junk", "bytes ")


def test_a_table_forgets_what_kafka_has_deleted(stream, open_tables):
    for key, most in (("a", 1), ("b", 2), ("c", 3)):
        stream.write(key, most)
    tables = open_tables()
    assert_current(tables, {"a": 1, "b": 2, "c": 3})

    (trimmed,) = stream.admin.delete_records([TopicPartition(stream.name, 0, 2)]).values()
    trimmed.result(30)
    assert_current(tables, {"c": 3})

    stream.delete()
    for table in tables:
        table.refuses("StaleTable")
    stream.create()
    for most in range(5):
        stream.write(f"new {most}", most)
    assert_current(tables, {f"new {most}": most for most in range(5)})


def test_a_table_refuses_lookups_before_it_has_loaded_and_in_an_outage(stream, open_tables):
    stream.write("a", 1)
    stream.write("free", 2, 1)
    with Network(stream.platform.port(9092)) as relay, gate(stream.url) as (url, opened):
        kafka = {"bootstrap.servers": relay.brokers, "reconnect.backoff.max.ms": 200}
        tables = open_tables(kafka=kafka, registry={"url": url}, max_staleness=4)
        for table in tables:
            assert re.match("StaleTable.*has not caught up", table.contents())
        opened.set()
        assert_current(tables, {"a": 1, "free": 2})

        with relay.away():
            stream.write("a", None)
            stream.write("b", 3)
            (trimmed,) = stream.admin.delete_records([TopicPartition(stream.name, 0, 2)]).values()
            trimmed.result(30)
            for table in tables:
                table.refuses("was last complete")
        assert_current(tables, {"b": 3, "free": 2})


def test_a_table_neither_skips_a_damaged_batch_nor_answers_without_it(stream, open_tables):
    for key, most in (("fragile", 1), ("after", 2)):
        stream.write(key, most)
    with Network(stream.platform.port(9092)) as relay:
        tables = open_tables(kafka={"bootstrap.servers": relay.brokers})
        for table in tables:
            table.refuses("partition 0 has a damaged batch at offset 0")

        relay.is_mended = True

        assert_current(tables, {"fragile": 1, "after": 2})


def recipe(language, heading, streams, folder):
    """Starts a program of the reference as it is printed, with the test's streams."""
    guide = (harness.ROOT / "docs/reference/clients.md").read_text().partition(f"# {heading}\n")[2]
    program = re.search(rf"(?s)```{language}\n(.+?)```", guide)[1]
    for name, stream in streams.items():
        program = program.replace(f'"{name}"', f'"{stream.name}"')
    readings = streams["sensor-data"]
    (folder / f"recipe.{language}").write_text(program.replace('"alerting"', f'"{readings.name}"'))
    package = folder / "node_modules" / "iot-platform-messaging"
    if not package.exists():
        package.parent.mkdir()
        package.symlink_to(harness.ROOT / "clients" / "node")
    variables = [f"KAFKA_BOOTSTRAP_SERVERS={readings.brokers}", f"SCHEMA_REGISTRY_URL={readings.registry}"]
    command = ["env", *variables, *([sys.executable, "-u"] if language == "python" else ["node"])]
    with (folder / "output").open("a") as output:
        return subprocess.Popen([*command, folder / f"recipe.{language}"], stdout=output)


def run_recipe(language, heading, streams, folder, readings):
    """Writes readings of the sensor `s1`, and stops the program once it has committed them."""
    topic = streams["sensor-data"]
    kafka = {"bootstrap.servers": topic.brokers}
    with Producer(kafka, {"url": topic.registry}) as producer:
        for timestamp, value in readings:
            reading = {"sensor_id": "s1", "timestamp": timestamp, "value": value, "unit": "celsius"}
            end = producer.send(topic.name, reading, partition=0).result() + 1
    with (
        recipe(language, heading, streams, folder) as running,
        closing(confluent_kafka.Consumer(kafka | {"group.id": topic.name})) as group,
    ):
        try:
            place = [TopicPartition(topic.name, 0)]
            harness.wait_for(lambda: group.committed(place, 30)[0].offset == end, "the commit", pause=0.1)
            running.terminate()
            assert running.wait(30) == 0
        finally:
            running.kill()
    return (folder / "output").read_text().splitlines()


@pytest.mark.parametrize("language", ["python", "js"])
def test_the_guides_state_survives_a_restart_and_counts_no_reading_twice(stream, tmp_path, language):
    build_node_client()
    stream.registry.delete(f"{stream.name}-value")
    stream.register("value", record("Streak", warm={"type": "int"}, timestamp={"type": "long"}))
    with course.Stream(stream.brokers, stream.url) as readings:
        arguments = (language, "State by key", {"sensor-data": readings, "streaks": stream}, tmp_path)

        assert run_recipe(*arguments, [(1, 9), (2, 5), (3, 9), (4, 9), (4, 9)]) == []
        assert run_recipe(*arguments, [(5, 9)]) == ["three warm readings: s1"]


def test_a_table_beyond_its_limit_or_without_its_topic_ends_with_the_reason(stream, open_tables):
    for number in range(3):
        stream.write(f"key {number}", number)
    tables = open_tables(max_bytes=700)
    assert_current(tables, {f"key {number}": number for number in range(3)})

    stream.write("one more", 3)

    for table in tables:
        table.refuses("BrokenTable")
        assert re.search("4 keys .* 700", table.contents())
    for options, reason in (({}, "no schema nowhere-value"), ({"plain": True}, "no topic nowhere")):
        for table in open_tables("nowhere", **options):
            with pytest.raises(Refusal, match=f"BrokenTable.*{reason}"):
                table.wait()
