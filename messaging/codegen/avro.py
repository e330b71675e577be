"""Reads the types of an Avro schema. Pure."""

import json
from typing import Any

from messaging.codegen import model
from messaging.codegen.model import Scalar
from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.scalars import definition, name_of
from messaging.languages.avro.schema import AvroSchema

_SCALARS = {
    "null": Scalar.NULL,
    "boolean": Scalar.BOOLEAN,
    "int": Scalar.INT,
    "long": Scalar.LONG,
    "float": Scalar.FLOAT,
    "double": Scalar.FLOAT,
    "string": Scalar.TEXT,
    "bytes": Scalar.BYTES,
    "fixed": Scalar.BYTES,
    "decimal": Scalar.DECIMAL,
    "uuid": Scalar.UUID,
    "date": Scalar.DATE,
    "time-millis": Scalar.TIME,
    "time-micros": Scalar.TIME,
    "timestamp-millis": Scalar.TIMESTAMP,
    "timestamp-micros": Scalar.TIMESTAMP,
    "timestamp-nanos": Scalar.TIMESTAMP_NANOS,
}


def types_of(subject: str, whole: AvroSchema) -> model.SchemaTypes:
    """The types of a schema whose references are resolved."""

    def type_of(written: Any) -> model.Type:
        if isinstance(written, list):
            branches = [definition(branch, whole.types) for branch in written]
            labels = tuple((name_of(branch), branch["type"]) for branch in branches)
            return model.Union(tuple(map(type_of, branches)), labels) if branches else Scalar.NEVER
        node = definition(written, whole.types)
        match node["type"]:
            case "record" | "enum":
                return model.Reference(subject, node["name"])
            case "array":
                return model.ListOf(type_of(node["items"]))
            case "map":
                return model.MapOf(type_of(node["values"]))
            case kind:
                return _SCALARS[logical_type(node).removeprefix("local-") or kind]

    def body_of(node: dict[str, Any]) -> model.Record | model.Type:
        if node["type"] == "enum":
            return model.union(model.Constant(json.dumps(symbol)) for symbol in node["symbols"])
        fields = (
            model.Field(field["name"], type_of(field["type"]), _doc(field), may_be_omitted="default" in field)
            for field in node["fields"]
        )
        return model.Record(tuple(fields))

    declarations = {}
    for full_name, node in whole.types.items():
        if node["type"] != "fixed":
            namespace, _, name = full_name.rpartition(".")
            declarations[model.Reference(subject, full_name)] = model.Declaration(
                name, namespace, _doc(node), body_of(node), has_input=node["type"] == "record"
            )
    return model.SchemaTypes(type_of(whole.type), declarations)


def _doc(node: dict[str, Any]) -> str:
    return str(node.get("doc") or "")
