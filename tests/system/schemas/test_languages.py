"""Protobuf and JSON Schema streams on a real platform, together with Confluent's serializers."""

import json
import shutil
import subprocess
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from runpy import run_path

import pytest
import requests
import yaml
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext

from messaging.client import Consumer, InvalidMessage, Producer
from messaging.client.codec import Codec
from messaging.components.dynamic.subject import SubjectProvider
from messaging.registry.check import refusal, subject_to_inputs
from messaging.registry.client import RegistryClient, RegistryError
from messaging.registry.reading import registered
from messaging.registry.subject import Subject
from messaging.streams.catalogue import loading
from tests.schema_cases.json_schemas import FROM_GENERATORS, parsed
from tests.schema_cases.languages import cases
from tests.schema_cases.meters_and_visits import GEO, METER, PLACE, VISIT
from tests.schema_cases.trips import assert_node_finds_handles
from tests.support import backups, harness, seeds
from tests.support.course import build_node_client
from tests.unit.streams.catalogues import ENTRY

pytestmark = [
    harness.needs("node", "npm"),
    pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated"),  # kafka-python's
]

APPLICATIONS = harness.ROOT / "tests" / "applications"
LARGE = 2**53 + 1


@pytest.fixture
def url(platform):
    return f"http://localhost:{platform.port(8081)}"


def through_node(url, messages):
    command = ["node", APPLICATIONS / "languages.js", url]
    return json.loads(subprocess.check_output(command, input=json.dumps(messages), text=True))


@pytest.mark.parametrize("language", ["protobuf", "json"])
@pytest.mark.parametrize("seed", seeds.chosen(3))
def test_the_registry_accepts_generated_changes_that_pass_the_preview_and_node_reads_their_values(
    url, tmp_path, language, seed
):
    provider = SubjectProvider()
    written = []
    accepted = 0
    build_node_client()
    with closing(RegistryClient(url)) as registry:
        for number, case in enumerate(cases(language, seed, 120, f"t{uuid.uuid4().hex[:6]}")):
            level = ("BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FULL")[number % 4]
            old, new = case.versions(tmp_path / case.name, level)
            if new is None and number >= 20:
                continue
            states = {
                part.name: provider.create({"registryUrl": url} | subject_to_inputs(part)).outs
                for part in old.registered
            }
            messages = [Codec(registry).write(case.name, value, None)[0] for value in case.values[:4]]
            reasons = (
                [reason for part in new.registered if (reason := refusal(registry, part))]
                if new
                else ["refused"]
            )
            assert not (new and reasons) or new.subjects[-1].unjudged, (case.change, level, reasons)
            for subject in () if reasons else new.registered:
                provider.update(
                    subject.name, states[subject.name], {"registryUrl": url} | subject_to_inputs(subject)
                )
            if not reasons:
                accepted += 1
                subject = new.subjects[-1]
                assert (
                    registered(registry, registry.latest(subject.name), subject.name)
                    == subject.resolved_schema()
                ), (
                    case.change,
                    level,
                )
            if reasons or level != "FORWARD":
                written += [(case.name, data) for data in messages]

        rewritten = through_node(url, [(topic, data.hex()) for topic, data in written])
        again = iter(rewritten)
        codec = Codec(registry)
        for topic, data in written:
            for text in (next(again), next(again)):
                assert text.startswith("00"), (topic, codec.value(topic, data), text)
                assert codec.value(topic, bytes.fromhex(text)) == codec.value(topic, data), topic
    assert accepted >= 10


def test_node_finds_the_versions_of_its_handles(url):
    build_node_client()
    assert_node_finds_handles(url, f"t{uuid.uuid4().hex[:6]}")


@pytest.mark.parametrize("is_from_earlier_release", [False, True])
def test_deploying_a_generators_changed_model_succeeds_only_if_it_widens(url, is_from_earlier_release):
    def deploy(subject, state):
        return (
            SubjectProvider()
            .update(subject.name, state, {"registryUrl": url} | subject_to_inputs(subject))
            .outs
        )

    with closing(RegistryClient(url)) as registry:
        for case in FROM_GENERATORS:
            name = f"t{uuid.uuid4().hex[:8]}-value"
            title = (case["generator"], case["change"])
            old, new = (
                Subject(name=name, schema=parsed(case[age]), compatibility="BACKWARD_TRANSITIVE")
                for age in ("old", "new")
            )
            if is_from_earlier_release:
                with suppress(RegistryError):  # registries refuse some of them as they are written
                    registry.register(name, old.schema.source, kind="JSON")
            assert refusal(registry, old) is None, title
            state = deploy(old, {})
            assert registry.versions(name) == (1,), title

            reason = refusal(registry, new)

            assert (reason is None) == case["isWider"], (title, reason)
            if case["isWider"]:
                assert deploy(new, state)["version"] == 2, title
                assert registry.compatibility(name) == new.compatibility, title
                assert registered(registry, registry.latest(name)) == new.resolved_schema(), title


@pytest.fixture(scope="module")
def deployed(made):
    """The platform with a stream in each language; the Protobuf one has an Avro key and a second message."""
    folder = made.root / "schemas"
    before = (folder / "streams.yaml").read_text()
    key = {"type": "record", "name": "MeterKey", "fields": [{"name": "sensor_id", "type": "string"}]}
    texts = {"lab/geo.proto": GEO, "meter.proto": METER, "meter-key.avsc": json.dumps(key)}
    (folder / "lab").mkdir()
    for name, text in (
        texts | {"place.json": json.dumps(PLACE), "visit.schema.json": json.dumps(VISIT)}
    ).items():
        (folder / name).write_text(text)
    document = yaml.safe_load(before)
    document["types"] = {
        name: {"owner": "lab", "compatibility": "BACKWARD"} for name in ("lab/geo.proto", "place.json")
    }
    document["streams"]["meters"] = ENTRY | {
        "value": "meter.proto",
        "message": "Meter",
        "key": "meter-key.avsc",
    }
    document["streams"]["visits"] = ENTRY | {"value": "visit.schema.json"}
    (folder / "streams.yaml").write_text(yaml.safe_dump(document))
    made.command("messaging", "schema", "record")
    made.up("--skip-preview")
    return made


@pytest.fixture(scope="module")
def meter_class(deployed, tmp_path_factory):
    """The class Meter, as protoc generates it."""
    out = tmp_path_factory.mktemp("generated")
    protoc = ["protoc", "-I.", f"--python_out={out}"]
    subprocess.run([*protoc, "meter.proto", "lab/geo.proto"], cwd=deployed.root / "schemas", check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(out)
        return run_path(out / "meter_pb2.py")["Meter"]


def connection(platform):
    return {
        "kafka": {"bootstrap.servers": f"localhost:{platform.port(9092)}"},
        "registry": {"url": f"http://localhost:{platform.port(8081)}"},
    }


def consume(platform, topic, count, handle=lambda message: message.value):
    seen = []

    def take(message):
        seen.append(handle(message))
        if len(seen) == count:
            consumer.stop()

    consumer = Consumer(topic, uuid.uuid4().hex, take, **connection(platform))
    consumer.run()
    return seen


def records(platform, topic):
    return [
        json.loads(line)
        for line in platform.command("messaging", "topic", "consume", topic, "-o", "json").out.splitlines()
    ]


def test_confluents_python_serializers_and_our_client_read_each_other(deployed, url, meter_class):
    meter = meter_class(sensor_id="py", count=LARGE, geo={"lat": 1.5})
    visit = {"id": "py", "geo": {"lat": 1.5}}
    of_meters = SerializationContext("meters", "value")
    of_visits = SerializationContext("visits", "value")
    schema = Schema(json.dumps(VISIT), "JSON", [SchemaReference("place.json", "place.json", 1)])
    modes = (
        {},
        {"auto.register.schemas": False},
        {"auto.register.schemas": False, "use.latest.version": True},
    )

    with Producer(**connection(deployed)) as producer, closing(RegistryClient(url)) as registry:
        ours = [
            Codec(registry).write(topic, value, None)[0]
            for topic, value in (("meters", meter), ("visits", visit))
        ]
        for mode in modes:
            with SchemaRegistryClient({"url": url}) as client:
                theirs = [
                    ProtobufSerializer(meter_class, client, mode)(meter, of_meters),
                    JSONSerializer(schema, client, conf=mode)(visit, of_visits),
                ]
            # Another client: the first has cached source, which Confluent's own deserializer cannot read.
            with SchemaRegistryClient({"url": url}) as client:
                assert ProtobufDeserializer(meter_class, None, client)(ours[0], of_meters) == meter
                assert JSONDeserializer(None, schema_registry_client=client)(ours[1], of_visits) == visit
            assert [data[:5] for data in theirs] == [data[:5] for data in ours], mode
            producer.send_bytes("meters", theirs[0])
            producer.send_bytes("visits", theirs[1])
        producer.send("meters", meter)
        producer.send("meters", {"sensor_id": "py", "count": LARGE, "geo": {"lat": 1.5}})
        with pytest.raises(InvalidMessage, match=r"lab\.Geo"):
            producer.send("meters", meter.geo)

    seen = consume(
        deployed,
        "meters",
        5,
        lambda message: (message.value["count"], message.value_as(meter_class), message.key),
    )
    assert seen == [(LARGE, meter, None)] * 3 + [(LARGE, meter, {"sensor_id": "py"})] * 2
    assert consume(deployed, "visits", 3) == [visit] * 3


def test_confluents_node_serializers_and_our_client_read_each_other(deployed, url, tmp_path):
    build_node_client()
    shutil.copytree(APPLICATIONS / "confluent", tmp_path, dirs_exist_ok=True)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--silent"], cwd=tmp_path, check=True)
    arguments = [
        harness.ROOT / "clients" / "node",
        f"localhost:{deployed.port(9092)}",
        url,
        "meters",
        "visits",
    ]

    done = subprocess.run(
        ["node", "both.js", *arguments],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )

    assert done.returncode == 0, done.stderr
    read = json.loads(done.stdout.splitlines()[-1])
    assert read["byConfluent"] == [f"{LARGE} 1.5", f"{LARGE} 1.5", "node"]
    assert (read["byUs"].count(f"node {LARGE} 1.5"), read["byUs"].count("node")) == (4, 1)


def test_protobuf_source_registered_as_by_javas_serializer_breaks_no_client_or_preview(deployed, url):
    def register(subject, text, *references):
        body = {"schema": text, "schemaType": "PROTOBUF", "references": references}
        answer = requests.post(f"{url}/subjects/{subject}/versions", json=body, timeout=30)
        assert answer.ok, answer.text
        return answer.json()["id"]

    register("lab%2Fgeo.proto", GEO)
    with closing(RegistryClient(url)) as registry:
        geo = {
            "name": "lab/geo.proto",
            "subject": "lab/geo.proto",
            "version": registry.latest("lab/geo.proto").version,
        }
        data = register("meters-value", METER, geo).to_bytes(5, "big") + b"\x02\x02\x0a\x04java"
        codec = Codec(registry)
        rewritten = through_node(url, [("meters", data.hex())])

        assert codec.value("meters", data)["sensor_id"] == "java"
        assert codec.value("meters", bytes.fromhex(rewritten[0]))["sensor_id"] == "java"
    assert deployed.operations() == []


def test_commands_console_and_dead_letters_handle_protobuf_and_json_streams(deployed):
    deployed.command("messaging", "topic", "trim", "meters", "--before", "end", "--yes")
    deployed.command("messaging", "topic", "trim", "visits", "--before", "end", "--yes")
    value = {"sensor_id": "cli", "count": str(LARGE), "at": "2026-01-31T12:00:00Z", "tags": {}}
    deployed.command("messaging", "topic", "produce", "meters", "-v", json.dumps(value))
    refused = deployed.command("messaging", "topic", "produce", "visits", "-v", '{"id": 7}', check=False)
    deployed.command("messaging", "topic", "produce", "visits", "-v", '{"id": "cli"}')
    (record,) = records(deployed, "meters")
    edited = {name: record[name] for name in ("key", "valueSchema", "valueMessage")} | {
        "value": value | {"count": 5}
    }
    deployed.command("messaging", "topic", "produce", "meters", "--records", text=json.dumps(edited))

    def refuse_once(message):
        if not any(name == "dlq.replays" for name, _ in message.headers):
            raise InvalidMessage("not yet")
        consumer.stop()
        replayed.append(message.value["count"])

    assert (refused.code, "id" in refused.err) == (1, True)
    assert (record["key"], record["value"]) == ({"sensor_id": "cli"}, value)
    assert (
        "int64 count = 2;" in deployed.command("messaging", "schema", "get", "meters", "--version", "1").out
    )
    deployed.use_console()
    for topic, form in (("meters", "protobuf"), ("visits", "json")):
        page = f"http://localhost:{deployed.port(8080)}/api/clusters/{cluster_of(deployed)}/topics/{topic}/messages?mode=earliest"

        def is_shown(page=page, form=form):
            shown = requests.get(page, timeout=30).json()["messages"]["messages"][0]["value"]
            return shown["format"] == form and "cli" in shown["text"]

        harness.wait_for(is_shown, f"{topic} on the page")
    replayed = []
    events = []
    consumer = Consumer("meters", "billing", refuse_once, **connection(deployed), watch=events.append)
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(consumer.run)
        try:
            harness.wait_for(lambda: len(events) == 2, "two dead letters")
            assert (
                str(LARGE)
                in deployed.command("messaging", "topic", "consume", "meters.dlq.validation_error").out
            )
            deployed.command("messaging", "dlq", "replay", "meters", "--execute")
            running.result(60)
        finally:
            consumer.stop()
    assert replayed[0] == LARGE


def cluster_of(platform):
    return next(
        v
        for k, v in (e.split("=", 1) for e in platform.container("kafka-ui-dev").attrs["Config"]["Env"])
        if k.endswith("0_NAME")
    )


def test_a_change_is_deployed_once_and_a_shared_type_reaches_its_streams(deployed, url):
    folder = deployed.root / "schemas"
    (folder / "lab/geo.proto").write_text(GEO.replace("}", "double lon = 2; }"))
    (folder / "place.json").write_text(
        json.dumps(PLACE | {"properties": PLACE["properties"] | {"lon": {"type": "number"}}})
    )
    deployed.command("messaging", "schema", "record")

    deployed.up("--skip-preview")

    for topic, file, shared in (("meters", "meter.proto", "geo"), ("visits", "visit.schema.json", "place")):
        assert shared in deployed.command("messaging", "schema", "diff", topic).out
        deployed.command("messaging", "schema", "check-compatibility", topic, f"schemas/{file}")
        deployed.command("messaging", "schema", "register", topic, f"schemas/{file}")
    with Producer(**connection(deployed)) as producer:
        producer.send("meters", {"sensor_id": "new", "geo": {"lon": 2.0}})
        producer.send("visits", {"id": "new", "geo": {"lon": 2.0}})
    assert [records(deployed, topic)[-1]["value"]["geo"]["lon"] for topic in ("meters", "visits")] == [
        2.0,
        2.0,
    ]
    assert deployed.operations() == []


def test_an_import_gives_the_same_schemas(deployed, url, tmp_path):
    project = harness.new_workspace(tmp_path, "import")
    shutil.rmtree(project.root / "schemas")
    cluster = ("--brokers", f"localhost:{deployed.port(9092)}", "--registry", url)

    for topic in ("meters", "visits"):
        project.command("messaging", *cluster, "import", topic, "--owner", "lab", "--write")

    imported, declared = (
        {
            subject.name: subject.resolved_schema()
            for subject in loading.load(workspace.root / "schemas").subjects
        }
        for workspace in (project, deployed)
    )
    assert {"meters-value", "visits-value", "lab/geo.proto", "place.json"} <= imported.keys()
    assert imported == {name: declared[name] for name in imported}


def test_a_restore_into_another_registry_brings_all_that_clients_need(deployed, url, kafka):
    before = {
        topic: [record["value"] for record in records(deployed, topic)] for topic in ("meters", "visits")
    }
    with closing(RegistryClient(url)) as registry:
        file = kafka.back_up("meters", "visits", registry=registry)
    kafka.delete("meters", "visits")

    with backups.empty_registry(deployed) as other, closing(RegistryClient(other)) as registry:
        kafka.restore(file, registry, ("topics", "schemas", "records"), ("meters", "visits"))

        for topic, values in before.items():
            cluster = ("--brokers", f"localhost:{deployed.port(9092)}", "--registry", other)
            lines = deployed.command("messaging", *cluster, "topic", "consume", topic, "-o", "json").out
            assert [json.loads(line)["value"] for line in lines.splitlines()] == values
        assert Codec(registry).write("meters", {"sensor_id": "s", "count": 1}, None)[0][5:7] == b"\x02\x02"
