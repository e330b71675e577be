"""Protobuf schemas with what Confluent's registry 8.4.2 has answered for them.

To record the answers again: `python -m tests.schema_cases.confluent_answers URL`, with a registry for tests.
"""

import json
import sys
from pathlib import Path
from uuid import uuid4

import requests

from tests.schema_cases.protobuf_node import Trial, whole

FILE = Path(__file__).parents[1] / "data" / "confluent-protobuf.json"
FORMS = ("descriptor", "source")
"""How a schema was registered: by the platform, or by another tool."""
_PLACE = """syntax = "proto3"; package lab.common;
message Place { map<string, Level> levels = 1; }
enum Level { LOW = 0; HIGH = 1; reserved 5 to max; }"""
_MAPS = """syntax = "proto3"; package lab;
import public "place.proto"; import "google/protobuf/duration.proto";
message Meter {
  message First { int32 count = 1; }
  map<string, First> by_name = 1;
  oneof power { bool mains = 2; common.Level battery = 3; }
  message Second { map<int64, common.Place> places = 1 [deprecated = true]; }
  map<bool, Second> camelCase = 4;
  message Third { message lab {} .lab.Meter meter = 1; }
  optional int32 _spare = 5;
  google.protobuf.Duration age = 6 [json_name = "a;ge}"];
}
service Meters { rpc Watch(Meter) returns (stream Meter.First) {} }"""
_DEFAULTS = r"""syntax = "proto2";
message Meter {
  required int32 count = 1;
  optional string text = 2 [default = "é\"\\\n\0"];
  optional bytes raw = 3 [default = "007", deprecated = true];
  optional bytes word = 4 [default = "abc"];
  optional int32 hex = 5 [default = -0x10];
  optional int64 octal = 6 [default = 010];
  optional float ratio = 7 [default = 0.10];
  optional Kind kind = 8 [default = OIL];
  map<string, Kind> kinds = 9;
  enum Kind { GAS = 0; OIL = 1; }
  extensions 100 to max;
}
extend Meter { optional Meter twin = 100; }"""
_BUILT_IN = """syntax = "proto3"; package lab;
import "confluent/meta.proto"; import "confluent/type/decimal.proto";
import "google/type/datetime.proto"; import "google/type/month.proto";
message Meter {
  confluent.type.Decimal price = 1 [(confluent.field_meta) = { params: { key: "scale", value: "2" } }];
  map<string, google.type.DateTime> times = 2 [(confluent.field_meta).tags = "PRIVATE"];
  google.type.Month month = 3;
}"""
_OWN_DATE = 'syntax = "proto3"; package google.type; message Date { string text = 1; }'
_WITH_DATE = 'syntax = "proto3"; import "google/type/date.proto"; message Meter { google.type.Date day = 1; }'
CASES = {
    "maps": Trial(
        {"place.proto": _PLACE, "meter.proto": _MAPS},
        [
            {"by_name": {"a": {"count": 1}}, "battery": "HIGH", "_spare": 0, "age": "2s"},
            {"camelCase": {True: {"places": {7: {"levels": {"a": "HIGH"}}}}}},
        ],
    ),
    "defaults": Trial({"meter.proto": _DEFAULTS}, [{"count": 1, "kinds": {"a": "OIL"}}]),
    "built-in": Trial(
        {"meter.proto": _BUILT_IN},
        [{"price": {"value": b"\7", "scale": 2}, "times": {"a": {"utc_offset": "60s"}}, "month": "MAY"}],
    ),
    "own-date": Trial(
        {"google/type/date.proto": _OWN_DATE, "meter.proto": _WITH_DATE}, [{"day": {"text": "today"}}]
    ),
}


def recorded(case, form, answer):
    """The `text` or the `serialized` answers for a case's files, by name."""
    return json.loads(FILE.read_text())[case][form][answer]


def ask(url, files, form):
    """Registers files under new subjects, and returns both kinds of answers."""
    prefix = f"answers-{uuid4()}-"
    subjects = {name: f"{prefix}{number}" for number, name in enumerate(files)}
    schema = whole(files)
    answers = {"text": {}, "serialized": {}}
    for file in (*schema.types.values(), schema):
        versions = f"{url}/subjects/{subjects[file.name]}/versions"
        body = {
            "schemaType": "PROTOBUF",
            "schema": file.text if form == "descriptor" else file.source,
            "references": [
                {"name": name, "subject": subjects[name], "version": 1} for name in file.references
            ],
        }
        response = requests.post(versions, json=body, timeout=30)
        assert response.ok, response.text
        for answer, query in (("text", ""), ("serialized", "?format=serialized")):
            answers[answer][file.name] = requests.get(f"{versions}/1{query}", timeout=30).json()["schema"]
    return answers


if __name__ == "__main__":
    by_case = {
        name: {form: ask(sys.argv[1], case.files, form) for form in FORMS} for name, case in CASES.items()
    }
    FILE.write_text(json.dumps(by_case, indent=1) + "\n")
