"""A registry in memory with the answers of Confluent's. test_registry_contract.py checks them.

It treats every valid schema as compatible. Unlike the pinned release, it erases a deleted version that is
registered again, as 8.1.2 does: an existing cluster may run that.
"""

import base64
import json
import threading
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl, unquote

from google.protobuf.descriptor_pb2 import FileDescriptorProto

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.protobuf.descriptors import all_messages
from messaging.languages.protobuf.printing import printed
from tests.support.http_server import serving


class ApiError(Exception):
    """Has the error code, whose first three digits are the status, and perhaps a message."""


@dataclass
class Version:
    id: int
    is_deleted: bool = False


class ConfluentRegistry:
    def __init__(self):
        self.url = ""
        self.schemas = {}
        self.subjects = {}
        self.levels = {"": "BACKWARD"}
        self.mode = "READWRITE"
        self.errors = iter(())
        """The error code of each next request, or 0 for its usual answer."""
        self.page_size = 1000
        self.rejected = "[^[]"
        """A text that makes a schema invalid, though the platform's own parsers take it."""

    def answer(self, method, path, query, body):
        if code := next(self.errors, 0):
            raise ApiError(code)
        match path:
            case ["config", *name]:
                return self._config(method, "".join(name), query, body)
            case ["mode", *_]:
                return {"mode": self.mode}
            case ["compatibility", *_]:
                return self._check(body)
            case ["schemas", *rest]:
                return self._by_id(int(rest[1]), query) if rest else self._page(query)
            case ["subjects"]:
                return [name for name in self.subjects if self._versions(name, query)]
            case ["subjects", name, *rest]:
                return self._of_subject(method, name, rest, query, body)
        raise ApiError(404)

    def _config(self, method, name, query, body):
        if method == "PUT":
            self.levels[name] = body["compatibility"]
            return body
        if name not in self.levels and "defaultToGlobal" not in query:
            raise ApiError(40408)
        return {"compatibilityLevel": self.levels.get(name, self.levels[""])}

    def _check(self, body):
        try:
            self._stored(body, {})
        except ApiError as error:
            return {"is_compatible": False, "messages": [error.args[-1]]}
        return {"is_compatible": True, "messages": []}

    def _page(self, query):
        places = [(name, number) for name in self.subjects for number in self._versions(name, query)]
        return [
            self._entry(*place, query) for place in places[int(query.get("offset", 0)) :][: self.page_size]
        ]

    def _of_subject(self, method, name, rest, query, body):
        if method == "POST":
            return self._register(name, body) if rest else self._look_up(name, query, body)
        numbers = [*self._versions(name, query)]
        if not numbers:
            raise ApiError(40401)
        if len(rest) < 2:
            return self._delete(name, numbers) if method == "DELETE" else numbers
        number = numbers[-1] if rest[1] == "latest" else int(rest[1])
        if number not in numbers:
            raise ApiError(40402)
        return self._delete(name, [number])[0] if method == "DELETE" else self._entry(name, number, query)

    def _versions(self, name, query):
        versions = self.subjects.get(name, {}).items()
        return {
            number: version for number, version in versions if "deleted" in query or not version.is_deleted
        }

    def _entry(self, name, number, query):
        id_ = self.subjects[name][number].id
        return self._by_id(id_, query) | {"subject": name, "version": number, "id": id_}

    def _by_id(self, id_, query):
        if id_ not in self.schemas:
            raise ApiError(40403)
        schema = self.schemas[id_]
        if schema["schemaType"] == "PROTOBUF" and query.get("format") == "serialized":
            return schema | {"schema": _serialized(self._parsed(schema, {"deleted"}, {}).descriptor)}
        return schema

    def _look_up(self, name, query, body):
        schema = self._stored(body, {"deleted"})
        for number, version in self._versions(name, query).items():
            if self.schemas[version.id] == schema:
                return self._entry(name, number, query)
        raise ApiError(40403 if self._versions(name, query) else 40401)

    def _register(self, name, body):
        if "id" in body or self.mode != "READWRITE":
            raise ApiError(42205)
        schema = self._stored(body, {})
        id_ = next((id_ for id_, old in self.schemas.items() if old == schema), len(self.schemas) + 1)
        self.schemas[id_] = schema
        versions = self.subjects.get(name, {})
        if Version(id_) not in versions.values():
            others = {number: version for number, version in versions.items() if version.id != id_}
            self.subjects[name] = others | {max(versions, default=0) + 1: Version(id_)}
        return self._look_up(name, {}, body)

    def _delete(self, name, numbers):
        visible = (version for subject in self.subjects for version in self._versions(subject, {}).values())
        for version in visible:
            for reference in self.schemas[version.id]["references"]:
                if reference["subject"] == name and reference["version"] in numbers:
                    raise ApiError(42206)
        for number in numbers:
            self.subjects[name][number].is_deleted = True
        return numbers

    def _stored(self, body, query):
        schema = {"schemaType": "AVRO", "references": []} | body
        parsed = self._parsed(schema, query, {})
        if self.rejected in parsed.source or self.rejected in body["schema"]:
            raise ApiError(42201, f"cannot parse {self.rejected}")
        if parsed.kind == "PROTOBUF":
            return schema | {"schema": _source(parsed.descriptor)}
        document = json.loads(body["schema"], object_hook=_as_java_writes if parsed.kind == "AVRO" else None)
        return schema | {"schema": json.dumps(document, separators=(",", ":"))}

    def _parsed(self, schema, query, types, file=""):
        for reference in schema["references"]:
            version = self._versions(reference["subject"], query).get(reference["version"])
            if version is None:
                raise ApiError(42201, f"no version {reference['version']} of {reference['subject']}")
            types[reference["name"]] = self._parsed(self.schemas[version.id], query, types, reference["name"])
        try:
            return languages.of_kind(schema["schemaType"]).read(schema["schema"], types, file)
        except SchemaError as error:
            raise ApiError(42201, str(error)) from None


def _as_java_writes(node):
    """Only named types and fields keep their documentation."""
    if "name" in node or "type" not in node:
        return node
    kept = {key: value for key, value in node.items() if key != "doc"}
    return kept if len(kept) > 1 else kept["type"]


def _source(descriptor):
    """A map becomes a list of entries with an option that protoc refuses."""
    file = FileDescriptorProto.FromString(descriptor.SerializeToString())
    entries = [message for *_, message in all_messages(file) if message.options.map_entry]
    for entry in entries:
        entry.ClearField("options")
    text = printed(file)
    for head in {f"message {entry.name} {{\n" for entry in entries}:
        text = text.replace(head, f"{head}    option map_entry = true;\n")
    return text


def _serialized(descriptor):
    file = FileDescriptorProto.FromString(descriptor.SerializeToString())
    file.name = "default"
    for field in (field for *_, message in all_messages(file) for field in message.field):
        if file.syntax == "proto3" and field.label == field.LABEL_OPTIONAL and not field.proto3_optional:
            field.ClearField("label")
    return base64.b64encode(file.SerializeToString()).decode()


@contextmanager
def running():
    """An empty registry on a free port."""
    registry = ConfluentRegistry()
    lock = threading.Lock()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def respond(self):
            path, _, query = self.path.partition("?")
            steps = [unquote(step) for step in path.strip("/").split("/")]
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            status = 200
            try:
                with lock:
                    content = registry.answer(self.command, steps, dict(parse_qsl(query)), body)
            except ApiError as error:
                status = int(str(error.args[0])[:3])
                content = {"error_code": error.args[0], "message": str(error.args[-1])}
            data = json.dumps(content).encode()
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        do_GET = do_POST = do_PUT = do_DELETE = respond  # noqa: N815 - the names that the server calls

    with serving(Handler) as port:
        registry.url = f"http://127.0.0.1:{port}"
        yield registry
