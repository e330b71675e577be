"""On the real registry, a schema that is reverted to an earlier version becomes the latest again."""

import json
import uuid
from contextlib import closing

import pytest

from messaging.components.dynamic.subject import SubjectProvider
from messaging.languages.avro import schema
from messaging.registry.check import refusal, subject_from_inputs
from messaging.registry.client import RegistryClient

DOOR = {"name": "door", "type": "string"}
BATTERY = {"name": "battery", "type": "int", "default": 0}


def record(*fields, **attributes):
    return json.dumps({"type": "record", "name": "lab.Door", "fields": fields, **attributes})


@pytest.mark.parametrize(
    "other", [record(DOOR), record(DOOR, BATTERY, doc="Reworded.")], ids=["a field", "documentation"]
)
def test_reverting_a_schema_adds_one_version_even_if_the_update_is_repeated(platform, other):
    url = f"http://localhost:{platform.port(8081)}"
    name = f"doors-{uuid.uuid4().hex[:8]}-value"
    first = record(DOOR, BATTERY)
    provider = SubjectProvider()
    inputs = {"registryUrl": url, "subject": name, "compatibility": "FULL_TRANSITIVE", "schema": first}
    state = provider.create(inputs).outs

    with closing(RegistryClient(url)) as registry:
        for number, text in enumerate((other, first, other, first), 2):
            news = inputs | {"schema": text}
            assert refusal(registry, subject_from_inputs(news)) is None
            provider.update(name, state, news)  # a run that was killed before it saved the state
            state = provider.update(name, state, news).outs
            newest = registry.latest(name)
            assert schema.same(newest.text, text)
            assert (newest.version, state["version"], state["schemaId"]) == (number, number, newest.id)

        provider.delete(name, state)
        assert name not in registry.subjects()
