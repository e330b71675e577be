"""The examples of docs/device-payloads.md, and streams that convert payloads without a platform."""

import json
import re
from typing import NamedTuple

import yaml

from messaging.languages.interface import Coder
from messaging.streams.arguments import read_stream
from messaging.streams.devices.route import Route
from messaging.streams.model import LARGEST_BYTES
from tests.support import harness, manual
from tests.unit.streams.catalogues import ENTRY

PAGE = (harness.ROOT / "docs/device-payloads.md").read_text()
ARRIVED = 1_800_000_000_123
ARRIVED_TEXT = "2027-01-15T08:00:00.123Z"
EXPECTED = {
    "sensor-data": {"sensor_id": "cellar", "value": 12.5, "unit": "celsius"},
    "switches": {"device": "cellar", "state": "ON"},
    "plugs": {"device": "dryer", "ENERGY": {"Total": 310.25, "Power": 740}},
    "presence": {"device": "dryer", "state": "Offline"},
    "climate": {"name": "attic", "temperature": 18.5, "humidity": 51.25},
    "uplinks": {"dev_eui": "00aa00bb00cc00dd", "f_port": 2, "data": "AOE=", "object": {"level": 22.5}},
}
"""What the page's messages become, in their order and without their times."""


def published():
    """The topic and the payload of the page's message for each stream."""
    lines = "".join(re.findall(r"(?s)```text\n(.*?)```", PAGE)).splitlines()
    return {stream: tuple(line.split(" ", 1)) for stream, line in zip(EXPECTED, lines, strict=True)}


def add_examples(schemas):
    """Writes the page's entries and files into a copy of the project's catalogue."""
    for name, text in re.findall(r"(?s)`schemas/(\S+)`:\n\n```\w+\n(.*?)```", PAGE):
        (schemas / name).write_text(text)
    entries = yaml.safe_load("".join(re.findall(r"(?s)```yaml\n(.*?)```", PAGE)))
    streams = {name: ENTRY | entry if "value" in entry else entry for name, entry in entries.items()}
    manual.edit(schemas / "streams.yaml", {"streams": streams})


class Routed(NamedTuple):
    """A stream's route as the bridge gets it, with its schemas."""

    route: Route
    of_value: Coder
    of_key: Coder | None = None
    earlier: tuple[Coder, ...] = ()

    @classmethod
    def of(cls, stream):
        plain = json.loads(json.dumps(Route.of_stream(stream, LARGEST_BYTES).to_plain()))
        return cls(
            Route.of_plain(plain),
            *(subject.language.coder(1, subject.resolved_schema()) for subject in stream.subjects[::-1]),
        )

    def convert(self, payload, topic="d/a"):
        data = payload.encode() if isinstance(payload, str) else payload
        return self.route.convert(topic, data, ARRIVED, self.of_value, self.of_key, self.earlier)

    def values(self, payload, topic="d/a"):
        return [self.of_value.read(outgoing.value) for outgoing in self.convert(payload, topic).records]


def declared(schema, more=(), **mqtt):
    """The catalogue and the faults of a `Stream`."""
    args = {"owner": "lab", "purpose": "Readings.", "value": schema, "mqtt": {"topic": "d/{id}"} | mqtt}
    return read_stream("s", args | dict(more))


def routed(schema, more=(), **mqtt):
    catalogue, faults = declared(schema, more, **mqtt)
    assert faults == []
    return Routed.of(catalogue.streams[0])


def record(name, /, **types):
    """An Avro record. A union that begins with null has that as its default."""
    fields = [
        {"name": field, "type": type_}
        | ({"default": None} if isinstance(type_, list) and type_[0] == "null" else {})
        for field, type_ in types.items()
    ]
    return {"type": "record", "name": name, "fields": fields}


def closed(**types):
    """An object in JSON Schema."""
    properties = {
        name: type_ if isinstance(type_, dict) else {"type": type_} for name, type_ in types.items()
    }
    return {"type": "object", "properties": properties, "additionalProperties": False}


def avro(**types):
    return json.dumps(record("R", id="string", **types))


def json_schema(**types):
    return json.dumps(closed(id="string", **types))


def proto(fields):
    imports = "".join(
        f'import "google/protobuf/{name.lower()}.proto"; '
        for name in ("Timestamp", "Struct")
        if name in fields
    )
    return f'syntax = "proto3"; {imports}message R {{ string id = 1; {fields} }}'
