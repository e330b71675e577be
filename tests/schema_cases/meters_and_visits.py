"""The schemas of a stream in Protobuf and of one in JSON Schema, each with a shared type."""

from tests.schema_cases.languages import DRAFT

GEO = 'syntax = "proto3";\npackage lab;\nmessage Geo { double lat = 1; }\n'
METER = """syntax = "proto3";
package lab;
import "google/protobuf/timestamp.proto";
import "lab/geo.proto";
message Alarm { string text = 1; }
// A meter's reading.
message Meter {
  string sensor_id = 1;
  int64 count = 2;
  Geo geo = 3;
  google.protobuf.Timestamp at = 4;
  map<string, string> tags = 5;
}
"""
CLOSED = {"$schema": DRAFT, "type": "object", "additionalProperties": False}
PLACE = CLOSED | {"title": "Place", "properties": {"lat": {"type": "number"}}}
VISIT = CLOSED | {
    "title": "Visit",
    "required": ["id"],
    "properties": {"id": {"type": "string"}, "geo": {"$ref": "place.json"}},
}
