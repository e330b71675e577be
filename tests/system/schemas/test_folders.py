"""Avro and JSON Schema files in folders, on a real platform."""

import json
import shutil
from contextlib import closing

import pytest
import yaml
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.serialization import SerializationContext, SerializationError

from messaging.client import InvalidMessage, Producer
from messaging.client.codec import Codec
from messaging.operations.importing.schemas import FoundSchemas
from messaging.registry.client import RegistryClient
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue
from tests.schema_cases.folders import CASES, FOLDER
from tests.support import harness
from tests.support.course import build_node_client
from tests.system.schemas.test_languages import connection, consume, records, through_node

pytestmark = harness.needs("node", "npm")


@pytest.fixture(scope="module")
def deployed(made):
    folder = made.root / "schemas"
    document = yaml.safe_load((folder / loading.FILE).read_text())
    shutil.copytree(FOLDER, folder, dirs_exist_ok=True)
    for key, entries in yaml.safe_load((FOLDER / loading.FILE).read_text()).items():
        document[key] = document.get(key, {}) | entries
    (folder / loading.FILE).write_text(yaml.safe_dump(document))
    made.command("messaging", "schema", "record")
    made.up()
    return made


@pytest.fixture
def registry(deployed):
    with closing(RegistryClient(connection(deployed)["registry"]["url"])) as client:
        yield client


@pytest.mark.parametrize("topic", CASES)
def test_the_client_and_the_command_line_read_what_fits_all_shared_files(deployed, topic):
    case = CASES[topic]

    with Producer(**connection(deployed)) as producer:
        producer.send(topic, case["valid"], key=case["key"]).result()
        for value in case["invalid"]:
            with pytest.raises(InvalidMessage):
                producer.send(topic, value, key=case["key"])

    assert consume(deployed, topic, 1) == [case["valid"]]
    assert [record["value"] for record in records(deployed, topic)] == [case["valid"]]


def test_node_and_confluents_deserializer_resolve_the_registered_references(deployed, registry):
    url = connection(deployed)["registry"]["url"]
    valid = Codec(registry).write("sales", CASES["sales"]["valid"], None)[0]
    invalid = [valid[:5] + json.dumps(value).encode() for value in CASES["sales"]["invalid"]]
    build_node_client()

    answers = through_node(url, [("sales", data.hex()) for data in (valid, *invalid)])

    assert answers[:2] == [valid.hex()] * 2
    assert all("breaks its schema" in answer for answer in answers[2:]), answers
    assert '"$id"' not in registry.latest("sales-value").text, "the deserializer would ask that address"
    with SchemaRegistryClient({"url": url}) as client:
        read = JSONDeserializer(None, schema_registry_client=client)
        context = SerializationContext("sales", "value")
        assert read(valid, context) == CASES["sales"]["valid"]
        for data in invalid:
            with pytest.raises(SerializationError):
                read(data, context)


def test_import_finds_the_declared_schema(deployed, registry):
    loaded = loading.load(deployed.root / "schemas")
    declared = next(subject for subject in loaded.subjects if subject.name == "sales-value")

    for present in (Catalogue(streams=()), loaded):
        imported = FoundSchemas(registry, present, ()).subject("sales-value", "sales")
        assert imported.resolved_schema() == declared.resolved_schema()


def test_a_moved_and_widened_shared_file_becomes_the_next_version_of_its_subject(deployed, registry):
    folder = deployed.root / "schemas"
    subjects = registry.subjects()
    (folder / "level.json").unlink()
    (folder / "core" / "level.json").write_text(json.dumps({"type": "integer", "maximum": 4}))
    note = folder / "core" / "v1" / "note.json"
    note.write_text(note.read_text().replace("../../level.json", "../level.json"))
    document = yaml.safe_load((folder / loading.FILE).read_text())
    document["types"]["core/level.json"] = document["types"].pop("level.json") | {"subject": "level.json"}
    (folder / loading.FILE).write_text(yaml.safe_dump(document))

    deployed.command("messaging", "schema", "record")
    deployed.up()

    assert registry.subjects() == subjects
    assert registry.versions("level.json") == registry.versions("sales-value") == (1, 2)
    assert Codec(registry).write("sales", {"note": {"level": 4}}, None)
