"""The messages of the comparisons: a small and a wide one, in each of the three schema languages."""

import itertools
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

_SENSORS = 1000
_NUMBERS = [f"number_{index}" for index in range(30)]
_PROBES = 20


@dataclass(frozen=True)
class Sample:
    """A schema, and values that fit it."""

    size: str
    language: str
    schema: str
    value: Callable[[int], dict[str, Any]]
    messages: int
    """How many of them a round takes."""

    def __str__(self) -> str:
        """The sample as the name of a row has it."""
        return f"{self.language}, {self.size}"

    def keyed(self, messages: int) -> Iterator[tuple[str, dict[str, Any]]]:
        """Keys and values of a thousand sensors, which take turns."""
        values = itertools.cycle([self.value(number) for number in range(_SENSORS)])
        return ((value["sensor_id"], value) for value in itertools.islice(values, messages))


def _small(number: int) -> dict[str, Any]:
    return {
        "sensor_id": f"sensor-{number}",
        "timestamp": 1_797_720_000_000 + number,
        "value": 21.5 + number / 100,
        "unit": "celsius",
        "battery": number % 100,
    }


def _wide(number: int) -> dict[str, Any]:
    probes = [{"name": f"probe-{index}", "depth": index, "level": number / 7} for index in range(_PROBES)]
    numbers = {name: number * 0.37 + index for index, name in enumerate(_NUMBERS) if (number + index) % 5}
    labels = {"site": "north", "floor": str(number % 9), "firmware": "4.2.1"}
    return {"sensor_id": f"sensor-{number}", **numbers, "probes": probes, "labels": labels}


def _record(name: str, required: dict[str, Any], optional: dict[str, Any]) -> dict[str, Any]:
    fields = [{"name": field, "type": kind} for field, kind in required.items()]
    fields += [{"name": field, "type": ["null", kind], "default": None} for field, kind in optional.items()]
    return {"type": "record", "name": name, "fields": fields}


def _object(required: dict[str, Any], optional: dict[str, Any]) -> dict[str, Any]:
    properties = {
        name: {"type": kind} if isinstance(kind, str) else kind
        for name, kind in (required | optional).items()
    }
    return {"type": "object", "properties": properties, "required": list(required)}


def _json_schema(title: str, root: dict[str, Any]) -> str:
    return json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": title} | root)


_SMALL_AVRO = _record(
    "Small",
    {"sensor_id": "string", "timestamp": "long", "value": "double", "unit": "string"},
    {"battery": "int"},
)
_AVRO_PROBE = _record("Probe", {"name": "string", "depth": "int", "level": "double"}, {})
_WIDE_AVRO = _record(
    "Wide",
    {
        "sensor_id": "string",
        "probes": {"type": "array", "items": _AVRO_PROBE},
        "labels": {"type": "map", "values": "string"},
    },
    dict.fromkeys(_NUMBERS, "double"),
)
_SMALL_PROTOBUF = """syntax = "proto3";
message Small {
  string sensor_id = 1; int64 timestamp = 2; double value = 3; string unit = 4; optional int32 battery = 5;
}"""
_WIDE_PROTOBUF = f"""syntax = "proto3";
message Wide {{
  message Probe {{ string name = 1; int32 depth = 2; double level = 3; }}
  string sensor_id = 1; repeated Probe probes = 2; map<string, string> labels = 3;
  {" ".join(f"optional double {name} = {tag};" for tag, name in enumerate(_NUMBERS, 4))}
}}"""
_SMALL_JSON = _object(
    {"sensor_id": "string", "timestamp": "integer", "value": "number", "unit": "string"},
    {"battery": "integer"},
)
_JSON_PROBE = _object({"name": "string", "depth": "integer", "level": "number"}, {})
_WIDE_JSON = _object(
    {
        "sensor_id": "string",
        "probes": {"type": "array", "items": _JSON_PROBE},
        "labels": {"type": "object", "additionalProperties": {"type": "string"}},
    },
    dict.fromkeys(_NUMBERS, "number"),
)

SMALL = Sample("small", "Avro", json.dumps(_SMALL_AVRO), _small, 100_000)
WIDE = Sample("wide", "Avro", json.dumps(_WIDE_AVRO), _wide, 20_000)
SAMPLES = (
    SMALL,
    WIDE,
    Sample("small", "Protobuf", _SMALL_PROTOBUF, _small, 100_000),
    Sample("wide", "Protobuf", _WIDE_PROTOBUF, _wide, 20_000),
    Sample("small", "JSON Schema", _json_schema("Small", _SMALL_JSON), _small, 50_000),
    Sample("wide", "JSON Schema", _json_schema("Wide", _WIDE_JSON), _wide, 5_000),
)
