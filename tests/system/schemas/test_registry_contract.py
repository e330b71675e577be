"""What the platform relies on in a Schema Registry, and where Confluent's and Apicurio's differ.

Each test runs on the platform's real registry, and on the fake of Confluent's that other tests use.
"""

import base64
import json
import uuid
from contextlib import closing
from types import SimpleNamespace

import pytest
import requests
from google.protobuf.descriptor_pb2 import FileDescriptorProto

from messaging import languages
from messaging.registry import changes
from messaging.registry.check import refusal
from messaging.registry.client import RegistryClient, RegistryError
from messaging.registry.subject import Subject
from tests.fakes import confluent_registry
from tests.support.site_images import registry_is_confluent

DRAFT = "http://json-schema.org/draft-07/schema#"


class Api:
    """Plain requests, with a subject and a shared type that no other test has."""

    def __init__(self, url, *, is_confluent, erases=False):
        self.url = url
        self.is_confluent = is_confluent
        self.erases = erases
        self.name = f"c{uuid.uuid4().hex[:8]}"
        self.subject = f"/subjects/{self.name}"
        self.type = f"/subjects/{self.name}.Unit"
        self.unit = {"schema": json.dumps({"type": "enum", "name": f"{self.name}.Unit", "symbols": ["K"]})}
        self.reading = self.record({"name": "unit", "type": f"{self.name}.Unit"}) | {
            "references": [{"name": f"{self.name}.Unit", "subject": f"{self.name}.Unit", "version": 1}]
        }

    def __call__(self, method, path, body=None):
        answer = requests.request(method, self.url + path, json=body, timeout=30)
        return SimpleNamespace(
            status=answer.status_code,
            code=0 if answer.ok else answer.json()["error_code"],
            body=answer.json(),
        )

    def either(self, *, confluent, apicurio):
        return confluent if self.is_confluent else apicurio

    def record(self, *fields, **attributes):
        return {
            "schema": json.dumps({"type": "record", "name": f"{self.name}.R", "fields": fields, **attributes})
        }

    def register(self, subject, body):
        answer = self("POST", f"{subject}/versions", body)
        assert answer.status == 200, answer.body
        return answer.body["id"]


@pytest.fixture
def real_api(platform):
    api = Api(f"http://localhost:{platform.port(8081)}", is_confluent=registry_is_confluent())
    yield api
    for subject in (api.subject, api.type):
        api("DELETE", subject)
        api("DELETE", f"{subject}?permanent=true")


@pytest.fixture
def fake_api():
    with confluent_registry.running() as fake:
        yield Api(fake.url, is_confluent=True, erases=True)


@pytest.fixture(params=["real", "fake"])
def api(request):
    return request.getfixturevalue(f"{request.param}_api")


# --- what every registry must do ---


@pytest.mark.parametrize("accepted", ["application/json", "application/vnd.schemaregistry.v1+json"])
def test_an_answer_has_the_type_that_the_client_accepts(real_api, accepted):
    answer = requests.get(f"{real_api.url}/subjects", headers={"Accept": accepted}, timeout=30)

    assert answer.headers["Content-Type"].partition(";")[0] == accepted


def test_ids_are_sequential_and_a_schema_has_the_same_id_in_all_subjects(api):
    first = api.register(api.type, api.record())
    second = api.register(api.type, api.record(mine=1))

    assert second == first + 1
    assert api.register(api.type, api.record()) == api.register(api.subject, api.record()) == first
    assert api("GET", f"{api.type}/versions").body == [1, 2]


def test_a_deleted_version_is_found_by_its_id_and_comes_back_with_it(api):
    api.register(api.subject, api.record())
    number = api.register(api.subject, api.record(mine=1))
    api("DELETE", f"{api.subject}/versions/2")

    assert api("GET", f"{api.subject}/versions/latest").body["version"] == 1
    assert api("GET", f"{api.subject}/versions?deleted=true").body == [1, 2]
    assert api("GET", f"{api.subject}/versions/2?deleted=true").body["id"] == number
    assert "mine" in api("GET", f"/schemas/ids/{number}").body["schema"]
    assert api("POST", api.subject, api.record(mine=1)).status == 404
    assert api("POST", f"{api.subject}?deleted=true", api.record(mine=1)).body["id"] == number
    assert api("DELETE", f"{api.subject}/versions/2").code in range(40400, 40500)
    assert api.register(api.subject, api.record(mine=1)) == number
    assert api("GET", f"{api.subject}/versions").body == [1, 3]


def test_what_is_missing_or_invalid_has_its_error_code(api):
    assert api("GET", f"{api.subject}/versions/1").code == 40401
    api.register(api.subject, api.record())
    assert api("GET", f"{api.subject}/versions/9").code == 40402
    assert api("GET", "/schemas/ids/99999").code == 40403
    assert api("POST", f"{api.subject}/versions", {"schema": '{"type": "no-such-type"}'}).code == 42201


def test_a_type_that_a_visible_schema_refers_to_cannot_be_deleted(api):
    api.register(api.type, api.unit)
    number = api.register(api.subject, api.reading)

    assert api("GET", f"/schemas/ids/{number}").body["references"] == api.reading["references"]
    assert api("DELETE", api.type).code == api("DELETE", f"{api.type}/versions/1").code == 42206


def test_a_level_can_be_set_before_the_first_version(api):
    api("PUT", f"/config/{api.name}", {"compatibility": "FULL"})
    api.register(api.subject, api.record())

    assert api("GET", f"/config/{api.name}?defaultToGlobal=true").body["compatibilityLevel"] == "FULL"
    assert api("GET", f"/mode/{api.name}?defaultToGlobal=true").body["mode"] == "READWRITE"


# --- where they differ ---


def test_only_confluent_deletes_a_type_that_a_deleted_schema_needs_and_older_releases_erase_it(api):
    unit = api.register(api.type, api.unit)
    reading = api.register(api.subject, api.reading)
    api("DELETE", api.subject)

    assert api("DELETE", api.type).code == api.either(confluent=0, apicurio=42206)
    assert api("GET", f"{api.type}/versions/1").status == api.either(confluent=404, apicurio=200)
    assert api("GET", f"{api.type}/versions/1?deleted=true").body["id"] == unit
    assert api("POST", f"{api.subject}?deleted=true", api.reading).body["id"] == reading
    other = api.reading | api.record({"name": "other", "type": f"{api.name}.Unit", "default": "K"})
    assert api("POST", f"{api.subject}/versions", other).code == api.either(confluent=42201, apicurio=0)

    assert api.register(api.type, api.unit) == unit
    assert api("GET", f"{api.type}/versions").body == api.either(confluent=[2], apicurio=[1])
    assert api("GET", f"{api.type}/versions/1?deleted=true").code == (40402 if api.erases else 0)
    assert api("GET", f"/schemas/ids/{reading}").body["references"] == api.reading["references"]


def test_only_confluent_calls_a_look_up_with_a_missing_reference_invalid(api):
    assert api("POST", api.subject, api.reading).code == api.either(confluent=42201, apicurio=40401)


def test_only_confluent_rewrites_avro_and_its_look_up_finds_the_original(api):
    body = api.record(
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis", "doc": "When."}}
    )
    number = api.register(api.subject, body)

    version = api("POST", api.subject, body).body

    assert version["id"] == number
    assert ("When." in version["schema"]) == api.either(confluent=False, apicurio=True)


def test_only_apicurio_overlooks_documentation_and_a_default_of_null(api):
    note = {"name": "note", "type": ["null", "string"]}
    api.register(api.subject, api.record(note))

    for other in (api.record(note, doc="New."), api.record(note | {"default": None}, doc="New.")):
        assert api("POST", api.subject, other).status == api.either(confluent=404, apicurio=200)


def test_only_confluent_returns_a_descriptor_as_source_and_compiles_it_on_request(api):
    source = (
        f'syntax = "proto3"; package {api.name}; message M {{ string id = 1; map<string, int32> t = 2; }}'
    )
    body = {
        "schemaType": "PROTOBUF",
        "schema": languages.of_kind("PROTOBUF").read(source, {}, "m.proto").text,
    }
    number = api.register(api.subject, body)

    text = api("GET", f"/schemas/ids/{number}").body["schema"]
    serialized = api("GET", f"/schemas/ids/{number}?format=serialized").body["schema"]

    assert api.either(confluent="option map_entry = true;", apicurio=body["schema"]) in text
    file = FileDescriptorProto.FromString(base64.b64decode(serialized))
    assert file.name == api.either(confluent="default", apicurio="m.proto")
    assert file.message_type[0].field[0].HasField("label") == api.either(confluent=False, apicurio=True)
    assert api("POST", api.subject, body).body["id"] == number
    assert api.register(api.subject, body | {"schema": text}) == number


def test_only_confluent_checks_the_schema_of_a_subject_that_it_does_not_have(api):
    check = f"/compatibility{api.subject}/versions/latest?verbose=true"
    pattern = {"schemaType": "JSON", "schema": json.dumps({"$schema": DRAFT, "pattern": "^[^[]+$"})}

    assert api("POST", check, api.record()).body["is_compatible"]
    for body in (pattern, {"schemaType": "PROTOBUF", "schema": "no schema"}):
        assert api("POST", check, body).body["is_compatible"] == api.either(confluent=False, apicurio=True)
    assert api("POST", f"{api.subject}/versions", pattern).code == api.either(confluent=42201, apicurio=0)


def test_only_confluent_lists_schemas_with_their_ids_and_in_pages(api):
    number = api.register(api.subject, api.record())
    api("DELETE", api.subject)

    listed = api("GET", "/schemas?deleted=true&offset=0&limit=1000").body

    assert (number in [entry.get("id") for entry in listed]) == api.is_confluent
    assert api("GET", "/schemas?deleted=true&offset=99999&limit=1000").body == []


def test_no_registry_takes_a_chosen_id_and_only_confluent_says_so(api):
    answer = api("POST", f"{api.subject}/versions", api.record() | {"id": 77777})

    assert answer.code == api.either(confluent=42205, apicurio=0)
    assert api("GET", "/schemas/ids/77777").code == 40403


def test_only_apicurio_falls_back_to_the_global_level_by_default(api):
    api.register(api.subject, api.record())

    assert api("GET", f"/config/{api.name}").code == api.either(confluent=40408, apicurio=0)
    assert api("GET", f"/config/{api.name}?defaultToGlobal=true").body == api("GET", "/config").body


def test_an_incompatible_schema_is_a_conflict_with_either_code(real_api):
    real_api.register(real_api.subject, real_api.record())

    answer = real_api("POST", f"{real_api.subject}/versions", real_api.record({"name": "a", "type": "int"}))

    assert (answer.status, answer.code) == (409, real_api.either(confluent=40901, apicurio=409))


def with_fields(kind, first_is_text, *more):
    """A schema with a field `id`, and more that are optional."""
    if kind == "PROTOBUF":
        fields = "".join(f"string {name} = {number};" for number, name in enumerate(more, 2))
        return (
            f'syntax = "proto3"; message Door {{ {"string" if first_is_text else "bool"} id = 1; {fields} }}'
        )
    first = {"type": "string" if first_is_text else "boolean"}
    if kind == "JSON":
        properties = {"id": first} | {name: {"type": "string"} for name in more}
        return json.dumps({"type": "object", "properties": properties, "additionalProperties": False})
    fields = [{"name": name, "type": "string", "default": ""} for name in more]
    return json.dumps({"type": "record", "name": "Door", "fields": [{"name": "id"} | first, *fields]})


@pytest.mark.parametrize("kind", languages.TITLES)
def test_a_subject_evolves_at_a_transitive_level_after_an_accepted_break(real_api, kind):
    level = "BACKWARD_TRANSITIVE"

    def subject(level, *fields):
        schema = languages.of_kind(kind).read(
            with_fields(kind, *fields), {}, f"door{languages.SUFFIXES[kind]}"
        )
        return Subject(name=real_api.name, schema=schema, compatibility=level)

    with closing(RegistryClient(real_api.url)) as registry:
        changes.register(registry, subject(level, True), as_newest=True)
        for new in (subject("NONE", False), subject(level, False, "a"), subject(level, False, "a", "b")):
            assert refusal(registry, new) is None
            registry.set_compatibility(new.name, new.compatibility)
            changes.register(registry, new, as_newest=True)

        breaking = subject(level, True, "a", "b")
        assert "version 4" in refusal(registry, breaking)
        with pytest.raises(RegistryError):
            changes.register(registry, breaking, as_newest=True)
        assert (registry.versions(breaking.name), registry.compatibility(breaking.name)) == (
            (1, 2, 3, 4),
            level,
        )
