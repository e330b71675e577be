"""A catalogue with a history: a stream in each schema language, whose schema and shared type change."""

import json

from messaging.streams import schema_history
from messaging.streams.catalogue import loading

SIZES = {
    "dev": {"partitions": 2, "retention": "1d"},
    "prod": {"partitions": 3, "retention": "1d", "replicas": 3},
}
ENTRY = {"owner": "shop", "purpose": "Orders.", "key": "string", "volume": "low", "environments": SIZES}
ENTRY |= {"deadLetters": {"queues": "general"}}
SUFFIXES = ("avsc", "proto", "schema.json")


def write(folder, fields, place_fields, *, level="BACKWARD", suffixes=SUFFIXES, record=True):
    """Writes the streams with these text fields, and their shared types with those."""
    folder.mkdir(exist_ok=True)
    for suffix in suffixes:
        (folder / f"place.{suffix}").write_text(_schema(suffix, "Place", place_fields))
        (folder / f"order.{suffix}").write_text(_schema(suffix, "Order", fields))
    catalogue = {
        "types": {f"place.{suffix}": {"owner": "shop", "compatibility": level} for suffix in suffixes},
        "streams": {
            f"orders-{suffix.rpartition('.')[2]}": ENTRY
            | {"value": f"order.{suffix}", "compatibility": level}
            for suffix in suffixes
        },
    }
    (folder / loading.FILE).write_text(json.dumps(catalogue))
    for subject in loading.load(folder).subjects if record else ():
        recorded = schema_history.versions(folder, subject.name)
        if not schema_history.is_recorded(subject, recorded):
            schema_history.record(folder, subject, len(recorded) + 1)


def _schema(suffix, name, fields):
    is_order = name == "Order"
    if suffix == "avsc":
        own = [{"name": field, "type": "string", "default": ""} for field in fields]
        place = [{"name": "place", "type": "shop.Place"}] * is_order
        return json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": place + own})
    if suffix == "proto":
        own = "".join(f"string {field} = {ord(field[0])}; " for field in fields)
        head, place = ('import "place.proto";', "Place place = 1;") if is_order else ("", "")
        return f'syntax = "proto3"; package shop; {head} message {name} {{ {place} {own}}}\n'
    properties = {field: {"type": "string"} for field in fields}
    properties |= {"place": {"$ref": "place.schema.json"}} if is_order else {}
    return json.dumps({"type": "object", "properties": properties, "additionalProperties": False})
