"""A stream with a shared type in each language, deployed to a registry as `pulumi up` does it."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from messaging import languages
from messaging.backup import contents
from messaging.backup.restore.schemas import SchemaRestore
from messaging.client.codec import Codec
from messaging.components.dynamic.catalogue import schema_refusals
from messaging.components.dynamic.subject import SubjectProvider
from messaging.registry import changes, wire
from messaging.registry.check import subject_to_inputs
from messaging.registry.client import RegistryClient
from messaging.registry.subject import Subject
from messaging.streams.definitions import _of_subject

KINDS = ("AVRO", "PROTOBUF", "JSON")
NODE_READER = Path(__file__).parents[1] / "applications" / "read_values.js"
NODE_WRITER = NODE_READER.with_name("write_by_handles.js")


def _avro(name, fields):
    numbers = [{"name": field, "type": "double", "default": 0} for field in fields]
    members = [
        {"name": "place", "type": f"{name}.Place"},
        {"name": "tags", "type": {"type": "map", "values": "string", "doc": "Java drops this."}},
    ]
    place = {"type": "record", "name": f"{name}.Place", "fields": numbers}
    return (
        f"{name}.Place",
        json.dumps(place),
        json.dumps({"type": "record", "name": f"{name}.Trip", "fields": members}),
    )


def _protobuf(name, fields):
    head = f'syntax = "proto3"; package {name};'
    numbers = " ".join(f"double {field} = {number};" for number, field in enumerate(fields, 1))
    trip = f'{head} import "{name}.proto"; message Trip {{ Place place = 1; map<string, string> tags = 2; }}'
    return f"{name}.proto", f"{head} message Place {{ {numbers} }}", trip


def _json(name, fields):
    closed = {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "description": name,
        "type": "object",
        "additionalProperties": False,
    }
    place = closed | {"properties": {field: {"type": "number"} for field in fields}}
    trip = closed | {"properties": {"place": {"$ref": f"{name}.json"}, "tags": {"type": "object"}}}
    return f"{name}.json", json.dumps(place), json.dumps(trip)


class Stack:
    """The subjects of a stack, without Pulumi."""

    def __init__(self, url):
        self.url = url
        self.registry = RegistryClient(url)
        self._checked = {}
        self._states = {}

    def up(self, *subjects):
        """Returns the preview's refusals. Without any, it registers these subjects and removes the others."""
        inputs = {subject.name: subject_to_inputs(subject) for subject in subjects}
        news = {"registryUrl": self.url, "subjects": inputs}
        if refusals := schema_refusals(self._checked, news):
            return refusals
        self._checked = news
        for name, values in inputs.items():
            olds = self._states.get(name, {})
            self._states[name] = SubjectProvider().update(name, olds, values | {"registryUrl": self.url}).outs
        for name in [name for name in reversed(self._states) if name not in inputs]:
            SubjectProvider().delete(name, self._states.pop(name))
        return []

    def follow(self, advice):
        """Deletes the versions that the advice names."""
        for subject, number in re.findall(r"`messaging schema delete (\S+) --version (\d+)`", advice):
            changes.delete(self.registry, subject, int(number))


class Trips(Stack):
    """One stream. Each deployment writes a message."""

    def __init__(self, url, kind, name="trips"):
        super().__init__(url)
        self.topic = f"{name}_{kind.lower()}"
        self.kind = kind
        self.type = self.subjects("lat")[0].name
        self.written = {}

    def subjects(self, *fields):
        """The shared type with these fields, and the stream's subject."""
        language = languages.of_kind(self.kind)
        name, place, trip = {"AVRO": _avro, "PROTOBUF": _protobuf, "JSON": _json}[self.kind](
            self.topic, fields
        )
        types = {name: language.parse(place, {}, name)}
        schema = language.parse(trip, types, "trip" + languages.SUFFIXES[self.kind])
        return (
            Subject(name=name, schema=types[name], compatibility="BACKWARD"),
            Subject(name=f"{self.topic}-value", schema=schema, compatibility="BACKWARD", references=types),
        )

    def deploy(self, *fields):
        """Deploys the type with these fields, following any advice of the preview, and writes a message."""
        self.follow(" ".join(self.up(*self.subjects(*fields))))
        assert self.up(*self.subjects(*fields)) == []
        value = {"place": dict.fromkeys(fields, 1.5), "tags": {"turn": str(len(self.written))}}
        self.written[Codec(self.registry).write(self.topic, value, "k")[0]] = value

    def take_back_unguarded(self):
        """Deletes version 2 of stream and type, as other tools can on Confluent's registry."""
        for subject in (f"{self.topic}-value", self.type):
            self.registry.delete_version(subject, 2)


def assert_node_finds_handles(url, name="trips"):
    """Node.js writes with the id of a handle's version, and refuses one that was never deployed."""
    jobs = []
    expected = []
    for kind in KINDS:
        trips = Trips(url, kind, name)
        for fields in (("lat",), ("lat", "lon"), ("lat", "lon", "height")):
            is_deployed = "height" not in fields
            if is_deployed:
                trips.deploy(*fields)
            schema = _of_subject(trips.subjects(*fields)[-1])
            definition = {"name": trips.topic, "version": 7, "value": schema, "key": None}
            jobs.append((definition, {"place": {"lat": 1.5}, "tags": {}}))
            expected.append(wire.id_of([*trips.written][-1]) if is_deployed else "SettingsError")
    ids = subprocess.check_output(["node", NODE_WRITER, url], input=json.dumps(jobs), text=True, timeout=120)
    assert json.loads(ids) == expected


def assert_readable(url, *streams):
    """Each message is shown as it was written, and both clients give it to a handler."""
    registry = RegistryClient(url)
    messages = [(stream.topic, data, value) for stream in streams for data, value in stream.written.items()]
    if not shutil.which("node"):
        pytest.skip("Node.js is not installed")
    pairs = json.dumps([(topic, data.hex()) for topic, data, _ in messages])
    in_node = json.loads(
        subprocess.check_output(["node", NODE_READER, url], input=pairs, text=True, timeout=120)
    )
    assert messages
    for (topic, data, value), of_node in zip(messages, in_node, strict=True):
        assert wire.WireCodec(registry).decode(data)[0] == value
        of_python = Codec(registry).value(topic, data)
        assert of_node == of_python, of_node
        assert (of_python["tags"], of_python["place"]["lat"]) == (value["tags"], 1.5)


def back_up(url, *, is_early=False):
    """Subjects and deleted schemas, as a backup has them today or had them up to version 0.4."""
    registry = RegistryClient(url)
    subjects = contents.subjects_in(registry)
    deleted = contents.deleted_schemas(registry, subjects)
    for schema in (*deleted, *(version for subject in subjects for version in subject["versions"])):
        for member in ("places", "descriptor") if is_early else ():
            schema.pop(member, None)
    return subjects, deleted


def assert_restores(url, backup):
    """The registry gets each schema with its id, and a second restore has nothing to do."""
    schemas = SchemaRestore(RegistryClient(url), *backup)
    schemas.register()
    assert (schemas.lost, schemas.changing) == ({}, set()), (schemas.lost, schemas.ids)
    steps = [step for step, count in SchemaRestore(RegistryClient(url), *backup).steps() if count]
    assert not steps, steps
