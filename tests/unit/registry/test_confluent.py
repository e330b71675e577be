"""Updates, previews, restores and both clients on a registry with Confluent's answers."""

import json
import subprocess
import sys
import time
from contextlib import ExitStack
from itertools import cycle, repeat
from types import SimpleNamespace

import pytest

from messaging import languages, waiting
from messaging.backup import contents, missing_types
from messaging.backup.restore.needed_schemas import needed
from messaging.backup.restore.schemas import SchemaRestore
from messaging.registry import changes, wire
from messaging.registry.client import REFERENCED, RegistryClient, RegistryError, UnreachableError
from messaging.registry.subject import Subject
from tests.fakes import confluent_registry
from tests.schema_cases.trips import (
    KINDS,
    Stack,
    Trips,
    assert_node_finds_handles,
    assert_readable,
    assert_restores,
    back_up,
)
from tests.support import harness
from tests.support.closed_port import CLOSED_URL
from tests.support.course import build_node_client

each_language = pytest.mark.parametrize("kind", KINDS)
each_backup = pytest.mark.parametrize("is_early", [False, True], ids=["of today", "of 0.4"])


@pytest.fixture
def start():
    """Starts an empty registry."""
    with ExitStack() as running:
        yield lambda: running.enter_context(confluent_registry.running())


@pytest.fixture
def no_pauses(monkeypatch):
    monkeypatch.setattr(waiting, "time", SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: None))


def changed_once(url, kind, name="trips"):
    trips = Trips(url, kind, name)
    trips.deploy("lat")
    trips.deploy("lat", "lon")
    return trips


def subject(document, level="BACKWARD"):
    schema = languages.of_kind("AVRO").read(json.dumps(document))
    return Subject(name="doors-value", schema=schema, compatibility=level)


def door(*fields):
    return subject({"type": "record", "name": "Door", "fields": fields})


@harness.needs("node", "npm")
def test_node_finds_the_versions_of_its_handles(start):
    build_node_client()
    assert_node_finds_handles(start().url)


# --- messages stay readable ---


@each_language
def test_messages_stay_readable_when_a_change_is_reverted_and_made_again(start, kind):
    trips = changed_once(start().url, kind)

    for fields in (["lat"], ["lat", "lon"]):
        trips.deploy(*fields)
        assert_readable(trips.url, trips)


@each_language
def test_messages_stay_readable_when_stream_and_type_are_removed_and_added_again(start, kind):
    trips = changed_once(start().url, kind)

    trips.up()
    assert trips.registry.subjects() == {trips.type}
    trips.deploy("lat", "lon")

    assert_readable(trips.url, trips)


@pytest.mark.parametrize("page_size", [2, 0], ids=["listed in pages", "found by id"])
def test_deleting_a_version_that_a_deleted_schema_refers_to_is_refused(start, page_size):
    fake = start()
    fake.page_size = page_size
    trips = changed_once(fake.url, "AVRO")
    changes.delete(trips.registry, f"{trips.topic}-value", 2)

    with pytest.raises(RegistryError) as refused:
        changes.delete(trips.registry, trips.type, 2)

    assert refused.value.code == REFERENCED
    assert trips.registry.versions(trips.type) == (1, 2)


@each_language
def test_an_update_does_not_erase_a_type_that_another_tool_has_deleted(start, kind):
    trips = changed_once(start().url, kind)
    trips.take_back_unguarded()
    trips.deploy("lat")

    refusals = trips.up(*trips.subjects("lat", "lon"))

    assert len(refusals) == (0 if kind == "AVRO" else 1), "only Avro has a mark that makes a schema new"
    assert_readable(trips.url, trips)


def test_revert_advice_warns_of_dead_letters_if_consumers_would_reject_later_messages(start):
    stack = Stack(start().url)
    first = door({"name": "angle", "type": "int"})
    stack.up(first)
    stack.up(door())

    (reason,) = stack.up(first)

    assert "dead letters" in reason
    assert "stay readable" not in reason


def test_reverting_an_optional_avro_field_registers_a_new_version_without_a_refusal(start):
    trips = changed_once(start().url, "AVRO")

    assert not trips.up(*trips.subjects("lat"))
    assert trips.registry.versions(f"{trips.topic}-value") == (1, 2, 3)


@pytest.mark.parametrize("kind", ["JSON", "PROTOBUF"])
def test_revert_advice_for_an_optional_field_does_not_warn_of_dead_letters(start, kind):
    trips = changed_once(start().url, kind)

    advice = " ".join(trips.up(*trips.subjects("lat")))

    assert "stay readable" in advice
    assert f"messaging schema delete {trips.topic}-value --version 2" in advice
    assert "dead letters" not in advice


TEMPLATES = {
    "AVRO": '{"type":"record","name":"Door","fields":[%s]}',
    "JSON": '{"type":"object","additionalProperties":false,"properties":{%s}}',
    "PROTOBUF": 'syntax = "proto3"; message First {} message Door { string id = 1; %s }',
}


@pytest.mark.parametrize(
    ("kind", "reverted", "conflicting", "harmless"),
    [
        ("PROTOBUF", "int32 battery = 2;", "int32 celsius = 2;", "int32 celsius = 3;"),
        ("PROTOBUF", "enum E { A = 0; B = 1; }", "enum E { A = 0; C = 1; }", "enum E { A = 0; C = 2; }"),
        ("JSON", '"a":{"type":"integer"}', '"a":{"type":"string"}', '"b":{"type":"string"}'),
        (
            "AVRO",
            '{"name":"a","type":"int","default":0}',
            '{"name":"a","type":"string","default":""}',
            '{"name":"b","type":"string","default":""}',
        ),
    ],
)
def test_a_change_after_a_revert_is_refused_if_it_misreads_the_reverted_messages(
    start, kind, reverted, conflicting, harmless
):
    stack = Stack(start().url)

    def up(part):
        schema = languages.of_kind(kind).parse(TEMPLATES[kind] % part, {})
        message = "Door" if kind == "PROTOBUF" else ""
        door = Subject(name="doors-value", schema=schema, compatibility="BACKWARD", message=message)
        return " ".join(stack.up(*door.with_companion()))

    up("")
    up(reverted)
    advice = up("")
    assert "dead letters" not in advice
    stack.follow(advice)
    assert up("") == ""

    assert "version 2" in up(conflicting)
    assert up(harmless) == ""


def test_protobuf_is_read_without_a_compiler(start, monkeypatch):
    trips = changed_once(start().url, "PROTOBUF")
    program = f"""
import sys
sys.modules["grpc_tools"] = None
from messaging.client.codec import Codec, RegistryClient
print(Codec(RegistryClient({trips.url!r})).value({trips.topic!r}, {next(iter(trips.written))!r})["tags"])
"""
    monkeypatch.setenv("PATH", "")

    assert subprocess.check_output([sys.executable, "-c", program], text=True).strip() == "{'turn': '0'}"


# --- if the preview passes, the update does too ---


def test_avro_that_the_registry_rewrites_gets_one_version_for_each_change(start, capsys):
    stack = Stack(start().url)
    at = {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis", "doc": "When."}}
    angle = {"name": "angle", "type": "int", "default": 0}

    for number, schema in enumerate((door(at), door(at, angle), door(at)), 1):
        assert stack.up(schema) == stack.up(schema) == []
        assert stack.registry.latest(schema.name).version == number
    assert not capsys.readouterr().out


@each_language
def test_the_preview_reports_a_rejected_schema_even_if_subject_and_shared_type_are_new(start, kind):
    fake = start()
    fake.rejected = "tags"
    trips = Trips(fake.url, kind)

    (reason,) = trips.up(*trips.subjects("lat"))

    assert "cannot parse tags" in reason


def test_the_preview_reports_a_rejected_schema_even_if_the_level_changes_too(start):
    fake = start()
    fake.rejected = "string"
    stack = Stack(fake.url)
    stack.up(subject("int"))

    (reason,) = stack.up(subject("string", level="NONE"))

    assert "cannot parse string" in reason


def test_the_preview_refuses_protobuf_that_a_registry_damages_unless_it_is_registered(start):
    def file(fields):
        schema = languages.of_kind("PROTOBUF").read(f'syntax = "proto2"; message Door {{ {fields} }}')
        return Subject(name="doors-value", schema=schema, compatibility="BACKWARD")

    key = 'optional bytes key = 1 [default = "a b"];'
    stack = Stack(start().url)
    for previewed in (stack, Stack(CLOSED_URL)):
        assert "Door.key" in previewed.up(file(key))[0]

    stack.registry.register("doors-value", file(key).schema.text, kind="PROTOBUF")
    assert "Door.pin" in stack.up(file(key + 'optional bytes pin = 2 [default = "a b"];'))[0]
    assert stack.up(file(key + "optional bytes pin = 2;")) == []


def test_the_preview_refuses_only_changes_while_the_registry_is_read_only(start):
    fake = start()
    stack = Stack(fake.url)
    stack.up(door())
    fake.mode = "READONLY"

    assert stack.up(door()) == []
    assert "READONLY" in stack.up(door({"name": "angle", "type": "int", "default": 0}))[0]


def test_the_preview_refuses_a_change_if_it_cannot_read_the_registered_version(start):
    fake = start()
    stack = Stack(fake.url)
    stack.up(door())
    fake.schemas[1]["schema"] = '{"type":"record","name":"my-door","fields":[]}'

    assert "my-door" in stack.up(door({"name": "angle", "type": "int"}))[0]


@pytest.mark.usefixtures("no_pauses")
@pytest.mark.parametrize("code", [50001, 50002, 50003, 50004, 503])
def test_backup_and_restore_retry_each_request_after_a_transient_error(start, code):
    old = start()
    new = start()
    changed_once(old.url, "AVRO")
    old.errors = new.errors = cycle([code, code, 0])

    subjects = contents.subjects_in(RegistryClient(old.url, outage_seconds=30))
    SchemaRestore(RegistryClient(new.url, outage_seconds=30), subjects, []).register()

    assert (new.subjects, new.schemas) == (old.subjects, old.schemas)


@pytest.mark.usefixtures("no_pauses")
def test_a_request_fails_if_a_transient_error_outlasts_outage_seconds(start):
    fake = start()
    fake.errors = repeat(50001)

    with pytest.raises(UnreachableError):
        RegistryClient(fake.url, outage_seconds=0.05).subjects()


# --- restores ---


@each_backup
@pytest.mark.parametrize("history", ["removed", "removed with its type", "taken back", "erased"])
def test_a_restore_into_an_empty_registry_makes_all_messages_readable(start, history, is_early):
    old = start().url
    streams = [changed_once(old, kind) for kind in KINDS]
    for trips in streams:
        if history.startswith("removed"):
            trips.up()
        else:
            trips.take_back_unguarded()
        if history == "removed with its type":
            trips.registry.delete(trips.type)
        if history == "erased":
            trips.registry.register(trips.type, trips.subjects("lat", "lon")[0].schema.text, kind=trips.kind)
    new = start().url

    assert_restores(new, back_up(old, is_early=is_early))

    assert_readable(new, *streams)


@each_language
def test_a_restore_into_the_same_registry_leaves_a_deleted_type_as_it_is(start, kind):
    trips = changed_once(start().url, kind)
    before = back_up(trips.url)
    trips.take_back_unguarded()
    after = back_up(trips.url)

    assert_restores(trips.url, after)
    assert back_up(trips.url) == after
    SchemaRestore(trips.registry, *before).register()
    assert_readable(trips.url, trips)


def test_a_restore_adds_no_version_for_json_that_an_update_has_registered_with_its_draft(start):
    old = RegistryClient(url := start().url)
    new = RegistryClient(start().url)
    text = '{"type":"object","properties":{}}'
    old.register("doors-value", text, kind="JSON")
    new.register("doors-value", languages.of_kind("JSON").read(text).text, kind="JSON")

    SchemaRestore(new, *back_up(url)).register()

    assert new.versions("doors-value") == (1,)


@each_language
def test_a_restore_beside_the_topic_makes_messages_with_an_erased_type_readable(start, kind):
    trips = changed_once(start().url, kind)
    trips.take_back_unguarded()
    trips.registry.register(trips.type, trips.subjects("lat", "lon")[0].schema.text, kind=kind)

    schemas = SchemaRestore(trips.registry, *back_up(trips.url), untouched=trips.registry.subjects())
    schemas.register()

    trips.written = {
        schemas.ids[wire.id_of(data)].to_bytes(wire.HEADER) + data[wire.HEADER :]: value
        for data, value in trips.written.items()
    }
    assert_readable(trips.url, trips)


def test_a_restore_of_one_topic_brings_the_deleted_type_of_its_messages(start):
    trips = changed_once(start().url, "AVRO")
    trips.take_back_unguarded()
    new = start().url

    assert_restores(new, needed(*back_up(trips.url), [], [wire.id_of(data) for data in trips.written]))

    assert_readable(new, trips)


def test_a_schema_whose_type_is_not_in_the_backup_is_named_and_the_others_keep_their_ids(start):
    trips = changed_once(start().url, "AVRO")
    trips.take_back_unguarded()
    later = changed_once(trips.url, "AVRO", "later")
    subjects, (_, orphan) = back_up(trips.url)
    new = start().url

    schemas = SchemaRestore(RegistryClient(new), subjects, [orphan])
    schemas.register()

    assert [*schemas.lost] == [orphan["id"]]
    assert_readable(new, later)


def test_a_schema_in_an_old_backup_is_unrestorable_if_two_types_fit_its_reference(start):
    trips = Trips(start().url, "AVRO")
    trips.registry.register("twin", trips.subjects("lon", "lat")[0].schema.text)
    trips.deploy("lat", "lon")
    for name in ("twin", f"{trips.topic}-value", trips.type):
        trips.registry.delete(name)

    assert len(missing_types.unrestorable(*back_up(trips.url, is_early=True))) == 1
    assert not missing_types.unrestorable(*back_up(trips.url))


def test_restored_json_stays_readable_if_an_old_backup_does_not_identify_its_type(start):
    old = start().url
    streams = [changed_once(old, "JSON", name) for name in ("first", "second")]
    for trips in streams:
        trips.up()
        trips.registry.delete(trips.type)
    new = start().url

    schemas = SchemaRestore(RegistryClient(new), *back_up(old, is_early=True))
    schemas.register()

    assert {*schemas.lost} == {wire.id_of(data) for data in streams[1].written}
    assert_readable(new, *streams)


def test_a_backup_finds_deleted_schemas_far_below_the_first_visible_id(start):
    fake = start()
    fake.page_size = 0
    registry = RegistryClient(fake.url)
    for size in range(1, 61):
        registry.register("old", json.dumps({"type": "fixed", "name": "F", "size": size}))
    registry.delete("old")
    registry.register("new", '"int"')

    assert len(back_up(fake.url)[1]) == 60
