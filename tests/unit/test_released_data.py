"""Today's readers open what earlier releases stored. The README beside the samples says who wrote each."""

import base64
import gzip
import json
import pickle
import shutil
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from pulumi.runtime.rpc import unwrap_rpc_secret

from messaging.admin import ledger, legacy
from messaging.admin.model import Record
from messaging.backup import checkpoints
from messaging.backup.archive.archive import ArchiveReader
from messaging.backup.restore import points, source
from messaging.backup.store import Location, Store, marks, verify
from messaging.cluster import demotion
from messaging.components.moves.inventory import Inventory
from messaging.components.program import deploy
from messaging.components.runtime import deployed
from messaging.conventions import holds, kafka_objects, tokens
from messaging.conventions.naming import RESTORE_GROUP, Owner
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError
from messaging.kafka import batches, progress_note
from messaging.kafka.model import Partition
from messaging.messages.replay import messages
from messaging.operations.recovery import first_state
from messaging.operations.repair import replica_order
from messaging.registry.check import subject_from_inputs
from messaging.services.bridge.state import StateFile
from messaging.stack import state_edits
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.streams.catalogue import loading
from messaging.streams.devices import rejected
from messaging.streams.devices.route import Route
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT
from tests.unit.test_type_tokens import PROVIDERS

RELEASED = ROOT / "tests" / "data" / "released"
QUEUE = "sensor-data.dlq.processing_error"
ALL_IMAGES = IMAGES | PRODUCTION_IMAGES | {"rabbitmq": "i/rabbitmq:1"}
METERS = {"stream": "meters", "queue": "meters.dlq.validation_error", "limit": 1048588}


def sample(name):
    data = (RELEASED / name).read_bytes()
    return json.loads(gzip.decompress(data) if name.endswith(".gz") else data)


def resources(name):
    """The resources of a state's file, of an export, or of a program under mocks."""
    content = sample(name)
    if isinstance(content, list):
        return content
    return (content.get("deployment") or content["checkpoint"]["latest"])["resources"]


def inventory(name):
    records = {resource["urn"]: resource for resource in resources(name)}
    return Inventory({urn: resource.get("outputs", {}) for urn, resource in records.items()}, records)


def records(saved, topic):
    """The records of a topic's first partition in a backup."""
    return [
        Record(topic=topic, partition=0, offset=at.offset, key=at.key, value=at.value, headers=(*at.headers,))
        for data in saved.log((topic, 0)).contents()
        for batch in batches.split(data)
        for at in batch.records()
    ]


def replayed(queue_ledger):
    return [offset for offset in range(3) if queue_ledger.was_replayed(offset)]


@pytest.fixture
def store():
    return Store.open(Location(to=str(RELEASED / "store")))


@pytest.fixture
def declare(recording_engine, configure, tmp_path):
    """Runs today's program on a release's catalogue with another MQTT pattern, and returns the engine."""

    def run(schemas, stack="dev", **settings):
        catalogue = shutil.copytree(RELEASED / schemas, tmp_path / "schemas") / "streams.yaml"
        catalogue.write_text(catalogue.read_text().replace("meters/{id}", "moved/{id}"))
        values = {key: json.dumps(value) for key, value in settings.items()}
        configure({"environment": stack, "images": json.dumps(ALL_IMAGES), **values})
        engine = recording_engine(stack)
        engine.run(lambda: deploy(tmp_path))
        return engine

    return run


def assert_keeps_the_data(engine, name, *, count):
    """Checks that Pulumi would find each volume of Kafka, topic and subject, and replace none."""
    fixed = {
        tokens.VOLUME: ("name", "driverOpts", "labels"),
        tokens.DATA_FOLDER: ("path", "volume", "clusterId"),
        tokens.TOPIC: ("name", "partitions", "replicationFactor"),
        tokens.SUBJECT: ("subject", "schema", "kind", "compatibility"),
    }
    stored = [
        resource
        for resource in resources(name)
        if resource["type"] in fixed
        and (resource["type"] != tokens.VOLUME or "-data" in resource["urn"])
        and "mosquitto" not in resource["urn"]  # the upgrade empties its queue into Kafka
    ]
    assert len(stored) == count
    for resource in stored:
        key = (resource["type"], Urn(resource["urn"]).name)
        (today,) = (declared for declared in engine.registered if (declared.type, declared.name) == key)
        assert f"{today.parent_type}${today.type}::{today.name}" in resource["urn"]
        for member in fixed[today.type]:
            assert today.inputs.get(member) == resource["inputs"].get(member), (today.name, member)


@pytest.mark.parametrize("package", ["components", "messaging.components"])
def test_every_provider_loads_by_the_name_that_a_checkout_or_the_package_stored(package):
    for path in PROVIDERS:
        module, _, name = path.replace("messaging.components", package).rpartition(".")

        provider = pickle.loads(f"c{module}\n{name}\n)\x81.".encode("latin-1"))  # noqa: S301 - our own text

        assert type(provider).__name__ == name


@pytest.mark.parametrize(
    "name", ["dev.json", *sorted(RELEASED.glob("*/*.json.gz"))], ids=lambda name: Path(name).name
)
def test_the_providers_in_a_state_load(name):
    stored = {resource.get("inputs", {}).get("__provider") for resource in resources(str(name))} - {None}

    loaded = [type(pickle.loads(base64.b64decode(text))) for text in stored]  # noqa: S301 - our own samples

    assert loaded
    assert {
        f"messaging.{cls.__module__.removeprefix('messaging.')}.{cls.__name__}" for cls in loaded
    } <= PROVIDERS


@pytest.mark.parametrize(
    ("name", "stream"),
    [
        ("dev.json", "sensor-data"),
        ("6fd6768/state.json.gz", "sensor-data"),
        ("f21dfea/existing-cluster-state.json.gz", "readings"),
    ],
)
def test_a_state_has_its_topics_and_subjects(name, stream):
    state = inventory(name)

    (topic,) = state.by_object[kafka_objects.topic(stream)]
    subjects = [subject_from_inputs(state.outputs[urn]) for urn in state.by_type[tokens.SUBJECT]]

    assert topic.name == f"{stream}-topic"
    assert len(state.by_type[tokens.TOPIC]) == 5
    assert [subject.name for subject in subjects] == [f"{stream}-key", f"{stream}-value"]
    assert [cluster.addresses != set() for cluster in state.clusters.values()] == [True]


def test_topics_are_found_under_their_spare_names():
    state = inventory("135d6895/spare-names-state.json.gz")

    urns = [urn for topic in ("first", "second") for urn in state.by_object[kafka_objects.topic(topic)]]

    assert [urn.name for urn in urns] == ["topic-1~2", "topic-0~2"]


def test_a_stack_on_three_hosts_keeps_its_data(declare):
    hosts = {
        name: {"docker": f"ssh://127.0.0.{number}", "address": f"192.0.2.{number}"}
        for number, name in enumerate("abc", 2)
    }

    engine = declare(
        "schemas", "prod", hosts=hosts, security={"profile": "tls+scram"}, monitoring={"enabled": False}
    )

    assert_keeps_the_data(engine, "f21dfea/hosts-resources.json.gz", count=10)


def test_a_stack_keeps_its_data_folder(declare):
    engine = declare("schemas", cluster={"dataFolder": "/srv/kafka"})

    assert_keeps_the_data(engine, "f265b305/data-folder-resources.json.gz", count=9)


def test_a_stack_keeps_its_protobuf_and_json_subjects_and_the_routes_of_its_bridge(declare, monkeypatch):
    def bridge_settings(inputs):
        (file,) = (
            file for file in unwrap_rpc_secret(inputs["uploads"]) if file["file"].endswith("/settings.json")
        )
        return file["content"]

    name = "6d190590/bridge-resources.json.gz"
    (bridge,) = (item["inputs"] for item in resources(name) if item["urn"].endswith("::bridge-container"))
    monkeypatch.setattr(deployed, "uploaded_file", lambda *_: bridge_settings(bridge))

    engine = declare("6d190590/schemas", mqtt={"enabled": True})

    assert_keeps_the_data(engine, name, count=13)
    today = json.loads(bridge_settings(engine.named("bridge-container").inputs))
    assert [Route.of_plain(route).pattern.filter for route in today["unsavedRoutes"]] == ["meters/+"]


@pytest.mark.parametrize(
    ("folder", "file", "old", "new"),
    [
        ("schemas", "sensor-data.avsc", '"double"', '"boolean"'),
        ("6d190590/schemas", "meter.proto", "double", "string"),
        ("6d190590/schemas", "door.json", "boolean", "string"),
    ],
)
def test_a_change_is_judged_by_the_recorded_history(tmp_path, folder, file, old, new):
    schemas = shutil.copytree(RELEASED / folder, tmp_path / "schemas")
    (schemas / file).write_text((schemas / file).read_text().replace(old, new))

    with pytest.raises(MessagingError, match="must stay BACKWARD"):
        loading.load(schemas)


def test_the_first_archive_has_its_records_schemas_and_groups():
    with closing(ArchiveReader(RELEASED / "format-1.backup")) as archive:
        saved = source.of_archive(archive)

        assert sum(saved.log(partition).total for partition in saved.partitions) == 30
        assert [subject["subject"] for subject in saved.subjects] == ["released-readings-value"]
        assert [*saved.groups] == ["released-billing"]


def test_dead_letters_in_an_archive_give_their_messages_back():
    with closing(ArchiveReader(RELEASED / "6fd6768/archive.backup")) as archive:
        saved = source.of_archive(archive)
        originals, letters = records(saved, "sensor-data")[:3], records(saved, QUEUE)

    replays = [messages.message(letter, 1, ["billing"]) for letter in letters]

    assert [(message["key"], message["value"], message["partition"]) for message in replays] == [
        (record.key, record.value, 0) for record in originals
    ]
    assert [messages.group_of(letter, ["billing"]) for letter in letters] == ["billing"] * 3
    assert saved.groups[legacy.replay_group(QUEUE)] == [[QUEUE, 0, 1]]


@pytest.mark.parametrize(
    ("name", "offsets"), [("f21dfea/replays.json", [0, 2]), ("0f50dc49/dismissed.json", [0, 1, 2])]
)
def test_replayed_and_dismissed_letters_stay_done(name, offsets):
    latest = {record["key"].encode(): record["value"] for record in sample(name)}
    content = latest[ledger.key_of((QUEUE, 0))]
    read = ledger.Ledger(content["first"], content["note"])

    assert replayed(read) == offsets
    written = ledger.QueueLedger(content["queueId"], {(QUEUE, 0): read}).record((QUEUE, 0))
    assert json.loads(written["value"]) == content


@pytest.mark.parametrize(("number", "offsets"), [(1, [0, 2]), (2, [0, 2]), (3, [0, 1, 2])])
def test_a_restore_point_has_its_records_schemas_groups_and_replays(store, number, offsets):
    saved = points.source(store, store.point(number))

    assert [record.offset for record in records(saved, "sensor-data")] == [0, 1, 2, 3, 4, 6]
    assert {subject["subject"] for subject in saved.subjects} >= {"sensor-data-key", "sensor-data-value"}
    assert saved.topic("sensor-data").groups["billing"] == {0: 4}
    assert replayed(saved.topic(QUEUE).ledgers[0]) == offsets
    assert not saved.warnings


def test_the_store_is_intact_and_retired(store):
    (mark,) = marks.read(store)

    assert not verify(store, deep=True).damage
    assert (mark.point.number, mark.newest.number, mark.to) == (2, 3, "s3://backups/new")
    assert marks.of_point(store, store.point(3)) == mark


def test_share_groups_are_in_the_points_that_saved_them(store):
    workers = {"offsets": [["sensor-data", 0, 2]], "settings": {"share.auto.offset.reset": "earliest"}}

    assert [store.point(number).share_groups for number in (1, 2, 3)] == [None, None, {"workers": workers}]


def test_a_recovery_finds_the_copy_of_the_secrets(store):
    copy = first_state.saved_copy(Owner(project="messaging", stack="dev", instance=""), store, store.point(2))

    origin, state = first_state.merged({"resources": []}, copy)

    assert origin == "backup"
    assert [Urn(urn).name for urn in state_edits.secrets_in(state)] == ["billing-password"]


def test_an_unfinished_recovery_can_be_continued():
    recovery = Recovery.in_state(resources("f1a9e9b8/recovery-state.json.gz"))

    assert (recovery.location, recovery.point, recovery.to) == ("s3://backups/old", 2, "s3://backups/new")
    assert recovery.options == RecoveryOptions(at="@-1h", keep_old=True)


@pytest.mark.parametrize(("release", "producer", "name"), [("d45656f4", 8, ""), ("0f50dc49", 9, QUEUE)])
def test_the_checkpoint_of_a_restore_names_its_producer_and_point(store, release, producer, name):
    *_, last = (
        commit for commit in sample(f"{release}/checkpoints.json") if commit["group"] == RESTORE_GROUP
    )
    cluster = SimpleNamespace(notes=lambda *_: {(QUEUE, 0): last["metadata"]})

    (checkpoint,) = checkpoints.in_group(cluster, RESTORE_GROUP, None).values()

    assert (checkpoint.producer, checkpoint.saved_name) == (producer, name)
    assert checkpoint.moment == checkpoint.made_at == store.point(3).time


def test_rejected_payloads_say_where_and_when_they_arrived():
    letters = sample("f265b305/rejected.json")

    origins = [rejected.origin({name: text.encode() for name, text in at["headers"]}, 0) for at in letters]

    assert origins == [("meters/m1", 1800000000000, False), ("meters/m2", 1800000000001, True)]


def test_the_bridge_remembers_its_filters_routes_and_losses():
    state = StateFile(RELEASED / "f265b305", [Route.of_plain(METERS | {"pattern": "moved/{id}"})])

    assert state.filters == ["meters/+"]
    assert [route.pattern.text for route in state.earlier_routes] == ["meters/{id}"]
    assert state.losses["dropped"]["report"] == "17"


def test_a_hold_lasts_unless_it_was_ended():
    assert holds.read(RELEASED / "135d6895") == {"meters": "a restore fills it"}


def test_the_note_of_a_commit_says_which_keys_are_unfinished():
    commit = sample("0f50dc49/commit.json")

    progress = progress_note.read(commit["offset"], commit["metadata"])

    asked = [(b"slow", 15), (b"other", 15), (b"other", 20)]
    assert [progress.is_finished(*message) for message in asked] == [False, True, False]


def test_a_demoted_broker_gets_its_places_back():
    files = SimpleNamespace(read=lambda name: (RELEASED / "0f50dc49" / name).read_bytes())
    demoted = [
        Partition(topic="orders", number=number, leader=2, replicas=(2, 3, 1), in_sync=(2, 3), min_in_sync=2)
        for number in range(3)
    ]

    orders = demotion.reinstated(demoted, 1, replica_order.read_record(files, demotion.RECORD_FILE))

    assert orders == {("orders", 0): (1, 2, 3), ("orders", 1): (2, 1, 3)}
